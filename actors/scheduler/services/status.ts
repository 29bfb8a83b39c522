/** Describes services to operators. */
import type { ServiceState, WorkTask } from '../../../protocol/work.ts'
import { objectionsTo } from '../placement/failures.ts'
import type { Desk } from '../state.ts'
import type { Member } from '../task-records.ts'
import { areTried, isAvailable, isReady, type Service } from './reconciler.ts'
import { availableCount, checkText, type ServiceWork, servicePrefix } from './workload.ts'

export function serviceState(desk: Desk, work: ServiceWork): ServiceState {
  const nowMs = desk.cx.now()
  const service = work.document
  const { name, owner, document, count, members, target, outcome } = service
  const reason = reasonOf(desk, work)
  const [failing] = failureOf(service.failures, target, nowMs) ?? []
  return {
    name,
    ...(owner !== undefined && { owner }),
    ...(document.description !== undefined && { description: document.description }),
    count,
    running: members.filter(({ state }) => state === 'running').length,
    available: availableCount(service, nowMs),
    version: target,
    state: stateOf(service, nowMs),
    ...(reason !== undefined && { reason }),
    ...(failing !== undefined && { failing: Number(failing) }),
    ...(outcome !== undefined && {
      outcome: { version: outcome.version, ended: outcome.ended_ms / 1000, reason: outcome.reason },
    }),
  }
}

function stateOf(service: Service, nowMs: number): ServiceState['state'] {
  const { update, count, members } = service
  if (count === 0 && members.length === 0) return 'stopped'
  if (update?.paused !== undefined) return 'paused'
  if (update?.reverts) return 'reverting'
  if (update !== undefined) return areTried(service, update) ? 'canary' : 'updating'
  return availableCount(service, nowMs) >= count ? 'running' : 'starting'
}

/** Why the service is not running as it should. The most direct cause wins. */
function reasonOf(desk: Desk, work: ServiceWork): string | undefined {
  const { name, failures, target, update } = work.document
  if (update?.paused !== undefined) return update.paused
  const wanted = desk.todo.get(work.record)?.groups.some(({ wants }) => wants.length > 0)
  const awaited = work
    .awaited()
    .map((each) => (desk.work.has(servicePrefix + each) ? each : `${each}, which does not exist`))
  if (awaited.length > 0) return `waits for ${awaited.join(', ')}`
  const failure = failureOf(failures, target, desk.cx.now())
  if (failure !== undefined) {
    const [index, { count, reason }] = failure
    return `instance ${index} failed ${count === 1 ? 'once' : `${count} times`}: ${reason}`
  }
  if (!wanted) return uncheckedOf(work)
  return objectionsTo(desk, name) ?? 'waits for an offer'
}

/** A failed instance that waits to be started again. */
function failureOf(failures: Service['failures'], target: number, nowMs: number) {
  return Object.entries(failures).find(
    ([, { version, until_ms }]) => version === target && until_ms > nowMs,
  )
}

/** A running instance that has not passed its health check. Perhaps it never will. */
function uncheckedOf(work: ServiceWork): string | undefined {
  const service = work.document
  const unready = service.members.find(
    (member) => member.state === 'running' && member.ending !== true && !isReady(service, member),
  )
  if (unready === undefined) return undefined
  const check = checkText(work.templateOf(unready))
  const how = unready.healthy === false ? 'fails its' : 'has not passed its first'
  return `instance ${unready.index} ${how} health check${check}`
}

export function taskState(member: Member, isReady: boolean): WorkTask {
  const { index, version, task_id, agent_id, host, ports, state, launched_ms } = member
  return {
    index,
    version,
    task_id,
    agent_id,
    hostname: host,
    ports: { ...ports },
    state: member.ending === true ? 'ending' : isReady ? 'available' : state,
    launched: launched_ms / 1000,
  }
}

export function instances(service: Service, nowMs: number): WorkTask[] {
  return [...service.members]
    .sort((a, b) => a.index - b.index || a.launched_ms - b.launched_ms)
    .map((member) => taskState(member, isAvailable(service, member, nowMs)))
}
