/**
 * Simulated agents for a master of Apache Mesos. They only register and answer pings. Each of these messages is an HTTP
 * POST to `/RECEIVER/TYPE` with a protobuf body, and names its sender in the header `Libprocess-From`.
 *
 * Arguments: the master's port on loopback, the first number and the count. It reports when all have registered.
 */
import { once } from 'node:events'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { toProtobuf } from '../../actors/gateway/v1/protobuf/index.ts'
import { joinParent } from '../../src/bench/processes.ts'

const [masterPort, first, count] = process.argv.slice(2).map(Number) as [number, number, number]
/** A master ignores registrations until it has recovered. */
const retryMs = 2000
const scalar = (name: string, value: number) => ({ name, type: 'SCALAR', scalar: { value } })
/** Those of Meseta's simulated agents. */
const resources = [
  ...[scalar('cpus', 24), scalar('mem', 4096), scalar('disk', 4096)],
  { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 31_000, end: 32_000 }] } },
]
/** MULTI_ROLE, HIERARCHICAL_ROLE and RESERVATION_REFINEMENT. */
const capabilities = [1, 2, 3]

joinParent()
const waiting = new Set(Array.from({ length: count }, (_, index) => `simulated-${first + index}`))
const agent = new Agent({ keepAlive: true, maxSockets: 8 })

// No time-outs: the master counts the agents as disconnected when its one connection to them closes.
const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, (message, response) => {
  const [, name = '', type] = decodeURIComponent(message.url ?? '').split('/')
  const [sender = ''] = String(message.headers['libprocess-from']).split('@')
  message.resume()
  response.writeHead(202, { 'content-length': 0 }).end()
  if (type === 'mesos.internal.PingSlaveMessage') send(name, sender, 'PongSlaveMessage')
  if (
    type === 'mesos.internal.SlaveRegisteredMessage' &&
    waiting.delete(name) &&
    waiting.size === 0
  )
    process.send?.('registered')
})
await once(server.listen(0, '127.0.0.1'), 'listening')
const { port } = server.address() as AddressInfo

function send(from: string, to: string, type: string, body?: Uint8Array): void {
  const path = `/${encodeURIComponent(to)}/mesos.internal.${type}`
  const headers = { 'libprocess-from': `${from}@127.0.0.1:${port}` }
  request({ host: '127.0.0.1', port: masterPort, method: 'POST', path, headers, agent })
    .on('response', (response) => response.resume())
    // The master may not listen yet.
    .on('error', () => {})
    .end(body)
}

/** RegisterSlaveMessage of Mesos' `messages.proto`: 1 slave, 2 version, 4 agent_capabilities. */
function registration(hostname: string): Uint8Array {
  const writer = new BinaryWriter()
  const info = toProtobuf('AgentInfo', { hostname, port, resources })
  writer.tag(1, WireType.LengthDelimited).bytes(info)
  writer.tag(2, WireType.LengthDelimited).string('1.11.0')
  for (const type of capabilities)
    writer.tag(4, WireType.LengthDelimited).fork().tag(1, WireType.Varint).int32(type).join()
  return writer.finish()
}

for (let before = waiting.size; waiting.size > 0; before = waiting.size, await sleep(retryMs)) {
  const isStuck = waiting.size === before && Object.keys(agent.requests).length === 0
  if (isStuck)
    for (const name of waiting) send(name, 'master', 'RegisterSlaveMessage', registration(name))
}
