/** Entities at their limits, with messages that fail, and with code that ends their node. */
import Type from 'typebox'
import { assign, createMachine } from 'xstate'
import { entity, entityRef } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('stuck entities')

const [Run, Note, Open] = ['RUN', 'NOTE', 'OPEN'].map((name) => message(name, '', Type.Unknown()))
const scripts = []
const script = (run) => scripts.push(run) - 1
const handlers = { RUN: (state, index, cx) => void scripts[index](state, cx) }
const table = (options = {}) =>
  entity({ label: 'table', messages: [Run], init: () => ({}), handlers, ...options })
const run = (e, id, turn) => e.ask(id, Run, script(turn))
const mail = (e, id, turn) =>
  run(e, 'sender', (_, cx) => cx.send({ entity: 'table', id }, Run, script(turn)))
const stateOf = (e, id) => e.outcome(e.get(id).state())
const numbers = (length: number) => Array.from({ length }, (_, n) => n)

/** Takes notes only after OPEN. */
function gate(meta = {}, options = {}) {
  const actions = assign({ notes: ({ context, event }) => [...context.notes, event.body] })
  const states = { shut: { meta, on: { OPEN: 'open' } }, open: { on: { NOTE: { actions } } } }
  const machine = createMachine({ context: { notes: [] }, initial: 'shut', states })
  return entity({ label: 'gate', messages: [Run, Note, Open], machine, handlers, ...options })
}

const sendNotes = (e, notes) =>
  run(e, 'sender', (_, cx) =>
    notes.map((note) => cx.send({ entity: 'gate', id: 'a/b' }, Note, note)),
  )

test('a message that is not accepted is given up, and can be discarded or retried once', async () => {
  const e = await entityWorld([gate()])
  await sendNotes(e, numbers(6))
  await e.restart()
  await e.w.advance(5_000)
  const [first, ...others] = await e.stuck()
  assert.equal([first.kind, first.to.id], ['given-up', 'a/b'])
  assert.equal(first.event, { type: 'NOTE', body: 0, from: { entity: 'gate', id: 'sender' } })
  await e.ask('a/b', Open)
  await e.w.run(e.repairs.discard([first]))
  await e.w.run(Promise.all([e.repairs.retry(others), e.repairs.retry(others)]))
  await e.w.advance(100)
  assert.equal((await stateOf(e, 'a/b')).context.notes, [1, 2, 3, 4, 5])
  assert.equal(await e.stuck(), [])
  await e.w.stop()
})

test('in a full state, a type with keepGivenUp: false keeps its latest given-up messages', async () => {
  const e = await entityWorld([gate({}, { keepGivenUp: false })], { variablesMax: 30 })
  await sendNotes(e, numbers(10))
  for (const id of numbers(28)) await e.ask(`${id}`, Open)
  await e.w.advance(3_000)
  assert.equal(
    (await e.stuck()).map(({ event }) => event.body),
    [7, 8, 9],
  )
  assert.match(JSON.stringify(e.w.troubles('a')), 'discarded the oldest')
  await e.w.stop()
})

for (const [kind, options, attempts] of [
  ['failing', {}, 6],
  ['given-up', { messageAttemptsMax: 2 }, 2],
])
  test(`a message that keeps throwing is listed as ${kind}, and a retry delivers it`, async () => {
    const e = await entityWorld([table(options)])
    let calls = 0
    await mail(e, 'x', (state) => {
      if (++calls <= attempts) throw new Error('not yet')
      state.isDone = true
    })
    await e.w.advance(32_000)
    await e.restart()
    await e.w.advance(5_000)
    const stuck = await e.stuck()
    assert.equal([stuck.length, stuck[0].kind, calls], [1, kind, attempts])
    assert.match(stuck[0].reason, 'not yet')
    await e.w.run(e.repairs.retry(stuck))
    await e.w.advance(100)
    assert.equal([await stateOf(e, 'x'), await e.stuck()], [{ isDone: true }, []])
    await e.w.stop()
  })

test('a full entity takes the message that makes room, and then the one that has waited', async () => {
  const e = await entityWorld([table()])
  await run(e, 'x', (state) => (state.old = new Uint8Array(2 ** 20 - 20)))
  await mail(e, 'x', (state) => (state.fresh = 'x'.repeat(50)))
  await e.w.advance(40_000)
  assert.match((await e.stuck())[0].reason, 'has reached a limit')
  await mail(e, 'x', (state) => delete state.old)
  await e.w.advance(4_000)
  assert.equal(Object.keys(await stateOf(e, 'x')), ['fresh'])
  await e.w.stop()
})

test('deferred mail beyond the limit waits in its order', async () => {
  const e = await entityWorld([gate({ defers: ['NOTE'] })])
  const all = numbers(1_004)
  await sendNotes(e, all.slice(0, 1_000))
  await sendNotes(e, all.slice(1_000, -1))
  await e.w.advance(100)
  await e.ask('a/b', Open)
  await sendNotes(e, all.slice(-1))
  await e.w.advance(4_000)
  assert.equal((await stateOf(e, 'a/b')).context.notes, all)
  await e.w.stop()
})

test('an entity that a migration has put over its limit can shrink, but not grow', async () => {
  const e = await entityWorld([table()])
  await run(e, 'x', (state) => (state.old = new Uint8Array(2 ** 20 - 20)))
  await e.restart('a', [
    table({ version: 2, migrate: (state) => ({ ...state, list: numbers(99) }) }),
  ])
  assert.is(await run(e, 'x', ({ list }) => list.push(1)), 'ENTITY_LIMIT')
  assert.is(await run(e, 'x', ({ list }, cx) => cx.reply(list.pop())), 98)
  await e.w.stop()
})

test('in a full state, timers, mail and removals go on, and make room', async () => {
  const e = await entityWorld([table()], { variablesMax: 10 })
  const create = (id) => run(e, `${id}`, (state) => (state.exists = true))
  const remove = script((_, cx) => cx.remove())
  const purge = script((_, cx) =>
    ['0', '1'].map((id) => cx.send({ entity: 'table', id }, Run, remove)),
  )
  await run(e, 'purger', (_, cx) => cx.remind('purge', 5_000, Run, purge))
  for (const id of numbers(8)) await create(id)
  assert.is(await create('new'), 'STATE_FULL')
  await e.w.advance(6_000)
  const removals = numbers(8).map((id) => e.get(`${id}`).remove())
  assert.equal(
    await e.w.run(Promise.all(removals)),
    numbers(8).map((id) => id >= 2),
  )
  await e.w.advance(610_000)
  assert.is(await create('new'), undefined)
  await e.w.stop()
})

test('a question stores a new entity only if its answer depends on the creation', async () => {
  let created = 0
  const init = (_id, cx) => ({ token: cx.newId(), since: cx.now(), serial: created++, total: 0 })
  const e = await entityWorld([table({ init })])
  for (const field of ['token', 'since', 'serial', 'total']) {
    const answer = await run(e, field, (state, cx) => cx.reply(state[field]))
    assert.is((await stateOf(e, field))?.[field], field === 'total' ? undefined : answer)
  }
  await e.w.stop()
})

test('a question stores no entity for a draw that its answer does not show', async () => {
  const draws = {
    secret: ({ random }) => random.uuid(),
    coin: ({ random }) => random.int(2),
    winner: ({ random }) => random.next() < 1e-6,
    'middle prize': ({ random }) => random.int(1e6) === 42,
    pair({ random }) {
      const first = random.int(3)
      for (;;) if (random.int(3) !== first) return first
    },
  }
  const init = (id, cx) => ({ drawn: draws[id.split('/')[0]](cx) })
  const e = await entityWorld([table({ init })])
  const isStored = async (id, turn) => {
    await run(e, id, turn)
    return (await stateOf(e, id)) !== undefined
  }
  const refuse = (_, cx) => cx.refuse({ code: 'UNKNOWN', message: 'no such session' })
  for (const number of numbers(8)) {
    for (const kind of Object.keys(draws))
      assert.ok(await isStored(`${kind}/${number}`, ({ drawn }, cx) => cx.reply(drawn)), kind)
    for (const kind of ['secret', 'coin', 'winner', 'pair'])
      assert.not.ok(await isStored(`${kind}/refused ${number}`, refuse), kind)
  }
  await e.w.stop()
})

test('a finished machine ignores the mail for which it has an empty action, and gives up the rest', async () => {
  let calls = 0
  const on = {
    EMPTY: { actions: () => {} },
    NAMED: { actions: 'ignore' },
    GUARDED: { guard: () => false, actions: () => {} },
    THROWING: { guard: () => assert.unreachable(), actions: () => {} },
    ACTING: { actions: () => calls++ },
    ASSIGNING: { actions: assign({}) },
    MOVING: '.open',
  }
  const states = {
    open: { after: { 10: 'over' } },
    over: { type: 'final', on: { FINAL: { actions: () => calls++ }, IDLE: { actions: () => {} } } },
  }
  const actions = { ignore(_arguments) {} }
  const Late = entity(createMachine({ initial: 'open', on, states }, { actions }), {
    label: 'late',
  })
  const e = await entityWorld([table(), Late])
  const late = e.handles[1].get('x')
  await e.w.run(late.create())
  await e.w.advance(100)
  await run(e, 'sender', (_, cx) => {
    for (const type of [...Object.keys(on), 'FINAL', 'IDLE'])
      entityRef(cx, Late, 'x').send({ type })
  })
  await e.w.advance(3_000)
  const givenUp = (await e.stuck()).map(({ event }) => event.type)
  assert.equal(
    [givenUp, calls],
    [['GUARDED', 'THROWING', 'ACTING', 'ASSIGNING', 'MOVING', 'FINAL'], 0],
  )
  assert.is(await e.outcome(late.send({ type: 'EMPTY' })), 'NOT_ACCEPTED')
  await e.w.stop()
})

test('a state and an answer lose the largest fields of their errors only if they would not fit', async () => {
  const e = await entityWorld([table({ init: () => ({ errors: [] }) })])
  const failure = () => {
    const cause = Object.assign(new Error('502'), { status: 502, page: 'x'.repeat(60_000) })
    return new Error('not delivered', { cause })
  }
  const fail = (count) => (state) => state.errors.push(...numbers(count).map(failure))
  const kept = (errors) =>
    ['page', 'status'].map((key) => errors.filter((each) => each.cause[key]).length)
  await run(e, 'x', fail(17))
  assert.equal(kept((await stateOf(e, 'x')).errors), [17, 17])
  await run(e, 'x', fail(13))
  const { errors } = await stateOf(e, 'x')
  assert.equal([kept(errors), errors.at(-1).cause.page.length], [[17, 30], 60_000])
  assert.equal(kept(await run(e, 'x', (state, cx) => cx.reply(state.errors))), [4, 30])
  for (const bytes of [2 ** 20, 70_000_000])
    assert.is(await run(e, 'x', (state) => (state.rest = new Uint8Array(bytes))), 'ENTITY_LIMIT')
  await e.w.stop()
})

const largeAnswer = script((state, cx) => {
  state.count = (state.count ?? 0) + 1
  cx.reply('x'.repeat(200_000))
})
const withKey = (e, key, turn = largeAnswer) => e.ask('x', Run, turn, { key })

test('a lower keysMs frees the stored keys', async () => {
  const e = await entityWorld([table()])
  for (const number of numbers(84)) await withKey(e, `${number}`)
  assert.is(await withKey(e, 'one more'), 'ENTITY_LIMIT')
  const logged = e.w.ports('a').log.lines.find(({ message }) => message.includes('its keys have'))
  assert.ok(logged)
  assert.not.match(JSON.stringify(logged), 'stack')
  await e.restart('a', [table({ keysMs: 60_000 })])
  assert.is((await withKey(e, '0')).length, 200_000)
  assert.is((await stateOf(e, 'x')).count, 84)
  await e.w.advance(61_000)
  assert.is((await withKey(e, 'one more')).length, 200_000)
  await e.w.stop()
})

test('a lower keysMs frees the variables of a removed entity that nobody asks', async () => {
  const e = await entityWorld([table()], { variablesMax: 3 })
  await withKey(e, 'first')
  await e.w.run(e.get('x').remove())
  await e.w.advance(700_000)
  const create = () => run(e, 'new', (state) => (state.exists = true))
  assert.is(await create(), 'STATE_FULL')
  await e.restart('a', [table({ keysMs: 60_000 })])
  await e.w.advance(10_000)
  assert.is(await create(), undefined)
  await e.w.stop()
})

test('without its answers, a key still takes effect once, and repeats a refusal', async () => {
  const e = await entityWorld([table({ keepAnswers: false })])
  for (const number of numbers(90)) assert.is((await withKey(e, `${number}`)).length, 200_000)
  const decline = script((state, cx) => {
    state.count++
    cx.refuse({ code: 'DECLINED', message: 'no' })
  })
  await withKey(e, 'declined', decline)
  await e.restart()
  assert.is(await withKey(e, '0'), 'ANSWER_NOT_KEPT')
  assert.is(await withKey(e, 'declined', decline), 'DECLINED')
  assert.is((await stateOf(e, 'x')).count, 91)
  await e.w.stop()
})

/** A node whose next process learns that it ended in the turn that last called `die`. */
async function mortalWorld() {
  const e = await entityWorld([table()])
  let running = ''
  let previous: string | undefined
  e.w.ports('a').openCrashNote = () => {
    const during = (text, run) => {
      running = text
      const result = run()
      // Nothing runs after the end of a process.
      if (previous !== undefined) throw new Error('the process has ended')
      return result
    }
    const note = { previous: Promise.resolve(previous), during, close() {} }
    previous = undefined
    return note
  }
  await e.restart()
  const die = (hasHung: boolean) => {
    previous = { text: running, hasHung }
    e.nodes.get('a').crash()
  }
  const restartWhileItDies = async () => {
    let restarts = 0
    for (await e.w.advance(8_000); previous && restarts < 5; await e.w.advance(8_000)) {
      await e.restart()
      restarts++
    }
    return restarts
  }
  return { ...e, die, restartWhileItDies }
}

const remedies = {
  'an operator resumes it': (e) => e.w.run(e.repairs.resume({ entity: 'table', id: 'x' })),
  'a new version runs': (e) => e.restart('a', [table({ version: 2 })]),
}
for (const [index, [until, remedy]] of Object.entries(remedies).entries()) {
  const hangs = index === 0
  test(`an entity that ${hangs ? 'hangs' : 'ends'} its node is set aside until ${until}`, async () => {
    const e = await mortalWorld()
    let isBroken = true
    const fatal = script((state) =>
      isBroken ? e.die(hangs) : Object.assign(state, { isDone: true }),
    )
    await run(e, 'x', (_, cx) => cx.remind('close', 1_000, Run, fatal))
    assert.is(await e.restartWhileItDies(), hangs ? 1 : 2)
    const [{ to, kind, reason }] = await e.stuck()
    assert.equal([to.id, kind], ['x', 'set-aside'])
    assert.match(reason, 'in its timer close')
    assert.is(await run(e, 'x', () => {}), 'ENTITY_SET_ASIDE')
    assert.is(await run(e, 'y', (_, cx) => cx.reply('well')), 'well')
    isBroken = false
    await remedy(e)
    await e.w.advance(8_000)
    assert.equal([await stateOf(e, 'x'), await e.stuck()], [{ isDone: true }, []])
    await e.w.stop()
  })
}

test('an entity that is set aside can be removed, and then starts afresh', async () => {
  const e = await mortalWorld()
  await run(e, 'x', (_, cx) =>
    cx.remind(
      'close',
      1_000,
      Run,
      script(() => e.die(true)),
    ),
  )
  await e.restartWhileItDies()
  assert.is(await e.outcome(e.get('x').remove()), true)
  await e.restart()
  assert.is(await run(e, 'x', (_, cx) => cx.reply('well')), 'well')
  await e.w.stop()
})

test('kills that happen to hit different turns of an entity do not set it aside', async () => {
  const e = await mortalWorld()
  for (const round of numbers(3)) {
    let calls = 0
    const unlucky = script((_, cx) => (calls++ === 0 ? e.die(false) : cx.reply(round)))
    const answer = e.get('x').ask(Run, unlucky)
    assert.is(await e.restartWhileItDies(), 1)
    assert.is(await e.outcome(answer), round)
  }
  await e.w.stop()
})

for (const variablesMax of [20, 280])
  test(`a burst of new entities fills a state of ${variablesMax} variables exactly`, async () => {
    const e = await entityWorld([table()], { variablesMax })
    const create = script((state) => (state.exists = true))
    const burst = numbers(2 * variablesMax).map((id) => e.get(`${id}`).ask(Run, create))
    const outcomes = await e.w.run(Promise.allSettled(burst))
    const refusals = outcomes.flatMap(({ reason }) => reason?.code ?? [])
    assert.equal(refusals, Array(variablesMax).fill('STATE_FULL'))
    await e.w.stop()
  })

test('the mail that has hung an entity is listed, and can be discarded alone', async () => {
  const e = await mortalWorld()
  const turns = [(state) => (state.first = 1), () => e.die(true), (state) => (state.last = 1)].map(
    script,
  )
  const send = script((_, cx) =>
    turns.map((turn) => cx.send({ entity: 'table', id: 'x' }, Run, turn)),
  )
  await run(e, 'sender', (_, cx) => cx.remind('send', 1_000, Run, send))
  assert.is(await e.restartWhileItDies(), 1)
  const [item] = await e.stuck()
  assert.equal([item.kind, item.event.body, item.message.length], ['set-aside', turns[1], 8])
  await e.w.run(e.repairs.discard([item]))
  assert.is((await e.stuck())[0].message, undefined)
  await e.w.run(e.repairs.resume(item.to))
  assert.is(await e.restartWhileItDies(), 0)
  assert.equal([await stateOf(e, 'x'), await e.stuck()], [{ first: 1, last: 1 }, []])
  await e.w.stop()
})

test.run()
