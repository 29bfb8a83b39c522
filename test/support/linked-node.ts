/**
 * A node in its own process, with one actor `worker`, for tests that kill it. Arguments: the
 * broker's URL and the node's name. Prints `ready` when it runs.
 */

import { systemPorts } from '../../src/adapters/index.ts'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { startNode } from '../../src/runtime/index.ts'
import { worker } from './actors.ts'

const [url = '', name = ''] = process.argv.slice(2)
await startNode({
  name,
  ports: systemPorts({ transport: natsTransport({ servers: [url] }), log: { level: 'fatal' } }),
  heartbeatMs: 100,
  // Longer than a busy machine may delay a process.
  silenceMs: 3000,
  children: [worker({ traps: true })],
})
process.stdout.write('ready\n')
