/** The memory of mailboxes, and messages that a statechart defers. */
import Type from 'typebox'
import { setup } from 'xstate'
import { message } from '../../protocol/schemas/message.ts'
import {
  type ChildSpec,
  child,
  type Node,
  pid,
  statechart,
  table,
} from '../../src/runtime/index.ts'
import { type Probe, type World, world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('mailboxes')
const MIB = 2 ** 20
let w: World

test.before.each(() => {
  w = world()
})
test.after.each(() => w.stop())

const Take = message('TAKE', 'Is answered.', Type.Unknown(), Type.Boolean())
const behaviour = table({
  label: 'sink',
  messages: [Take],
  init: () => undefined,
  handlers: { TAKE: (_state, _body, cx) => cx.reply(true) },
})
const quiet = child({ id: 'quiet', behaviour, args: undefined })
const stalled = (id: string, more = {}) => ({ ...quiet, id, fence: 'stalled', ...more })

/** A node with a budget of 8 MiB for its mailboxes, and no memory to spare. Its stalled actors take no turns. */
async function small(children: ChildSpec[]): Promise<[Node, Probe]> {
  const node = await w.start('n', { children, host: { memory: 64 * MIB } })
  node.ports.host.spareMemory = () => 0
  const probe = await w.probe(node)
  await probe.turn((cx) => cx.fence('stalled', 0, { pauses: true }))
  return [node, probe]
}

async function flood(from: Probe, ids: readonly string[], count: number, body: unknown) {
  await from.turn((cx) => {
    for (let i = 0; i < count; i++) for (const id of ids) cx.send(pid(id, 'n'), Take, body)
  })
  await w.advance(100)
}

const bodies = {
  text: 'x'.repeat(MIB / 8),
  bytes: { data: new Uint8Array(MIB / 8) },
  'small values': Array.from({ length: MIB / 8 / 64 }, () => ({})),
}

for (const [kind, body] of Object.entries(bodies))
  for (const origin of ['this', 'another'])
    test(`a flood of ${kind} from ${origin} node gets half of the budget`, async () => {
      const [node, own] = await small([stalled('a')])
      const sender = origin === 'this' ? own : await w.probe(await w.start('other'))
      await flood(sender, ['a'], 100, body)
      assert.is(node.backlog, 32)
      const outcome = await sender.ask(pid('a', 'n'), Take, body)
      assert.match(JSON.stringify(outcome), /MAILBOX_FULL.*32 messages, 4\.0 MiB/)
      await own.turn((cx) => cx.fence('stalled', Number.POSITIVE_INFINITY))
      assert.is(node.cell('a')?.mailbox.memory.free, 8 * MIB)
    })

test('a flood over many actors stays within the memory, and others still answer', async () => {
  const ids = Array.from({ length: 200 }, (_, index) => `a${index}`)
  const [node, probe] = await small([...ids.map((id) => stalled(id)), quiet])
  await flood(probe, ids, 3, bodies.text)
  assert.is(node.backlog, 64)
  assert.equal(await probe.ask(pid('quiet', 'n'), Take, {}), { ok: true, value: true })
})

test('an actor with memory of its own takes none from the others', async () => {
  const [node, probe] = await small([stalled('a', { mailboxMemory: 32 * MIB }), stalled('b')])
  await flood(probe, ['a', 'b'], 200, bodies.text)
  assert.equal([node.cell('a')?.mailbox.size, node.cell('b')?.mailbox.size], [128, 32])
})

test('a burst beyond the budget is kept for as long as the process can spare memory', async () => {
  const [node, probe] = await small([stalled('a'), stalled('b')])
  node.ports.host.spareMemory = () => 20 * MIB
  await flood(probe, ['a'], 200, bodies.text)
  assert.is(node.backlog, 200)
  node.ports.host.spareMemory = () => 0
  await flood(probe, ['a', 'b'], 100, bodies.text)
  assert.equal([node.cell('a')?.mailbox.size, node.cell('b')?.mailbox.size], [200, 16])
  await probe.turn((cx) => cx.fence('stalled', Number.POSITIVE_INFINITY))
  assert.equal({ ...node.cell('a')?.mailbox.memory }, { free: 8 * MIB, borrowed: 0 })
})

test('the log warns while a flood makes the node grow, each time that it doubles', async () => {
  const [node, probe] = await small([stalled('a')])
  node.ports.host.spareMemory = () => 20 * MIB
  await flood(probe, ['a'], 700, bodies.text)
  assert.equal(
    w.troubles('n').map(({ message }) => /(\d+) MiB over their budget/.exec(message)?.[1]),
    ['32', '64'],
  )
})

test('an answer from a callback, which no request has reached, is reported', async () => {
  const TAKE = (_state, _body, cx) =>
    cx.job(
      async () => true,
      ({ value }) => cx.reply(value),
    )
  const late = table({ label: 'late', messages: [Take], init() {}, handlers: { TAKE } })
  const [, probe] = await small([{ ...quiet, behaviour: late }])
  await probe.ask(pid('quiet', 'n'), Take, 1)
  assert.match(w.troubles('n')[0]?.message, 'Use cx.hold and cx.answer')
})

test('a host that cannot measure lends a quarter of its memory, but none beyond a mailboxMemory', async () => {
  const [node, probe] = await small([stalled('a'), stalled('b', { mailboxMemory: 8 * MIB })])
  node.ports.host.spareMemory = undefined
  await flood(probe, ['a', 'b'], 200, bodies.text)
  assert.equal([node.cell('a')?.mailbox.size, node.cell('b')?.mailbox.size], [32 + 127, 32])
})

test('the log of a node that stops counts every dropped message', async () => {
  const [node, probe] = await small([stalled('a', { mailboxMax: 1 })])
  await flood(probe, ['a'], 101, {})
  await node.stop()
  assert.match(w.troubles('n').at(-1)?.message, 'dropped 99 messages')
})

test('the log tells of the first dropped message at once, and of the rest together', async () => {
  const [node, probe] = await small([stalled('a', { mailboxMax: 1 })])
  await flood(probe, ['a'], 1001, {})
  await w.advance(60_000)
  const full = 'TAKE to a@n: the mailbox of a is full (1 messages)'
  assert.equal(
    w.troubles('n').map(({ message }) => message),
    [`dropped a message, ${full}`, `dropped 999 messages, most recently ${full}`],
  )
  assert.is(node.deadLetters.overflow?.count, 1000)
})

const Pay = message('PAY', 'Closes the till.', Type.Integer(), Type.Integer())
const signals = ['OPEN', 'CANCEL', 'END'].map((name) => message(name, 'Moves on.', Type.Null()))
const [Open, Cancel, End] = signals

/** It takes one payment each time that it is opened. */
async function till() {
  const machine = setup({}).createMachine({
    context: ({ input }) => ({ cx: input.cx }),
    meta: { accepts: ['OPEN', 'CANCEL', 'END'] },
    on: { OPEN: '.open', CANCEL: '.cancelled', END: '.ended' },
    initial: 'closed',
    states: {
      closed: { meta: { defers: ['PAY'] } },
      open: {
        meta: { accepts: ['PAY'] },
        on: {
          PAY: { target: 'closed', actions: ({ context, event }) => context.cx.reply(event.body) },
        },
      },
      cancelled: {},
      ended: { type: 'final' },
    },
  })
  const options = { label: 'till', messages: [Pay, ...signals], machine, handlers: {} }
  const behaviour = statechart({ ...options, deferredMax: 3 })
  await w.start('n', { children: [child({ id: 'till', behaviour, args: undefined })] })
  const probe = await w.probe(await w.start('other'))
  const to = pid('till', 'n')
  const answers: unknown[] = []
  /** A number is a payment. */
  const send = async (...all: Array<number | typeof Open>) => {
    await probe.turn((cx) => {
      for (const each of all)
        if (typeof each !== 'number') cx.send(to, each, null)
        else cx.ask(to, Pay, each, {}, (got) => answers.push(got.ok ? got.value : got.error.code))
    })
    await w.advance(100)
    return answers.splice(0)
  }
  return send
}

test('deferred messages are served in order, before those that came later', async () => {
  const send = await till()
  assert.equal(await send(1, 2), [])
  assert.equal(await send(Open, 3), [1])
  assert.equal(await send(Open, Open, Open, 4), [2, 3, 4])
})

test('a message beyond the bound, or an invalid one, is refused at once', async () => {
  const send = await till()
  assert.equal(await send(1, 0.5, 2, 3, 4), ['INVALID_MESSAGE', 'MAILBOX_FULL'])
})

test('deferred messages are refused by a state that does not list them, and at the end', async () => {
  const send = await till()
  assert.equal(await send(1, 2, Cancel), ['NOT_ACCEPTED', 'NOT_ACCEPTED'])
  assert.equal(await send(Open, 3, 4, 5, End), [3, 'NO_ACTOR', 'NO_ACTOR'])
})

test.run()
