/** examples/engines/cassandra.toml, with Cassandra's Python driver. */
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster, soon } from './support/cluster.ts'
import { keepsAcknowledgedWrites } from './support/durability.ts'

const test = suite('Cassandra')
const cluster = new Cluster(test, { agents: 4 })

const nodetool = (index: number, line: string) =>
  cluster.meseta(`task exec cassandra-${index} -- ./nodetool ${line}`)

keepsAcknowledgedWrites(cluster, {
  service: 'cassandra',
  async setUp() {
    await cluster.linkJava17()
    const prefix = program('cassandra')
    await cluster.link('/opt/cassandra/lib', `${prefix}/jars`)
    await cluster.apply('cassandra', {
      edit: ({ service }) => Object.assign(service.cassandra!, { mem: '1GB' }),
    })
    return `exec ${prefix}/bin/python /opt/meseta/test/engines/clients/cassandra_writer.py`
  },
  async replace(index, wipe) {
    const [hostId] = await soon('the others to miss the member', async () =>
      /(?<=^DN .*)[0-9a-f-]{36}/m.exec(await nodetool(0, 'status')),
    )
    await nodetool(0, `removenode ${hostId}`)
    await wipe()
    await nodetool(index, 'repair --full test')
    assert.is((await nodetool(index, 'status')).match(/^UN /gm)?.length, 3)
  },
})

test.run()
