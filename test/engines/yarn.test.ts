/** `examples/engines/yarn.toml` runs MapReduce on node managers that come and go with the work. */
import type { Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { Cluster, type Instance, soon, thriftyJava } from './support/cluster.ts'
import {
  applySmallHdfs,
  becomesAvailableAtOnce,
  filesWith,
  hadoopJava,
  installHadoop,
} from './support/hadoop.ts'

const test = suite('YARN')
const cluster = new Cluster(test, { agents: 2, cpus: 16 })

const texts = ['to be or not to be', 'to do is to be']
const examples = '/opt/hadoop/share/hadoop/common/lib/hadoop-mapreduce-examples-*.jar'
/** A map takes a whole node manager. Maps and reducers wait to start until the test lets them. */
const settings = [
  'mapreduce.map.memory.mb=4096',
  'mapreduce.map.env=JAVA_HOME=/opt/map',
  'mapreduce.reduce.env=JAVA_HOME=/opt/reduce',
  'mapreduce.job.reduce.slowstart.completedmaps=1',
  'mapreduce.map.speculative=false',
]
const waitingJava = `#!/bin/sh
until test -e "$(dirname "$0")/go"; do sleep 1; done
exec java "$@"
`

let job: Started
let nodeManagers: Instance[]

const letStart = (phase: string) =>
  Promise.all(cluster.agents.map((host) => host.run(`touch /opt/${phase}/bin/go`)))
const idsOf = (instances: Instance[]) => instances.map(({ task_id }) => task_id).sort()
const get = (url: string) => cluster.run(`curl -fsSL '${url}'`)
const webHdfs = (path: string, query: string) => `namenode:9870/webhdfs/v1${path}?${query}`

/** Like `soon`, but gives up when the job has ended. */
async function whileJobRuns(what: string, condition: () => unknown): Promise<void> {
  await soon(what, async () => job.child.exitCode !== null || (await condition()))
  if (job.child.exitCode !== null) throw await failureOfJob()
}

/** With the errors of its containers, whose logs are on a node manager or in the blocks of HDFS. */
async function failureOfJob(): Promise<Error> {
  const search = "grep -rah -A 3 -E ' (ERROR|FATAL) .main' /var/lib/meseta/agent | cut -c -400"
  const errors = await Promise.all(cluster.agents.map((host) => host.run(search)))
  return new Error(`the job has ended:\n${job.stderr}${errors.join('')}`)
}

cluster.test('without jobs, no node manager runs', async () => {
  await installHadoop(cluster)
  await applySmallHdfs(cluster)
  const files = filesWith('yarn-site.xml', {
    'yarn.nodemanager.admin-env.JAVA_TOOL_OPTIONS': thriftyJava.JAVA_TOOL_OPTIONS,
  })
  await cluster.apply('yarn', {
    edit: ({ service }) => {
      const scale = service.nodemanager!.scale as Record<string, string>
      scale.down_after = '10s'
      scale.retire += ' && echo >>/tmp/asked-to-retire'
      service.nodemanager!.files = files
      for (const each of Object.values(service)) becomesAvailableAtOnce(each)
    },
  })
  await cluster.healthy('namenode', 'resourcemanager', 'historyserver')
  assert.equal(await cluster.instances('nodemanager'), [])
})

cluster.test('a job gets as many node managers as its containers need', async () => {
  for (const host of cluster.agents) {
    for (const phase of ['map', 'reduce'])
      await host.write(`/opt/${phase}/bin/java`, waitingJava, 0o755)
  }
  const put = (path: string, query: string) => `curl -fsSL -X PUT '${webHdfs(path, query)}'`
  await cluster.run(
    [
      put('/user/ann', 'user.name=hdfs&op=MKDIRS'),
      put('/user/ann', 'user.name=hdfs&op=SETOWNER&owner=ann'),
      ...texts.map(
        (text, index) => `${put(`/user/ann/in/${index}`, 'user.name=ann&op=CREATE')} -d '${text}'`,
      ),
    ].join(' && '),
  )
  const options = settings.map((each) => `-D ${each}`).join(' ')
  const runJar = `HADOOP_USER_NAME=ann exec ${hadoopJava} org.apache.hadoop.util.RunJar`
  job = cluster.start(`${runJar} ${examples} wordcount ${options} in out`)

  const waitingMaps = async () => {
    const lists = await Promise.all(cluster.agents.map((host) => host.run('ps -e -o args')))
    return lists.join('').match(/^\/bin\/sh \/opt\/map\/bin\/java/gm)?.length
  }
  await whileJobRuns('both maps', async () => (await waitingMaps()) === 2)
  nodeManagers = await cluster.instances('nodemanager')
  // One for the application master, and one for each map.
  assert.is(nodeManagers.length, 3)
})

cluster.test(
  'node managers without containers stay while the job needs their map output',
  async () => {
    await letStart('map')
    await whileJobRuns('the maps to end', () => job.stderr.includes('map 100%'))
    const manager = await cluster.hostOf('resourcemanager', 0)
    await manager.run('rm -f /tmp/asked-to-retire')
    const asked = async () => (await manager.run('cat /tmp/asked-to-retire')).length
    await whileJobRuns('three attempts to scale down', async () => (await asked()) >= 3)
    assert.equal(idsOf(await cluster.instances('nodemanager')), idsOf(nodeManagers))
  },
)

cluster.test('the job survives a restart of the resource manager, and counts right', async () => {
  const [old] = await cluster.instances('resourcemanager')
  await cluster.meseta('service restart resourcemanager')
  await soon('a new resource manager', async () => {
    const [instance] = await cluster.instances('resourcemanager')
    return instance?.task_id !== old!.task_id
  })
  await cluster.healthy('resourcemanager')
  await letStart('reduce')
  const { code, stderr } = await job.ended
  if (code !== 0) throw await failureOfJob()
  assert.match(stderr, 'Launched map tasks=2\n')
  assert.is(
    await get(webHdfs('/user/ann/out/part-r-00000', 'user.name=ann&op=OPEN')),
    'be\t3\ndo\t1\nis\t1\nnot\t1\nor\t1\nto\t4\n',
  )
})

cluster.test('then all node managers end, and the history and the logs remain', async () => {
  await soon('no node manager', async () => (await cluster.instances('nodemanager')).length === 0)
  const { jobs } = JSON.parse(await get('historyserver:19888/ws/v1/history/mapreduce/jobs'))
  assert.equal(
    [jobs.job].flat().map(({ state }) => state),
    ['SUCCEEDED'],
  )
  const logs = JSON.parse(await get(webHdfs('/yarn/logs', 'user.name=hdfs&op=GETCONTENTSUMMARY')))
  assert.is(logs.ContentSummary.fileCount, 3, 'one file from each node manager')
})

test.run()
