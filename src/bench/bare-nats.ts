/**
 * The NATS client library as it is, without Meseta's adapter. It makes the load of a benchmark, and
 * measures the limit that Meseta is compared with.
 */
import { connect, type NatsConnection } from 'nats'

export type { NatsConnection }

const floodSubject = 'bare.flood'
const syncSubject = 'bare.sync'
const echoSubject = 'bare.echo'
const timeout = 60_000
/** Batches in flight, and the size of each. They keep the connections busy, and no buffer fills. */
const batches = 8
const batchBytes = 2 ** 20

/** Connects to `nats://[TOKEN@]HOST:PORT`. A lost connection stays closed. */
export function connectBare(url: string): Promise<NatsConnection> {
  const { host, username: token } = new URL(url)
  const options = { servers: host, noAsyncTraces: true, reconnect: false, timeout }
  return connect({ ...options, ...(token !== '' && { token }) })
}

/** A load that runs until it is stopped. */
export interface BareLoad {
  count(): number
  stop(): void
}

/** Publishes payloads of one size as fast as `receiveFlood` takes them, for ever. */
export function flood(nats: NatsConnection, bytes: number): void {
  const payload = new Uint8Array(bytes)
  const batch = Math.ceil(batchBytes / (bytes + 64))
  const next = () => {
    for (let i = 0; i < batch; i++) nats.publish(floodSubject, payload)
    nats.request(syncSubject, undefined, { timeout }).then(next, () => {})
  }
  for (let i = 0; i < batches; i++) next()
}

export async function receiveFlood(nats: NatsConnection): Promise<BareLoad> {
  let received = 0
  const subscriptions = [
    nats.subscribe(floodSubject, { callback: () => void received++ }),
    nats.subscribe(syncSubject, { callback: (_error, message) => void message.respond() }),
  ]
  await nats.flush()
  return {
    count: () => received,
    stop() {
      for (const each of subscriptions) each.unsubscribe()
    },
  }
}

/** Answers the requests of `askEcho`. */
export function echo(nats: NatsConnection): Promise<void> {
  nats.subscribe(echoSubject, { callback: (_error, message) => void message.respond(message.data) })
  return nats.flush()
}

/** Keeps requests in flight, and counts the answers. */
export function askEcho(nats: NatsConnection, bytes: number, inFlight: number): BareLoad {
  const payload = new Uint8Array(bytes)
  let answers = 0
  let isStopped = false
  const one = async (): Promise<void> => {
    while (!isStopped) {
      await nats.request(echoSubject, payload, { timeout })
      answers++
    }
  }
  // Whoever measures notices that the answers have stopped.
  for (let i = 0; i < inFlight; i++) one().catch(() => {})
  return {
    count: () => answers,
    stop() {
      isStopped = true
    },
  }
}
