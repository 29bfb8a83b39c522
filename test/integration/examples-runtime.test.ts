import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { copiedExamples, saveFilesOf } from '../support/examples.ts'
import { Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('examples of the runtime')
const broker = natsServerFor(test)
const root = resolve(import.meta.dirname, '..', '..')

const inCheckout = join(root, 'examples')
const copies = copiedExamples()

/** Runs an example to its end and returns the lines it printed. */
async function run(folder: string, name: string, ...args: string[]): Promise<string[]> {
  const argv = [...(name.endsWith('.mts') ? ['--import', 'tsx'] : []), join(folder, name), ...args]
  const { stdout } = await promisify(execFile)(process.execPath, argv, { timeout: 45_000 })
  return stdout.trim().split('\n')
}

test('the counter counts, and restarts after a crash', async () => {
  for (const folder of [inCheckout, copies]) {
    const lines = await run(folder, 'counter.mts')
    assert.equal(lines, ['the sum is 2', 'the sum is 5', 'the sum is 10'])
  }
})

const game = ['1000 balls, the last one to right', 'left: player@right has left (normal)']

test('two nodes play ping-pong in memory', async () => {
  assert.equal(await run(inCheckout, 'ping-pong.mts'), game)
})

test('two nodes play ping-pong over a NATS server', async () => {
  assert.equal(await run(copies, 'ping-pong.mts', broker().url), game)
})

test("a separate program starts a node with the package's exports alone", async () => {
  assert.equal(await run(copies, 'greeter-alone.mjs', broker().url), ['hello, world'])
})

test('a node says so when a forgotten promise ends it', async () => {
  const path = join(copies, 'forgetful.mjs')
  writeFileSync(
    path,
    `import { nodeModule, Type } from 'meseta/runtime'
    export default nodeModule({ name: 'forgetful', summary: 'Forgets.', options: Type.Object({}),
      children: () => (Promise.reject(new Error('no database')), []) })`,
  )
  const { code, stderr } = await new Running(['start', '--nats', broker().url, path]).ended
  assert.is(code, 1)
  assert.match(stderr, /no database.*nothing handles a rejected promise/)
})

test('authors test their actors without a broker', async () => {
  const lines = await run(copies, 'greeter.test.mjs')
  assert.ok(lines.includes('ℹ pass 1') && lines.includes('ℹ fail 0'), lines.join('\n'))
})

for (const [page, file] of [
  ['develop/statecharts.md', 'lock.test.mjs'],
  ['develop/entities.md', 'shop.test.mjs'],
  ['start/actors-tutorial.md', 'lock.test.mjs'],
] as const)
  test(`the actors of ${page} pass their test`, async () => {
    saveFilesOf(page, copies)
    const lines = await run(copies, file)
    assert.ok(lines.includes('ℹ pass 1') && lines.includes('ℹ fail 0'), lines.join('\n'))
  })

test('the command hosts a module of your own, with its options', async () => {
  const path = join(root, 'examples', 'greeter.mjs')
  const args = ['start', '--name', 'g1', path, '--greeting', 'hi']
  const greeter = new Running(args, { MESETA_NATS_URL: broker().url })
  await greeter.says(/g1 is up/)
  greeter.child.kill('SIGTERM')
  assert.is((await greeter.ended).code, 0)
})

test.run()
