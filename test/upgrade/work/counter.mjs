/** Each node counts in a variable and in an entity of its own, and notes each number that was acknowledged. */
import { appendFileSync } from 'node:fs'
import { entities, entitiesOf, entity } from 'meseta/entities'
import { FetchVariable, message, StoreVariable } from 'meseta/protocol'
import { child, nodeModule, pid, Type, table } from 'meseta/runtime'
import { assign, createMachine } from 'meseta/xstate'

const Add = message('ADD', 'Adds one.', Type.Object({}), Type.Integer())

/** It takes the next message only after its timer, so a lost timer stops the count. */
const Tally = entity({
  label: 'tally',
  messages: [Add],
  answer: ({ context }) => context.count,
  machine: createMachine({
    context: { count: 0 },
    initial: 'ready',
    states: {
      ready: {
        on: {
          ADD: {
            target: 'resting',
            actions: assign({ count: ({ context }) => context.count + 1 }),
          },
        },
      },
      resting: { meta: { defers: ['ADD'] }, after: { 500: 'ready' } },
    },
  }),
})

function tally(handle, cx) {
  cx.job(
    () => handle.ask(Add, {}),
    (outcome) => {
      if (outcome.ok) appendFileSync('data/answered', `${outcome.value}\n`)
      cx.after('tally', 1000, () => tally(handle, cx))
    },
  )
}

function count(cx) {
  const again = () => cx.after('count', 1000, () => count(cx))
  const ask = (request, body, then) =>
    cx.ask(pid('state', cx.node), request, body, { timeoutMs: 60_000 }, (outcome) =>
      outcome.ok ? then(outcome.value) : again(),
    )
  ask(FetchVariable, { name: cx.node }, ({ version, value }) => {
    const next = `${Number(new TextDecoder().decode(value)) + 1}`
    const body = { name: cx.node, version, value: new TextEncoder().encode(next) }
    ask(StoreVariable, body, ({ changed }) => {
      if (changed) appendFileSync('data/acknowledged', `${next}\n`)
      again()
    })
  })
}

const behaviour = table({
  label: 'counter',
  messages: [],
  init(_args, cx) {
    count(cx)
    tally(entitiesOf(cx, Tally).get(cx.node), cx)
    return {}
  },
  handlers: {},
})

export default nodeModule({
  name: 'counter',
  summary: 'Counts in a replicated state.',
  options: Type.Object({}),
  children: () => [entities([Tally]), child({ id: 'counter', behaviour, restart: 'permanent' })],
})
