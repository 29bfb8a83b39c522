/** The orders and the customers. Nothing here loads or saves: each turn is stored before it has an effect. */
import { type EntityContext, type EntityInput, entity, type HeldRequest } from 'meseta/entities'
import { message } from 'meseta/protocol'
import { Type } from 'meseta/runtime'
import { assign, fromPromise, setup } from 'meseta/xstate'
import type { Charge, Payment } from './payments.mts'

const Name = Type.String({ pattern: '^[\\w.-]{1,64}$' })
const Buyer = Type.Object({ customer: Name })
const Item = Type.Object({ name: Name, cents: Type.Integer({ minimum: 1, maximum: 1e9 }) })
const Total = Type.Object({ status: Type.String(), cents: Type.Integer() })

export const Place = message('PLACE', 'Opens the order.', Buyer, Total)
export const Add = message('ADD', 'Adds an item.', Item, Total)
export const Pay = message('PAY', 'Is answered once the order is paid.', Type.Object({}), Total)
const Bought = message('BOUGHT', 'Tells of a paid order.', Type.Object({ cents: Type.Integer() }))

interface Context {
  readonly cx: EntityContext
  readonly customer: string
  readonly items: readonly Type.Static<typeof Item>[]
  /** The request to pay, while it waits for the payment provider. */
  readonly payer?: HeldRequest | undefined
}

type Event =
  | { type: 'PLACE'; body: Type.Static<typeof Buyer> }
  | { type: 'ADD'; body: Type.Static<typeof Item> }
  | { type: 'PAY' }

const centsOf = ({ items }: Context) => items.reduce((sum, { cents }) => sum + cents, 0)

function machineOf(charge: Charge) {
  return setup({
    types: {} as { context: Context; events: Event; input: EntityInput },
    delays: { patience: 15 * 60_000 },
    actors: {
      charge: fromPromise<boolean, Payment>(({ input, signal }) => charge(input, signal)),
    },
    actions: {
      confirm({ context }) {
        const { cx, customer, payer } = context
        const cents = centsOf(context)
        cx.answer(payer, { status: 'paid', cents })
        cx.send({ entity: 'customer', id: customer }, Bought, { cents })
      },
      decline: ({ context: { cx, payer } }) =>
        cx.deny(payer, { code: 'DECLINED', message: 'the payment was declined' }),
    },
  }).createMachine({
    context: ({ input }) => ({ cx: input.cx, customer: '', items: [] }),
    initial: 'new',
    states: {
      new: {
        on: {
          PLACE: {
            target: 'open',
            actions: assign({ customer: ({ event }) => event.body.customer }),
          },
        },
      },
      open: {
        on: {
          ADD: {
            guard: ({ context }) => context.items.length < 100,
            actions: assign({ items: ({ context, event }) => [...context.items, event.body] }),
          },
          PAY: {
            guard: ({ context }) => context.items.length > 0,
            target: 'charging',
            actions: assign({ payer: ({ context }) => context.cx.hold() }),
          },
        },
        after: { patience: 'expired' },
      },
      charging: {
        // After a rejection or a crash, the promise starts again with this input, and so with this key.
        invoke: {
          src: 'charge',
          input: ({ context }) => ({
            key: context.cx.newId(),
            order: context.cx.id,
            cents: centsOf(context),
          }),
          onDone: [
            { guard: ({ event }) => event.output, target: 'paid', actions: 'confirm' },
            { target: 'open', actions: 'decline' },
          ],
        },
      },
      paid: { type: 'final' },
      expired: { type: 'final' },
    },
  })
}

/** The type of the orders that are paid through `charge`. */
export function orderType(charge: Charge) {
  return entity({
    label: 'order',
    messages: [Place, Add, Pay],
    machine: machineOf(charge),
    answer: ({ value, context }) => ({ status: value, cents: centsOf(context) }),
  })
}

export const Customer = entity({
  label: 'customer',
  messages: [Bought],
  init: () => ({ orders: 0, cents: 0 }),
  handlers: {
    BOUGHT(customer, { cents }) {
      customer.orders++
      customer.cents += cents
    },
  },
})
