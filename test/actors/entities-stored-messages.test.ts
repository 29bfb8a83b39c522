/** Mail that a commit has accepted waits, is handled, is given up, or is discarded and counted. */
import { assign, createMachine } from 'xstate'
import { cxOf, entity, entityRef } from '../../actors/entities/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the stored messages of entities')
const numbers = (length: number, first = 0) => Array.from({ length }, (_, n) => first + n)

function accountType(options = {}) {
  const credit = assign({ credits: ({ context, event }) => [...context.credits, event.number] })
  const machine = createMachine({
    context: { credits: [] },
    initial: 'open',
    on: {
      FREEZE: '.frozen',
      BREAK: '.broken',
      LOCK: '.locked',
      CLOSE: '.closed',
      LEAVE: { actions: ({ self }) => cxOf(self).remove() },
    },
    states: {
      open: { on: { CREDIT: { actions: credit } } },
      frozen: { meta: { defers: ['CREDIT'] } },
      broken: { on: { CREDIT: { actions: () => assert.unreachable() } } },
      locked: {},
      closed: { type: 'final' },
    },
  })
  return entity(machine, { label: 'account', keepFinishedMs: 0, index: false, ...options })
}

async function bank(options = {}, worldOptions = {}) {
  const Account = accountType(options)
  const Other = accountType({ label: 'other' })
  const pay = ({ self, event: { to, credits, isOther, text } }) => {
    for (const number of credits)
      entityRef(self, isOther ? Other : Account, to).send({ type: 'CREDIT', number, text })
  }
  const payerOptions = { label: 'payer', autoCreate: true, index: false }
  const Payer = entity(createMachine({ on: { PAY: { actions: pay } } }), payerOptions)
  const e = await entityWorld([Account, Payer, Other], worldOptions)
  return {
    ...e,
    types: { Account, Payer, Other },
    send: (id, type) => e.outcome(e.get(id).send({ type })),
    create: (id) => e.outcome(e.get(id).create()),
    async pay(to, credits, more = {}) {
      const outcome = await e.outcome(
        e.handles[1].get('p').send({ type: 'PAY', to, credits, ...more }),
      )
      await e.w.advance(3_000)
      return outcome
    },
    givenUp: async () =>
      (await e.stuck()).flatMap(({ kind, event }) =>
        kind === 'given-up' ? event.body.number : [],
      ),
    notices: async () =>
      (await e.w.run(e.repairs.notices())).map(({ type, kind, count }) => [type, kind, count]),
  }
}

const endings = {
  removed: (e) => e.outcome(e.get('a').remove()),
  expired: (e) => e.send('a', 'CLOSE'),
  'removed by its own turn': (e) => e.send('a', 'LEAVE'),
}
for (const [ending, end] of Object.entries(endings))
  for (const [waiting, cause] of Object.entries({ deferred: 'FREEZE', failing: 'BREAK' }))
    test(`${waiting} mail is given up when its entity is ${ending}, and a retry delivers it`, async () => {
      const e = await bank()
      await e.create('a')
      await e.send('a', cause)
      await e.pay('a', [1, 2, 3])
      await end(e)
      await e.w.advance(3_000)
      assert.equal(await e.givenUp(), [1, 2, 3])
      await e.create('a')
      await e.w.run(e.repairs.retry(await e.stuck()))
      await e.w.advance(100)
      assert.equal((await e.outcome(e.get('a').state())).context.credits, [1, 2, 3])
      await e.w.stop()
    })

for (const keepGivenUp of [undefined, false, true])
  test(`a full state removes entities with waiting mail, with keepGivenUp: ${keepGivenUp}`, async () => {
    const e = await bank({ keepGivenUp }, { variablesMax: 12 })
    for (const id of 'ab') {
      await e.create(id)
      await e.send(id, 'FREEZE')
      for (const batch of numbers(8)) await e.pay(id, numbers(5, 5 * batch))
    }
    for (let id = 0; (await e.create(`${id}`)) !== 'STATE_FULL';) id++
    for (const id of 'ab') assert.is(await e.outcome(e.get(id).remove()), true)
    await e.w.advance(3_000)
    const [[, , discarded = 0] = []] = await e.notices()
    assert.equal([(await e.givenUp()).length, discarded], keepGivenUp ? [80, 0] : [2, 78])
    await e.w.stop()
  })

test('thousands of given-up messages stay while there is room, and a retry keeps their order', async () => {
  const e = await bank()
  for (const batch of numbers(3)) await e.pay('a', numbers(800, 800 * batch))
  await e.restart()
  await e.w.advance(5_000)
  assert.equal([(await e.givenUp()).length, await e.notices()], [2_400, []])
  const stuck = await e.stuck()
  await e.w.run(e.repairs.discard(stuck.slice(200)))
  await e.create('a')
  await e.w.run(e.repairs.retry(stuck))
  await e.w.advance(3_000)
  assert.equal((await e.outcome(e.get('a').state())).context.credits, numbers(200))
  const [tally, ...others] = await e.variables('@discarded/')
  assert.match(tally, '@discarded/account/asked/2200/')
  assert.equal([others, await e.notices()], [[], []])
  await e.w.stop()
})

test('the oldest given-up messages yield to live data, and are counted for good', async () => {
  const e = await bank({}, { variablesMax: 100, names: ['a', 'b', 'c'] })
  await e.pay('x', [-2, -1], { isOther: true })
  for (const batch of numbers(3)) await e.pay('x', numbers(40, 40 * batch))
  assert.equal(await e.givenUp(), [...numbers(120), -2, -1].slice(-(await e.givenUp()).length))
  assert.ok((await e.givenUp()).length > 80)
  const burst = numbers(98).map((id) => e.get(`${id}`).create())
  await e.w.run(Promise.all(burst))
  await e.restart()
  await e.w.advance(10_000)
  assert.equal(await e.givenUp(), [...numbers(10, 110), -2, -1])
  assert.equal(await e.notices(), [['account', 'discarded', 110]])
  const logs = ['a', 'b', 'c'].flatMap((name) => e.w.troubles(name))
  assert.match(JSON.stringify(logs), 'the state needs room: discarded the oldest')
  await e.w.stop()
})

test('given-up messages also yield when memory is short', async () => {
  const e = await bank({}, { variablesMax: 1_000 })
  // An eighth of it is for variables: 200.
  e.w.ports('a').host.memory = () => 1_600 * 1024
  await e.pay('x', numbers(300))
  const [[, , discarded]] = await e.notices()
  const { length } = await e.givenUp()
  assert.ok(length > 170 && length < 180, `${length}`)
  assert.is(length + discarded, 300)
  await e.w.stop()
})

test('given-up messages also yield when the disk is short', async () => {
  const e = await bank({}, { variablesMax: 1_000 })
  e.w.ports('a').disk.space = async () => ({ total: 2 ** 30, free: 32 * 2 ** 20 })
  await e.pay('x', numbers(300), { text: 'x'.repeat(1_000) })
  await e.w.advance(5_000)
  const [[, , discarded]] = await e.notices()
  assert.is((await e.givenUp()).length + discarded, 300)
  await e.w.stop()
})

async function lockedAccount(options = {}, worldOptions = {}) {
  const e = await bank(options, { variablesMax: 100, ...worldOptions })
  await e.create('a')
  await e.send('a', 'LOCK')
  return e
}

test('mail to a live entity is kept, and a full state refuses new work instead', async () => {
  const e = await lockedAccount()
  for (const batch of numbers(3)) await e.pay('a', numbers(32, 32 * batch))
  assert.is(await e.pay('a', numbers(32)), 'STATE_FULL')
  await e.restart()
  await e.w.advance(10_000)
  assert.equal([await e.givenUp(), await e.notices()], [numbers(96), []])
  await e.w.run(e.repairs.discard(await e.stuck()))
  assert.is.not(await e.pay('a', numbers(32)), 'STATE_FULL')
  await e.w.stop()
})

test('mail is kept for an entity that refuses the very messages that would create it', async () => {
  const e = await bank({}, { variablesMax: 100 })
  const closed = createMachine({ initial: 'a', states: { a: {}, b: { on: { CREDIT: 'a' } } } })
  await e.restart('a', [entity(closed, { label: 'account', autoCreate: true }), e.types.Payer])
  for (const batch of numbers(3)) await e.pay('a', numbers(32, 32 * batch))
  assert.is(await e.pay('a', numbers(32)), 'STATE_FULL')
  assert.equal([await e.givenUp(), await e.notices()], [numbers(96), []])
  await e.w.stop()
})

test('kept mail is a problem from half of the room on, and late mail only a notice', async () => {
  const e = await lockedAccount()
  const { disk, host } = e.w.ports('a')
  host.env = () => ({ MESOS_SANDBOX: '/box' })
  await e.w.run(disk.makeDirectory('/box'))
  await e.restart()
  const codesAfter = async (to: string, count: number) => {
    await e.pay(to, numbers(count))
    await e.w.advance(10_000)
    const text = new TextDecoder().decode(await e.w.run(disk.readFile('/box/.problems')))
    return Object.keys(JSON.parse(text)).filter((code) => /room|discarding/.test(code))
  }
  assert.equal(await codesAfter('a', 40), [])
  assert.equal(await codesAfter('a', 12), ['entities-short-of-room'])
  await e.w.run(e.repairs.discard(await e.stuck()))
  assert.equal(await codesAfter('x', 75), ['entities-discarding'])
  await e.w.stop()
})

test('mail to a finished entity yields, while older mail to a live one stays', async () => {
  const e = await lockedAccount({ keepFinishedMs: undefined })
  await e.create('b')
  await e.send('b', 'CLOSE')
  await e.pay('a', numbers(30))
  for (const batch of numbers(4))
    assert.is.not(await e.pay('b', numbers(30, 100 + 30 * batch)), 'STATE_FULL')
  const givenUp = await e.givenUp()
  assert.equal(givenUp.slice(0, 30), numbers(30))
  assert.equal(await e.notices(), [['account', 'discarded', 150 - givenUp.length]])
  await e.w.stop()
})

test('mail to a finished entity also yields when a message could create it anew', async () => {
  const e = await bank({ autoCreate: true, keepFinishedMs: 60_000 }, { variablesMax: 100 })
  await e.send('a', 'CLOSE')
  await e.pay('a', numbers(60))
  await e.w.advance(120_000)
  await e.w.run(Promise.all(numbers(60).map((id) => e.get(`${id}`).create())))
  await e.w.advance(10_000)
  assert.equal(await e.notices(), [['account', 'discarded', 60 - (await e.givenUp()).length]])
  await e.w.stop()
})

test('mail to a live entity is kept, although it was given up before its type kept any', async () => {
  const e = await lockedAccount({ keepGivenUp: false })
  await e.pay('a', numbers(40))
  await e.restart('a', [accountType(), e.types.Payer])
  for (const batch of numbers(3)) await e.pay('x', numbers(30, 100 + 30 * batch))
  assert.equal((await e.givenUp()).slice(0, 40), numbers(40))
  assert.is((await e.notices()).length, 1)
  await e.w.stop()
})

test('with keepGivenUp: false, mail to a live entity yields, also what was kept before', async () => {
  const e = await lockedAccount()
  for (const batch of numbers(3)) await e.pay('a', numbers(32, 32 * batch))
  await e.restart('a', [accountType({ keepGivenUp: false }), e.types.Payer])
  assert.is.not(await e.pay('a', numbers(32, 96)), 'STATE_FULL')
  const { length } = await e.givenUp()
  assert.equal(await e.givenUp(), numbers(128).slice(-length))
  assert.equal(await e.notices(), [['account', 'discarded', 128 - length]])
  await e.w.stop()
})

test('with keepGivenUp, a full state refuses new work until the messages are handled', async () => {
  const e = await bank({ keepGivenUp: true }, { variablesMax: 100 })
  for (const batch of numbers(3)) await e.pay('a', numbers(32, 32 * batch))
  assert.is(await e.pay('a', numbers(32)), 'STATE_FULL')
  await e.restart('a', [e.types.Other])
  await e.w.advance(10_000)
  await e.restart()
  assert.equal([await e.givenUp(), await e.notices()], [numbers(96), []])
  await e.create('a')
  await e.w.run(e.repairs.retry(await e.stuck()))
  await e.w.advance(3_000)
  await e.pay('a', numbers(32, 96))
  assert.equal((await e.outcome(e.get('a').state())).context.credits, numbers(128))
  await e.w.stop()
})

test('with keepGivenUp, a state also refuses new work before its disk is full', async () => {
  const e = await bank({ keepGivenUp: true })
  await e.pay('a', numbers(10))
  e.w.ports('a').disk.space = async () => ({ total: 2 ** 30, free: 32 * 2 ** 20 })
  await e.w.advance(5_000)
  assert.is(await e.pay('a', [10]), 'STATE_FULL')
  assert.equal(await e.givenUp(), numbers(10))
  await e.w.stop()
})

test('a failing message that an operator discards is counted', async () => {
  const e = await bank()
  await e.create('a')
  await e.send('a', 'BREAK')
  await e.pay('a', [1])
  await e.w.advance(10_000)
  await e.w.run(e.repairs.discard(await e.stuck()))
  assert.equal(await e.stuck(), [])
  assert.match((await e.variables('@discarded/'))[0], '@discarded/account/asked/1/')
  await e.w.stop()
})

test('stored entities whose label no node hosts are named once in the log, and by the command', async () => {
  const e = await bank()
  for (const id of 'abc') await e.create(id)
  await e.outcome(e.get('c').remove())
  await e.restart('a', [accountType({ label: 'account-2' })])
  await e.w.advance(130_000)
  assert.equal([await e.notices(), await e.stuck()], [[['account', 'unhosted', 2]], []])
  const lines = e.w.troubles('a').filter(({ message }) => message.includes('the type account,'))
  assert.is(lines.length, 1)
  await e.w.stop()
})

test.run()
