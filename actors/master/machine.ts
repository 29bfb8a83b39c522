/**
 * The life cycle of a master: it waits for its election, recovers the registry, and leads. It never
 * steps down in place, because its books may be wrong once it is no longer the leader. Instead it
 * exits, and its supervisor restarts it together with its election, registrar and allocator.
 *
 *     standby --ELECTED--> recovering --RECOVERED--> leading
 *        a failed recovery or a failed write of the registry: the actor dies
 *
 * Messages that a state does not accept are refused, so agents turn to the leader.
 */
import { assertEvent, setup } from 'xstate'
import { AgentAudit } from '../../protocol/access/audit.ts'
import { agentToMaster } from '../../protocol/agent/index.ts'
import { allocatorToMaster } from '../../protocol/allocator/index.ts'
import { Members } from '../../protocol/log/index.ts'
import type { Elected } from '../../protocol/master/election.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import type { Context } from '../../src/runtime/index.ts'
import { type MasterArgs, newState } from './books/new-state.ts'
import type { MasterState } from './books/state.ts'
import { Calls, CallsDropped } from './intake/messages.ts'
import { lead } from './leadership.ts'
import { prepare } from './preparation.ts'
import { recover } from './recovery.ts'

interface Life {
  readonly cx: Context
  readonly state: MasterState
}

type Event =
  | { readonly type: 'ELECTED'; readonly body: Payload<typeof Elected> }
  | { readonly type: 'RECOVERED' }

export const whileLeading = [
  ...agentToMaster,
  ...allocatorToMaster,
  Calls,
  CallsDropped,
  Members,
  AgentAudit,
] as const

export const lifecycle = setup({
  types: {} as {
    context: Life
    events: Event
    input: { cx: Context; args: MasterArgs }
  },
  actions: {
    recover({ context, event }) {
      assertEvent(event, 'ELECTED')
      recover(context.state, event.body, context.cx)
    },
    lead: ({ context }) => lead(context.state, context.cx),
    prepare: ({ context }) => prepare(context.cx),
  },
}).createMachine({
  id: 'master',
  context: ({ input }) => ({ cx: input.cx, state: newState(input.args, input.cx) }),
  initial: 'standby',
  states: {
    standby: {
      entry: 'prepare',
      meta: { accepts: ['ELECTED'] },
      on: { ELECTED: 'recovering' },
    },
    recovering: {
      entry: 'recover',
      meta: { accepts: ['MEMBERS'] },
      on: { RECOVERED: 'leading' },
    },
    leading: {
      entry: 'lead',
      meta: { accepts: whileLeading.map(({ name }) => name) },
    },
  },
})
