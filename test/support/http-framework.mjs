/** A framework on Mesos' HTTP API that keeps one task running, whatever fails. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

const url = `http://${process.env.MESOS_MASTER}/api/v1/scheduler`
const resources = ['cpus', 'mem'].map((name) => ({ name, type: 'SCALAR', scalar: { value: 1 } }))
const framework_id = { value: 'http' }
let streamId
let task

function call(type, body) {
  const stream = type !== 'SUBSCRIBE' && { 'mesos-stream-id': streamId }
  return fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...stream },
    body: JSON.stringify({ type, framework_id, [type.toLowerCase()]: body }),
  })
}
const send = (type, body) => void call(type, body).catch(() => {})

function onOffer({ id, agent_id }) {
  if (task !== undefined)
    return send('DECLINE', { offer_ids: [id], filters: { refuse_seconds: 1 } })
  task = { task_id: { value: randomUUID() }, agent_id }
  const task_infos = [{ name: 'task', ...task, resources, command: { value: 'true' } }]
  send('ACCEPT', { offer_ids: [id], operations: [{ type: 'LAUNCH', launch: { task_infos } }] })
}

function onEvent({ subscribed, offers, update }) {
  if (subscribed) send('RECONCILE', { tasks: task ? [task] : [] })
  offers?.offers.forEach(onOffer)
  if (update === undefined) return
  const { task_id, agent_id, state, uuid } = update.status
  const isOwn = task_id.value === task?.task_id.value
  if (isOwn && /LOST|KILLED|FAILED/.test(state)) task = undefined
  if (!isOwn && state === 'TASK_RUNNING') send('KILL', { task_id })
  if (uuid) send('ACKNOWLEDGE', { task_id, agent_id, uuid })
}

async function follow() {
  const framework_info = { id: framework_id, name: 'http', user: 'nobody', failover_timeout: 600 }
  const response = await call('SUBSCRIBE', { framework_info })
  streamId = response.headers.get('mesos-stream-id')
  let text = ''
  for await (const chunk of response.body) {
    text += Buffer.from(chunk)
    for (;;) {
      const [head, length] = /^(\d+)\n/.exec(text) ?? []
      const end = head?.length + Number(length)
      if (!(text.length >= end)) break
      onEvent(JSON.parse(text.slice(head.length, end)))
      text = text.slice(end)
    }
  }
}

for (;;) {
  await follow().catch((error) => console.error(error.message))
  await sleep(200)
}
