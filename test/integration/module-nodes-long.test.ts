/** Nodes of a user's module that hang, or have very many actors. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { meseta, Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('nodes of a module')
const slow = { timeoutMs: 240_000 }
const server = natsServerFor(test)
const started: Running[] = []
const module = join(temporaryDirectory('module'), 'many.mjs')
writeFileSync(
  module,
  `import { child, nodeModule, table, Type } from 'meseta/runtime'
  const handlers = { WHO: (_state, _body, cx) => cx.reply(cx.id), SPIN() { for (;;); } }
  const behaviour = table({ label: 'one', messages: [], init() {}, handlers })
  export default nodeModule({
    name: 'many',
    summary: 'Has many actors.',
    options: Type.Object({ count: Type.Integer({ default: 1, description: 'their number' }) }),
    children: ({ count }) => Array.from({ length: count }, (_, n) => child({ id: 'a' + n, behaviour })),
  })`,
)

const run = (...args: string[]) => meseta(args, { MESETA_NATS_URL: server().url })

async function start(...options: string[]): Promise<Running> {
  const node = new Running(['start', '--name', 'n', module, ...options], {
    MESETA_NATS_URL: server().url,
  })
  started.push(node)
  await node.says(/is up/)
  return node
}

test.after.each(async () => {
  for (const { child } of started) child.kill('SIGKILL')
  await Promise.all(started.splice(0).map(({ ended }) => ended))
})

const hangs = {
  'is stopped': ({ child }: Running) => child.kill('SIGSTOP'),
  'blocks its event loop': () => run('actor', 'ask', 'a0', 'SPIN', '--request-timeout-ms', '2000'),
}

for (const [what, hang] of Object.entries(hangs))
  test(`a node that ${what} is killed, and its log says why`, slow, async () => {
    const node = await start('--hang-timeout-ms', '4000')
    await hang(node)
    assert.match((await node.ended).stderr, 'killed because it has hung for 4 s')
    assert.is(node.child.signalCode, 'SIGKILL')
  })

/** Starts a module as a service does without a `hang_timeout`. It blocks for longer than that while it starts. */
async function startWithDefault(more: string): Promise<Running> {
  const file = join(temporaryDirectory('module'), 'slow.mjs')
  writeFileSync(
    file,
    `import { entities } from 'meseta/entities'
    import { child, nodeModule, table, Type } from 'meseta/runtime'
    const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
    const path = new URL('state', import.meta.url).pathname
    process.on('SIGUSR2', () => console.log(block(4000)))
    process.on('SIGWINCH', () => block(Infinity))
    const behaviour = table({ label: 'slow', messages: [], init: () => block(4000), handlers: {} })
    const children = () => [child({ id: 'slow', behaviour }), ${more}]
    export default nodeModule({ name: 'slow', summary: 'Is slow.', options: Type.Object({}), children })`,
  )
  const node = new Running(['start', '--name', 'n', file], {
    MESETA_NATS_URL: server().url,
    MESETA_START_HANG_TIMEOUT_MS: '2000',
    MESETA_DEFAULT_HANG_TIMEOUT_MS: '2000',
  })
  started.push(node)
  await node.says(/is up/)
  return node
}

test('by default, a node without entities may block at its start and later', slow, async () => {
  const node = await startWithDefault('')
  node.child.kill('SIGUSR2')
  await node.says(/timed-out/)
  node.child.kill('SIGWINCH')
  await node.says(/has not answered for 2 s.*set hang_timeout/)
  assert.is(node.child.signalCode, null)
})

test(
  'by default, a node with entities may start slowly, and is killed if it hangs later',
  slow,
  async () => {
    const node = await startWithDefault('entities([], { path })')
    node.child.kill('SIGWINCH')
    assert.match((await node.ended).stderr, 'killed because it has hung for 2 s')
  },
)

test('the commands find each of 20,000 actors', slow, async () => {
  await start('--count', '20000')
  const patient = ['--request-timeout-ms', '60000']
  const tree = await run('actor', 'tree', '-o', 'name', ...patient)
  assert.is(new Set(tree.stdout.trim().split('\n')).size, 20_001)
  assert.is((await run('actor', 'ask', 'a19999', 'WHO', ...patient)).stdout, '"a19999"\n')
  assert.match((await run('actor', 'info', 'a19998@n', ...patient)).stdout, 'a19998@n~')
})

test.run()
