/** `examples/engines/hdfs.toml` keeps every acknowledged write. */
import type { Host, Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { Cluster, type Instance, soon } from './support/cluster.ts'
import { becomesAvailableAtOnce, filesWith, hadoopJava, installHadoop } from './support/hadoop.ts'

const test = suite('HDFS')
const cluster = new Cluster(test)

const files = filesWith('hdfs-site.xml', {
  'dfs.namenode.safemode.extension': 0,
  'dfs.namenode.checkpoint.check.period': 10,
  'dfs.namenode.checkpoint.txns': 10,
})
const client = `HADOOP_USER_NAME=hdfs exec ${hadoopJava} /opt/meseta/test/engines/clients/HdfsClient.java`

let writer: Started
let nameFolder: string
/** Each has a data node. The first has the name node too, and the clients run on the last. */
let hosts: { ofNameNode: Host; ofDataNode: Host; ofClients: Host }

const numbersIn = (output: string, word: string) =>
  [...output.matchAll(new RegExp(`^${word} (\\d+)\\n`, 'gm'))].map(([, number]) => number!)
const acknowledged = () => numbersIn(writer.stdout, 'acknowledged')

async function writesGoOn(): Promise<void> {
  const before = acknowledged().length
  await soon('more writes', () => {
    if (acknowledged().length >= before + 3) return true
    throw new Error(writer.stdout.slice(-1000) + writer.stderr.slice(-3000))
  })
}

async function readsAllBack(): Promise<void> {
  const expected = acknowledged()
  const output = await cluster.run(`${client} read`, { on: hosts.ofClients })
  const found = new Set(numbersIn(output, 'found'))
  assert.equal(
    expected.filter((number) => !found.has(number)),
    [],
  )
  const failed = writer.stdout.match(/^failed /gm)?.length ?? 0
  cluster.say(`read ${expected.length} files back; ${failed} writes were not acknowledged`)
}

async function askNameNode(path: string) {
  return JSON.parse(await cluster.run(`curl -fsS 'namenode:9870/${path}'`))
}

/** Waits until none of these instances is left, and their replacements are healthy. */
async function areReplaced(service: string, old: readonly Instance[]): Promise<void> {
  const isOld = ({ task_id }: Instance) => old.some((each) => each.task_id === task_id)
  await soon(
    `new instances of ${service}`,
    async () => !(await cluster.instances(service)).some(isOld),
  )
  await cluster.healthy(service)
}

async function comesBack(host: Host): Promise<void> {
  const old = (await cluster.instances('datanode')).filter(({ hostname }) => hostname === host.name)
  await host.powerOn()
  await areReplaced('datanode', old)
  await cluster.healthy('namenode')
}

cluster.test('three data nodes on three hosts take writes, and report their hosts', async () => {
  await installHadoop(cluster)
  await cluster.apply('hdfs', {
    edit: ({ service }) => {
      for (const each of Object.values(service)) {
        each.files = files
        becomesAvailableAtOnce(each)
      }
    },
  })
  await cluster.healthy('datanode', 'namenode')
  const ofNameNode = await cluster.hostOf('namenode', 0)
  const [ofDataNode, ofClients] = cluster.agents.filter((host) => host !== ofNameNode)
  hosts = { ofNameNode, ofDataNode: ofDataNode!, ofClients: ofClients! }
  writer = cluster.start(`${client} write`, { on: hosts.ofClients })
  await writesGoOn()

  const answer = await askNameNode('webhdfs/v1/numbers/0?op=GETFILEBLOCKLOCATIONS')
  const [block] = answer.BlockLocations.BlockLocation
  assert.equal(
    block.hosts.sort(),
    cluster.agents.map(({ address }) => address),
  )
})

cluster.test('the secondary name node makes checkpoints', async () => {
  const checkpoint = async (): Promise<number> => {
    const { beans } = await askNameNode('jmx?qry=Hadoop:service=NameNode,name=NameNodeActivity')
    return beans[0].PutImageNumOps
  }
  assert.ok((await soon('a checkpoint', checkpoint)) > 0)
  // The other tests do not need it.
  await cluster.meseta('service rm secondarynamenode')
})

cluster.test('writes go on while the members restart one by one', async () => {
  for (const service of ['datanode', 'namenode']) {
    const old = await cluster.instances(service)
    await cluster.meseta(`service restart ${service}`)
    await areReplaced(service, old)
    await writesGoOn()
  }
})

cluster.test('it takes writes and serves all files while a data node has no power', async () => {
  await hosts.ofDataNode.powerOff()
  await writesGoOn()
  await readsAllBack()
  await comesBack(hosts.ofDataNode)
})

cluster.test('no acknowledged write is lost when the name node loses power', async () => {
  await hosts.ofNameNode.powerOff()
  await comesBack(hosts.ofNameNode)
  await writesGoOn()
  writer.kill()
  await writer.ended
  await readsAllBack()
})

cluster.test('a name node without its data does not format beside the blocks', async () => {
  const find = 'find /var/lib/meseta/agent/volumes -name name'
  nameFolder = (await hosts.ofNameNode.run(find)).trim()
  await cluster.meseta('service scale namenode 0')
  await soon('its end', async () => (await cluster.instances('namenode')).length === 0)
  await hosts.ofNameNode.run(['mv', nameFolder, '/root/name'])
  await cluster.meseta('service scale namenode 1')
  await soon('the refusal', async () =>
    /Not formatting: .* datanode-0 belongs/.test(await cluster.meseta('service info namenode')),
  )
})

cluster.test(
  'it starts when the data is back, even if a power cut has emptied its last image',
  async () => {
    await hosts.ofNameNode.run(': >$(ls /root/name/current/fsimage_*[0-9][0-9] | tail -n 1)')
    await hosts.ofNameNode.run(['mv', '-T', '/root/name', nameFolder])
    await cluster.healthy('namenode')
    const shell = 'task exec datanode-0 -- conf/java.sh org.apache.hadoop.fs.FsShell'
    assert.is(await cluster.meseta(`${shell} -cat /numbers/0`), '0\n'.repeat(1000))
  },
)

test.run()
