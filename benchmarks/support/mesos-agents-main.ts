/**
 * Simulated agents for a master of Apache Mesos. They register and answer pings, and their tasks finish at once.
 * Each message is an HTTP POST to `/RECEIVER/TYPE` with a protobuf body, and names its sender in the header `Libprocess-From`.
 *
 * Arguments: the master's port on loopback, the first number and the count. It reports when all have registered.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinParent } from '../../src/bench/processes.ts'
import {
  acknowledgedTask,
  launchedTask,
  registration,
  statusUpdate,
  type Task,
} from './mesos-messages.ts'

const [masterPort, first, count] = process.argv.slice(2).map(Number) as [number, number, number]
/** A master ignores registrations until it has recovered. */
const retryMs = 2000

joinParent()
const waiting = new Set(Array.from({ length: count }, (_, index) => `simulated-${first + index}`))
/** The tasks whose TASK_RUNNING awaits its acknowledgement, by their keys. */
const running = new Set<string>()
let master: Socket | undefined

// No time-outs: the master counts the agents as disconnected when its one connection to them closes.
const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, (message, response) => {
  const [, name = '', type = ''] = decodeURIComponent(message.url ?? '').split('/')
  const [sender = ''] = String(message.headers['libprocess-from']).split('@')
  const chunks: Buffer[] = []
  message.on('data', (chunk: Buffer) => chunks.push(chunk))
  message.on('end', () => receive(name, sender, type, Buffer.concat(chunks)))
  response.writeHead(202, { 'content-length': 0 }).end()
})
await once(server.listen(0, '127.0.0.1'), 'listening')
const { port } = server.address() as AddressInfo

function receive(name: string, sender: string, type: string, body: Buffer): void {
  const report = (task: Task, state: 'TASK_RUNNING' | 'TASK_FINISHED') =>
    send(name, sender, 'StatusUpdateMessage', statusUpdate(task, state, pidOf(name)))
  switch (type.replace('mesos.internal.', '')) {
    case 'PingSlaveMessage':
      send(name, sender, 'PongSlaveMessage')
      break
    case 'SlaveRegisteredMessage':
      if (waiting.delete(name) && waiting.size === 0) process.send?.('registered')
      break
    case 'RunTaskMessage': {
      const task = launchedTask(body)
      running.add(task.key)
      report(task, 'TASK_RUNNING')
      break
    }
    case 'StatusUpdateAcknowledgementMessage': {
      const task = acknowledgedTask(body)
      if (running.delete(task.key)) report(task, 'TASK_FINISHED')
    }
  }
}

function pidOf(name: string): string {
  return `${name}@127.0.0.1:${port}`
}

/** Like libprocess, it waits for no answer. Node's HTTP client would take CPU time from the master. */
function send(from: string, to: string, type: string, body: Uint8Array = new Uint8Array()): void {
  if (master === undefined || master.destroyed) {
    master = connect({ host: '127.0.0.1', port: masterPort, noDelay: true }).resume()
    // The master may not listen yet.
    master.on('error', () => {})
  }
  const socket = master
  socket.cork()
  socket.write(
    `POST /${encodeURIComponent(to)}/mesos.internal.${type} HTTP/1.1\r\n` +
      `Libprocess-From: ${pidOf(from)}\r\nContent-Length: ${body.length}\r\n\r\n`,
  )
  socket.write(body)
  setImmediate(() => socket.uncork())
}

for (let before = waiting.size; waiting.size > 0; before = waiting.size, await sleep(retryMs)) {
  if (waiting.size === before)
    for (const name of waiting)
      send(name, 'master', 'RegisterSlaveMessage', registration(name, port))
}
