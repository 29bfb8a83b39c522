/**
 * The life of one restore in its command: switch, await, load, judge, and then commit or revert.
 * attempt.ts does the work of each state, and waits on the clock of the job. The scheduler has the
 * other half (actors/scheduler/transfers/restore.ts), and reverts by itself if this one dies.
 *
 * A successful load is never repeated onto its own result. If it may have come too early, the whole
 * restore is reverted and begins again, once.
 */
import { assign, createActor, fromCallback, fromPromise, setup, toPromise } from 'xstate'
import { CommandError } from '../../../base/command-error.ts'
import { Attempt, isLoaded, type Load } from './attempt.ts'
import type { Server } from './instances.ts'
import type { Job } from './job.ts'
import type { Step } from './ports.ts'

interface Context {
  readonly job: Job
  /** The steps that this attempt has yet to load. */
  readonly remaining: readonly Step[]
  /** Each of these is set by the state before those that read it. */
  readonly attempt: Attempt
  readonly server: Server
  readonly load: Load
  /** How long the server has needed to get ready, if the first attempt has not waited for that. */
  readonly slowMs: number | undefined
  readonly isSecond: boolean
  readonly error: unknown
}

function work<Output>(act: (context: Context) => Promise<Output>) {
  return fromPromise<Output, Context>(({ input }) => act(input))
}

function mayBeginAgain({ isSecond, attempt, job }: Context): boolean {
  return !isSecond && !attempt.isInPlace && !job.restorer.signal.aborted
}

const input = ({ context }: { context: Context }) => context
const onError = { target: '#restore.reverting', actions: 'keepError' } as const

export const restoreMachine = setup({
  types: { context: {} as Context, input: {} as Job, output: {} as { error: unknown } },
  actors: {
    heartbeat: fromCallback<{ type: never }, Context>(({ input }) => {
      const closed = new AbortController()
      void input.attempt.keepOpen(closed.signal)
      return () => closed.abort()
    }),
    open: work(({ job }) => Attempt.open(job)),
    sendFiles: work(({ attempt }) => attempt.sendFiles()),
    switch: work(({ attempt }) => attempt.switch()),
    watchTrial: work(({ attempt }) => attempt.watchTrial()),
    // A check that fails for twice as long as the server took does need the data.
    awaitServer: work(({ attempt, remaining, slowMs = 0 }) =>
      attempt.awaitServer(remaining, 2 * slowMs),
    ),
    load: work(({ attempt, remaining, server }) => attempt.load(remaining[0] as Step, server)),
    judge: work((context) => context.attempt.judge(context.load, mayBeginAgain(context))),
    awaitSlowServer: work((context) =>
      context.attempt.awaitSlowServer(context.load, mayBeginAgain(context)),
    ),
    commit: work(({ attempt }) => attempt.commit()),
    revert: work(({ attempt, error }) => attempt.revert(error)),
  },
  guards: {
    hasFiles: ({ context }) => context.job.request.source === 'storage',
    isLoaded: ({ context }) => isLoaded(context.job),
    /** The first attempt would have left it with no way back, too. */
    hasLostItsCopy: ({ context }) => context.isSecond && context.attempt.isInPlace,
    hasMoreSteps: ({ context }) => context.remaining.length > 0,
    isInDoubt: ({ context }) => context.load.isInDoubt,
    checkNeededData: ({ context }) => context.isSecond && context.load.failure === undefined,
    hasFailedInPlace: ({ context }) =>
      context.attempt.isInPlace && context.load.failure !== undefined,
    beginsAgain: ({ context }) => context.slowMs !== undefined && mayBeginAgain(context),
  },
  actions: {
    keepError: assign({ error: ({ event }) => (event as { error?: unknown }).error }),
    clearError: assign({ error: undefined }),
    blameEarlyLoad: assign({ error: ({ context }) => context.load.failure ?? tooEarly(context) }),
    blameRoom: assign({
      error: new CommandError('CONFLICT', 'its data cannot be set aside for a second attempt'),
    }),
    nextStep: assign({ remaining: ({ context }) => context.remaining.slice(1) }),
    noteSecond: ({ context: { job } }) =>
      job.restorer.note(
        `${job.restorer.service} may not have been ready for the load: beginning again`,
      ),
  },
}).createMachine({
  id: 'restore',
  context: ({ input }) => ({ job: input, isSecond: false }) as Context,
  output: ({ context }) => ({ error: context.error }),
  initial: 'opening',
  states: {
    opening: {
      invoke: {
        src: 'open',
        input,
        onDone: {
          target: 'open',
          actions: assign(({ context, event }) => ({
            attempt: event.output,
            remaining: context.job.steps,
          })),
        },
        onError: { target: 'failed', actions: 'keepError' },
      },
    },
    open: {
      invoke: { src: 'heartbeat', input },
      initial: 'begun',
      states: {
        begun: { always: [{ guard: 'hasFiles', target: 'sending' }, 'switching'] },
        /** The files grow beside the volumes, while the instances still run. */
        sending: { invoke: { src: 'sendFiles', input, onDone: 'switching', onError } },
        switching: {
          invoke: {
            src: 'switch',
            input,
            onDone: [
              { guard: 'hasLostItsCopy', target: '#restore.reverting', actions: 'blameRoom' },
              { guard: 'isLoaded', target: 'awaiting' },
              { target: 'trying' },
            ],
            onError,
          },
        },
        trying: { invoke: { src: 'watchTrial', input, onDone: 'committing', onError } },
        awaiting: {
          invoke: {
            src: 'awaitServer',
            input,
            onDone: { target: 'loading', actions: assign({ server: ({ event }) => event.output }) },
            onError,
          },
        },
        loading: {
          invoke: {
            src: 'load',
            input,
            onDone: { target: 'ended', actions: assign({ load: ({ event }) => event.output }) },
            onError,
          },
        },
        ended: { always: [{ guard: 'isInDoubt', target: 'judging' }, 'loaded'] },
        /** The server has not passed its health check, so its dump must show the load. */
        judging: {
          invoke: {
            src: 'judge',
            input,
            onDone: [{ guard: ({ event }) => event.output, target: 'loaded' }, 'doubting'],
            onError,
          },
        },
        /** It does not, so the server may be slower than its check allows. */
        doubting: {
          invoke: {
            src: 'awaitSlowServer',
            input,
            onDone: [
              { guard: 'checkNeededData', target: 'loaded' },
              {
                guard: 'hasFailedInPlace',
                target: 'loading',
                actions: assign({
                  server: ({ context }) => ({ ...context.server, isReady: true }),
                }),
              },
              {
                target: '#restore.reverting',
                actions: [assign({ slowMs: ({ event }) => event.output }), 'blameEarlyLoad'],
              },
            ],
            onError,
          },
        },
        loaded: {
          entry: 'nextStep',
          always: [{ guard: 'hasMoreSteps', target: 'awaiting' }, 'committing'],
        },
        committing: { invoke: { src: 'commit', input, onDone: '#restore.committed', onError } },
      },
    },
    reverting: {
      invoke: {
        src: 'revert',
        input,
        onDone: [
          { guard: ({ event }) => event.output === undefined, target: 'committed' },
          {
            guard: ({ event }) => event.output?.isReverted === true,
            target: 'reverted',
            actions: assign({ error: ({ event }) => event.output?.error }),
          },
          { target: 'failed', actions: assign({ error: ({ event }) => event.output?.error }) },
        ],
        onError: { target: 'failed', actions: 'keepError' },
      },
    },
    reverted: {
      always: [
        {
          guard: 'beginsAgain',
          target: 'opening',
          actions: ['noteSecond', assign({ isSecond: true })],
        },
        'failed',
      ],
    },
    committed: { type: 'final', entry: 'clearError' },
    failed: { type: 'final' },
  },
})

/** @throws CommandError that says which data the service has */
export async function runJob(job: Job): Promise<void> {
  const { error } = await toPromise(createActor(restoreMachine, { input: job }).start())
  if (error !== undefined) throw error
}

function tooEarly({ job }: Context): CommandError {
  const { service } = job.restorer
  return new CommandError(
    'NOT_RUNNING',
    `${service} got ready only after the load, whose effect its dump command did not show`,
  )
}
