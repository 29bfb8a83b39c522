import Type from 'typebox'
import { setup } from 'xstate'
import { message } from '../../protocol/schemas/message.ts'
import { type Context, child, pid, statechart, table } from '../../src/runtime/index.ts'
import { world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('runtime: hooks')

const Add = message(
  'ADD',
  'Adds to the sum.',
  Type.Object({ n: Type.Integer(), key: Type.String() }),
  Type.Integer(),
)
const messages = [Add] as const

interface Sum {
  value: number
  /** What each hook saw, in order. */
  readonly seen: string[]
}

/** Adds up for those who know the key; at the end of a turn it goes back to 0 from 10 on. */
function adder(sum: Sum) {
  const behaviour = table<Sum, typeof messages>({
    label: 'adder',
    messages,
    init: () => sum,
    admits(state, { name, body }, cx) {
      state.seen.push(name)
      if ((body as { key: string }).key === 'open') return true
      cx.refuse({ code: 'DENIED', message: 'wrong key' })
      return false
    },
    handlers: {
      ADD(state, { n }, cx) {
        if (n < 0) throw new Error('only upwards')
        state.value += n
        cx.after('more', 100, () => {
          state.value += 1
        })
        cx.reply(state.value)
      },
    },
    settled(state) {
      state.seen.push(`settled ${state.value}`)
      if (state.value >= 10) state.value = 0
    },
  })
  return child({ id: 'adder', behaviour, args: undefined })
}

test('a message that admits rejects does not reach its handler', async () => {
  const w = world()
  const sum: Sum = { value: 0, seen: [] }
  const probe = await w.probe(await w.start('n', { children: [adder(sum)] }))
  const refused = await probe.ask(pid('adder', 'n'), Add, { n: 5, key: 'wrong' })
  assert.is(refused.ok || refused.error.code, 'DENIED')
  assert.is(sum.value, 0)
  assert.equal(await probe.ask(pid('adder', 'n'), Add, { n: 5, key: 'open' }), {
    ok: true,
    value: 5,
  })
  await w.stop()
})

test('`settled` runs at the end of each turn, including those of timers, but not of crashed ones', async () => {
  const w = world()
  const sum: Sum = { value: 0, seen: [] }
  const probe = await w.probe(await w.start('n', { children: [adder(sum)] }))
  const add = (n: number) => probe.ask(pid('adder', 'n'), Add, { n, key: 'open' })
  await add(9)
  assert.equal(sum.seen, ['ADD', 'settled 9'])
  await w.advance(100)
  assert.equal(sum.seen.slice(2), ['settled 10'])
  assert.is(sum.value, 0)
  const crashed = await add(-1)
  assert.is(crashed.ok || crashed.error.code, 'ACTOR_DIED')
  assert.equal(sum.seen.slice(3), ['ADD'])
  await w.stop()
})

test('settled sees events that a statechart raised, and those that settled itself raises; a throw is a crash', async () => {
  const w = world()
  const seen: string[] = []
  const machine = setup({
    types: {} as {
      context: { cx: Context; state: string[] }
      input: { cx: Context; args: undefined }
      events: { type: 'up' } | { type: 'down' }
    },
    actions: {
      enter: (_, { name }: { name: string }) => void seen.push(name),
    },
  }).createMachine({
    context: ({ input }) => ({ cx: input.cx, state: seen }),
    initial: 'low',
    states: {
      low: { meta: { accepts: ['ADD'] }, on: { up: 'high' } },
      high: {
        entry: { type: 'enter', params: { name: 'high' } },
        meta: { accepts: ['ADD'] },
        on: { down: 'low' },
      },
    },
  })
  const behaviour = statechart<string[], typeof messages>({
    label: 'lift',
    messages,
    machine,
    handlers: { ADD: (_state, _body, cx) => cx.raise({ type: 'up' }) },
    settled(state, cx) {
      state.push('settled')
      if (state.length === 2) cx.raise({ type: 'down' })
      if (state.length > 4) throw new Error('worn out')
    },
  })
  const lift = child({ id: 'lift', behaviour, args: undefined })
  const node = await w.start('n', { children: [lift] })
  const probe = await w.probe(node)
  const value = () => (node.cell('lift')?.snapshot as { value?: unknown } | undefined)?.value
  await probe.send(pid('lift', 'n'), Add, { n: 1, key: '' })
  assert.equal(seen, ['high', 'settled', 'settled'])
  assert.is(value(), 'low')
  await probe.send(pid('lift', 'n'), Add, { n: 1, key: '' })
  assert.is(node.cell('lift'), undefined, 'it crashed')
  await w.stop()
})

test.run()
