/** What the compiler accepts of entities. The test of the package also compiles this in a user's project. */
import {
  connectEntities,
  type EntityContext,
  type EntityInput,
  entities,
  entity,
} from '../../actors/entities/index.ts'
import { message } from '../../protocol/library.ts'
import { Type } from '../../src/runtime/library.ts'
import { assign, setup } from '../../src/runtime/xstate.ts'

const Cents = Type.Object({ cents: Type.Integer() })
const Place = message('PLACE', 'For this test.', Cents, Type.String())
const Book = message('BOOK', 'For this test.', Cents, Type.Number())

const machine = setup({
  types: {} as {
    context: { cx: EntityContext; cents: number }
    events: { type: 'PLACE'; body: { cents: number } }
    input: EntityInput
  },
}).createMachine({
  context: ({ input }) => ({ cx: input.cx, cents: 0 }),
  initial: 'new',
  states: {
    new: { on: { PLACE: { target: 'placed', actions: assign(({ event }) => event.body) } } },
    placed: {},
  },
})

const Order = entity({ label: 'order', messages: [Place], machine, answer: ({ value }) => value })

const Till = entity({
  label: 'till',
  messages: [Book],
  init: () => ({ cents: 0 }),
  handlers: {
    BOOK(state, { cents }, cx) {
      state.cents += cents
      cx.reply(state.cents)
    },
  },
})

entities([Order, Till])

export function wrongTypes(): void {
  const common = { label: 'wrong', messages: [Book], init: () => ({ cents: 0 }) } as const
  entity({
    ...common,
    handlers: {
      BOOK(state, body, cx) {
        // @ts-expect-error The answer is a number.
        cx.reply('done')
        // @ts-expect-error Neither has this field.
        state.euros = body.euros
        // @ts-expect-error The body lacks its cents.
        cx.send({ entity: 'till', id: 'main' }, Book, {})
      },
    },
  })
  // @ts-expect-error Each message needs a handler.
  entity({ ...common, handlers: {} })
  // @ts-expect-error A handler must not wait.
  entity({ ...common, handlers: { async BOOK() {} } })
}

export async function ask(): Promise<unknown> {
  const order = (await connectEntities(Order)).get('o-17')
  const answer: string = await order.ask(Place, { cents: 900 }, { key: 'first' })
  // @ts-expect-error An order does not take this message.
  await order.ask(Book, { cents: 900 })
  // @ts-expect-error Cents are a number.
  await order.ask(Place, { cents: '900' })
  const state = await order.state()
  const value: 'new' | 'placed' | undefined = state?.value
  const cents: number | undefined = state?.context.cents
  // @ts-expect-error The state does not include `cx`.
  state?.context.cx
  // @ts-expect-error The entity may not exist.
  const booked: number = (await (await connectEntities(Till)).get('main').state()).cents
  return [answer, value, cents, booked]
}
