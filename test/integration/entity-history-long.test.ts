/** The commands that tell what has happened to an entity, on a real broker and disk. */
import { join } from 'node:path'
import * as xstate from 'xstate'
import * as library from '../../actors/entities/index.ts'
import * as runtime from '../../src/runtime/library.ts'
import { meseta, Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('what has happened to an entity')
const broker = natsServerFor(test)
const slow = { timeoutMs: 300_000 }
const folder = temporaryDirectory('wallet')
const { entity, entityRef, connectEntities } = library
const env = () => ({ MESETA_NATS_URL: broker().url, MESETA_REQUEST_TIMEOUT_MS: '60000' })
const numbers = (length: number) => Array.from({ length }, (_, n) => n)
const closers = []
let customers: Awaited<ReturnType<typeof connect>>

const credit = ({ self, event: { currency, transfer } }) => {
  if (currency === 'CHF') throw new Error('no rate for CHF')
  entityRef(self, Transfer, transfer).send({ type: 'CREDITED' })
}
const Account = entity(xstate.createMachine({ on: { CREDIT: { actions: credit } } }), {
  label: 'account',
  autoCreate: true,
})
const Transfer = entity(
  xstate.createMachine({
    context: ({ input }) => input,
    initial: 'crediting',
    states: {
      crediting: {
        entry: ({ self, context }) =>
          entityRef(self, Account, context.to ?? 'a-3').send({ type: 'CREDIT', ...context }),
        on: { CREDITED: 'done' },
      },
      done: { type: 'final' },
    },
  }),
  { label: 'transfer', history: 50 },
)

/** Its state never has the address, so only a history can. */
const Customer = entity(
  xstate.createMachine({
    initial: 'here',
    states: { here: { on: { MOVE: 'there' } }, there: { on: { MOVE: 'here' } } },
  }),
  { label: 'customer', history: 5, historyBodies: ['MOVE'] },
)

async function start(name: string, types) {
  const transport = runtime.natsTransport({ servers: [broker().url] })
  const ports = runtime.systemPorts({ transport, log: { level: 'fatal' } })
  const options = { replicas: [name], path: join(folder, name) }
  const children = [library.entities(types, options)]
  const node = await runtime.startNode({ name, ports, children })
  closers.push(() => node.stop())
  return node
}

async function connect(type) {
  const transport = runtime.natsTransport({ servers: [broker().url] })
  const client = await connectEntities(type, {
    ports: runtime.systemPorts({ transport, log: { level: 'fatal' } }),
  })
  closers.push(client.close)
  return client
}

const attempt = (line: string) => meseta(line.split(' '), env())

async function done(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  assert.is(code, 0, `${line}\n${stdout}${stderr}`)
  return stdout
}

async function refused(line: string, expected: number, text: RegExp): Promise<void> {
  const { code, stderr } = await attempt(line)
  assert.match(stderr, text)
  assert.is(code, expected, line)
}

test.before(async () => {
  await start('new', [Transfer, Account, Customer])
  customers = await connect(Customer)
}, slow)

test.after(async () => {
  for (const close of closers.reverse()) await close()
}, slow)

test('one command names the bug in another entity that a transfer hangs on', slow, async () => {
  const transfers = await connect(Transfer)
  const create = (n) =>
    transfers
      .get(`t-${n}`)
      .create({ transfer: `t-${n}`, currency: n === 17 ? 'CHF' : 'EUR' }, { key: `pay-${n}` })
  await Promise.all(numbers(100).map(create))
  await until(async () => (await transfers.counts()).done === 99, { timeoutMs: 60_000 })
  const shown = await done('entity get transfer t-17')
  assert.match(shown, /\nsince +2\S+, for \d/)
  assert.match(
    shown,
    /\nsent +CREDIT to account\/a-3, failing: .*no rate for CHF \(\d+ attempts?, the next at 2/,
  )
  assert.match(
    await done('entity stuck transfer t-17 --sent'),
    /^TO .*\naccount\/a-3 +CREDIT +failing +\w{8} .*no rate for CHF.*\n$/,
  )
  assert.is(await done('entity stuck transfer t-18 --sent -o json'), '[]\n')
  await refused('entity stuck transfer --sent', 2, /--sent needs a type and an id/)
  await refused('entity stuck transfer t-x --sent', 3, /does not exist/)
  await refused('entity retry transfer t-17', 3, /nothing to retry/)
  assert.match(
    await done('entity history transfer t-18'),
    /request +@create +pay-18 +-> crediting +CREDIT to account\/a-3 .*\n.* message +CREDITED +account\/a-3 +crediting -> done/,
  )
  await refused('entity history transfer t-x', 3, /transfer\/t-x does not exist/)
  await refused('entity history account a-3', 1, /account keeps no history: set history: 50/)
})

test(
  '--follow prints each new entry, until a signal or the removal of the entity',
  slow,
  async () => {
    await customers.get('followed').create()
    const [table, json] = [[], ['-o', 'json']].map(
      (more) =>
        new Running(['entity', 'history', 'customer', 'followed', '--follow', ...more], env()),
    )
    closers.push(() => [table, json].map(({ child }) => child.kill('SIGKILL')))
    await Promise.all([table.says(/@create/), json.says(/@create/)])
    await customers.get('followed').send({ type: 'MOVE', to: '\u009b2J' })
    await Promise.all([table.says(/MOVE .* here -> there .*"to"/), json.says(/MOVE/)])
    table.child.kill('SIGINT')
    assert.is((await table.ended).code, 0)
    const [head, ...rows] = table.stdout.trimEnd().split('\n')
    assert.equal(
      rows.map((row) => row[head.indexOf('STATE')]),
      ['-', 'h'],
    )
    assert.not.match(table.stdout, '\u009b')
    await customers.get('followed').remove()
    const { code, stdout, stderr } = await json.ended
    const events = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).event)
    assert.equal([code, events, stderr], [0, ['@create', 'MOVE'], 'The entity was removed.\n'])
  },
)

test('an entity that a failing message would create names that message', slow, async () => {
  await done(`entity create transfer t-new {"to":"a-new","currency":"CHF"} --key ${'k'.repeat(43)}`)
  await until(async () => /failing/.test(await done('entity get transfer t-new')), {
    timeoutMs: 60_000,
  })
  await refused(
    'entity get account a-new',
    3,
    /does not exist yet, and a message to it fails: .*CHF/,
  )
  assert.match(await done('entity history transfer t-new'), / k{8}\.\.\. /)
  assert.match(await done('entity history transfer t-new -o wide'), / k{43} /)
})

test('a saved file keeps a history', slow, async () => {
  const file = join(temporaryDirectory('saved'), 'wallet.state')
  const before = await done('entity history transfer t-18 -o json')
  await done(`store save ${file}`)
  await done('entity rm transfer t-18')
  await done(`store restore ${file} --force`)
  assert.is(await done('entity history transfer t-18 -o json'), before)
})

test.run()
