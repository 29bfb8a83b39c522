/**
 * The life cycle of a scheduler: it waits for its election, reads the records, makes sure that the
 * cluster has no unrelated scheduler, and runs the SDK's actor (leader.ts). It is supervised together
 * with its election: if one of them fails, both start again.
 *
 * A restore writes the records only after the answer to RELOAD_RECORDS. A state that reads or writes
 * them defers that request, so no step ever overlaps with a restore.
 */
import { assertEvent, setup } from 'xstate'
import type { Context, ExitNotice, Pid, ReplyTo } from '../../src/runtime/index.ts'
import { describe } from '../../src/runtime/index.ts'
import { loadIfComplete } from './adoption/loading.ts'
import type { StoredRecord } from './core/store.ts'
import { type LeaderArgs, prepare, schedulerOf, type Work } from './leader.ts'

interface Life {
  readonly cx: Context
  readonly args: LeaderArgs
  readonly state: { scheduler?: Pid; reload?: ReplyTo | undefined }
}

type Event =
  | { readonly type: 'ELECTED' | 'RELOAD_RECORDS' | 'RESTORING' }
  | { readonly type: 'LOADED'; readonly loaded: readonly StoredRecord[] }
  | { readonly type: 'ALONE'; readonly work: Work }
  | ({ readonly type: 'EXITED' } & ExitNotice)

export const lifecycle = setup({
  types: {} as { context: Life; events: Event; input: Omit<Life, 'state'> },
  delays: { restorePoll: 1000 },
  actions: {
    announce: ({ context }) => context.cx.log('info', 'became the leading scheduler'),
    reply: ({ context }, answer: { leading: boolean }) => context.cx.reply(answer),
    load({ context: { cx, args }, event }) {
      const hasWaited = event.type !== 'ELECTED' && event.type !== 'EXITED'
      loadIfComplete(cx, args.state, hasWaited, (loaded) =>
        cx.raise(loaded ? { type: 'LOADED', loaded } : { type: 'RESTORING' }),
      )
    },
    prepare({ context: { cx, args }, event }) {
      assertEvent(event, 'LOADED')
      prepare(args, event.loaded, cx, (work) => cx.raise({ type: 'ALONE', work }))
    },
    start({ context: { cx, args, state }, event }) {
      assertEvent(event, 'ALONE')
      state.scheduler = cx.spawn(schedulerOf(args, event.work))
    },
    stop({ context: { cx, state } }) {
      state.reload = cx.hold()
      cx.stop(state.scheduler)
    },
    confirmStop: ({ context: { cx, state } }) => cx.answer(state.reload, { leading: true }),
    /** A scheduler that has met a rival ends for good, and its node with it (core/exclusive.ts). */
    end({ context: { cx }, event }) {
      assertEvent(event, 'EXITED')
      if (!event.reason.lasting) throw new Error(`${event.pid} ended: ${describe(event.reason)}`)
      cx.stop(undefined, event.reason)
    },
  },
}).createMachine({
  id: 'scheduler',
  context: ({ input }) => ({ ...input, state: {} }),
  meta: { defers: ['RELOAD_RECORDS'] },
  initial: 'standby',
  states: {
    standby: {
      meta: { accepts: ['ELECTED', 'RELOAD_RECORDS'] },
      on: {
        ELECTED: { target: 'loading', actions: 'announce' },
        RELOAD_RECORDS: { actions: { type: 'reply', params: { leading: false } } },
      },
    },
    loading: { entry: 'load', on: { LOADED: 'checkingRivals', RESTORING: 'awaitingRestore' } },
    awaitingRestore: {
      meta: { accepts: ['RELOAD_RECORDS'] },
      on: { RELOAD_RECORDS: { actions: { type: 'reply', params: { leading: true } } } },
      after: { restorePoll: 'loading' },
    },
    checkingRivals: { entry: 'prepare', on: { ALONE: 'running' } },
    running: {
      entry: 'start',
      meta: { accepts: ['RELOAD_RECORDS'] },
      on: { RELOAD_RECORDS: 'reloading', EXITED: { actions: 'end' } },
    },
    reloading: { entry: 'stop', on: { EXITED: { target: 'loading', actions: 'confirmStop' } } },
  },
})
