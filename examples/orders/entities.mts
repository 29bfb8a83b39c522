/** The orders and the customers. Nothing here loads or saves: each turn is stored before it has an effect. */
import { cxOf, entity, entityRef } from 'meseta/entities'
import { assign, emit, fromPromise, setup } from 'meseta/xstate'
import { z } from 'zod'
import type { Charge, Payment } from './payments.mts'

const Name = z.string().regex(/^[\w.-]{1,64}$/)
const Item = z.object({ name: Name, cents: z.int().min(1).max(1e9) })
type Item = z.infer<typeof Item>

const centsOf = (items: readonly Item[]) => items.reduce((sum, { cents }) => sum + cents, 0)

const customerMachine = setup({
  types: {} as {
    context: { orders: number; cents: number }
    events: { type: 'BOUGHT'; cents: number }
  },
}).createMachine({
  context: { orders: 0, cents: 0 },
  on: {
    BOUGHT: {
      actions: assign({
        orders: ({ context }) => context.orders + 1,
        cents: ({ context, event }) => context.cents + event.cents,
      }),
    },
  },
})

export const Customer = entity(customerMachine, {
  label: 'customer',
  autoCreate: true,
  view: ({ context }) => context,
})

const orderMachine = (charge: Charge) =>
  setup({
    types: {} as {
      input: { customer: string }
      context: { customer: string; items: Item[] }
      events: ({ type: 'ADD' } & Item) | { type: 'PAY' }
      emitted: { type: 'declined' }
    },
    actors: { charge: fromPromise<boolean, Payment>(({ input, signal }) => charge(input, signal)) },
    guards: {
      hasRoom: ({ context }) => context.items.length < 100,
      hasItems: ({ context }) => context.items.length > 0,
    },
    actions: {
      tellCustomer({ context: { customer, items }, self }) {
        entityRef(self, Customer, customer).send({ type: 'BOUGHT', cents: centsOf(items) })
      },
    },
  }).createMachine({
    context: ({ input }) => ({ customer: input.customer, items: [] }),
    initial: 'open',
    states: {
      open: {
        on: {
          ADD: {
            guard: 'hasRoom',
            actions: assign({
              items: ({ context, event: { name, cents } }) => [...context.items, { name, cents }],
            }),
          },
          PAY: { guard: 'hasItems', target: 'charging' },
        },
        after: { 900000: 'expired' },
      },
      charging: {
        // After a rejection or a crash, the promise starts again with this input, and so with this key.
        invoke: {
          src: 'charge',
          input: ({ context, self }) => ({
            key: cxOf(self).newId(),
            order: cxOf(self).id,
            cents: centsOf(context.items),
          }),
          onDone: [
            { guard: ({ event }) => event.output, target: 'paid', actions: 'tellCustomer' },
            { target: 'open', actions: emit({ type: 'declined' }) },
          ],
        },
      },
      paid: { type: 'final' },
      expired: { type: 'final' },
    },
  })

/** The type of the orders that are paid through `charge`. */
export const orderType = (charge: Charge) =>
  entity(orderMachine(charge), {
    label: 'order',
    input: z.object({ customer: Name }),
    events: { ADD: Item, PAY: z.object({}) },
    view: ({ value, context }) => ({ status: value, ...context, cents: centsOf(context.items) }),
  })
