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
const nc = await connect({
  servers,
  token,
  ...loginFrom(env.MESETA_NATS_CREDENTIALS),
  maxReconnectAttempts: -1,
  // By default, it takes minutes to notice that a broker's host is dead.
  pingInterval: 5000,
})
const cluster = env.MESETA_CLUSTER ?? 'meseta'

// biome-ignore lint/suspicious/noExplicitAny: a plain client sees plain documents
type Document = any

// A login allows only one id.
const framework_id = { value: env.MESETA_FRAMEWORK_ID ?? 'plain' }
const subject = `${cluster}.framework.${framework_id.value}`
const pack = (type: string, body?: object) =>
  packr.pack({ type, framework_id, ...(body && { [type.toLowerCase()]: body }) })
const call = (type: string, body?: object) => nc.publish(`${subject}.call`, pack(type, body))

/** Its task_id and agent_id, from its launch until it is lost. */
let task: Document
/** The id of the current subscription. */
let stream: string | undefined
/** Fires when the master has been silent for too long. */
let silence: NodeJS.Timeout | undefined
/** Three heartbeats of the master. */
let patienceMs = 0

async function subscribe(): Promise<void> {
  stream = undefined
  const framework_info = {
    id: framework_id,
    name: 'plain',
    role: env.MESETA_FRAMEWORK_ROLE ?? '*',
    user: env.MESETA_FRAMEWORK_USER ?? 'nobody',
    failover_timeout: 60,
    // Agents that have GPUs offer nothing to a framework without it.
    capabilities: [{ type: 'GPU_RESOURCES' }],
  }
  // An earlier run has torn down the framework with this id.
  const request = pack('SUBSCRIBE', { framework_info, reuse_id: patienceMs === 0 })
  const answer = await nc.request(`${subject}.call`, request, { timeout: 5000 }).catch(() => {})
  const { error, stream_id } = answer ? packr.unpack(answer.data) : { error: { code: 'NO_LEADER' } }
  stream = stream_id
  // Its broker may be cut off from the others. After each reconnect, it subscribes again.
  if (error?.code === 'NO_LEADER') await nc.reconnect()
  else if (error) throw new Error(`${error.code}: ${error.message}`)
}

function onEvent({ type, stream_id, subscribed, offers, update, error }: Document): void {
  // Each subscription ends the one before it with an error.
  if (error && stream_id === stream) {
    console.error(error.message)
    process.exit(1)
  }
  if (subscribed) {
    console.log(`framework ${framework_id.value}`)
    patienceMs = 3000 * subscribed.heartbeat_interval_seconds
  }
  clearTimeout(silence)
  if (patienceMs > 0) silence = setTimeout(() => nc.reconnect(), patienceMs)
  // The launch or a status may have been lost. Without a task, this asks about earlier ones.
  if (subscribed || type === 'HEARTBEAT') call('RECONCILE', { tasks: task ? [task] : [] })
  for (const offer of offers?.offers ?? []) onOffer(offer)
  if (update) onUpdate(update.status)
}

function onOffer({ id, agent_id }: Document): void {
  if (task) {
    call('DECLINE', { offer_ids: [id] })
    return
  }
  task = { task_id: { value: `plain-${crypto.randomUUID()}` }, agent_id }
  const scalar = (name: string, value: number) => ({ name, type: 'SCALAR', scalar: { value } })
  const resources = [scalar('cpus', 0.1), scalar('mem', 32)]
  const task_infos = [{ name: 'plain', ...task, resources, command: { value: 'echo plain words' } }]
  call('ACCEPT', { offer_ids: [id], operations: [{ type: 'LAUNCH', launch: { task_infos } }] })
}

function onUpdate({ task_id, agent_id, state, uuid }: Document): void {
  console.log(`${task_id.value} ${state}`)
  // The next status of a task comes only after this one is acknowledged.
  if (uuid) call('ACKNOWLEDGE', { agent_id, task_id, uuid })
  if (task_id.value !== task?.task_id.value) {
    // An earlier instance launched it, or it was replaced already.
    if (state === 'TASK_RUNNING') call('KILL', { task_id })
  } else if (state === 'TASK_LOST') task = undefined
  else if (/FINISHED|FAILED|KILLED|ERROR/.test(state)) {
    call('TEARDOWN')
    void nc.flush().then(() => process.exit(state === 'TASK_FINISHED' ? 0 : 1))
  }
}

// Listening before subscribing, the framework misses nothing.
nc.subscribe(`${subject}.event`, { callback: (_error, { data }) => onEvent(packr.unpack(data)) })
const changes = nc.status()
await subscribe()
for await (const { type } of changes) if (type === 'reconnect') await subscribe()
