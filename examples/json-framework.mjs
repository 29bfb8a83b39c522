// A whole framework in plain JavaScript and JSON, with nothing but a NATS client:
//     node examples/json-framework.mjs
// On a secure cluster, use a framework's login called `json`, or `meseta framework run`.
import { readFileSync } from 'node:fs'
import { connect, credsAuthenticator } from 'nats'

/** A credentials file also has the certificate of the cluster's authority. */
function loginFrom(path) {
  if (!path) return {}
  const file = readFileSync(path)
  const ca = file.subarray(file.indexOf('-----BEGIN CERTIFICATE')).toString()
  const login = credsAuthenticator(file)
  // A broker that reloads its logins would end a connection that names its key.
  const authenticator = (nonce) => ({ ...login(nonce), nkey: undefined })
  return { authenticator, tls: { ca } }
}

const { env } = process
const servers = (env.MESETA_NATS_URL ?? 'nats://127.0.0.1:4222').split(',')
const token = URL.parse(servers[0])?.username ?? '' // as in nats://TOKEN@host
const login = loginFrom(env.MESETA_NATS_CREDENTIALS)
const nc = await connect({ servers, token, ...login, maxReconnectAttempts: -1, pingInterval: 5000 })
const cluster = env.MESETA_CLUSTER ?? 'meseta'
const id = { value: env.MESETA_FRAMEWORK_ID ?? 'json' }
const subject = `${cluster}.framework.${id.value}`
const encode = (type, body) =>
  JSON.stringify({ type, framework_id: id, [type.toLowerCase()]: body })
const call = (type, body) => nc.publish(`${subject}.call`, encode(type, body))
let task // its task_id and agent_id, from its launch until it is lost
let stream // the id of the current subscription
let silence // fires when the master has been silent for too long
let patienceMs = 0 // three heartbeats

async function subscribe() {
  stream = undefined
  const framework_info = {
    id,
    name: 'json',
    role: env.MESETA_FRAMEWORK_ROLE ?? '*',
    user: env.MESETA_FRAMEWORK_USER ?? 'nobody',
    failover_timeout: 60,
    capabilities: [{ type: 'GPU_RESOURCES' }], // or agents with GPUs offer nothing
  }
  const request = encode('SUBSCRIBE', { framework_info, reuse_id: patienceMs === 0 })
  const answer = await nc.request(`${subject}.call`, request, { timeout: 5000 }).catch(() => {})
  const { error, stream_id } = answer?.json() ?? { error: { code: 'NO_LEADER' } }
  stream = stream_id
  // Its broker may be cut off from the others. After each reconnect, it subscribes again.
  if (error?.code === 'NO_LEADER') await nc.reconnect()
  else if (error) throw new Error(error.message)
}

function onEvent({ type, stream_id, subscribed, offers, update, error }) {
  // Each subscription ends the one before it with an error.
  if (error && stream_id === stream) {
    console.error(error.message)
    process.exit(1)
  }
  if (subscribed) console.log('subscribed', id.value)
  if (subscribed) patienceMs = 3000 * subscribed.heartbeat_interval_seconds
  clearTimeout(silence)
  if (patienceMs > 0) silence = setTimeout(() => nc.reconnect(), patienceMs)
  // The launch or a status may have been lost. Without a task, this asks about earlier ones.
  if (subscribed || type === 'HEARTBEAT') call('RECONCILE', { tasks: task ? [task] : [] })
  offers?.offers.forEach(onOffer)
  if (update) onUpdate(update.status)
}

function onOffer({ id, agent_id }) {
  if (task) return call('DECLINE', { offer_ids: [id] })
  task = { task_id: { value: `json-${crypto.randomUUID()}` }, agent_id }
  const scalar = (name, value) => ({ name, type: 'SCALAR', scalar: { value } })
  const resources = [scalar('cpus', 0.1), scalar('mem', 32)]
  const task_infos = [{ name: 'json', ...task, resources, command: { value: 'echo hello' } }]
  call('ACCEPT', { offer_ids: [id], operations: [{ type: 'LAUNCH', launch: { task_infos } }] })
}

function onUpdate({ task_id, agent_id, state, uuid }) {
  console.log(task_id.value, state)
  if (uuid) call('ACKNOWLEDGE', { agent_id, task_id, uuid })
  if (task_id.value !== task?.task_id.value) {
    if (state === 'TASK_RUNNING') call('KILL', { task_id })
  } else if (state === 'TASK_LOST') task = undefined
  else if (/FINISHED|FAILED|KILLED|ERROR/.test(state)) {
    call('TEARDOWN')
    nc.flush().then(() => process.exit(state === 'TASK_FINISHED' ? 0 : 1))
  }
}

nc.subscribe(`${subject}.event`, { callback: (_error, message) => onEvent(message.json()) })
const changes = nc.status()
await subscribe()
for await (const { type } of changes) if (type === 'reconnect') await subscribe()
