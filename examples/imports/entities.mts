/** An import converts its documents on the cluster, waits for a person, and then publishes or discards them. */
import { cxOf, entity, fromJob } from 'meseta/entities'
import { Type } from 'meseta/runtime'
import { assign, setup } from 'meseta/xstate'

const WEEK_MS = 7 * 24 * 3_600_000

interface Step {
  readonly id: string
  readonly documents: readonly string[]
}

/** The type of the imports into the archive at this URL. */
export function importType(archive: string) {
  const job = (id: string) => ({
    send: new URL('./import.sh', import.meta.url),
    env: { ARCHIVE: archive, IMPORT: encodeURIComponent(id) },
    task_time_limit: '10m',
  })

  const machine = setup({
    types: {} as {
      input: { documents: string[] }
      context: { documents: string[]; problem?: string }
      events: { type: 'APPROVE' } | { type: 'REJECT' }
    },
    actors: {
      convert: fromJob<Step>(({ input }) => ({
        ...job(input.id),
        command: './import.sh convert {}',
        each: input.documents,
      })),
      publish: fromJob<string>(({ input }) => ({ ...job(input), command: './import.sh publish' })),
      discard: fromJob<string>(({ input }) => ({ ...job(input), command: './import.sh discard' })),
    },
  }).createMachine({
    context: ({ input }) => ({ documents: input.documents }),
    initial: 'converting',
    states: {
      converting: {
        invoke: {
          src: 'convert',
          input: ({ context, self }) => ({ id: cxOf(self).id, documents: context.documents }),
          onDone: 'approval',
          onError: {
            target: 'compensating',
            actions: assign({ problem: ({ event }) => (event.error as Error).message }),
          },
        },
      },
      approval: {
        on: { APPROVE: 'publishing', REJECT: 'compensating' },
        after: { [WEEK_MS]: 'compensating' },
      },
      publishing: {
        invoke: {
          src: 'publish',
          input: ({ self }) => cxOf(self).id,
          onDone: 'published',
          onError: {
            target: 'compensating',
            actions: assign({ problem: ({ event }) => (event.error as Error).message }),
          },
        },
      },
      // Without onError, an import that cannot be undone is listed as stuck, and waits for an operator.
      compensating: {
        invoke: { src: 'discard', input: ({ self }) => cxOf(self).id, onDone: 'discarded' },
      },
      published: { type: 'final' },
      discarded: { type: 'final' },
    },
  })

  const Name = Type.String({ pattern: '^\\w[\\w.-]{0,99}$' })
  return entity(machine, {
    label: 'import',
    input: Type.Object({ documents: Type.Array(Name, { minItems: 1, maxItems: 1000 }) }),
    invokes: { discard: { attemptsMax: 5 } },
    history: 20,
    view: ({ value, context }) => ({ status: value, ...context }),
  })
}
