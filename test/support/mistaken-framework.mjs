/**
 * A framework on a bare NATS client that keeps three tasks running. Its argument names the one
 * mistake that it makes; with `none` it is correct.
 */
import { randomUUID } from 'node:crypto'
import { connect } from 'nats'

const makes = (mistake) => process.argv[2] === mistake
const nats = await connect({
  servers: process.env.MESETA_NATS_URL.split(','),
  ...(!makes('never pings') && { pingInterval: 1000 }),
  maxReconnectAttempts: -1,
  reconnectTimeWait: 200,
})
const changesBrokers = !makes('never changes brokers') && !makes('never pings')
const tasks = new Map()
const offers = new Map()
const acknowledged = new Set()
let id = { value: makes('forgets its id') ? randomUUID() : 'mistaken' }
let missing = 3
let ends = 0
let stream_id
let firstStream
let isSubscribing = false
let early = []
let heardMs = 0

const subject = () => `meseta.framework.${id.value}.call`
const encode = (type, body, stream) =>
  JSON.stringify({ type, framework_id: id, stream_id: stream, [type.toLowerCase()]: body })
const send = (type, body, stream = stream_id) => nats.publish(subject(), encode(type, body, stream))

async function subscribe() {
  if (isSubscribing) return
  if (makes('takes a new id')) id = { value: randomUUID() }
  ;[isSubscribing, stream_id, early] = [true, undefined, []]
  offers.clear()
  const framework_info = { id, name: 'mistaken', user: 'nobody', failover_timeout: 600 }
  if (makes('waits for a dead host'))
    Object.assign(framework_info, { checkpoint: true, capabilities: [{ type: 'PARTITION_AWARE' }] })
  while (stream_id === undefined) {
    const asked = nats.request(subject(), encode('SUBSCRIBE', { framework_info }), {
      timeout: 2000,
    })
    stream_id = (await asked.catch(() => undefined))?.json().stream_id
    if (stream_id !== undefined) break
    if (heardMs < performance.now() - 5000 && changesBrokers) await nats.reconnect()
    await new Promise((resolve) => setTimeout(resolve, 200))
  }
  isSubscribing = false
  heardMs = performance.now()
  firstStream ??= stream_id
  const named = makes('names no tasks') ? [] : [...tasks.values()]
  const stream = makes('keeps its stream id') ? firstStream : stream_id
  if (!makes('never reconciles')) send('RECONCILE', { tasks: named }, stream)
  for (const event of early) onEvent(event)
}

function launch() {
  const [offer] = offers.values()
  if (offer === undefined || missing === 0) return
  offers.delete(offer.id.value)
  const resources = ['cpus', 'mem'].map((name) => ({ name, type: 'SCALAR', scalar: { value: 1 } }))
  const task_infos = Array.from({ length: missing }, () => {
    const ids = { task_id: { value: randomUUID() }, agent_id: offer.agent_id }
    tasks.set(ids.task_id.value, ids)
    return { name: 'task', ...ids, resources, command: { value: 'sleep 0.1' } }
  })
  missing = 0
  const operations = [{ type: 'LAUNCH', launch: { task_infos } }]
  if (makes('never revives')) send('SUPPRESS', {})
  send('ACCEPT', { offer_ids: [offer.id], operations, filters: { refuse_seconds: 0 } })
  if (!makes('never revives')) return
  send('DECLINE', { offer_ids: [...offers.values()].map((each) => each.id) })
  offers.clear()
}

function onStatus({ task_id, agent_id, state, uuid }) {
  const isStray = state === 'TASK_RUNNING' && !tasks.has(task_id.value)
  if (isStray && !makes('ignores its earlier tasks')) send('KILL', { task_id })
  const isFailure = state === 'TASK_FAILED' && !makes('ignores failures')
  const isEnd = isFailure || state === 'TASK_LOST' || state === 'TASK_KILLED'
  if (isEnd && makes('counts every end') && ++ends === 3) send('TEARDOWN')
  const isNews = isEnd && (tasks.delete(task_id.value) || makes('replaces after every end'))
  if (isNews && !makes('replaces nothing')) missing++
  launch()
  if (uuid === undefined || (makes('acknowledges once') && acknowledged.has(uuid))) return
  acknowledged.add(uuid)
  const bytes = makes('sends a list as the uuid') ? [...Buffer.from(uuid, 'base64')] : uuid
  send('ACKNOWLEDGE', { task_id, agent_id, uuid: bytes })
}

function onEvent(event) {
  if (isSubscribing) early.push(event)
  if (isSubscribing || event.stream_id !== stream_id) return
  heardMs = performance.now()
  if (event.type === 'UPDATE') onStatus(event.update.status)
  if (event.type === 'RESCIND' && !makes('keeps rescinded offers'))
    offers.delete(event.rescind.offer_id.value)
  for (const offer of event.offers?.offers ?? []) offers.set(offer.id.value, offer)
  launch()
}

nats.subscribe('meseta.framework.*.event', { callback: (_, message) => onEvent(message.json()) })
if (!makes('ignores new leaders') && !makes('subscribes only once'))
  nats.subscribe('meseta.events.leader.*', { callback: subscribe })
void subscribe()
if (!makes('ignores new leaders') && !makes('subscribes only once'))
  setInterval(() => heardMs < performance.now() - 7000 && subscribe(), 500)
for await (const { type } of nats.status())
  if (type === 'reconnect' && !makes('subscribes only once')) void subscribe()
