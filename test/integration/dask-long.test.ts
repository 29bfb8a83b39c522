/** The Dask cluster of docs/parallel.md, as the page has it but for hosts, port and sizes. */
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '../../src/cli/commands/up/occupied.ts'
import { clusterFor } from '../support/cluster.ts'
import { type Ended, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('Dask as services')
const port = await freePort(0)
const cluster = clusterFor(test, {
  agents: 2,
  resources: `cpus:2;mem:1024;ports:[${port}-${port}]`,
})
const directory = temporaryDirectory('dask')
const python = '/usr/bin/python3'
let node: Running | undefined

/** Tells when all workers are there, and then the sum of forty squares. */
const client = `
import sys, time
from distributed import Client
client = Client(sys.argv[1])
client.wait_for_workers(2)
def square(number):
    time.sleep(0.2)
    return number * number
squares = client.map(square, range(40))
open(sys.argv[2], 'w').close()
print(sum(client.gather(squares)))
`

function begin(...args: string[]): Running {
  return new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
}

async function meseta(...args: string[]): Promise<Ended> {
  const ended = await begin(...args).ended
  assert.is(ended.code, 0, ended.stderr)
  return ended
}

test.before(async () => {
  node = begin('start', 'scheduler', '--work-dir', join(directory, 'scheduler'))
  await node.says(/became the leading scheduler/)
})
test.after(async () => {
  node?.child.kill('SIGTERM')
  await node?.ended
})

/** The document of the page, for a cluster on one machine. */
function documentOfPage(): string {
  const page = readFileSync(resolve(import.meta.dirname, '../../docs/parallel.md'), 'utf8')
  const documents = [...page.matchAll(/^```toml\n(.*?)^```/gms)].map(([, text]) => text ?? '')
  const text = documents.find((each) => each.startsWith('[service.dask-scheduler]')) ?? ''
  return text
    .replace('on = { host = "host7" }', 'on = { host = "agent-1" }')
    .replaceAll('host7', '127.0.0.1')
    .replace('"$HOST"', '127.0.0.1')
    .replaceAll('31786', String(port))
    .replace('count = 4', 'count = 2')
    .replace(/mem = "\d+MB"/g, 'mem = "300MB"')
}

const isInstalled = existsSync('/usr/bin/dask-scheduler')
if (!isInstalled) process.stderr.write('python3-distributed is not installed: not tried\n')
const run = isInstalled ? test : test.skip

run('a worker is lost, and its work is done by others', { timeoutMs: 240_000 }, async () => {
  const path = join(directory, 'dask.toml')
  writeFileSync(path, documentOfPage())
  await meseta('apply', '-f', path)
  const started = join(directory, 'started')
  const args = ['-c', client, `tcp://127.0.0.1:${port}`, started]
  await until(
    async () => {
      const { stdout } = await meseta('service', 'info', 'dask-scheduler', '-o', 'json')
      return JSON.parse(stdout).service.available === 1
    },
    { what: 'the scheduler of Dask', timeoutMs: 60_000 },
  )
  const result = promisify(execFile)(python, args, { timeout: 120_000 })
  await until(async () => existsSync(started), { what: 'work under way', timeoutMs: 90_000 })
  const workers = (await meseta('service', 'info', 'dask-worker', '-o', 'name')).stdout.trim()
  await meseta('task', 'kill', workers.split('\n')[0] ?? '')
  assert.is((await result).stdout, '20540\n')
})

test.run()
