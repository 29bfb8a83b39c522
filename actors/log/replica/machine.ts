/**
 * The life cycle of a replica. Its states are the values of its status; it votes only when VOTING. Its
 * knowledge and promises are on disk, so after a crash it continues from there.
 *
 *     loading ──> RETURNING ──no later votes are known──> VOTING
 *        │            └──later votes are known──> CORRUPT
 *        ├──────> EMPTY ──all empty──> STARTING ──all starting──> VOTING
 *        │          └──── a quorum votes ────┴──> RECOVERING ──caught up──> VOTING
 *        └──────> CORRUPT ── a quorum votes ──────────┘
 *
 *     not a member: RECOVERING ──caught up──> JOINING ──added──> RETURNING
 *     a member with data ──removed──> REMOVED
 *
 * It stays in `loading` for as long as its disk is full or fails.
 *
 * MEMBERS: the ensemble has changed, so the replica asks the new members.
 */
import { setup } from 'xstate'
import { replicaMessages, type Status } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { load } from './loading.ts'
import { recover } from './recovery-handlers.ts'
import { verifyOwnVotes } from './returning.ts'
import { type LogArgs, newState, type ReplicaState } from './state.ts'

interface Life {
  readonly cx: Context
  readonly state: ReplicaState
}

const accepts = replicaMessages.map(({ name }) => name).filter((name) => name !== 'INITIALIZE')

export const lifecycle = setup({
  types: {} as {
    context: Life
    events: { readonly type: Status | 'MEMBERS' | 'DISK_FAILED' }
    input: { cx: Context; args: LogArgs }
  },
  actions: {
    load: ({ context }) => load(context.state, context.cx),
    recover: ({ context }) => recover(context.state, context.cx),
    comeBack: ({ context }) => verifyOwnVotes(context.state, context.cx),
  },
}).createMachine({
  id: 'log-replica',
  context: ({ input }) => ({ cx: input.cx, state: newState(input.args) }),
  initial: 'loading',
  on: { REMOVED: '.removed' },
  states: {
    loading: {
      entry: 'load',
      initial: 'opening',
      states: {
        opening: { tags: 'opening-store', on: { DISK_FAILED: 'waitingForDisk' } },
        waitingForDisk: { meta: { accepts: ['POSITIONS'] } },
      },
      on: {
        EMPTY: 'empty',
        STARTING: 'starting',
        RECOVERING: 'recovering',
        RETURNING: 'returning',
        VOTING: 'voting',
        CORRUPT: 'corrupt',
        JOINING: 'joining',
        REMOVED: 'removed',
      },
    },
    empty: {
      entry: 'recover',
      meta: { accepts: [...accepts, 'INITIALIZE'] },
      on: {
        STARTING: 'starting',
        RECOVERING: 'recovering',
        VOTING: 'voting',
        MEMBERS: { actions: 'recover' },
      },
    },
    starting: {
      entry: 'recover',
      meta: { accepts },
      on: { RECOVERING: 'recovering', VOTING: 'voting', MEMBERS: { actions: 'recover' } },
    },
    corrupt: {
      entry: 'recover',
      meta: { accepts },
      on: { RECOVERING: 'recovering', MEMBERS: { actions: 'recover' } },
    },
    recovering: {
      // Entered again when it has learned how far it must catch up.
      entry: 'recover',
      meta: { accepts },
      on: {
        RECOVERING: { target: 'recovering', reenter: true },
        VOTING: 'voting',
        JOINING: 'joining',
        MEMBERS: { actions: 'recover' },
      },
    },
    joining: { meta: { accepts }, on: { RETURNING: 'returning' } },
    returning: {
      entry: 'comeBack',
      meta: { accepts },
      on: { VOTING: 'voting', MEMBERS: { actions: 'comeBack' } },
    },
    voting: { meta: { accepts } },
    removed: { meta: { accepts } },
  },
})
