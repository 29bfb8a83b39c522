import { spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { levelStorage } from '../../../src/adapters/storage/level-store.ts'
import { attempt } from '../../../src/base/attempt.ts'
import { text } from '../../support/contracts/disk.ts'
import { snapshotContract, storeContract } from '../../support/contracts/store.ts'
import { programArgs } from '../../support/program.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'
import { until } from '../../support/wait.ts'

const test = suite('level store')

const subject = () => ({
  storage: levelStorage,
  path: join(temporaryDirectory('store'), 'db'),
  wait: (promise) => promise,
  damage: (path) => rmSync(join(path, 'CURRENT')),
})

storeContract(test, subject)
snapshotContract(test, subject)

test('a store that is open elsewhere is refused by name, and stays locked', async () => {
  const path = join(temporaryDirectory('store'), 'db')
  const store = await levelStorage.open(path)
  const error = await levelStorage.open(path).catch((reason: Error) => reason)
  assert.match((error as Error).message, `store ${path} is already open`)
  const take = "import fcntl; fcntl.lockf(open('LOCK', 'r+'), fcntl.LOCK_EX | fcntl.LOCK_NB)"
  assert.match(String(spawnSync('python3', ['-c', take], { cwd: path }).stderr), 'BlockingIOError')
  await store.close()
})

for (const where of ['in its memory', 'in a table'])
  test(`a few deleted values that LevelDB holds ${where} soon leave its files`, async () => {
    const path = join(temporaryDirectory('store'), 'db')
    let store = await levelStorage.open(path)
    // Random, so that compression leaves them as they are.
    const values = [1, 2, 3].map(() => randomBytes(40))
    const isOnDisk = (value: Buffer) =>
      readdirSync(path).some(
        (name) => attempt(() => readFileSync(join(path, name)).includes(value)) ?? true,
      )
    await store.commit(
      values.map((value, at) => ({ type: 'put', key: ['a/08', 'a/09', 'a/10'][at], value })),
    )
    if (where === 'in a table') {
      await store.close()
      store = await levelStorage.open(path)
    }
    await store.commit(['a/08', 'a/09'].map((key) => ({ type: 'delete', key })))
    store.reclaim('a/', 'a/10')
    await until(() => !values.slice(0, 2).some(isOnDisk), { what: 'the deleted values to go' })
    assert.equal(
      (await store.range('', 'z')).map(([key]) => key),
      ['a/10'],
    )
    assert.ok(isOnDisk(values[2]))
    await store.close()
  })

const commitLoop = fileURLToPath(new URL('../../support/commit-loop.ts', import.meta.url))

/** Starts a process that commits without end and kills it after `count` acknowledgements. */
async function acknowledgedUntilKilled(path: string, count: number): Promise<number[]> {
  const child = spawn(process.execPath, [...programArgs(commitLoop), path], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const closed = once(child, 'close')
  let printed = ''
  let lines = 0
  child.stdout.on('data', (chunk: Buffer) => {
    printed += chunk
    lines += chunk.toString().split('\n').length - 1
    if (lines >= count) child.kill('SIGKILL')
  })
  const [, signal] = await closed
  assert.is(signal, 'SIGKILL')
  const whole = printed.slice(0, printed.lastIndexOf('\n'))
  return whole.split('\n').map(Number)
}

test('after kill -9 every acknowledged commit is found, and none in part', async () => {
  const path = join(temporaryDirectory('store'), 'db')
  const acknowledged = await acknowledgedUntilKilled(path, 300)
  assert.ok(acknowledged.length >= 300)
  const store = await levelStorage.open(path)
  const entries = new Map(await store.range('', 'z'))
  for (const number of acknowledged) {
    const value = entries.get(`a/${number}`)
    assert.is(value && text(value), `value ${number}`, `acknowledged commit ${number} is lost`)
  }
  for (const key of entries.keys()) {
    const [table, number] = key.split('/')
    assert.ok(
      entries.has(`${table === 'a' ? 'b' : 'a'}/${number}`),
      `${key} without its other half`,
    )
  }
  await store.close()
})

test.run()
