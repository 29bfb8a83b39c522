// A whole framework in plain JavaScript and JSON, with nothing but a NATS client:
//     node examples/json-framework.mjs
// On a secure cluster, use a framework's login called `json`, or `meseta framework run`.
// It does not survive a restart of the master. The examples in Python and Go do.
import { readFileSync } from 'node:fs'
import { connect, credsAuthenticator, JSONCodec } from 'nats'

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
const nc = await connect({ servers, token, ...loginFrom(env.MESETA_NATS_CREDENTIALS) })
const cluster = env.MESETA_CLUSTER ?? 'meseta'
const json = JSONCodec()
const id = { value: env.MESETA_FRAMEWORK_ID ?? 'json' }
const calls = `${cluster}.framework.${id.value}.call`
const call = (body) => nc.publish(calls, json.encode({ framework_id: id, ...body }))
let launched = false

nc.subscribe(`${cluster}.framework.${id.value}.event`, {
  callback: (_error, message) => {
    const event = json.decode(message.data)
    if (event.type === 'SUBSCRIBED') console.log('subscribed', id.value)
    if (event.type === 'OFFERS') event.offers.offers.forEach(onOffer)
    if (event.type === 'UPDATE') onUpdate(event.update.status)
  },
})

const framework_info = {
  id,
  name: 'json',
  role: env.MESETA_FRAMEWORK_ROLE ?? '*',
  user: env.MESETA_FRAMEWORK_USER ?? 'nobody',
  // Agents that have GPUs offer nothing to a framework without it.
  capabilities: [{ type: 'GPU_RESOURCES' }],
}
const subscribe = { framework_info, reuse_id: true }
const request = json.encode({ type: 'SUBSCRIBE', framework_id: id, subscribe })
const { error } = (await nc.request(calls, request, { timeout: 10_000 })).json()
if (error) throw new Error(error.message)

function onOffer(offer) {
  if (launched) {
    call({ type: 'DECLINE', decline: { offer_ids: [offer.id] } })
    return
  }
  launched = true
  const task = {
    name: 'json',
    task_id: { value: 'json-1' },
    agent_id: offer.agent_id,
    resources: [
      { name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 } },
      { name: 'mem', type: 'SCALAR', scalar: { value: 32 } },
    ],
    command: { value: 'echo hello from JSON' },
  }
  const operations = [{ type: 'LAUNCH', launch: { task_infos: [task] } }]
  call({ type: 'ACCEPT', accept: { offer_ids: [offer.id], operations } })
}

function onUpdate({ task_id, agent_id, state, uuid }) {
  console.log(task_id.value, state)
  if (uuid) call({ type: 'ACKNOWLEDGE', acknowledge: { agent_id, task_id, uuid } })
  if (state === 'TASK_FINISHED') {
    call({ type: 'TEARDOWN' })
    nc.drain()
  }
}
