/**
 * The process of one replica for `benchmarks/log.ts`. Arguments: the broker's URL, the node's name,
 * the store's directory, `lingerMs` or nothing, and the nodes of all replicas.
 */
import { log } from '../../actors/log/index.ts'
import { systemPorts } from '../../src/adapters/index.ts'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { startNode } from '../../src/runtime/index.ts'

const [url = '', name = '', path = '', linger = '', ...replicas] = process.argv.slice(2)
// Ends with its parent, for whatever reason.
process.on('disconnect', () => process.exit())
const ports = systemPorts({ transport: natsTransport({ servers: [url] }), log: { level: 'warn' } })
const replica = log({ path, node: name, replicas, ...(linger && { lingerMs: Number(linger) }) })
await startNode({ name, ports, children: [replica] })
process.send?.('ready')
