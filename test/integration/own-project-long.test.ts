/** One project, from entities in its own process to a node that reloads. */
import { execFileSync, spawnSync } from 'node:child_process'
import { join, resolve } from 'node:path'
import { openEntities } from '../../actors/entities/index.ts'
import { allGone, meseta, Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { project } from '../support/project.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite("a user's project")
const slow = { timeoutMs: 240_000 }
const server = natsServerFor(test)
const directory = project({
  'node_modules/meseta': `-> ${resolve(import.meta.dirname, '..', '..')}`,
  'step.mjs': 'export const step = 1',
  'counter.mjs': `
    import { entity } from 'meseta/entities'
    import { message } from 'meseta/protocol'
    import { Type } from 'meseta/runtime'
    import { step } from 'DOT/step.mjs'
    export const Add = message('ADD', 'Counts.', Type.Object({}), Type.Number())
    export const Counter = entity({ label: 'counter', messages: [Add], init: () => ({ count: 0 }),
      handlers: { ADD: (state, _body, cx) => cx.reply(state.count += step) } })`,
  'program.mjs': `
    import { entitiesOf, openEntities } from 'meseta/entities'
    import { Add, Counter } from 'DOT/counter.mjs'
    const local = await openEntities([Counter], { folder: 'data' })
    console.log(await entitiesOf(local, Counter).get('one').ask(Add, {}))
    if (process.argv[2] === 'crash') process.kill(process.pid, 'SIGKILL')
    await local.close()`,
  'node.ts': `
    import { entities } from 'meseta/entities'
    import { nodeModule, Type } from 'meseta/runtime'
    import { Counter } from 'DOT/counter.mjs'
    const children = () => [entities([Counter], { path: import.meta.dirname + '/node' })]
    export default nodeModule({ name: 'counters', summary: 'Counts.', options: Type.Object({}), children })`,
})
const folder = join(directory, 'data')
let node: Running | undefined

const run = (...args: string[]) => meseta(args, { MESETA_NATS_URL: server().url })

async function output(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...args)
  assert.is(code, 0, stderr)
  return stdout.trim()
}

const add = () => output('entity', 'ask', 'counter', 'one', 'ADD')

test.after(() => void node?.child.kill('SIGKILL'))

test(
  'entities in a program keep what they have answered through a kill, and let it end',
  slow,
  () => {
    // In a task too, they are not part of its service.
    const options = { cwd: directory, env: { MESETA_SERVICE: 'web' }, timeout: 100_000 }
    const outcomes = ['crash', 'close'].map((how) => {
      const { stdout, stderr, signal } = spawnSync(process.execPath, ['program.mjs', how], options)
      return [`${stdout}${stderr}`, signal]
    })
    assert.equal(outcomes, [
      ['1\n', 'SIGKILL'],
      ['2\n', null],
    ])
  },
)

test('a folder is open in one place at a time, and a wrong one is named', slow, async () => {
  const empty = project({})
  assert.match((await run('store', 'ls', '--folder', empty)).stderr, `${empty} has no state`)
  const local = await openEntities([], { folder: empty })
  assert.is((await openEntities([], { folder: empty }).catch((error) => error)).code, 'CONFLICT')
  assert.match(
    (await new Running(['store', 'ls', '--folder', empty]).ended).stderr,
    'is open already',
  )
  await local.close()
  await (await openEntities([], { folder: empty })).close()
  const file = join(directory, 'step.mjs')
  assert.match(await openEntities([], { folder: file }).catch(String), `cannot open ${file}`)
})

test('their data moves to a node with a broker, and back to a folder', slow, async () => {
  node = new Running(['start', '--watch', join(directory, 'node.ts')], {
    MESETA_NATS_URL: server().url,
  })
  const file = join(directory, 'saved')
  assert.match(
    (await new Running(['store', 'save', file, '--folder', folder]).ended).stdout,
    'saved',
  )
  await node.says(/started a new, empty state/)
  await output('store', 'restore', file)
  assert.is(await add(), '3')
  await output('store', 'save', file)
  await output('store', 'restore', file, '--folder', `${folder}-copy`)
  assert.match(await output('store', 'ls', '--folder', `${folder}-copy`), 'counter/one')
})

test(
  'with --watch, new code gets the old state, and broken code leaves the node running',
  slow,
  async () => {
    project({ 'step.mjs': '\nexport const step = = 10' }, directory)
    await node.says(/step.mjs:2: Unexpected "="\nnot reloaded/)
    assert.is(await add(), '4')
    project({ 'step.mjs': 'export const step = 10' }, directory)
    await node.says(/reloading[\s\S]* is up/)
    assert.is(await add(), '14')
  },
)

test('neither the node nor its compiler outlives a watcher that is killed', slow, async () => {
  const compiler = Number(execFileSync('pgrep', ['-P', `${node.child.pid}`, '-x', 'esbuild']))
  // Like one that waits for the watcher's answer, a frozen one does not notice the kill.
  process.kill(compiler, 'SIGSTOP')
  node.child.kill('SIGKILL')
  await allGone([compiler])
  assert.match((await node.ended).stderr, '"why":"parent"')
})

test.run()
