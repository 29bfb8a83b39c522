/**
 * Matches services and jobs with offers. After every event (an offer, a status, a call, a timer),
 * the affected services and jobs decide which tasks to start and which to end. A launch is written
 * to the records before it is sent.
 */
import type { Route } from '../../protocol/routes.ts'
import type { Offer, TaskStatus } from '../../protocol/v1/index.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { Driver } from '../../src/framework/index.ts'
import { noLists, type OpenLists } from '../../src/paging/index.ts'
import type { Context } from '../../src/runtime/index.ts'
import type { Template } from '../../src/workloads/spec.ts'
import type { Remembering, Removal, Removing } from './api/idempotency.ts'
import type { Exclusive } from './exclusive.ts'
import { Prospects } from './placement/feasibility.ts'
import type { Group } from './placement/groups.ts'
import type { Gathering } from './placement/launch.ts'
import { addressOf } from './services/hosts.ts'
import type { Surroundings } from './services/reconciler.ts'
import type { Home, Homes } from './services/storage.ts'
import type { Records } from './store.ts'
import { heard, type Member } from './task-records.ts'

/** A service or a job. */
export interface Work {
  /** Name of its variable in the state. */
  readonly record: string
  readonly document: Remembering & { readonly created_ms: number }
  /** Updates the document for the current time. Returns whether it changed. */
  settle(nowMs: number): boolean
  decide(surroundings: Surroundings): Todo
  ended(member: Member, status: TaskStatus, nowMs: number): void
  members(): Iterable<Member>
  /** Priority of its class; the highest goes first. */
  readonly rank: number
  templateOf(member: Member): Template
  /** Records where a task keeps its data. */
  housed?(member: Member, home: Home): void
  /** How long a task that gets no new requests may finish the current ones, ms. */
  drainMs?(member: Member): number
}

export interface Todo {
  readonly groups: readonly Group[]
  readonly kills: readonly Member[]
  readonly lookMs: number
}

export interface Desk {
  /** See looking.ts. */
  readonly look: (desk: Desk) => void
  readonly cx: Context
  readonly driver: Driver
  /** Subscribes the framework, unless it already has. */
  readonly begin: () => void
  readonly records: Records
  readonly exclusive: Exclusive
  readonly lists: OpenLists
  readonly work: Map<string, Work>
  /** Records whose services and jobs must decide again. */
  readonly touched: Set<string>
  /** What each of them decided last. */
  readonly todo: Map<string, Todo>
  /** By group, and then by host: why its next task does not fit there. */
  readonly objections: Map<string, ReadonlyMap<string, string>>
  readonly prospects: Prospects
  /** By task id. */
  readonly tasks: Map<string, { readonly work: Work; readonly member: Member }>
  /** The region of the master, if it has one. */
  region?: string | undefined
  /** Unanswered offers. */
  readonly offers: Map<string, Offer>
  /** The last offer of each agent, and when it came (monotonic). */
  readonly agents: Map<string, { readonly offer: Offer; readonly atMs: number }>
  /**
   * Agents whose tasks were ended to make room for a higher class. Until this monotonic time, lower
   * ones stay away.
   */
  readonly cleared: Map<string, { readonly rank: number; readonly untilMs: number }>
  /** When each group began to wait for its tasks (monotonic). */
  readonly waiting: Map<string, number>
  /** When maintenance or a drain begins, by agent id. */
  readonly maintenance: Map<string, number>
  readonly roles: Roles
  /** By role: whether the master was last asked for offers. */
  readonly asks: Map<string, boolean>
  /** As last published, by service. */
  readonly routes: Map<string, Route>
  /** Where removed services left their data, by service name. */
  readonly kept: Map<string, Homes>
  /** Oldest first. */
  removals: Removal[]
  /** Until this monotonic time, offers are only collected, so that there is a choice. */
  gatherMs: number
  /** Gangs that are collecting offers, by group name. */
  readonly gangs: Map<string, Gathering>
}

export interface Roles {
  readonly main: string
  /** Storage must be reserved, which the role * does not allow. */
  readonly storage: string
  /** Adds a role to the framework. */
  add(role: string): void
}

/** How long before maintenance an agent is vacated. */
export const LEAVE_MS = 3_600_000
/** When the agent's maintenance begins; Infinity if none is planned. */
export function maintenanceMs({ unavailability }: Pick<Offer, 'unavailability'>): number {
  return unavailability === undefined
    ? Number.POSITIVE_INFINITY
    : unavailability.start.nanoseconds / 1e6
}

export function newDesk(
  given: Pick<Desk, 'cx' | 'driver' | 'records' | 'exclusive' | 'look' | 'roles' | 'begin'>,
): Desk {
  return {
    ...given,
    lists: noLists(),
    work: new Map(),
    touched: new Set(),
    todo: new Map(),
    objections: new Map(),
    prospects: new Prospects(),
    tasks: new Map(),
    offers: new Map(),
    agents: new Map(),
    cleared: new Map(),
    waiting: new Map(),
    maintenance: new Map(),
    asks: new Map(),
    routes: new Map(),
    kept: new Map(),
    removals: [],
    gatherMs: 0,
    gangs: new Map(),
  }
}

/** Adds or replaces a service or job. */
export function enter(desk: Desk, work: Work): void {
  desk.begin()
  desk.work.set(work.record, work)
  desk.touched.add(work.record)
  for (const member of work.members()) {
    desk.tasks.set(member.task_id, { work, member })
    if (member.leaving) desk.maintenance.set(member.agent_id, 0)
  }
}

/** Removes a service or job, and kills its tasks. */
export function leave(desk: Desk, work: Work, { noted, done }: Removing): void {
  const { record } = work
  desk.work.delete(record)
  desk.touched.delete(record)
  desk.todo.delete(record)
  const end = () => {
    // Only now: until the removal is written, the next scheduler would go on with the service.
    for (const member of work.members()) {
      desk.tasks.delete(member.task_id)
      desk.driver.kill(member.task_id, { agentId: member.agent_id })
    }
    done()
  }
  noted(() => {
    // A new one with the same name has already overwritten the record.
    if (desk.work.has(record)) desk.records.whenWritten(record, end)
    else desk.records.remove(record, end)
  })
}

/** Writes a changed document, and has it decide again. */
export function changed(desk: Desk, work: Work, then: () => void = () => {}): void {
  // It has been removed. Writing it would bring it back.
  if (desk.work.get(work.record) !== work) {
    then()
    return
  }
  desk.touched.add(work.record)
  desk.records.put(work.record, work.document, then)
  lookSoon(desk)
}

/** Calls `then` when all pending changes are written. */
export function written(desk: Desk, works: readonly Work[], then: () => void): void {
  let left = works.length + 1
  const one = () => {
    if (--left === 0) then()
  }
  for (const { record } of works) desk.records.whenWritten(record, one)
  one()
}

/** Events of the same turn share one look. */
export function lookSoon(desk: Desk): void {
  desk.cx.after('look', 0, () => desk.look(desk))
}

/** Resolves when the consequences are written, so that the status can be acknowledged. */
export function updated(desk: Desk, status: TaskStatus): Promise<void> | undefined {
  const taskId = status.task_id.value
  const known = desk.tasks.get(taskId)
  const nowMs = desk.cx.now()
  // TASK_UNKNOWN: the master no longer knows the agent.
  const isOver = isTerminal(status.state) || status.state === 'TASK_UNKNOWN'
  if (known === undefined) {
    // Its service was removed while the agent was unreachable.
    if (!isOver) desk.driver.kill(taskId)
    return undefined
  }
  const { work, member } = known
  const address = status.container_status?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address
  const isPlaced = !member.mapped && address !== undefined && address !== member.address
  if (isPlaced) member.address = address
  if (!isOver) {
    if (member.mapped && member.address === undefined) {
      // Until then, the host name is used.
      addressOf(desk.cx, member.agent_id, (ip) => {
        member.address = ip
        changed(desk, work)
      })
    }
    if (heard(member, status, nowMs) || isPlaced) {
      if (member.leaving) desk.maintenance.set(member.agent_id, nowMs)
      changed(desk, work)
    }
    return undefined
  }
  desk.tasks.delete(taskId)
  work.ended(member, status, nowMs)
  return new Promise((resolve) => changed(desk, work, resolve))
}
