/** An instance that an update has started, until it has passed its health check. */
import Type from 'typebox'
import { createMachine, fromPromise } from 'xstate'
import { entitiesOf, entity } from '../../actors/entities/index.ts'
import { decodeData, encodeData } from '../../actors/entities/store/data.ts'
import { AskEntity, DescribeHost } from '../../protocol/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { STATE_NODES } from '../../protocol/state/index.ts'
import { HEALTHY_MARK, ON_TRIAL } from '../../protocol/work/entity-versions.ts'
import { pid } from '../../src/runtime/index.ts'
import { checkedTypes, checks, Add as Deposit } from '../support/entity-checks.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('entities on an instance that is not healthy yet')
const [Add, Ping, Reset] = ['ADD', 'PING', 'RESET'].map((name) =>
  message(name, 'Answers with the version of the code.', Type.Object({}), Type.Integer()),
)
const Count = message('COUNT', 'Answers with the cents.', Type.Object({}), Type.Integer())
const ids = [...'abcdefghijkl']

function account(version: number, label = 'account', migrateMessages = {}) {
  const ADD = (state, _body, cx) => {
    state.cents++
    cx.reply(version)
  }
  const added = {
    PING: (_state, _body, cx) => cx.reply(version),
    RESET: ADD,
    COUNT: (state, _body, cx) => cx.reply(state.cents),
  }
  return entity({
    label,
    version,
    messages: version === 1 ? [Add] : [Add, Ping, Reset, Count],
    migrateMessages,
    init: () => ({ cents: 0 }),
    handlers: { ADD, ...(version > 1 && added) },
  })
}

async function bank(names = ['a', 'b', 'c'], options = {}) {
  const e = await entityWorld([account(1)], { names, ...options })
  const round = async () =>
    new Set(await e.w.run(Promise.all(ids.map((id) => e.get(id).ask(Add, {})))))
  await round()
  return {
    ...e,
    /** The versions that answer. */
    round: async () => [...(await round())].sort(),
    async update(name: string, types = [account(2)]) {
      const env = { MESOS_SANDBOX: '/', [ON_TRIAL]: '1', [STATE_NODES]: names.join() }
      e.w.ports(name).host.env = () => env
      await e.restart(name, types)
      await e.w.advance(5_000)
    },
    async passCheck(name: string) {
      await e.w.run(e.w.ports(name).disk.makeDirectory(`/${HEALTHY_MARK}`))
      await e.w.advance(2_000)
    },
    handleOf: (type) => e.probe.turn((cx) => entitiesOf(cx, type)),
  }
}

test('it gets no entities, so a revert leaves all of them readable', async () => {
  const e = await bank()
  await e.update('c')
  await e.w.advance(60_000)
  assert.equal(await e.round(), [1])
  e.w.ports('c').host.env = () => ({})
  await e.restart('c')
  await e.w.advance(10_000)
  assert.equal([await e.round(), await e.stuck()], [[1], []])
  await e.w.stop()
})

test('it gets its share once it is healthy', async () => {
  const e = await bank()
  await e.update('c')
  await e.passCheck('c')
  assert.equal(await e.round(), [1, 2])
  await e.w.stop()
})

test('it answers a new message that only reads, and leaves the entity to the others', async () => {
  const e = await bank()
  await e.update('c')
  const accounts = await e.handleOf(account(2))
  assert.is(await e.outcome(accounts.get('a').ask(Ping, {})), 2)
  assert.equal(await e.round(), [1])
  await e.w.stop()
})

test('a new message that only reads starts no new timer or promise, and keeps the stored form', async () => {
  let starts = 0
  const fee = (version: number, open = {}) =>
    entity(createMachine({ initial: 'open', on: { ADD: {} }, states: { open, dormant: {} } }), {
      label: 'account',
      version,
    })
  const e = await entityWorld([fee(1)], { names: ['a', 'b', 'c'] })
  for (const id of ids) await e.w.run(e.get(id).create(undefined))
  const next = fee(2, {
    on: { PING: { actions: () => {} } },
    after: { 1000: 'dormant' },
    invoke: { id: 'charge', src: fromPromise(async () => starts++) },
  })
  e.w.ports('c').host.env = () => ({ MESOS_SANDBOX: '/', [ON_TRIAL]: '1' })
  await e.restart('c', [next])
  await e.w.advance(5_000)
  const accounts = await e.probe.turn((cx) => entitiesOf(cx, next))
  for (const options of [{}, { key: 'check' }, { key: 'check' }, {}]) {
    await e.w.run(Promise.all(ids.map((id) => accounts.get(id).send({ type: 'PING' }, options))))
    await e.w.advance(3_000)
  }
  for (const id of ids) {
    const { version, active } = await e.w.run(e.get(id).inspect())
    assert.equal([version, active, starts], [1, ['open'], 0])
    const reused = e.get(id).send({ type: 'ADD' }, { key: 'check' })
    assert.is(await e.outcome(reused), 'CONFLICT')
  }
  await e.w.stop()
})

test('a health check may send a new or changed message that writes, or has a key', async () => {
  const e = await bank()
  const changed = account(2, 'account', { 2: { RESET: (body) => body } })
  await e.update('c', [changed])
  for (const [id, type] of Object.entries({ added: account(2), changed })) {
    const accounts = await e.handleOf(type)
    await e.outcome(e.get(id).ask(Add, {}))
    for (const each of [id, id, `new-${id}`])
      assert.is(await e.outcome(accounts.get(each).ask(Reset, {})), 2)
    assert.is(await e.outcome(accounts.get(`keyed-${id}`).ask(Ping, {}, { key: 'check' })), 2)
    assert.is(await e.outcome(accounts.get('a').ask(Add, {})), 1)
  }
  assert.equal(await e.round(), [1])
  await e.w.stop()
})

test('an entity that it has written loses no turn, and is the only one that a revert leaves unreadable', async () => {
  const e = await bank()
  await e.update('c')
  const written = (await e.handleOf(account(2))).get('written')
  const add = () => e.get('written').ask(Add, {})
  await e.w.run(add())
  await e.w.run(Promise.all([add(), written.ask(Reset, {}), add(), written.ask(Reset, {}), add()]))
  assert.is(await e.outcome(written.ask(Count, {})), 6)
  e.w.ports('c').host.env = () => ({})
  await e.restart('c')
  await e.w.advance(10_000)
  assert.equal([await e.round(), (await e.stuck()).length], [[1], 1])
  await e.w.stop()
})

/** Asks the instance directly, as a caller does that takes it for the former process of its node. */
async function askInstance(e, id: string, message: string, more = {}) {
  const attempt = {
    to: { entity: 'account', id },
    message,
    body: encodeData({}),
    version: 2,
    caller: `outdated ${message}`,
    number: 0,
    serial: 1,
    open: [[0, 0]],
    is_repeated: false,
    timeout_ms: 5_000,
    sent_ms: await e.probe.turn((cx) => cx.now()),
    ...more,
  }
  const answer = e.askActor(pid('entities', 'c'), AskEntity, attempt).then(decodeData)
  const { value, error } = await e.w.run(answer.catch((error) => ({ error })))
  return value ?? error.code
}

test('an outdated caller reaches it, and it takes only what the others cannot', async () => {
  const e = await bank()
  await e.update('c')
  const { types } = await e.w.run(e.askActor(pid('entities', 'c'), DescribeHost, {}))
  assert.equal(
    types.map(({ label, version }) => [label, version]),
    [['account', 2]],
  )
  for (const id of ids) {
    assert.is(await askInstance(e, id, 'ADD', { is_repeated: true }), 1)
    assert.is(await askInstance(e, id, 'COUNT', { is_repeated: true }), 2)
    assert.is(await askInstance(e, id, 'TYPO', { is_repeated: true }), 'NOT_UNDERSTOOD')
  }
  assert.equal(await e.round(), [1])
  await e.w.stop()
})

test('such a caller does not wait for a node that is cut off', async () => {
  const e = await bank()
  await e.update('c')
  const atA = []
  for (const id of ids) if ((await e.w.run(e.get(id).inspect())).node === 'a') atA.push(id)
  e.w.broker.isolate('a')
  assert.is(await askInstance(e, atA[0], 'ADD'), 'ENTITY_UNAVAILABLE')
  await e.w.advance(3_000)
  assert.is(await askInstance(e, atA[0], 'ADD', { is_repeated: true, serial: 2 }), 1)
  await e.w.stop()
})

for (const version of [1, 2])
  test(`health checks pass whose entities are in its share, ${version > 1 ? 'with' : 'without'} a higher version`, async () => {
    const e = await entityWorld(checkedTypes(entity, false, 1), { names: ['a', 'b', 'c'] })
    const shareOf = async (handle, count: number) => {
      const found: string[] = []
      for (let id = 0; found.length < count; id++)
        if ((await e.w.run(handle.get(`${id}`).inspect())).node === 'c') found.push(`${id}`)
      return found
    }
    const accountIds = await shareOf(e.handles[0], 24)
    const probeIds = await shareOf(e.handles[1], 7)
    const [Account, Probe] = checkedTypes(entity, true, version)
    e.w.ports('c').host.env = () => ({ MESOS_SANDBOX: '/', [ON_TRIAL]: '1' })
    await e.restart('c', [Account, Probe])
    await e.w.advance(5_000)
    const handles = await e.probe.turn((cx) => ({
      accounts: entitiesOf(cx, Account),
      probes: entitiesOf(cx, Probe),
      untyped: entitiesOf(cx, { label: 'account' }),
    }))
    const failed: string[] = []
    for (const [name, check] of Object.entries(checks)) {
      const own = [...accountIds.splice(0, 2), probeIds.pop()]
      await e.w.run(check(handles, own).catch(({ code }) => failed.push(`${name}: ${code}`)))
    }
    assert.equal(failed, [])

    // The rest of its share stays with the others, so a revert reads it.
    const deposit = (set) => Promise.all(accountIds.map((id) => set.get(id).ask(Deposit, {})))
    await e.w.run(deposit(handles.accounts))
    e.w.ports('c').host.env = () => ({})
    await e.restart('c')
    await e.w.run(deposit(e.handles[0]))
    for (const id of accountIds) assert.is((await e.w.run(e.get(id).state())).cents, 2)
    await e.w.stop()
  })

test('mail from its entities does not bring it a receiver that the others can serve', async () => {
  const e = await bank()
  const payer = entity({
    label: 'payer',
    messages: [Ping],
    init: () => ({}),
    handlers: {
      PING(_state, _body, cx) {
        for (const id of ids) cx.send({ entity: 'account', id }, Add, {})
        cx.reply(2)
      },
    },
  })
  await e.update('c', [account(2), payer])
  await e.outcome((await e.handleOf(payer)).get('x').ask(Ping, {}))
  await e.w.advance(10_000)
  for (const id of ids) assert.is((await e.w.run(e.get(id).state())).cents, 2)
  assert.equal(await e.round(), [1])
  await e.w.stop()
})

test('it hosts a type that no other node has', async () => {
  const e = await bank()
  const probe = account(2, 'probe')
  await e.update('c', [account(2), probe])
  assert.is(await e.outcome((await e.handleOf(probe)).get('x').ask(Add, {})), 2)
  assert.equal(await e.round(), [1])
  await e.w.stop()
})

test('it takes the entities while all other nodes are gone, and only that long', async () => {
  const e = await bank(['a', 'b'], { replicas: ['a'] })
  await e.update('a')
  await e.w.crash(e.nodes.get('b'))
  assert.equal(await e.round(), [2])
  await e.start('b', [account(3)])
  await e.w.advance(5_000)
  assert.equal(await e.round(), [3])
  await e.w.stop()
})

test('it takes no entities because it is cut off', async () => {
  const e = await bank()
  await e.update('c')
  const cut = e.w.broker.isolate('c')
  await e.w.advance(60_000)
  cut.remove()
  await e.w.advance(10_000)
  assert.not.match(JSON.stringify(e.w.ports('c').log.lines), 'before it is healthy')
  assert.equal(await e.round(), [1])
  await e.w.stop()
})

test('instances that are all on trial host the entities together', async () => {
  const e = await bank()
  for (const name of 'abc') await e.update(name)
  assert.equal(await e.round(), [2])
  await e.w.stop()
})

test.run()
