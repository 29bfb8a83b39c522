/** examples/engines/dask.toml: the workers follow Dask's demand. */
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster, soon } from './support/cluster.ts'

const test = suite('Dask')
const cluster = new Cluster(test, { agents: 2 })

/** It submits work until three workers hold results. Each function logs its run, so a second would show. */
const client = `
import sys, time
from distributed import Client, get_worker, wait
client = Client("tcp://dask-scheduler:8786", timeout=240)
def square(number):
    get_worker().log_event("runs", number)
    time.sleep(1)
    return number * number
squares = []
while len({worker for each in client.who_has(squares).values() for worker in each}) < 3:
    squares += client.map(square, range(len(squares), len(squares) + 30))
    wait(squares)
print("computed", flush=True)
sys.stdin.readline()
numbers = list(range(len(squares)))
print("right", client.gather(squares) == [number * number for number in numbers])
print("once", sorted(number for _, number in client.get_events("runs")) == numbers)
`

const workers = (count: number) =>
  soon(`${count} workers`, async () => (await cluster.instances('dask-worker')).length === count)

cluster.test('workers go from 0 to 3 to 0, and the results of retired ones survive', async () => {
  await cluster.link('/opt/dask', program('dask'))
  await cluster.apply('dask', {
    edit: ({ service }) =>
      Object.assign(service['dask-worker']!.scale as object, { max: 3, down_after: '10s' }),
  })
  await cluster.healthy('dask-scheduler')
  assert.match(await cluster.meseta('service info dask-worker'), /by demand, 0 to 3 .*: 0 demanded/)
  const events = cluster.server.start('exec meseta events --kind service')

  const task = cluster.start(`exec /opt/dask/bin/python -c '${client}'`, {
    options: '--interactive',
  })
  await soon('the results', () => task.stdout.includes('computed') || task.child.exitCode !== null)
  assert.match(task.stdout, /computed/, task.stderr)
  await workers(1)
  task.child.stdin.end('\n')
  assert.is((await task.ended).stdout, 'computed\nright True\nonce True\n')
  await workers(0)
  await events.says(/SERVICE_SCALED +dask-worker +from 1 to 0 instances/)
  assert.equal((await cluster.json<{ failures: [] }>('service info dask-worker')).failures, [])
})

test.run()
