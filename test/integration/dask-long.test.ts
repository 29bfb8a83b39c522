/** The Dask cluster of docs/run/parallel.md, as the page has it but for the number of workers. */
import { existsSync } from 'node:fs'
import { hostsProblem } from '../support/hosts/index.ts'
import { exampleOf, upOnHost } from '../support/hosts/up.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('Dask as services')
const host = upOnHost(test, '--agents 2 --resources "cpus:4;mem:4096"')

/** Tells when all workers are there, and then the sum of forty squares. */
const client = `
import time
from distributed import Client
client = Client('tcp://dask-scheduler:8786', timeout=240)
client.wait_for_workers(2)
def square(number):
    time.sleep(0.2)
    return number * number
squares = client.map(square, range(40))
print('under way', flush=True)
print(sum(client.gather(squares)))
`

const run = hostsProblem() === undefined && existsSync('/usr/bin/dask-scheduler') ? test : test.skip

run('a worker is lost, and its work is done by others', { timeoutMs: 400_000 }, async () => {
  const document = exampleOf('run/parallel.md', 'dask-scheduler').replace('count = 4', 'count = 2')
  await host().write('/root/dask.toml', document)
  await host().run('meseta apply -f dask.toml')
  await host().run('until meseta service info dask-worker -o name | grep .; do sleep 2; done')
  const task = host().start(['meseta', 'run', '--', '/usr/bin/python3', '-c', client])
  await task.says(/under way/)
  await host().run('meseta task kill $(meseta service info dask-worker -o name | head -1)')
  assert.is((await task.ended).stdout, 'under way\n20540\n')
})

test.run()
