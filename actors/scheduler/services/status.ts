/** Describes services to operators. */

import type {
  Reason,
  ServiceCompletion,
  ServiceDetails,
  ServiceFailure,
  ServiceState,
  WorkDeployment,
  WorkTask,
  WorkVersion,
} from '../../../protocol/work/index.ts'
import type { InstancePort } from '../../../protocol/work/ports.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Obstacle } from '../../../src/workloads/fit/obstacles.ts'
import { protocolOf } from '../../../src/workloads/network.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import { because, explained, maybe } from '../core/reasons.ts'
import { roleOfTask, rolesOfName } from '../core/roles.ts'
import type { Core } from '../core/state.ts'
import type { Preemptions, TaskRecord } from '../core/task-records.ts'
import { transferClaims } from '../data/claims.ts'
import { explainClaim, lossAdvice } from '../data/explain.ts'
import type { DataState } from '../data/state.ts'
import { explainObstacle, ownData } from '../data/watch.ts'
import { loginsState } from '../logins/list.ts'
import { explainWait, metricOf } from '../placement/explain/failures.ts'
import type { SeesFramework } from '../placement/explain/held-offers.ts'
import { completedIn, completedInstances, failuresAmong, succeeded } from './completions.ts'
import { explainHosts, hasNeededInstances, isGlobal, neededCount } from './global.ts'
import { discardedMessagesOf, problemsOf } from './node-problems.ts'
import { explainPreempted } from './preemption.ts'
import {
  availableCount,
  type Deployment,
  type Failures,
  failureText,
  isAvailable,
  isReady,
  isScaledToZero,
  type Service,
  templateToLaunch,
  type Version,
  versionOf,
} from './service.ts'
import type { ServicesState } from './state.ts'
import { explainQuorum, replicasOf } from './state-replicas.ts'
import { explainUnserved } from './traffic/unserved.ts'
import { awaitsPromotion } from './updates/updates.ts'
import { documentOfVersion } from './updates/versions.ts'
import { checkText, PROVEN_MS, type ServiceWorkload } from './workload.ts'

export function serviceState(
  state: ServicesState,
  workload: ServiceWorkload,
  sees: SeesFramework,
): ServiceState {
  const nowMs = state.cx.now()
  const service = workload.document
  const { name, owner, document, count, members, target, outcome } = service
  const demand = document.scale?.demand === undefined ? undefined : workload.demand
  const repeated = repeatedFailureOf(service, nowMs)
  const doubtful = members.filter(
    (task) => state.silentAgents.ids.has(task.agent_id) && isAvailable(service, task, nowMs),
  )
  const direct = reasonsOf(state, workload, sees)
  const other =
    (repeated && explainFailure(repeated)) ??
    maybe('SCALING_FAILED', demand?.problem) ??
    (isScaledToZero(service) ? because('IDLE', 'starts on demand') : undefined)
  const reasons = [
    silenceOf(doubtful),
    maybe('PREEMPTED', explainPreempted(service)),
    ...(direct.some(Boolean) ? direct : [other]),
    explainQuorum(service, nowMs, {
      silent: state.silentAgents.ids,
      blocked: state.data.obstacles,
    }),
    maybe('PORT_UNSERVED', explainUnserved(state, service)),
    service.unrestored && because('DATA_UNRESTORED', 'the restore of its data has not finished'),
  ]
  const [failing] = failureOf(service.failures, target, nowMs) ?? []
  const isTied = state.data.colocations.get(workload.record) !== undefined
  const moving = movingCount(service)
  const ended = completedInstances(service)
  const completed = succeeded(ended).size
  const failed = ended.size - completed
  const deployment = service.deployments?.at(-1)
  return {
    name,
    ...defined({ owner, description: document.description }),
    count,
    running: members.filter(({ state }) => state === 'running').length,
    available: availableCount(service, nowMs) - doubtful.length,
    ...(completed > 0 && { completed }),
    ...(failed > 0 && { failed }),
    version: target,
    state: stateOf(service, nowMs),
    ...explained(reasons),
    ...(failing !== undefined && { failing: Number(failing) }),
    ...((repeated !== undefined || failed > 0) && { keeps_failing: true }),
    ...(moving > 0 && { moving }),
    ...loginsState(members),
    ...(service.preemptions && { preemptions: preemptionsState(service.preemptions) }),
    ...defined({ demand: demand?.wanted, scaling_problem: demand?.problem }),
    ...defined({
      problems: problemsOf(state, service),
      discarded_messages: discardedMessagesOf(state, service),
      unrestored: service.unrestored,
    }),
    ...defined({ replicas: replicasOf(service, isTied) }),
    ...(deployment !== undefined && { deployment: deploymentState(deployment) }),
    ...(outcome !== undefined && {
      outcome: { version: outcome.version, ended: outcome.ended_ms / 1000, reason: outcome.reason },
    }),
  }
}

function silenceOf([first, ...others]: readonly TaskRecord[]): Reason | undefined {
  if (first === undefined) return undefined
  const message =
    others.length === 0
      ? `instance ${first.index} is on ${first.host}, which does not answer`
      : `${others.length + 1} instances are on hosts that do not answer`
  return because('AGENT_SILENT', message)
}

function preemptionsState({ last_ms, ...rest }: Preemptions) {
  return { ...rest, last: last_ms / 1000 }
}

function endState<T extends { host: string; ended_ms: number }>({ host, ended_ms, ...rest }: T) {
  return { ...rest, hostname: host, ended: ended_ms / 1000 }
}

function deploymentState({ started_ms, ...rest }: Deployment): WorkDeployment {
  return { ...rest, started: started_ms / 1000 }
}

/** What only the answer about one service has. */
export function serviceDetails(state: ServicesState, service: Service): ServiceDetails {
  const { name, created_ms, failures, target, deployments = [] } = service
  const [, failure] = failureOf(failures, target, state.cx.now()) ?? []
  const unfit: Record<string, number> = {}
  const group = state.placement.waits.get(name)?.group
  for (const { obstacle } of (group && metricOf(state.placement, group)?.hosts) ?? []) {
    const kind = unfitKindOf(obstacle)
    unfit[kind] = (unfit[kind] ?? 0) + 1
  }
  return {
    created: created_ms / 1000,
    role: roleOfTask(state.roles, name, service.document),
    deployments: deployments.map(deploymentState),
    ...(failure !== undefined && { retry_at: failure.until_ms / 1000 }),
    unfit,
    ...defined({ images: versionOf(service)?.images }),
  }
}

function unfitKindOf(obstacle: Obstacle): string {
  if (obstacle.kind === 'amounts') return obstacle.shortages[0]!.name
  if (obstacle.kind === 'disk_in_pieces') return 'disk'
  return obstacle.kind === 'port' || obstacle.kind === 'ports' ? 'ports' : 'place'
}

function stateOf(service: Service, nowMs: number): ServiceState['state'] {
  const { update, count, members } = service
  if (count === 0 && members.length === 0 && !isGlobal(service)) return 'stopped'
  if (update?.paused !== undefined) return 'paused'
  if (update?.reverts) return 'reverting'
  if (update !== undefined) return awaitsPromotion(service, update) ? 'canary' : 'updating'
  return hasNeededInstances(service, nowMs) ? 'running' : 'starting'
}

function isCompleted(service: Service): boolean {
  const { size } = succeeded(completedInstances(service))
  return service.update === undefined && size > 0 && size >= neededCount(service)
}

/** Why the service is not running as it should. The most direct cause wins. */
function reasonsOf(
  state: ServicesState,
  workload: ServiceWorkload,
  sees: SeesFramework,
): Array<Reason | undefined> {
  const { failures, target, update } = workload.document
  const failure = failureOf(failures, target, state.cx.now())
  const first =
    explainStorage(state.data, workload) ??
    maybe('UPDATE_PAUSED', update?.paused) ??
    explainGivenUp(workload.document) ??
    explainAwaited(workload) ??
    (failure && explainFailure(failure))
  if (first !== undefined) return [first]
  const hosts = maybe('UNFIT_HOSTS', explainHosts(workload.document))
  const wanted = state.plans.get(workload.record)?.groups.find(({ pending }) => pending.length > 0)
  if (hosts || !wanted)
    return [uncheckedOf(workload) ?? hosts ?? maybe('MOVING', movesOf(workload.document))]
  const placement = explainWait(state.placement, wanted, sees)
  const [index] = workload.crowded(state.cx.now())
  if (index === undefined)
    return placement.length > 0 ? placement : [because('AWAITS_OFFER', 'waits for an offer')]
  const stuck = `the new instance ${index} does not fit beside the old one, which update.min_available keeps running`
  return [because('NO_ROOM_BESIDE', stuck, { index }), ...placement]
}

function explainGivenUp(service: Service): Reason | undefined {
  const [first] = failuresAmong(completedInstances(service))
  if (first === undefined) return undefined
  const message = `${first.text}. Its restart policy leaves it ended until "meseta service restart"`
  return because('INSTANCE_FAILED', message, { index: first.index })
}

function explainAwaited(workload: ServiceWorkload): Reason | undefined {
  // A service that has completed needs nothing any more.
  const awaited = isCompleted(workload.document) ? [] : workload.awaited()
  if (awaited.length === 0) return undefined
  const message = `waits for ${awaited.map(({ text }) => text).join(', ')}`
  return because('AWAITS_SERVICES', message, { services: awaited.map(({ service }) => service) })
}

export function movingCount({ members }: Service): number {
  return members.filter(({ moves_until_ms }) => moves_until_ms !== undefined).length
}

function movesOf(service: Service): string | undefined {
  const moving = movingCount(service)
  if (moving === 0) return undefined
  return moving === 1
    ? '1 instance moves to another host'
    : `${moving} instances move to other hosts`
}

/** A failed instance that waits to be started again. */
function failureOf(failures: Service['failures'], target: number, nowMs: number) {
  return Object.entries(failures).find(
    ([, { version, until_ms }]) => version === target && until_ms > nowMs,
  )
}

/** Also while the instance tries again, so that the state does not flicker. */
function repeatedFailureOf(service: Service, nowMs: number) {
  const { failures, members, target, count: wanted } = service
  return Object.entries(failures).find(([key, { version, count, until_ms }]) => {
    const index = Number(key)
    if (version !== target || count < 2 || nowMs > until_ms + PROVEN_MS) return false
    if (index >= wanted && !isGlobal(service)) return false
    return !members.some((task) => task.index === index && isAvailable(service, task, nowMs))
  })
}

function explainFailure(failure: [string, Failures]): Reason {
  return because('INSTANCE_FAILED', failureText(failure), { index: Number(failure[0]) })
}

/** An instance that has not passed its init tasks or its health check. Perhaps it never will. */
function uncheckedOf(workload: ServiceWorkload): Reason | undefined {
  const service = workload.document
  const staying = service.members.filter(({ ending }) => ending !== true)
  const task =
    staying.find(({ waits_for }) => waits_for) ??
    staying.find((each) => each.state === 'running' && !isReady(service, each))
  if (task === undefined) return undefined
  const { index, waits_for, healthy } = task
  if (waits_for)
    return because('AWAITS_PART', `instance ${index} waits for ${waits_for}`, { index })
  // Checks also fail during a normal start.
  const how =
    healthy === false && task.healthy_ms !== undefined ? 'fails its' : 'has not passed its first'
  const message = `instance ${index} ${how} health check${checkText(workload.templateOf(task))}`
  return because(healthy === false ? 'UNHEALTHY' : 'AWAITS_HEALTH', message, { index })
}

function taskState(task: TaskRecord, isReady: boolean): WorkTask {
  const { index, version, task_id, agent_id, host, ports, state, launched_ms } = task
  return {
    index,
    version,
    task_id,
    agent_id,
    hostname: host,
    ports: { ...ports },
    state: task.ending === true ? 'ending' : isReady ? 'available' : state,
    launched: launched_ms / 1000,
    ...(task.running_ms !== undefined && { started: task.running_ms / 1000 }),
    ...(task.healthy_ms !== undefined && { healthy_since: task.healthy_ms / 1000 }),
    ...defined({ healthy: task.healthy, address: task.address }),
  }
}

export function instances(service: Service, nowMs: number): WorkTask[] {
  // A new leader repeats these kills only once it has reached the master.
  const ending = new Set(service.ending)
  return service.members
    .map((task) => (ending.has(task.task_id) ? { ...task, ending: true } : task))
    .sort((a, b) => a.index - b.index || a.launched_ms - b.launched_ms)
    .map((task) => taskState(task, isAvailable(service, task, nowMs)))
}

export function recentFailures({ failed_tasks = [] }: Service): ServiceFailure[] {
  return failed_tasks.map(endState)
}

export function completions(service: Service): ServiceCompletion[] {
  // Canaries complete before the other instances get their version.
  const all = new Map([...completedInstances(service), ...completedIn(service, service.target)])
  return [...succeeded(all).values()]
    .sort((a, b) => a.index - b.index)
    .map(({ generation: _, ...rest }) => endState(rest))
}

export function versionState(service: Service, version: Version): WorkVersion {
  const { number, created_ms, author, secret, images, entity_versions, outcome: end } = version
  const document = { ...documentOfVersion(service, version) }
  const outcome =
    end && defined({ state: end.state, ended: end.ended_ms / 1000, reason: end.reason })
  return defined({
    number,
    created: created_ms / 1000,
    document,
    images,
    author,
    secret,
    entity_versions,
    outcome,
  })
}

/** Undefined unless an instance waits for its data, or for a transfer. */
function explainStorage(
  state: DataState,
  { record, document: service }: ServiceWorkload,
): Reason | undefined {
  const { name, members, failures, homes = {} } = service
  const mounted = storageOf(name, templateToLaunch(service)).map(([each]) => each)
  const held = transferClaims(state).findLast(({ holder }) =>
    'storage' in holder ? mounted.includes(holder.storage) : holder.service === name,
  )
  const claimed = held ? explainClaim(held) : state.doubts?.explain(name)
  if (claimed !== undefined) return claimed
  for (const [key, { reason, missing_volume }] of Object.entries(failures)) {
    const index = Number(key)
    if (members.some((task) => task.index === index && task.state === 'running')) continue
    const home = homes[index]
    const own = home === undefined ? [] : [{ holder: { service: name, index }, binding: home }]
    const lost = [...own, ...state.colocations.dataIn(mounted)].find(({ binding }) =>
      missing_volume?.startsWith(binding.id),
    )
    if (lost !== undefined)
      return because(
        'DATA_LOST',
        `instance ${index} has lost its data on ${lost.binding.host}: ${reason}. Bring the directory back, ${lossAdvice(lost.holder)}`,
        { index, host: lost.binding.host },
      )
  }
  for (const data of state.plans.get(record)?.groups.flatMap(ownData) ?? []) {
    const reason = explainObstacle(state, data, 'its data')
    if (reason === undefined || !('index' in data.holder)) continue
    const { index } = data.holder
    return { ...reason, index, message: `instance ${index} ${reason.message}` }
  }
  return undefined
}

export function instancePorts({ roles, cx }: Core, service: Service): InstancePort[] {
  const role = rolesOfName(roles, service.name).main
  const addresses = new Map(service.members.map(({ task_id, address }) => [task_id, address]))
  return instances(service, cx.now()).flatMap((instance) => {
    const address = addresses.get(instance.task_id) ?? instance.hostname
    const declared = versionOf(service, instance.version)?.template.ports
    return Object.entries(instance.ports).map(([name, port]) => {
      const protocol = protocolOf(declared?.[name])
      return { service: service.name, role, instance, name, address, port, protocol }
    })
  })
}
