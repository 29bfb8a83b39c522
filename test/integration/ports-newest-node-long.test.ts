/** The tests of ports-long.test.ts on the newest Node, whose TLS and HTTP differ in details. */
import { installNewestNode } from '../support/newest-node.ts'
import { testPorts } from '../support/ports/index.ts'

await testPorts('ports on the newest Node', installNewestNode)
