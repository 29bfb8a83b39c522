/** How an agent replaces the resolver of another release. Stand-ins hold its lock, so the kernel gets no rules. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { NamesHost } from '../../actors/names/host.ts'
import { systemPorts } from '../../src/adapters/index.ts'
import { namesFiles } from '../../src/names/index.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('names: the successor of a resolver')

test('it starts with the first look of its agent, which may then wait long for a broker', async () => {
  const directory = temporaryDirectory('names')
  const files = namesFiles(directory)
  const ports = systemPorts({})
  const job = { directory, range: '', address: '10.0.0.1', version: 'former' }
  const program = ['sh', '-c', 'echo; read line', JSON.stringify(job)]
  const former = spawn('flock', ['--no-fork', files.lock, ...program])
  const ended = once(former, 'exit')
  await once(former.stdout, 'data')
  const bootId = await ports.host.bootId()
  writeFileSync(files.status, JSON.stringify({ pid: former.pid, bootId, job }))
  writeFileSync(files.table, '{}')

  const successors = []
  const spawnStandIn = async (options) => {
    const lock = options.args.slice(0, options.args.indexOf(process.execPath))
    const args = [...lock, 'sh', '-c', `echo has the lock >${directory}/said`]
    successors.push(await ports.processes.spawn({ ...options, args }))
    return successors.at(-1)
  }
  const processes = { ...ports.processes, spawn: spawnStandIn }
  try {
    await new NamesHost({ ...job, version: 'new' }, 'agent', { ...ports, processes }).maintain()
  } finally {
    former.stdin.end()
  }

  assert.equal(await ended, [null, 'SIGKILL'])
  assert.is(successors.length, 1)
  await successors[0].exited
  assert.is(readFileSync(`${directory}/said`, 'utf8'), 'has the lock\n')
})

test.run()
