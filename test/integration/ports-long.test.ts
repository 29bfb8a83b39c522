/** Every port that Meseta opens, with every kind of credential. See test/support/ports/table.ts. */
import { testPorts } from '../support/ports/index.ts'

await testPorts('ports', async () => process.execPath)
