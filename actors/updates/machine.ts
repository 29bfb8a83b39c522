/**
 * The life cycle of the status-update manager. It stores statuses in every state, and forwards them
 * only while it runs. The agent pauses it while it is not registered with a master.
 */
import { setup } from 'xstate'
import { agentToUpdates } from '../../protocol/agent/updates.ts'
import type { Context } from '../../src/runtime/index.ts'
import { recover, resend, type UpdatesArgs, type UpdatesState } from './forwarding.ts'

const accepts = agentToUpdates.map(({ name }) => name)

export const lifecycle = setup({
  types: {} as {
    context: { readonly cx: Context; readonly state: UpdatesState }
    events: { readonly type: 'RECOVERED' | 'PAUSE' | 'RESUME' }
    input: { cx: Context; args: UpdatesArgs }
  },
  actions: {
    recover: ({ context }) => recover(context.state, context.cx),
    startForwarding({ context: { state, cx } }) {
      state.forwarding = true
      resend(state, undefined, cx)
    },
    stopForwarding({ context }) {
      context.state.forwarding = false
    },
  },
}).createMachine({
  id: 'updates',
  context: ({ input: { cx, args } }) => ({
    cx,
    state: { args, streams: new Map(), forwarding: false },
  }),
  initial: 'recovering',
  states: {
    recovering: { meta: { defers: accepts }, entry: 'recover', on: { RECOVERED: 'paused' } },
    paused: { meta: { accepts }, on: { RESUME: 'running' } },
    running: {
      meta: { accepts },
      entry: 'startForwarding',
      exit: 'stopForwarding',
      on: { PAUSE: 'paused', RESUME: { target: 'running', reenter: true } },
    },
  },
})
