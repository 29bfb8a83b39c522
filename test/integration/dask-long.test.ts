/** Debian's Dask as two services, with a fixed number of workers. */
import { hostsProblem } from '../support/hosts/index.ts'
import { upOnHost } from '../support/hosts/up.ts'
import { programProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('Dask as services')
const host = upOnHost(test, '--agents 2 --resources "cpus:4;mem:4096"')

const document = `
[service.dask-scheduler]
command = 'exec dask-scheduler --port "$PORT" --no-dashboard'
cpus = 0.5
mem = "512MB"
ports = { dask = { service = 8786 } }

[service.dask-worker]
command = '''
exec dask-worker tcp://dask-scheduler:8786 --host "$MESETA_IP" --worker-port "$PORT" --no-nanny --no-dashboard \\
  --nthreads "$MESETA_CPUS" --memory-limit "\${MESETA_MEM}MiB" --local-directory . --death-timeout 60
'''
count = 2
cpus = 1
mem = "768MB"
ports = ["worker"]
after = ["dask-scheduler"]
`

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

const run = test.skipIf(hostsProblem() ?? programProblem('/usr/bin/dask-scheduler'))

run('a worker is lost, and its work is done by others', { timeoutMs: 400_000 }, async () => {
  await host().write('/root/dask.toml', document)
  await host().run('meseta apply -f dask.toml')
  await host().run('until meseta service info dask-worker -o name | grep .; do sleep 2; done')
  const task = host().start(['meseta', 'run', '--', '/usr/bin/python3', '-c', client])
  await task.says(/under way/)
  await host().run('meseta task kill $(meseta service info dask-worker -o name | head -1)')
  assert.is((await task.ended).stdout, 'under way\n20540\n')
})

test.run()
