/** Commands that change an authority at the same time take turns, even after one of them has died. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { build } from 'esbuild'
import { includeJsonc } from '../../../src/packages/bundle.mjs'
import { readState } from '../../../src/security/broker/store.ts'
import { readTokens } from '../../../src/security/http/token-file.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('store')
const store = join(import.meta.dirname, '../../../src/security/broker/store.ts')
const tokenFile = join(store, '../../http/token-file.ts')
const commands = 4
const rounds = 40

/** In each round, a command adds one to a number and replaces its token, as soon as all of them are ready. */
const command = `
  import { parentPort, threadId, workerData } from 'node:worker_threads'
  import { changeState } from ${JSON.stringify(store)}
  import { removeToken, setToken } from ${JSON.stringify(tokenFile)}
  const { directory, round } = workerData
  for (let at = 1; at <= ${rounds}; at++) {
    parentPort.postMessage('ready')
    // A worker that did not have to wait for the last round may get its notice only now.
    while (Atomics.load(round, 0) < at) Atomics.wait(round, 0, at - 1)
    changeState(directory, (state) => ({ state: { count: (state?.count ?? 0) + 1 }, files: {} }))
    setToken(directory + '/http.json', threadId + '-' + at, { principal: threadId + '-' + at })
    removeToken(directory + '/http.json', threadId + '-' + (at - 1))
  }
  parentPort.postMessage('ready')`

test('commands that find the lock of a dead one take turns', { timeoutMs: 60_000 }, async () => {
  const directory = temporaryDirectory('store')
  const program = join(directory, 'command.mjs')
  await build({
    stdin: { contents: command, resolveDir: directory },
    outfile: program,
    bundle: true,
    platform: 'node',
    format: 'esm',
    plugins: [includeJsonc(join(import.meta.dirname, '../../..'))],
  })
  const { pid: dead } = spawnSync('true')
  const round = new Int32Array(new SharedArrayBuffer(4))
  const workers = Array.from(
    { length: commands },
    () => new Worker(program, { workerData: { directory, round } }),
  )
  const allReady = () => Promise.all(workers.map((worker) => once(worker, 'message')))
  try {
    let ready = allReady()
    for (let at = 1; at <= rounds; at++) {
      await ready
      ready = allReady()
      writeFileSync(join(directory, 'authority.lock'), `${dead}\n`)
      Atomics.store(round, 0, at)
      Atomics.notify(round, 0)
    }
    await ready
    assert.equal(readState(directory), { count: commands * rounds })
    const left = readTokens(join(directory, 'http.json')).map(({ principal }) =>
      Number(principal.split('-')[1]),
    )
    assert.equal(left, Array(commands).fill(rounds))
  } finally {
    await Promise.all(workers.map((worker) => worker.terminate()))
  }
})

test.run()
