/** The node of `meseta bench entities`: a machine whose whole context is replaced by each request. */
import Type from 'typebox'
import { assign, createMachine } from 'xstate'
import { message } from '../../protocol/schemas/message.ts'
import { defaultCluster } from '../../protocol/subjects.ts'
import { tracing } from '../../src/bench/tracing.ts'
import { nodeModule, type Ports } from '../../src/runtime/index.ts'
import { connectEntities, entities, entity } from '../entities/index.ts'

export const Put = message(
  'PUT',
  'Replaces the text, and answers with the number of changes.',
  Type.Object({ text: Type.String() }),
  Type.Integer(),
)

export const noteMachine = createMachine({
  context: { text: '', changes: 0 },
  on: {
    PUT: {
      actions: assign(({ context, event }) => ({
        text: event.body.text,
        changes: context.changes + 1,
      })),
    },
  },
})

const noteWith = (history: number) =>
  entity({
    label: 'note',
    messages: [Put],
    answer: ({ context }) => context.changes,
    machine: noteMachine,
    history,
  })

export const Note = noteWith(0)

export async function connect(ports: Ports) {
  const { get, close } = await connectEntities(Note, { ports, cluster: defaultCluster, tracing })
  return {
    put: (id: string, text: string) => get(id).ask(Put, { text }, { timeoutMs: 120_000 }),
    close,
  }
}

export default nodeModule({
  name: 'bench-entities',
  summary: 'Hosts the entities of a benchmark.',
  options: Type.Object({
    work_dir: Type.String({ description: 'directory of the replica' }),
    replicas: Type.String({ description: 'names of the nodes, separated by commas' }),
    history: Type.Integer({ description: 'number of turns that each entity keeps', default: 0 }),
  }),
  tracing,
  children: ({ work_dir: path, replicas, history }) => [
    entities([noteWith(history)], { path, replicas: replicas.split(','), variablesMax: 2_000_000 }),
  ],
})
