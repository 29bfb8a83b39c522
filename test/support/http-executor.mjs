/**
 * An executor for Mesos in plain Node, as simple as some in use (npm: mesos-framework). SUBSCRIBE
 * has no body, each chunk of the stream must be one event, and an event without a handler is an
 * error. Each task finishes at once.
 */
import { randomBytes } from 'node:crypto'
import { request } from 'node:http'
import { connect } from 'node:net'

const ids = {
  framework_id: { value: process.env.MESOS_FRAMEWORK_ID },
  executor_id: { value: process.env.MESOS_EXECUTOR_ID },
}
const [host, port] = process.env.MESOS_AGENT_ENDPOINT.split(':')

function call(document, answered) {
  const headers = { 'Content-Type': 'application/json' }
  request({ host, port, path: '/api/v1/executor', method: 'POST', headers }, answered).end(
    JSON.stringify({ ...ids, ...document }),
  )
}

function update(task_id, state) {
  const uuid = randomBytes(16).toString('base64')
  const status = { task_id, state, source: 'SOURCE_EXECUTOR', uuid }
  call({ type: 'UPDATE', update: { status } }, ({ statusCode }) => {
    if (statusCode !== 202) throw new Error(`UPDATE was answered ${statusCode}`)
  })
}

const handlers = {
  SUBSCRIBED() {},
  LAUNCH: ({ task }) => update(task.task_id, 'TASK_RUNNING'),
  ACKNOWLEDGED({ task_id }) {
    if (!finished.has(task_id.value)) update(task_id, 'TASK_FINISHED')
    finished.add(task_id.value)
  },
  SHUTDOWN: () => process.exit(0),
}
const finished = new Set()

// Node's own client joins the chunks that arrive together, so this one reads them from the socket.
const body = JSON.stringify({ ...ids, type: 'SUBSCRIBE' })
const socket = connect({ host, port }).setEncoding('latin1')
socket.write(
  `POST /api/v1/executor HTTP/1.1\r\nHost: ${host}:${port}\r\nContent-Type: application/json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
)
/** The header of the answer, or nothing, and then the size of the next chunk. */
const beforeChunk = /^(?:HTTP[\s\S]*?\r\n\r\n)?([\da-f]+)\r\n/i
let rest = ''
for await (const received of socket) {
  rest += received
  for (let found = beforeChunk.exec(rest); found; found = beforeChunk.exec(rest)) {
    const size = Number.parseInt(found[1], 16)
    const end = found[0].length + size
    if (size === 0) process.exit(0)
    if (rest.length < end + 2) break
    handle(rest.slice(found[0].length, end))
    rest = rest.slice(end + 2)
  }
}

function handle(chunk) {
  const [length, text] = chunk.split('\n')
  if (text.length !== Number(length)) throw new Error(`not one event: ${chunk}`)
  const event = JSON.parse(text)
  handlers[event.type](event[event.type.toLowerCase()])
}
