/** What the compiler infers from a plain machine, and from the schemas of other libraries. */
import { type } from 'arktype'
import { expectTypeOf } from 'expect-type'
import * as v from 'valibot'
import { createMachine, setup } from 'xstate'
import * as oldest from 'xstate-oldest'
import { z } from 'zod'
import {
  type ClientOf,
  connectEntities,
  cxOf,
  entities,
  entity,
  entityRef,
  type HistoryEntry,
  type WithHistory,
} from '../../actors/entities/index.ts'
import { message, type Payload, type Reply } from '../../protocol/library.ts'
import { Type } from '../../src/runtime/library.ts'

type OrderEvent = { type: 'PAY'; cents: number; note?: string } | { type: 'CANCEL' }

const machine = setup({
  types: {} as {
    context: { cents: number }
    events: OrderEvent
    emitted: { type: 'paid'; cents: number }
    input: { cents: number }
    output: { total: number }
  },
}).createMachine({
  context: ({ input }) => input,
  initial: 'open',
  states: {
    open: { initial: 'unpaid', states: { unpaid: {} }, on: { PAY: 'paid', CANCEL: 'paid' } },
    paid: { type: 'final' },
  },
  output: ({ context }) => ({ total: context.cents }),
})

const label = 'order'
const Bare = entity(machine, { label })
const Checked = entity(machine, {
  label,
  input: z.object({ cents: z.number().default(0) }),
  events: {
    PAY: z.object({ cents: z.string().transform(Number), note: z.string().optional() }),
    CANCEL: z.object({}),
  },
  view: ({ context }) => ({ due: context.cents }),
  answers: { PAY: ({ context }, event) => event.cents - context.cents },
})

entities([Bare, Checked, entity(machine, { label })])

export async function inferredFromTheMachine(): Promise<void> {
  const orders = await connectEntities(Bare)
  const order = orders.get('o-17')
  expectTypeOf((await order.create({ cents: 900 })).context.cents).toEqualTypeOf<number>()
  const { output } = await order.send({ type: 'PAY', cents: 900 }, { key: 'first' })
  expectTypeOf(output).toEqualTypeOf<{ total: number } | undefined>()
  for await (const { emitted } of order.watch())
    expectTypeOf(emitted).toEqualTypeOf<ReadonlyArray<{ type: 'paid'; cents: number }>>()
  expectTypeOf(await orders.counts()).toEqualTypeOf<
    Record<'open' | 'open.unpaid' | 'paid', number>
  >()
  await order.waitFor('open.unpaid')
  // @ts-expect-error The input is required.
  await order.create()
  // @ts-expect-error Cents are a number.
  await order.create({ cents: '900' })
  // @ts-expect-error The event lacks its cents.
  await order.send({ type: 'PAY' })
  // @ts-expect-error The field is misspelt.
  await order.send({ type: 'PAY', cents: 1, notes: '' })
  // @ts-expect-error The machine has no such event.
  await order.send({ type: 'SHIP' })
  // @ts-expect-error The machine has no such state.
  await order.waitFor('payed')
  // @ts-expect-error A path begins at the root.
  await orders.list({ state: 'unpaid' })
}

/** A `ClientOf` that a program has written itself needs no `history`. */
export async function withHistory(): Promise<ClientOf<typeof Checked>> {
  const orders: ClientOf<typeof Checked, WithHistory> = await connectEntities(Checked)
  expectTypeOf((await orders.get('o-17').history()).entries).toEqualTypeOf<HistoryEntry[]>()
  expectTypeOf<ReturnType<ClientOf<typeof Checked>['get']>>().not.toHaveProperty('history')
  return orders
}

export async function inferredFromTheOptions(orders: ClientOf<typeof Checked>): Promise<void> {
  const order = orders.get('o-17')
  expectTypeOf(await order.create({})).toEqualTypeOf<{ due: number }>()
  expectTypeOf(await order.send({ type: 'PAY', cents: '900' })).toEqualTypeOf<number>()
  expectTypeOf(await order.send({ type: 'CANCEL' })).toEqualTypeOf<{ due: number }>()
  expectTypeOf(await order.waitFor(({ due }) => due === 0)).toEqualTypeOf<{ due: number }>()
  // @ts-expect-error A caller passes the input of the schema.
  await order.send({ type: 'PAY', cents: 900 })
}

export function optionsMustFitTheMachine(): void {
  entity(machine, { label, events: { PAY: v.object({ cents: v.number() }), CANCEL: v.object({}) } })
  entity(machine, { label, events: { PAY: type({ cents: 'number' }), CANCEL: type({}) } })
  entity(machine, {
    label,
    events: { PAY: Type.Object({ cents: Type.Number() }), CANCEL: Type.Object({}) },
  })
  entity(machine, { label, autoCreate: (id) => ({ cents: id.length }) })
  // @ts-expect-error The machine expects a number.
  entity(machine, { label, events: { PAY: z.object({ cents: z.string() }) } })
  // @ts-expect-error The machine needs the cents.
  entity(machine, { label, events: { PAY: z.object({}) } })
  // @ts-expect-error The machine has no such event.
  entity(machine, { label, events: { SHIP: z.object({}) } })
  // @ts-expect-error The machine needs the cents.
  entity(machine, { label, input: v.object({ cents: v.optional(v.number()) }) })
  // @ts-expect-error The machine has no such event.
  entity(machine, { label, answers: { SHIP: () => 1 } })
  // @ts-expect-error The machine needs an input.
  entity(machine, { label, autoCreate: true })
}

export async function untypedMachines(): Promise<void> {
  const untyped = createMachine({
    entry({ self }) {
      const order = entityRef(self, Bare, cxOf(self).id)
      order.create({ cents: 1 })
      // @ts-expect-error The event lacks its cents.
      order.send({ type: 'PAY' })
    },
  })
  entity(untyped, { label, input: z.number(), events: { GO: z.object({ far: z.boolean() }) } })
  const any = (await connectEntities(entity(untyped, { label, autoCreate: true }))).get('x')
  await any.create()
  await any.send({ type: 'GO', far: true })
  await any.waitFor('there')
  const inputless = oldest.setup({ types: {} as { events: OrderEvent } }).createMachine({})
  const other = (await connectEntities(entity(inputless, { label }))).get('x')
  await other.create()
  await other.send({ type: 'CANCEL' })
  // @ts-expect-error Another copy of XState is checked too.
  await other.send({ type: 'PAY' })
}

export function messages(): void {
  const Add = message('ADD', 'Adds.', z.string().transform(Number), v.boolean())
  expectTypeOf<Payload<typeof Add>>().toEqualTypeOf<string>()
  expectTypeOf<Reply<typeof Add>>().toEqualTypeOf<boolean>()
  entity({
    label,
    messages: [Add],
    init: () => ({}),
    handlers: { ADD: (_state, body) => expectTypeOf(body).toEqualTypeOf<number>() },
  })
}
