/**
 * A minimal HTTP scheduler with only `node:http`, which declines each offer at once. So a benchmark
 * measures the gateway, not the client.
 */
import { Agent, type IncomingMessage, request } from 'node:http'
import {
  fromProtobuf,
  type TopMessage,
  toProtobuf,
  type Wire,
} from '../../actors/gateway/v1/protobuf/index.ts'

interface Event {
  readonly type: string
  readonly offers?: { readonly offers: ReadonlyArray<{ readonly id: object }> }
  readonly subscribed?: { readonly framework_id: object }
  readonly error?: { readonly message: string }
}

export interface HttpScheduler {
  /** Totals since the start. */
  readonly seen: { offers: number; events: number; bytes: number }
  /** Ends the framework and the stream. */
  teardown(): Promise<void>
}

/** Resolves when the stream is open. */
export async function httpScheduler(
  port: number,
  wire: Wire,
  name: string,
): Promise<HttpScheduler> {
  const agent = new Agent({ keepAlive: true })
  const seen = { offers: 0, events: 0, bytes: 0 }
  let framework_id: object | undefined
  let streamId: string | undefined
  let ending = false
  const send = (type: string, body: object): Promise<IncomingMessage> => {
    const document = { type, framework_id, ...body }
    const headers = {
      'content-type': wire,
      accept: wire,
      ...(streamId !== undefined && { 'mesos-stream-id': streamId }),
    }
    const options = { port, path: '/api/v1/scheduler', method: 'POST', headers, agent }
    return new Promise((resolve, reject) => {
      const call = request({ host: '127.0.0.1', ...options }, resolve)
      call.on('error', reject)
      call.end(written(wire, 'scheduler.Call', document))
    })
  }
  const hear = (event: Event) => {
    if (event.type === 'ERROR') throw new Error(event.error?.message)
    if (event.type === 'SUBSCRIBED') framework_id = event.subscribed?.framework_id
    if (event.type !== 'OFFERS') return
    const { offers = [] } = event.offers ?? {}
    seen.offers += offers.length
    seen.events++
    const decline = { offer_ids: offers.map(({ id }) => id), filters: { refuse_seconds: 0 } }
    send('DECLINE', { decline }).then(
      (answer) => answer.resume(),
      (error) => {
        if (!ending) throw error
      },
    )
  }
  const framework_info = { user: 'root', name, roles: ['bench'], capabilities }
  const stream = await send('SUBSCRIBE', { subscribe: { framework_info } })
  if (stream.statusCode !== 200) throw new Error(`SUBSCRIBE was answered ${stream.statusCode}`)
  streamId = String(stream.headers['mesos-stream-id'])
  const ended = new Promise<void>((resolve) => stream.once('close', resolve))
  readRecords(stream, (record) => {
    seen.bytes += record.length
    hear(read(wire, record))
  })
  return {
    seen,
    async teardown() {
      ending = true
      ;(await send('TEARDOWN', {})).resume()
      await ended
      agent.destroy()
    },
  }
}

const capabilities = [{ type: 'MULTI_ROLE' }, { type: 'RESERVATION_REFINEMENT' }]

/** Calls `take` for each record of a stream. */
export function readRecords(stream: IncomingMessage, take: (record: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  stream.on('data', (chunk: Buffer) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    for (;;) {
      const line = rest.indexOf(10)
      const end = line + 1 + Number(rest.toString('latin1', 0, Math.max(0, line)))
      if (line === -1 || rest.length < end) return
      take(rest.subarray(line + 1, end))
      rest = rest.subarray(end)
    }
  })
}

function written(wire: Wire, message: TopMessage, document: object): string | Uint8Array {
  return wire === 'application/json' ? JSON.stringify(document) : toProtobuf(message, document)
}

function read(wire: Wire, record: Buffer): Event {
  if (wire === 'application/json') return JSON.parse(record.toString())
  const event = fromProtobuf('scheduler.Event', record)
  if (!event.ok) throw new Error(event.error)
  return event.value as unknown as Event
}
