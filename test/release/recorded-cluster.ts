/** What a release stores for `test/data/release-VERSION/`. Later releases open it with the same types, so only add to this file. */

import { assign, createMachine } from 'xstate'
import { entity } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { Type } from '../../src/runtime/library.ts'

const Amount = Type.Object({ cents: Type.Integer() })
export const Place = message('PLACE', 'Places the order.', Amount, Type.String())
export const Pay = message('PAY', 'Pays it.', Type.Object({}), Type.String())
export const Look = message('LOOK', 'Changes nothing.', Type.Object({}), Type.Unknown())
const Book = message('BOOK', 'Adds revenue.', Amount)

export const EXPIRY_MS = 900_000

const Order = entity({
  label: 'order',
  messages: [Place, Pay, Look],
  answer: (snapshot) => snapshot.value,
  machine: createMachine({
    context: ({ input }) => ({ cx: input.cx, cents: 0 }),
    initial: 'new',
    on: { LOOK: { actions: () => {} } },
    states: {
      new: { on: { PLACE: { target: 'unpaid', actions: assign(({ event }) => event.body) } } },
      unpaid: { on: { PAY: 'paid' }, after: { [EXPIRY_MS]: 'expired' } },
      paid: {
        entry: ({ context: { cx, cents } }) =>
          cx.send({ entity: 'till', id: 'main' }, Book, { cents }),
      },
      expired: {},
    },
  }),
})

const Till = entity({
  label: 'till',
  messages: [Book, Look],
  init: () => ({ cents: 0 }),
  handlers: {
    BOOK(state, { cents }) {
      state.cents += cents
    },
    LOOK: (state, _, cx) => cx.reply(state.cents),
  },
})

export const types = [Order, Till]

/** The path of the entities' state on their host. */
export const STATE_PATH = '/state'

export const work = {
  service: { db: { command: 'sleep infinity', cpus: 0.1, storage: { data: 10 } } },
  job: { report: { command: 'true', cpus: 0.1, count: 3 } },
}
