/**
 * The regular backups of a server. The files say when the next one is due, so neither a restart nor a
 * long downtime upsets the schedule. A step that fails ends the round, and the server reports why.
 */
import { type AnyStateMachine, fromPromise, setup } from 'xstate'
import type { StatechartInput } from '../../../../src/runtime/index.ts'
import { type BackupsArgs, BackupsState } from './state.ts'
import * as steps from './steps.ts'

type Failed = { readonly event: { readonly error: unknown } }

const step = (run: (state: BackupsState, signal: AbortSignal) => Promise<void>) =>
  fromPromise<void, BackupsState>(({ input, signal }) => run(input, signal))

const chart = setup({
  types: {
    context: {} as { readonly state: BackupsState },
    input: {} as StatechartInput<BackupsArgs>,
  },
  actors: {
    readSettings: step(async (state) => state.readSettings()),
    look: step(steps.look),
    save: step(steps.save),
    store: step(steps.store),
  },
  guards: {
    mustLook: ({ context }) => context.state.mustLook,
    isUpToDate: ({ context }) => !context.state.isDue,
    mayAttempt: ({ context }) => context.state.mayAttempt,
  },
  delays: { settingsInterval: 5000 },
  actions: {
    clearFailure: ({ context }) => context.state.clearFailure(),
    noteFailure: ({ context }, { cause }: { readonly cause: unknown }) => context.state.fail(cause),
  },
})

const input = ({ context }: { readonly context: { readonly state: BackupsState } }) => context.state
const onError = {
  target: 'waiting',
  actions: { type: 'noteFailure', params: ({ event }: Failed) => ({ cause: event.error }) },
} as const

export const backupsMachine: AnyStateMachine = chart.createMachine({
  id: 'backups',
  options: { maxIterations: 1000 },
  context({ input: { args } }) {
    const state = new BackupsState(args)
    args.onStart(state)
    return { state }
  },
  initial: 'waiting',
  states: {
    waiting: { after: { settingsInterval: 'readingSettings' } },
    readingSettings: {
      invoke: {
        src: 'readSettings',
        input,
        onDone: [{ guard: 'mustLook', target: 'looking' }, { target: 'waiting' }],
        onError,
      },
    },
    looking: {
      invoke: {
        src: 'look',
        input,
        onDone: [
          { guard: 'isUpToDate', target: 'waiting', actions: 'clearFailure' },
          { guard: 'mayAttempt', target: 'saving' },
          { target: 'waiting' },
        ],
        onError,
      },
    },
    saving: { invoke: { src: 'save', input, onDone: 'storing', onError } },
    storing: {
      invoke: {
        src: 'store',
        input,
        onDone: { target: 'waiting', actions: 'clearFailure' },
        onError,
      },
    },
  },
})
