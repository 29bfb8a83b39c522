/** examples/engines/ray.toml: the workers follow Ray's demand. */
import { randomUUID } from 'node:crypto'
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster, soon } from './support/cluster.ts'

const test = suite('Ray')
const cluster = new Cluster(test, { agents: 2 })

/** Two actors need a worker each. The one on the instance with the higher index stays. */
const driver = `
import os, sys, ray
ray.init(log_to_driver=False)

@ray.remote
def square(number):
    return number * number

@ray.remote(num_cpus=2)
class Counter:
    total = 0
    def add(self, number):
        self.total += number
        return self.total
    def index(self):
        return os.environ["MESETA_INDEX"]

counters = [Counter.remote(), Counter.remote()]
by_index = dict(zip(ray.get([each.index.remote() for each in counters]), counters))
ray.kill(by_index["0"])
by_index["1"].add.remote(sum(ray.get([square.remote(number) for number in range(40)])))
print("computed", flush=True)
sys.stdin.readline()
print("sum", ray.get(by_index["1"].add.remote(0)))
`

/** Python loads it into each process of Ray. */
const audit = `
import sys
def note(event, arguments):
    if event in ("socket.getaddrinfo", "socket.connect"):
        target = arguments[0] if event == "socket.getaddrinfo" else arguments[1][0]
        with open("/opt/audit/hosts", "a") as file:
            print(target, file=file)
sys.addaudithook(note)
`

const workers = (indexes: string) =>
  soon(`the workers [${indexes}]`, async () => {
    const instances = await cluster.instances('ray-worker')
    return instances.map(({ index }) => index).join() === indexes
  })

cluster.test('workers go from 0 to 2 to 0, and one with an actor stays', async () => {
  await cluster.link('/opt/ray', program('ray'))
  await cluster.meseta('secret set ray-token', randomUUID())
  const write = 'install -Dm666 /dev/null /opt/audit/hosts && cat > /opt/audit/sitecustomize.py'
  for (const host of cluster.agents) await host.run(write, audit)
  await cluster.apply('ray', {
    env: { PYTHONPATH: '/opt/audit' },
    edit: ({ service }) =>
      Object.assign(service['ray-worker']!.scale as object, { max: 2, down_after: '10s' }),
  })
  await cluster.healthy('ray-head')
  assert.match(await cluster.meseta('service info ray-worker'), /by demand, 0 to 2 .*: 0 demanded/)

  const exec = 'meseta task exec -i ray-head -- /opt/ray/bin/python -c'.split(' ')
  const task = cluster.server.start([...exec, driver])
  await soon('the results', () => task.stdout.includes('computed') || task.child.exitCode !== null)
  assert.match(task.stdout, /computed/, task.stderr)
  await workers('1')
  task.child.stdin.end('\n')
  assert.match((await task.ended).stdout, /^sum 20540$/m)
  await workers('')
})

cluster.test('it contacts no host outside the cluster', async () => {
  const lists = await Promise.all(cluster.agents.map((host) => host.run('cat /opt/audit/hosts')))
  const contacted = new Set(lists.join('').trim().split('\n'))
  const own = cluster.agents.map(({ address }) => address)
  assert.ok(own.some((address) => contacted.has(address)))
  const isOutside = (host: string) =>
    !own.includes(host) && !/^(?:ray-head|127\.|localhost$)/.test(host)
  assert.equal([...contacted].filter(isOutside), [])
})

test.run()
