import Elk from 'elkjs'
import { createMachine } from 'xstate'
import { chartOf, promiseName, timerName } from '../../../actors/entities/xstate/chart.ts'
import { graphOf } from '../../../src/ui/statechart/graph.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('statecharts')

test('transitions and timers have the words of their definition', () => {
  const machine = createMachine({
    id: 'm',
    initial: 'a',
    states: {
      a: { on: { GO: [{ guard: 'isReady', target: 'b' }, {}] }, after: { 90000: 'b' } },
      b: { invoke: { src: 'charge', onDone: 'a', onError: 'a' }, always: { guard: () => false } },
    },
  })
  assert.equal(
    chartOf(machine).transitions.map(({ label }) => label),
    ['GO [isReady]', 'GO [else]', 'after 90 s', 'done', 'error', 'always [if …]'],
  )
  assert.is(timerName('xstate.after.90000.m.a', machine), 'after 90 s in a')
  assert.is(timerName('reminder', machine), 'reminder')
})

/** Each entry adds a state below an earlier one, with transitions to any others. */
function machineOf(entries) {
  const all = [{ id: 's0', states: {} }]
  for (const [place, isParallel, targets] of entries) {
    const id = `s${all.length}`
    const parent = all[place % all.length]
    const on = Object.fromEntries(targets.map((to) => [`E${to}`, `#s${to % (entries.length + 1)}`]))
    parent.states[id] = { id, on, states: {}, ...(isParallel && { type: 'parallel' }) }
    parent.initial ??= id
    all.push(parent.states[id])
  }
  return createMachine(all[0])
}

test('any machine gets a layout with each state inside its parent, and each arrow drawn', {
  timeoutMs: 120_000,
}, async () => {
  const elk = new Elk({ algorithms: ['layered'] })
  const entry = fc.tuple(fc.nat(5), fc.boolean(), fc.array(fc.nat(20), { maxLength: 3 }))
  const holds = ({ x, y, width, height, children = [] }) =>
    children.every(
      (box) =>
        box.x >= x &&
        box.y >= y &&
        box.x + box.width <= x + width &&
        box.y + box.height <= y + height &&
        holds(box),
    )
  await fc.assert(
    fc.property(
      fc.array(entry, { minLength: 1 }),
      fc.constantFrom('RIGHT', 'DOWN'),
      async (entries, direction) => {
        const root = await elk.layout(
          graphOf(chartOf(machineOf(entries)), direction, (text) => 7 * text.length, 0),
        )
        assert.ok(holds(root))
        assert.ok(root.edges.every(({ sections }) => sections.length === 1))
      },
    ),
    { numRuns: 10 },
  )
})

test('the ids that XState makes up become words, also in a child machine', () => {
  const invoke = [{ src: createMachine({}) }, { id: '1.own', src: createMachine({}) }]
  const child = createMachine({ initial: 'b', states: { b: { after: { 2000: {} }, invoke } } })
  const parent = createMachine({ id: 'parent', invoke: { src: child } })
  assert.is(timerName('xstate.after.2000.(machine).b', parent), 'after 2 s in b')
  assert.equal(
    ['0.(machine).b', '0.parent', '1.own'].map((id) => promiseName(id, parent)),
    ['invoke in b', 'invoke in any state', '1.own'],
  )
})

test.run()
