/** The node of the benchmark `entity-reads`. */
import Type from 'typebox'
import { assign, createMachine } from 'xstate'
import { entities, entity } from '../../actors/entities/index.ts'
import { nodeModule } from '../../src/runtime/index.ts'

const machine = createMachine({
  context: { text: '' },
  initial: 'unpaid',
  states: { unpaid: {} },
  on: { NOTE: { actions: assign({ text: ({ event }) => event.text }) } },
})

export const Order = entity(machine, { label: 'order', answers: { NOTE: () => null } })

export default nodeModule({
  name: 'entity-orders',
  summary: 'Hosts the entities of a benchmark.',
  options: Type.Object({ work_dir: Type.String(), replicas: Type.String() }),
  children: ({ work_dir: path, replicas }) => [entities([Order], { path, replicas: [replicas] })],
})
