/**
 * A node with many simulated agents, which `meseta bench` starts. One actor finds the leader for all
 * of them, unless each has a node of its own.
 */
import Type from 'typebox'
import { Detect, detectorToOwner, LeaderFound } from '../../protocol/master/detector.ts'
import { formatFault, parseResources, resources, toWire } from '../../src/resources/index.ts'
import {
  type ChildSpec,
  child,
  describe,
  nodeModule,
  type Pid,
  startNode,
  table,
} from '../../src/runtime/index.ts'
import { detector } from '../detector/index.ts'
import { type Script, simulatedAgent } from './agent.ts'

/** Number of nodes that start at a time. */
const STARTS_MAX = 250

interface Args {
  /** The agents take them in turn. */
  readonly scripts: readonly Script[]
  readonly count: number
}

interface State {
  readonly detector: Pid
  readonly agents: readonly Pid[]
}

const behaviour = table<State, typeof detectorToOwner, Args>({
  label: 'simulated agents',
  messages: detectorToOwner,
  init: ({ count, scripts }, cx) => ({
    detector: cx.spawn(detector({ owner: cx.self })),
    agents: Array.from({ length: count }, (_, index) =>
      cx.spawn(simulatedAgent(`${cx.node}-${index}`, scripts[index % scripts.length]!)),
    ),
  }),
  handlers: {
    LEADER_FOUND({ agents }, leader, cx) {
      cx.link(leader.pid as Pid)
      for (const agent of agents) cx.send(agent, LeaderFound, leader)
    },
    // They keep the former leader until there is another.
    NO_LEADER() {},
  },
  /**
   * After the end of the master, all need a new leader. After the detector ends, this actor
   * does. Any other is an agent that was shut down.
   */
  exited({ detector }, { pid, reason }, cx) {
    if (pid === detector) throw new Error(`the detector ended: ${describe(reason)}`)
    if (!pid.includes(`@${cx.node}~`)) cx.send(detector, Detect, {})
  },
})

function resourcesOf(text: string): Script['resources'] {
  const parsed = parseResources(text)
  if (!parsed.ok) throw new Error(`resources: ${formatFault(parsed.error)}`)
  const wire = toWire(resources(parsed.value), 'post')
  if (!wire.ok) throw new Error(`resources: ${formatFault(wire.error)}`)
  return wire.value
}

export default nodeModule({
  name: 'simulated-agents',
  summary: 'Agents that speak the protocol and run nothing, for benchmarks.',
  options: Type.Object({
    count: Type.Integer({ description: 'number of agents', default: 100, minimum: 1 }),
    resources: Type.String({
      description: 'what each of them has; they take several sizes, separated by "|", in turn',
      default: 'cpus:24;mem:4096;disk:4096;ports:[31000-32000]',
    }),
    task_ms: Type.Integer({
      description:
        'how long a task runs, in milliseconds, if its command is not `sleep SECONDS`; -1: for ever',
      default: 0,
      minimum: -1,
    }),
    ignore_sleep: Type.Boolean({
      description: 'tasks whose command is `sleep SECONDS` run as long as the others',
      default: false,
    }),
    fail_tasks: Type.Boolean({ description: 'tasks fail instead of finishing', default: false }),
    registration_backoff_ms: Type.Integer({
      description: 'longest wait before the first attempt to register, in milliseconds',
      default: 1000,
      minimum: 0,
    }),
    frameworks: Type.Integer({
      description: 'frameworks of which each agent runs tasks already when it first registers',
      default: 0,
      minimum: 0,
    }),
    tasks: Type.Integer({
      description: 'running tasks of each of these frameworks on each agent',
      default: 0,
      minimum: 0,
    }),
    own_nodes: Type.Boolean({
      description: 'each is a node with its own connection and heartbeats, as on a real host',
      default: false,
    }),
  }),
  async children(options, { node, cluster, ports }): Promise<ChildSpec[]> {
    const { count, resources: text, task_ms, registration_backoff_ms, frameworks, tasks } = options
    const scripts = text.split('|').map(
      (size): Script => ({
        resources: resourcesOf(size),
        taskMs: task_ms,
        ignoresSleep: options.ignore_sleep,
        failsTasks: options.fail_tasks,
        backoffMs: registration_backoff_ms,
        ...(frameworks > 0 && { inventory: { frameworks, tasks } }),
      }),
    )
    const fleet = (args: Args) => [child({ id: 'fleet', behaviour, args, restart: 'permanent' })]
    if (!options.own_nodes) return fleet({ scripts, count })
    // They end with the process. With `onReplaced`, they look for namesakes like any other node.
    const start = (index: number) => {
      const children = fleet({ scripts: [scripts[index % scripts.length]!], count: 1 })
      return startNode({ name: `${node}-${index}`, cluster, ports, children, onReplaced() {} })
    }
    for (let at = 0; at < count; at += STARTS_MAX) {
      const length = Math.min(STARTS_MAX, count - at)
      await Promise.all(Array.from({ length }, (_, index) => start(at + index)))
    }
    return []
  },
})
