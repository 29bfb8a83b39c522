/** The node of the benchmark `entity-overload`. */
import Type from 'typebox'
import { createMachine, fromPromise } from 'xstate'
import { entities, entity } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { nodeModule } from '../../src/runtime/index.ts'

export const Add = message(
  'ADD',
  'Counts, in a turn of this length.',
  Type.Object({ ms: Type.Number() }),
)
export const Spread = message(
  'SPREAD',
  'Sends ADD to a range of counters.',
  Type.Object({ first: Type.Integer(), count: Type.Integer(), ms: Type.Number() }),
)
const never = new Int32Array(new SharedArrayBuffer(4))

export const Counter = entity({
  label: 'counter',
  messages: [Add, Spread],
  init: () => ({ count: 0 }),
  handlers: {
    ADD(state, { ms }) {
      // It blocks the node without using a core, so three nodes can run on two.
      if (ms > 0) Atomics.wait(never, 0, 0, ms)
      state.count++
    },
    SPREAD(_state, { first, count, ms }, cx) {
      for (let index = first; index < first + count; index++)
        cx.send({ entity: 'counter', id: `mailed-${index}` }, Add, { ms })
    },
  },
})

const decline = () => {
  throw new Error('the provider is down')
}
export const Bill = message('BILL', 'Sends itself a message that fails.', Type.Object({}))
const Pay = message('PAY', 'Fails.', Type.Object({}))

/** Its message is given up. */
export const Invoice = entity({
  label: 'invoice',
  messages: [Bill, Pay],
  messageAttemptsMax: 1,
  init: () => ({}),
  handlers: { BILL: (_state, _body, cx) => cx.send(cx.self, Pay, {}), PAY: decline },
})

/** Its promise is given up. */
export const Payment = entity(
  createMachine({ invoke: { id: 'charge', src: fromPromise(async () => decline()) } }),
  { label: 'payment', invokes: { charge: { attemptsMax: 1 } } },
)

export default nodeModule({
  name: 'entity-counters',
  summary: 'Hosts the entities of a benchmark.',
  options: Type.Object({ work_dir: Type.String(), replicas: Type.String() }),
  children: ({ work_dir: path, replicas }) => [
    entities([Counter, Invoice, Payment], { path, replicas: replicas.split(',') }),
  ],
})
