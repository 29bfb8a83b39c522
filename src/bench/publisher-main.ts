/** A process with a bare NATS client that publishes as fast as it can. Argument: bytes of a payload. */
import { connectBare, flood } from './bare-nats.ts'
import { joinParent } from './processes.ts'

flood(await connectBare(joinParent()), Number(process.argv[2]))
process.send?.('ready')
