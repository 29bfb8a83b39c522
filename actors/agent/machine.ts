/** The life cycle of an agent. */
import { createMachine } from 'xstate'
import { executorToAgent } from '../../protocol/agent/container.ts'
import { masterToAgent } from '../../protocol/agent/index.ts'
import { updatesToAgent } from '../../protocol/agent/updates.ts'
import { detectorToOwner } from '../../protocol/master/detector.ts'
import type { Context, Handlers } from '../../src/runtime/index.ts'
import type { AgentArgs } from './start/args.ts'
import { type AgentPhase, type AgentState, newAgentState } from './state.ts'

export const messages = [
  ...masterToAgent,
  ...detectorToOwner,
  ...updatesToAgent,
  ...executorToAgent,
] as const

/** The handlers for some of the messages. index.ts joins them. */
export type AgentHandlers = Partial<Handlers<AgentState, typeof messages>>

/** The actions of the machine, implemented in index.ts. */
type Action = 'recover' | 'detect' | 'disconnected' | 'running' | 'endTasks' | 'terminate'

type Event = {
  readonly type: 'RECOVERED' | 'REGISTERED' | 'DISCONNECT' | 'END_TASKS' | 'TERMINATE' | 'GONE'
}

interface MachineContext {
  readonly cx: Context
  readonly state: AgentState
}

/** Messages from the agent's own actors, and pings, are accepted in every state. */
const always = ['PING', ...[...updatesToAgent, ...executorToAgent].map(({ name }) => name)]
const leaders = ['LEADER_FOUND', 'NO_LEADER', 'SHUTDOWN_AGENT']
const commands = [
  'RUN_TASKS',
  'KILL_TASK',
  'ACKNOWLEDGE_UPDATE',
  'APPLY_OPERATION',
  'DRAIN_AGENT',
  'UPDATE_POLICY',
  'END_SESSIONS_OF',
  'COLLECT_USAGE',
  'ACKNOWLEDGE_USAGE',
]
const registered = [
  'ACKNOWLEDGE_OPERATION',
  'FRAMEWORK_MESSAGE',
  'SERVE_TASK_FILE',
  'UPDATE_FRAMEWORK_INFO',
  'SHUTDOWN_EXECUTOR',
  'SHUTDOWN_FRAMEWORK',
]

export function agentMachine(actions: Record<Action, (state: AgentState, cx: Context) => void>) {
  const act =
    (name: Action) =>
    ({ context }: { context: MachineContext }) =>
      actions[name](context.state, context.cx)
  const enter =
    (phase: AgentPhase) =>
    ({ context }: { context: MachineContext }) => {
      context.state.phase = phase
      context.cx.log('info', `agent ${phase.toLowerCase()}`)
    }
  return createMachine({
    types: {
      context: {} as MachineContext,
      input: {} as { cx: Context; args: AgentArgs },
      events: {} as Event,
    },
    context: ({ input }) => ({
      cx: input.cx,
      state: newAgentState(input.args, input.cx.monotonic()),
    }),
    initial: 'recovering',
    on: {
      /** The agent is stopping together with its tasks, whose ends it still reports. */
      END_TASKS: { actions: act('endTasks') },
      TERMINATE: '.terminating',
    },
    states: {
      /** Reads checkpoints, finds containers again, and waits for custom executors. */
      recovering: {
        meta: { accepts: always },
        entry: [enter('RECOVERING'), act('recover')],
        on: { RECOVERED: { target: 'disconnected', actions: act('detect') } },
      },
      /** Not registered with the current leader, or there is none. */
      disconnected: {
        meta: { accepts: [...always, ...leaders, ...commands] },
        entry: [enter('DISCONNECTED'), act('disconnected')],
        on: { REGISTERED: 'running' },
      },
      running: {
        meta: { accepts: [...always, ...leaders, ...commands, ...registered] },
        entry: [enter('RUNNING'), act('running')],
        on: { DISCONNECT: 'disconnected' },
      },
      /** Executors are ending; the agent ends after them. */
      terminating: {
        meta: { accepts: [...always, 'ACKNOWLEDGE_UPDATE'] },
        entry: [enter('TERMINATING'), act('terminate')],
        on: { GONE: 'gone', TERMINATE: undefined },
      },
      gone: { type: 'final' },
    },
  })
}
