/** The entity that the programs of a bad year use. */
import { entities, entity } from 'meseta/entities'
import { nodeModule, Type } from 'meseta/runtime'
import { assign, createMachine } from 'meseta/xstate'

const machine = createMachine({
  context: { booked: 0 },
  on: { BOOK: { actions: assign({ booked: ({ context }) => context.booked + 1 }) } },
})

export const Till = entity(machine, { label: 'till', autoCreate: true })

export default nodeModule({
  name: 'till',
  summary: 'Counts bookings.',
  options: Type.Object({}),
  children: () => [entities([Till])],
})
