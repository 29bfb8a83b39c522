/**
 * A framework that uses nothing but a NATS client and MessagePack: what the SDK does, by hand.
 *
 *     npx tsx examples/plain-framework.mts
 *
 * On a secure cluster, use a framework's login called `plain`, or `meseta framework run`.
 */
import { readFileSync } from 'node:fs'
import { Packr } from 'msgpackr'
import { connect, credsAuthenticator } from 'nats'

const packr = new Packr({ useRecords: false })

/** A credentials file also has the certificate of the cluster's authority. */
function loginFrom(path: string | undefined) {
  if (!path) return {}
  const file = readFileSync(path)
  const ca = file.subarray(file.indexOf('-----BEGIN CERTIFICATE')).toString()
  return { authenticator: credsAuthenticator(file), tls: { ca } }
}

const { env } = process
const servers = (env.MESETA_NATS_URL ?? 'nats://127.0.0.1:4222').split(',')
// The client takes no token from an address, as in nats://TOKEN@host.
const token = URL.parse(servers[0]!)?.username ?? ''
const nc = await connect({ servers, token, ...loginFrom(env.MESETA_NATS_CREDENTIALS) })
const cluster = env.MESETA_CLUSTER ?? 'meseta'

// A login allows only one id. Listening before subscribing, the framework misses nothing.
const framework_id = { value: env.MESETA_FRAMEWORK_ID ?? 'plain' }
const callSubject = `${cluster}.framework.${framework_id.value}.call`
const call = (body: object) => nc.publish(callSubject, packr.pack({ framework_id, ...body }))

let launched = false
nc.subscribe(`${cluster}.framework.${framework_id.value}.event`, {
  callback: (_error, message) => {
    const event = packr.unpack(message.data)
    if (event.type === 'OFFERS') for (const offer of event.offers.offers) onOffer(offer)
    if (event.type === 'UPDATE') onUpdate(event.update.status)
    if (event.type === 'ERROR') throw new Error(event.error.message)
  },
})

const answer = await nc.request(
  callSubject,
  packr.pack({
    type: 'SUBSCRIBE',
    framework_id,
    subscribe: {
      framework_info: {
        role: env.MESETA_FRAMEWORK_ROLE ?? '*',
        user: env.MESETA_FRAMEWORK_USER ?? 'nobody',
        name: 'plain',
        id: framework_id,
        capabilities: [{ type: 'GPU_RESOURCES' }],
      },
      // An earlier run has torn down the framework with this id.
      reuse_id: true,
    },
  }),
  { timeout: 10_000 },
)
const reply = packr.unpack(answer.data)
if (reply.error) throw new Error(`${reply.error.code}: ${reply.error.message}`)
console.log(`framework ${reply.framework_id.value}`)

// biome-ignore lint/suspicious/noExplicitAny: a plain client sees plain documents
function onOffer(offer: any): void {
  if (launched) {
    call({ type: 'DECLINE', decline: { offer_ids: [offer.id], filters: { refuse_seconds: 60 } } })
    return
  }
  launched = true
  const scalar = (name: string, value: number) => ({ name, type: 'SCALAR', scalar: { value } })
  const task = {
    name: 'plain',
    task_id: { value: 'plain-1' },
    agent_id: offer.agent_id,
    resources: [scalar('cpus', 0.1), scalar('mem', 32)],
    command: { value: 'echo plain words' },
  }
  const operations = [{ type: 'LAUNCH', launch: { task_infos: [task] } }]
  call({ type: 'ACCEPT', accept: { offer_ids: [offer.id], operations } })
}

// biome-ignore lint/suspicious/noExplicitAny: a plain client sees plain documents
function onUpdate({ task_id, agent_id, state, uuid }: any): void {
  console.log(`${task_id.value} ${state}`)
  // The next status of a task comes only after this one is acknowledged.
  if (uuid) call({ type: 'ACKNOWLEDGE', acknowledge: { agent_id, task_id, uuid } })
  if (state === 'TASK_FINISHED') {
    call({ type: 'TEARDOWN' })
    void nc.drain()
  }
}
