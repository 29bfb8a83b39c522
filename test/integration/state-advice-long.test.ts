/** What the commands say about a replicated state that is at risk, and whether their advice works. */
import { appendFileSync, chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RunningUp } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('advice about a replicated state')
const slow = { timeoutMs: 400_000 }
const folder = temporaryDirectory('state-advice')
let up: RunningUp

test.before(async () => {
  up = await new RunningUp([
    '--agents',
    '3',
    '--http-port',
    '0',
    '--resources',
    'cpus:4;mem:4096;disk:4096',
  ]).ready()
}, slow)
test.after(async () => {
  up.child.kill('SIGTERM')
  await up.ended
}, slow)

async function run(line: string) {
  const ended = await up.run(...line.split(' '))
  assert.is(ended.code, 0, `${line}\n${ended.stdout}${ended.stderr}`)
  return ended
}

const json = async (line: string) => JSON.parse((await run(`${line} -o json`)).stdout)

/** Returns the path of its document. */
function shop(version: number, more: object = {}, paid = '{}'): string {
  const module = join(folder, 'shop.mjs')
  writeFileSync(
    module,
    `import { entities, entity } from 'meseta/entities'
import { nodeModule, Type } from 'meseta/runtime'
import { createMachine } from 'meseta/xstate'
const machine = createMachine({ initial: 'unpaid', states: { unpaid: { on: { PAY: 'paid' } }, paid: ${paid}, archived: {} } })
const Order = entity(machine, { label: 'order', version: ${version}, migrate: (stored) => stored })
export default nodeModule({ name: 'shop', summary: 'Keeps orders.', options: Type.Object({}), children: () => [entities([Order])] })`,
  )
  const update = { healthy_after: '1s' }
  const service = { role: 'eng', module, count: 3, storage: '100MB', state_replicas: 3, update }
  const path = join(folder, 'shop.json')
  writeFileSync(path, JSON.stringify({ service: { shop: { ...service, ...more } } }))
  return path
}

const ask = '--service eng/shop --timeout-ms 120000'

test('replicas on one host are named, and the advice moves them apart', slow, async () => {
  const crowded = await run(`service update ${shop(1, { place: { on: { host: 'agent-1' } } })}`)
  assert.match(crowded.stderr, /eng\/shop .*replicas of its state.*would stop it/)
  await run(`entity create order o-1 ${ask}`)
  await run(`entity ask order o-1 PAY ${ask}`)

  const cause = 'eng/shop has 3 of the 3 replicas of its state on agent-1'
  assert.match((await run(`apply -f ${shop(1)}`)).stderr, cause)
  assert.match((await up.run('doctor')).stdout, cause)
  assert.is((await json('status')).healthy, true)
  const { stdout } = await run('status')
  assert.match(stdout, cause)

  for (const [, line] of stdout.matchAll(/"meseta (service move [^"]+)"/g)) await run(line!)
  const [{ replicas }] = await json('service ls')
  assert.is(new Set(replicas.placed.map(({ hostname }: { hostname: string }) => hostname)).size, 3)
  assert.not.match((await run('status')).stdout, 'replicas of its state')
  assert.not.match((await run(`apply -f ${shop(1)}`)).stderr, 'replicas of its state')
  assert.match((await run(`entity get order o-1 ${ask}`)).stdout, 'paid')
})

test(
  'a revert warns if the old version cannot read what the new one has stored',
  slow,
  async () => {
    await run(`service update ${shop(2)}`)
    await until(async () => (await json('service history eng/shop')).at(-1).entity_versions, {
      what: 'the report of the new version',
      intervalMs: 500,
    })
    const { stderr } = await run('service revert eng/shop')
    assert.match(stderr, /cannot read the order entities .* has version 1, and they have 2/)
    const [, back] = /run: meseta (.*)/.exec(stderr) ?? []
    assert.not.match((await run(back!)).stderr, 'cannot read')
  },
)

test('a new after reaches an idle entity once the update is complete', slow, async () => {
  await run(`service update ${shop(3, {}, "{ after: { 1: 'archived' } }")}`)
  const list = 'entity ls order --state archived --service eng/shop'
  await until(async () => (await json(list)).length === 1, {
    what: 'the timer',
    intervalMs: 1000,
    timeoutMs: 120_000,
  })
})

test.leaveRestToRelease()

test('an update that renames a stored state fails, and names the cause', slow, async () => {
  const path = shop(3)
  const module = join(folder, 'shop.mjs')
  writeFileSync(module, readFileSync(module, 'utf8').replace('archived', 'closed'))
  const { code, stdout, stderr } = await up.run('service', 'update', path)
  assert.match(stderr, /order: 1 unreadable.*State 'archived' does not exist/, stdout + stderr)
  assert.match(stdout, /failed and was reverted to version \d+\n$/)
  assert.is(code, 1)
  assert.match((await run(`entity get order o-1 ${ask}`)).stdout, 'archived')
})

test('a failed update tells how many entities its revert has left unreadable', slow, async () => {
  // Only the first instance that the update replaces becomes healthy. The second crashes when it is told to.
  const health = {
    command: `mkdir ${folder}/first && touch passed; test -e passed || { touch ${folder}/second; false; }`,
    interval: '1s',
    grace: '10m',
  }
  const crash = `import { existsSync } from 'node:fs'
if (process.env.MESETA_INDEX)
  setInterval(() => existsSync('${folder}/crash') && !existsSync('passed') && process.exit(1), 200).unref()`
  chmodSync(folder, 0o777)
  const path = shop(4, { health, update: { healthy_after: '1s', deadline: '10m', failures: 1 } })
  appendFileSync(join(folder, 'shop.mjs'), `\n${crash}`)
  const update = up.run('service', 'update', path)
  // Until then, orders change their node. The new node shows one as version 4 although version 3 has stored it.
  await until(() => existsSync(join(folder, 'second')), {
    what: 'the second instance',
    timeoutMs: 180_000,
  })
  let created = 0
  await until(
    async () => {
      const id = `new-${created++}`
      await run(`entity create order ${id} ${ask}`)
      return (await json(`entity get order ${id} ${ask}`)).version === 4
    },
    { what: 'an order on the healthy instance', timeoutMs: 120_000 },
  )
  writeFileSync(join(folder, 'crash'), '')
  const { code, stdout, stderr } = await update
  assert.match(stderr, 'the revert has left 1 order entity unreadable', stdout + stderr)
  assert.match(stdout, /failed and was reverted to version \d+\n$/)
  assert.match(stderr, 'correct version')
  assert.is(code, 1)
})

test.run()
