/** `examples/engines/storm.toml` on three hosts, with a topology that counts. */
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster, soon, thriftyJava } from './support/cluster.ts'

const test = suite('Storm')
const cluster = new Cluster(test, { agents: 3 })
const services = ['zookeeper', 'nimbus', 'supervisor']
let leaderAddress: string | undefined

/** The counts in the output of all supervisors, also of those that have ended. */
async function counts(): Promise<number[]> {
  const lines = String.raw`grep -rhaoP --include stdout 'counted \K\d+$' /var/lib/meseta/agent`
  const hosts = cluster.agents.filter(({ isOn }) => isOn)
  const found = await Promise.all(hosts.map((host) => host.try(lines)))
  return found.flatMap(({ stdout }) => stdout.match(/\d+/g) ?? []).map(Number)
}

let highest = 0

/** Waits for more counts than the ten tuples that may have been under way. */
async function countsOn(when: string): Promise<void> {
  const latest = async () => Math.max(highest, ...(await counts()))
  const before = await latest()
  await soon(`the topology to count ${when}`, async () => {
    highest = await latest()
    return highest > before + 20
  })
  cluster.say(`counted to ${highest} ${when}`)
}

cluster.test('a topology is submitted as the manual says, and counts', async () => {
  const storm = `${program('storm')}/jars`
  await cluster.linkJava17()
  await cluster.link('/opt/zookeeper/lib', `${program('zookeeper')}/jars`)
  await cluster.link('/opt/storm/lib', storm)
  await cluster.link('/opt/storm/lib-worker', storm)
  await cluster.apply('storm')
  await cluster.healthy(...services)

  await cluster.server.run(`cd /tmp && export JAVA_TOOL_OPTIONS='${thriftyJava.JAVA_TOOL_OPTIONS}' &&
    /opt/java17/bin/javac -proc:none -cp '/opt/storm/lib-worker/*' -d classes /opt/meseta/test/engines/clients/Counting.java &&
    jar --create --file app.jar -C classes . &&
    meseta job run --send app.jar --mem 512MB --wait submit -- /opt/java17/bin/java -cp '/opt/storm/lib-worker/*:app.jar' \\
      -Dstorm.jar=app.jar -Dstorm.options='nimbus.seeds=["nimbus"]' Counting`)
  const output = await cluster.meseta('job logs submit')
  leaderAddress = /^leader (.*)/m.exec(output)?.[1]
  await countsOn('at first')
})

cluster.test('it counts on when the host of the leading Nimbus loses power', async () => {
  // It also has a member of ZooKeeper, a supervisor and a worker.
  const host = cluster.agents.find(({ address }) => address === leaderAddress)
  assert.ok(host, `no host has the address ${leaderAddress}`)
  await host.powerOff()
  cluster.say(`${host.name} has lost power`)
  await countsOn(`without ${host.name}`)
  await host.powerOn()
  await cluster.healthy(...services)
})

for (const service of services) {
  cluster.test(`it counts on when the members of ${service} restart one by one`, async () => {
    const tasks = async () => (await cluster.instances(service)).map(({ task_id }) => task_id)
    const before = await tasks()
    await cluster.meseta(`service restart ${service}`)
    await soon(
      `new instances of ${service}`,
      async () => (await tasks()).every((task) => !before.includes(task)),
      900_000,
    )
    await cluster.healthy(service)
    await countsOn(`after the restart of ${service}`)
  })
}

cluster.test('ZooKeeper has lost no count: no number was reached twice', async () => {
  const all = await counts()
  assert.ok(all.length > 100)
  assert.is(new Set(all).size, all.length)
})

test.run()
