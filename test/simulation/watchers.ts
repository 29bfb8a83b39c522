/** Watches the message log for the rules, and keeps their data for one run. */

import type { Calls } from '../../actors/master/intake/messages.ts'
import type { RegistrarState } from '../../actors/registrar/state.ts'
import type {
  AcknowledgeUpdate,
  KillTask,
  RunTasks,
  ShutdownFramework,
} from '../../protocol/agent/index.ts'
import type {
  AcknowledgeStream,
  CleanUpStreams,
  ForwardUpdate,
} from '../../protocol/agent/updates.ts'
import type { ApplyRegistry, Registry } from '../../protocol/master/registrar.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { allocationWatchers } from './allocation-watchers.ts'
import { CallHistory } from './call-rules.ts'
import type { Cluster } from './cluster.ts'
import type { SimulatedHost } from './host.ts'
import { logWatchers } from './log-watchers.ts'
import { memberWatchers } from './member-rules.ts'
import { MessageLog, type Watcher } from './message-log.ts'
import { RoleLimits } from './offer-rules.ts'
import { type Settings, settingsOf } from './pace.ts'
import { preemptionWatchers } from './preemption-rules.ts'
import { RegistryHistory } from './registry-rules.ts'
import { ReignHistory } from './reign-rules.ts'
import { StagingHistory } from './staging-rules.ts'
import { UpdateHistory } from './update-rules.ts'
import { agentStateOf, isIn, stateOf } from './views.ts'

/** Longer than any run, s. */
const dayS = 86_400
/** The manual lets a clock run 5 % fast. */
const clockSpeedMax = 1.05

/** Of one run. */
export interface Watched {
  readonly registry: RegistryHistory
  readonly updates: UpdateHistory
  readonly reigns: ReignHistory
  readonly limits: RoleLimits
  readonly staging: StagingHistory
  /** Ids of the tasks that were healthy, and then failed a check. */
  readonly turnedUnhealthy: ReadonlySet<string>
}

const known = new WeakMap<Cluster, Watched>()

/**
 * Starts to watch a cluster. Must be called before its hosts start, or their first messages are
 * missed.
 */
export function watch(cluster: Cluster): Watched {
  const found = known.get(cluster)
  if (found !== undefined) return found
  const histories = {
    registry: new RegistryHistory(),
    updates: new UpdateHistory(),
    reigns: new ReignHistory(),
    limits: new RoleLimits(),
    staging: new StagingHistory(),
    turnedUnhealthy: new Set<string>(),
  }
  new MessageLog(cluster, [
    ...registryWatchers(cluster, histories.registry, histories.reigns),
    ...agentWatchers(histories.updates, histories.reigns),
    ...callWatchers(new CallHistory(), settingsOf(cluster.plan)),
    ['FORWARD_UPDATE', healthWatcher(histories.turnedUnhealthy)],
    ...logWatchers(cluster),
    ...memberWatchers(cluster),
    ...allocationWatchers(),
    ...preemptionWatchers(cluster),
  ])
  known.set(cluster, histories)
  return histories
}

function healthWatcher(turnedUnhealthy: Set<string>): Watcher {
  const wasHealthy = new Set<string>()
  return (_, { body }) => {
    const { task_id, healthy } = (body as Payload<typeof ForwardUpdate>).status
    if (healthy) wasHealthy.add(task_id.value)
    if (healthy === false && wasHealthy.has(task_id.value)) turnedUnhealthy.add(task_id.value)
  }
}

function registryWatchers(
  { clock, plan }: Cluster,
  registry: RegistryHistory,
  reigns: ReignHistory,
): Array<[string, Watcher]> {
  const windowMs = settingsOf(plan).pingsMs / clockSpeedMax
  return [
    ['RECOVER_REGISTRY', () => (value) => registry.recovered(value as Registry)],
    [
      'APPLY_REGISTRY',
      (host, { from, body }) => {
        const state = stateOf<RegistrarState>(host, 'registrar')
        // The master refuses agents that are not in the registry, and changes nothing.
        if (state?.master !== from || !isIn(host, 'registrar', 'running')) return undefined
        const { epoch } = state.contents
        const { operations } = body as Payload<typeof ApplyRegistry>
        const write = registry.asked(epoch, operations)
        for (const operation of operations)
          if (operation.type === 'MARK_UNREACHABLE')
            reigns.givesUp(host.name, operation.agent_id.value, clock.monotonic(), windowMs)
        return write && (() => registry.answered(epoch, write))
      },
    ],
  ]
}

function agentWatchers(updates: UpdateHistory, reigns: ReignHistory): Array<[string, Watcher]> {
  const ordered = (host: SimulatedHost, what: string, epoch: number) => {
    const agent = agentStateOf(host)
    if (agent !== undefined) reigns.ordered(host.name, what, { epoch, known: agent.epoch })
  }
  return [
    [
      'FORWARD_UPDATE',
      (host, { body }) => {
        const { framework_id, status } = body as Payload<typeof ForwardUpdate>
        const task = `${framework_id.value}/${status.task_id.value}`
        const uuid = Buffer.from(status.uuid ?? [])
        updates.forwarded(host.name, task, uuid.toString('hex'), copiesOnDisk(host, task, uuid))
      },
    ],
    [
      'CLEAN_UP_STREAMS',
      ({ name }, { body }) => {
        const { framework_id } = body as Payload<typeof CleanUpStreams>
        updates.abandoned(name, framework_id.value)
      },
    ],
    [
      'ACKNOWLEDGE_UPDATE',
      (host, { body }) => {
        const { epoch, ...status } = body as Payload<typeof AcknowledgeUpdate>
        const { task, uuid } = acknowledged(status)
        updates.acknowledged(task, uuid)
        ordered(host, `acknowledge ${task} ${uuid}`, epoch)
      },
    ],
    [
      'ACKNOWLEDGE_STREAM',
      (host, { body }) => {
        const { task, uuid } = acknowledged(body as Payload<typeof AcknowledgeStream>)
        reigns.done(host.name, `acknowledge ${task} ${uuid}`)
      },
    ],
    [
      'RUN_TASKS',
      (host, { body }) => {
        const { epoch, tasks } = body as Payload<typeof RunTasks>
        const agent = agentStateOf(host)
        if (agent === undefined) return
        const ids = tasks.map(({ task_id }) => task_id.value)
        // A copy of an accepted message changes nothing.
        const held = new Set(
          [...agent.frameworks.values()].flatMap((each) => [...each.tasks.keys()]),
        )
        const fresh = ids.filter((id) => !held.has(id))
        reigns.launched(host.name, fresh, { epoch, known: agent.epoch })
      },
    ],
    [
      'KILL_TASK',
      (host, { body }) => {
        const { epoch, task_id } = body as Payload<typeof KillTask>
        ordered(host, `kill ${task_id.value}`, epoch)
      },
    ],
    [
      'END_TASK',
      (host, { to }) => {
        const agent = agentStateOf(host)
        // A draining agent ends all of its tasks by itself.
        if (agent === undefined || agent.drain !== undefined) return
        for (const { executors } of agent.frameworks.values())
          for (const { pid, tasks } of executors.values())
            if (pid === to) for (const task of tasks.keys()) reigns.done(host.name, `kill ${task}`)
      },
    ],
  ]
}

/** Identifies a status of a task. */
function acknowledged({ framework_id, task_id, uuid }: Payload<typeof AcknowledgeStream>) {
  const task = `${framework_id.value}/${task_id.value}`
  return { task, uuid: Buffer.from(uuid).toString('hex') }
}

function callWatchers(calls: CallHistory, { failoverSeconds }: Settings): Array<[string, Watcher]> {
  // A framework that stays away too long may end without being asked.
  const isEndAsked = failoverSeconds > dayS
  return [
    [
      'CALLS',
      (_, { body }) => {
        for (const call of (body as Payload<typeof Calls>).calls) calls.heard(call)
      },
    ],
    [
      'KILL_TASK',
      (_, { body }) => {
        const { framework_id, task_id, preempted_for } = body as Payload<typeof KillTask>
        if (preempted_for === undefined) calls.killed(framework_id.value, task_id.value)
      },
    ],
    [
      'SHUTDOWN_FRAMEWORK',
      (_, { body }) => {
        const { framework_id } = body as Payload<typeof ShutdownFramework>
        if (isEndAsked) calls.removed(framework_id.value)
      },
    ],
  ]
}

/** How often a status is in the stream of a task, where a crash could not have removed it. */
function copiesOnDisk({ storage }: SimulatedHost, task: string, uuid: Buffer): number {
  const disk = storage.contents('/a/meta')
  let copies = 0
  for (let number = 0; ; number++) {
    const value = disk.get(`stream/${task}/${String(number).padStart(8, '0')}`)
    if (value === undefined) return copies
    if (Buffer.from(value.buffer, value.byteOffset, value.byteLength).includes(uuid)) copies++
  }
}
