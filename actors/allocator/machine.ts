/**
 * The life cycle of the allocator. The allocator makes offers from its start. After a failover in a
 * cluster with quotas, it pauses until enough agents have returned: by default 800 of 1,000 agents,
 * or for at most 10 minutes. Until then it cannot know how much of its guarantee each role already
 * uses (recovery.ts). The allocator applies the master's changes in both states.
 */
import { assertEvent, setup } from 'xstate'
import { masterToAllocator } from '../../protocol/allocator/index.ts'
import type { Context } from '../../src/runtime/index.ts'
import { pause, resume } from './recovery.ts'
import { awaitInterval, RunAllocation } from './runs/triggers.ts'
import { type AllocatorArgs, type AllocatorState, newState } from './state.ts'

export const messages = [...masterToAllocator, RunAllocation] as const

type Event =
  { readonly type: 'AWAIT_AGENTS'; readonly agents: number } | { readonly type: 'AGENTS_RETURNED' }

export const lifecycle = setup({
  types: {} as {
    context: { readonly cx: Context; readonly state: AllocatorState }
    events: Event
    input: { cx: Context; args: AllocatorArgs }
  },
  delays: { recoveryTimeout: ({ context }) => context.state.recovery.timeoutMs },
  actions: {
    awaitInterval: ({ context }) => awaitInterval(context.state, context.cx),
    pause({ context, event }) {
      assertEvent(event, 'AWAIT_AGENTS')
      pause(context.state, event.agents, context.cx)
    },
    resume: ({ context }) => resume(context.state, context.cx),
  },
}).createMachine({
  id: 'allocator',
  context: ({ input }) => ({ cx: input.cx, state: newState(input.args, input.cx) }),
  meta: { accepts: messages.map(({ name }) => name) },
  entry: 'awaitInterval',
  initial: 'running',
  states: {
    running: { on: { AWAIT_AGENTS: 'paused' } },
    paused: {
      entry: 'pause',
      after: { recoveryTimeout: { target: 'running', actions: 'resume' } },
      on: {
        AGENTS_RETURNED: { target: 'running', actions: 'resume' },
        AWAIT_AGENTS: { target: 'paused', reenter: true },
      },
    },
  },
})
