/**
 * The agent offers a host's resources to the leading master, runs the tasks that it gets, and
 * reports how they end. Its children are the detector, the status-update manager and one actor for
 * each executor. Everything that must survive is on disk before anyone is told. If the agent or one
 * of the first two crashes, all are started anew and recover from disk, because memory that led to
 * a crash is not trusted. Commands and executors continue meanwhile.
 */

import Type from 'typebox'
import {
  type ChildSpec,
  child,
  describe,
  isOrderly,
  nodeModule,
  statechart,
} from '../../src/runtime/index.ts'
import { aclsAnnotations } from '../../src/security/acl/index.ts'
import {
  containerOptions,
  firewallChildren,
  firewallOptions,
  keepSharedMemoryAtLogouts,
  trustedNetworks,
  withFirewall,
} from '../containers/index.ts'
import { namesChildren, namesOptions } from '../names/index.ts'
import { policies } from './access/policy.ts'
import { recover, recovery } from './life/recovery.ts'
import { settled } from './life/settled.ts'
import { endTasks, stop, stopMs } from './life/stop.ts'
import { agentMachine, messages } from './machine.ts'
import { draining } from './master/drain.ts'
import {
  admits,
  detect,
  disconnected,
  masterLost,
  registration,
  running,
} from './master/registration.ts'
import { metering } from './meter/index.ts'
import { onLaunchedCrashed } from './operator/launched/lifecycle.ts'
import { taskFiles } from './operator/task-files.ts'
import { AgentOptions } from './options.ts'
import { operations } from './resources/operations.ts'
import type { AgentArgs } from './start/args.ts'
import { prepareAgent } from './start/prepare.ts'
import { type AgentState, executorsOf } from './state.ts'
import { executors, onExecutorCrashed } from './tasks/executors.ts'
import { ending, frameworkUpdates, terminate } from './tasks/kill.ts'
import { launching } from './tasks/launch.ts'
import { statuses } from './tasks/statuses.ts'

const behaviour = statechart<AgentState, typeof messages, AgentArgs>({
  label: 'agent',
  messages,
  machine: agentMachine({ recover, detect, disconnected, running, endTasks, terminate }),
  handlers: {
    ...registration,
    ...recovery,
    ...launching,
    ...operations,
    ...ending,
    ...draining,
    ...policies,
    ...frameworkUpdates,
    ...executors,
    ...statuses,
    ...metering,
    ...taskFiles,
  },
  admits,
  settled,
  exited(state, notice, cx) {
    if (masterLost(state, notice, cx) || state.stop === 'CLOSING') return
    const { pid, reason } = notice
    if (pid === state.detector || pid === state.updates) {
      throw new Error(`${pid} ended: ${describe(reason)}`)
    }
    if (isOrderly(reason)) return
    const executor = executorsOf(state).find((each) => each.pid === pid)
    if (executor === undefined) onLaunchedCrashed(state, pid, describe(reason), cx)
    else onExecutorCrashed(state, executor, describe(reason), cx)
  },
  stopping: stop,
})

/** An agent with prepared arguments. One for each node. */
function agent(args: AgentArgs): ChildSpec {
  return child({
    id: 'agent',
    behaviour,
    args,
    restart: 'transient',
    // An agent that its master has told to leave ends, and its node with it.
    significant: true,
    shutdownMs: stopMs(args.options),
    backoff: { minMs: 100, maxMs: 10_000 },
    annotations: aclsAnnotations(args.access.document),
  })
}

export { endAll } from './life/end-all.ts'
export { AgentOptions } from './options.ts'

export default nodeModule({
  name: 'agent',
  summary: "Offers this host's resources to the cluster and runs tasks on them.",
  options: Type.Object({
    ...AgentOptions.properties,
    ...containerOptions,
    ...namesOptions,
    ...firewallOptions,
  }),
  // A store that has failed once refuses everything until the process ends. So the agent gives up,
  // and its next start opens the store anew. The agent waits longer after each crash, which
  // explains the period.
  supervision: { intensity: 4, periodMs: 60_000 },
  // No other agent can use its name.
  vouched: 'sends',
  async children(options, context) {
    const networks = trustedNetworks(options.trusted_networks)
    const prepared = await prepareAgent(options, context.ports)
    await keepSharedMemoryAtLogouts(context.ports)
    const args = { ...prepared, support: withFirewall(prepared.support, networks, context.ports) }
    const { ip = '' } = args.info
    // The resolver knows the host's present addresses. Another host may get a former one of IPv4.
    const isPassing = !options.ip && !options.advertise_ip && !ip.includes(':')
    const names = await namesChildren(args.support, options, isPassing ? '' : ip, context)
    // First, so that they stop last: tasks need their rules and names until they have ended.
    return [...firewallChildren(args.support), ...names, agent(args)]
  },
})
