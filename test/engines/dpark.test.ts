/** DPark, a client of Mesos with its own executor, through the gateway's HTTP APIs. */
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster, soon } from './support/cluster.ts'

const test = suite('DPark')
const python = `${program('dpark')}/bin/python`
// Each task takes a cpu, so the job needs both agents.
const cluster = new Cluster(test, { agents: 2, cpus: 2 })

const job = `
import json, socket, time
from dpark import DparkContext

def remainders(numbers):
    time.sleep(1)
    return [(number % 3, (number, [socket.gethostname()])) for number in numbers]

def add((left, hosts), (right, others)):
    return left + right, sorted(set(hosts + others))

numbers = DparkContext().parallelize(range(1000), 4)
print(json.dumps(sorted(numbers.mapPartitions(remainders).reduceByKey(add, 2).collect())))
`

cluster.test('a job shuffles between two hosts, and leaves nothing behind', async () => {
  for (const host of cluster.agents) {
    const agents = `MESETA_GATEWAY_AGENTS=${host.name}=${host.address}:5051\n`
    await host.write('/etc/default/meseta@gateway', agents)
    await host.run('systemctl start meseta@gateway')
  }
  await cluster.server.write('/opt/job.py', job)
  const run = `cd /opt && timeout 150 runuser -u nobody -- ${python} job.py -m h1:5050`
  const hosts = ['h2', 'h3']
  assert.equal(JSON.parse(await cluster.server.run(run)), [
    [0, [166_833, hosts]],
    [1, [166_167, hosts]],
    [2, [166_500, hosts]],
  ])
  await soon('its teardown', async () => !/dpark/.test(await cluster.meseta('framework ls')))
  for (const host of cluster.agents) {
    const find = ['pgrep', '--full', 'dpark/executor.py']
    await soon('its executor to end', async () => (await host.try(find)).code === 1)
  }
})

test.run()
