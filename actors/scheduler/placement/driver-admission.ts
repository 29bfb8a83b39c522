/**
 * Keeps drivers from taking the room that their executors need. A *driver* is a task whose document
 * has `headroom`, such as a Spark driver. It ends only after its *executors*, the tasks that it
 * starts itself, have run. `headroom` gives their size and count. Other tasks of jobs end by
 * themselves, so only services and drivers count as *lasting* here.
 *
 * Example: the only agent has 8 cpus, and each driver has 1 cpu and needs one executor of 2. Eight
 * drivers would fit, and then all would wait for ever. Two are admitted, which need 6 cpus with
 * their executors. A third would need 9, and waits.
 *
 * A driver starts only where the following still fits beside the lasting tasks:
 * - the executors of all drivers of its top-level role at the same time, within that role's quota;
 * - one executor of any driver of another role. Leaving more would let a role keep others out by
 *   asking for much, and between roles the allocator decides.
 *
 * So the driver that started last can always finish, and then the driver before it.
 *
 * The sizes of agents and quotas come from the survey. `state.driver` is something else: the
 * scheduler's connection to the master.
 */

import type { Resource } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import {
  type Amounts,
  addAmounts,
  amountsIn,
  atLeastNothing,
  noAmounts,
  type SomeAmounts,
  toAmounts,
  totalOf,
} from '../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import {
  holds,
  placesBeside,
  type Space,
  type TaskSet,
} from '../../../src/workloads/fit/packing.ts'
import type { Headroom } from '../../../src/workloads/headroom.ts'
import type { Place, Template } from '../../../src/workloads/spec.ts'
import { takesSharedRoom } from '../core/books.ts'
import { nextTemplateOf } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { rolesOfName, topRoleOf } from '../core/roles.ts'
import { scheduleEvaluation, VACATE_MS } from '../core/state.ts'
import { type ClusterSurvey, FRESH_MS, idOf } from '../core/survey.ts'
import { leastOf, UNLIMITED } from './queue/account.ts'
import { Shares } from './queue/shares.ts'
import type { PlacementState } from './state.ts'
import { parentTaskOf, usableBy, wholeAgent } from './survey.ts'
import type { Waiter } from './waiter.ts'

/** A survey of up to 100 agents costs little, so it is repeated every 2 s while a driver waits. */
const SMALL = { agents: 100, freshMs: 2000 }

/** A running instance of a service, or a running driver. */
interface LastingTask {
  readonly role: string
  readonly agentId: string
  readonly size: Amounts
}

interface Driver extends Omit<LastingTask, 'agentId'> {
  readonly headroom: Headroom
  readonly place: Place
}

interface DriverVerdict {
  /** Whether the driver may start on an agent. */
  readonly allows: (agentId: string) => boolean
  /**
   * Why the driver may start nowhere:
   * - `size`: the driver itself fits on no agent;
   * - `services`: not even one executor would fit beside the services, so the end of other drivers
   *   would not help;
   * - `drivers`: other drivers must end first.
   */
  readonly obstacle?: 'size' | 'services' | 'drivers'
}

type Shape = Template & { readonly headroom?: Headroom | undefined; readonly place?: Place }

/** The size and count of the task's executors. Undefined if the task is not a driver. */
export function executorsOf(template: Shape): Headroom | undefined {
  return template.headroom
}

function driverOf({ group, role }: Waiter): Driver | undefined {
  const template = nextTemplateOf(group)
  const headroom = executorsOf(template)
  return headroom && { role, size: toAmounts(template), headroom, place: group.place }
}

/**
 * Returns the waiters without the drivers that may not start now, and notes the reason in each
 * driver's `wait.lack`.
 */
export function admitDrivers(state: PlacementState, waiters: readonly Waiter[]): readonly Waiter[] {
  const { cx, surveyor } = state
  const drivers = waiters.filter((each) => driverOf(each) !== undefined)
  surveyor.readsFrameworks = drivers.length > 0
  if (drivers.length === 0) return waiters
  // Each new driver waits for a fresh survey, because somebody may have set a quota or added an
  // agent just before.
  for (const { wait } of drivers.filter((each) => each.wait.isSurveyed === undefined)) {
    wait.isSurveyed = false
    surveyor.read({ notBeforeMs: cx.monotonic() }, () => {
      wait.isSurveyed = true
    })
  }
  // No event announces new agents, quotas or frameworks, so the scheduler polls while a driver
  // waits.
  const freshMs = (surveyor.last?.agents.length ?? 0) <= SMALL.agents ? SMALL.freshMs : FRESH_MS
  surveyor.keepFresh(freshMs)
  cx.after('headroom', freshMs, () => scheduleEvaluation(state))

  const admission = new DriverAdmission(state)
  const barred = new Set<Waiter>()
  /**
   * The roles in which a driver waits for other drivers to end. Later drivers of such a role wait
   * too, or a stream of small drivers could pass a large one for ever.
   */
  const queued = new Set<string>()
  for (const waiter of new Shares(state).sort(drivers)) {
    const { role, wait } = waiter
    const verdict = wait.isSurveyed ? admission.verdictOn(waiter) : undefined
    const obstacle = verdict && (verdict.obstacle ?? (queued.has(role) ? 'queue' : undefined))
    if (obstacle === 'drivers') queued.add(role)
    if (verdict === undefined || obstacle !== undefined) barred.add(waiter)
    wait.lack = obstacle && explainVerdict(obstacle, driverOf(waiter) as Driver)
  }
  return waiters.filter((each) => !barred.has(each))
}

function explainVerdict(
  obstacle: NonNullable<DriverVerdict['obstacle']> | 'queue',
  { headroom, size: own }: Driver,
): Reason {
  const message = {
    size: `fits nowhere: no agent that it may use has ${textOf(own)}`,
    services: `would leave no room for an executor (${textOf(headroom)}) in what the agents, the services and its quota allow`,
    drivers: 'waits for another driver to end, or it would take the room that executors need',
    queue: 'waits behind an earlier driver',
  }[obstacle]
  return because(obstacle === 'size' ? 'FITS_NOWHERE' : 'AWAITS_HEADROOM', message)
}

function textOf({ cpus, mem, gpus = 0 }: SomeAmounts): string {
  return `${cpus} ${cpus === 1 ? 'cpu' : 'cpus'}, ${mem} MB${gpus > 0 ? `, ${gpus} gpus` : ''}`
}

/** Judges waiting drivers against the services and drivers that run at one moment. */
export class DriverAdmission {
  readonly #state: PlacementState
  readonly #services: LastingTask[] = []
  readonly #drivers: Array<Driver & LastingTask> = []
  /** The verdicts so far, by kind of driver (`kindOf`). */
  readonly #verdicts = new Map<string, DriverVerdict>()
  /** The ids of the agents that a driver may use, by its `place` rules as JSON. */
  readonly #agents = new Map<string, ReadonlySet<string>>()

  constructor(state: PlacementState) {
    this.#state = state
    for (const { workload, task } of state.tasks.values()) {
      if (task.ending === true || task.state === 'unreachable' || task.borrowed) continue
      const template: Shape = workload.templateOf(task)
      const { headroom, place } = template
      if (headroom === undefined && !workload.isLasting) continue
      const lasting = {
        role: rolesOfName(state.roles, workload.document.name).main,
        // An instance with its own storage runs on resources that Mesos has reserved, which the
        // agents' free room already leaves out. So the instance gets no agent here, and counts only
        // in the quota.
        agentId: takesSharedRoom(task, template) ? task.agent_id : '',
        size: toAmounts(template),
      }
      if (headroom && place) this.#drivers.push({ ...lasting, headroom, place })
      else this.#services.push(lasting)
    }
  }

  /** Call this when a driver has been placed, so that the verdicts on further drivers count it. */
  add(waiter: Waiter, agentId: string): void {
    this.#drivers.push({ ...(driverOf(waiter) as Driver), agentId })
    this.#verdicts.clear()
  }

  /**
   * Where the waiter's driver may start. Undefined if the waiter is not a driver, or if there is no
   * survey yet.
   */
  verdictOn(waiter: Waiter): DriverVerdict | undefined {
    const driver = driverOf(waiter)
    const survey = this.#state.surveyor.last
    if (driver === undefined || survey === undefined) return undefined
    return this.#verdicts.getOrInsertComputed(kindOf(driver), () => this.#judge(driver, survey))
  }

  #judge(driver: Driver, survey: ClusterSurvey): DriverVerdict {
    const { role } = driver
    const { isPreempting } = this.#state.master
    const isOwn = (each: Pick<LastingTask, 'role'>) => topRoleOf(each.role) === topRoleOf(role)
    const task = this.#taskOf(driver, survey)
    const nowhere = () => false
    if (!holds({ ...spaceOf(survey, role, []), limit: UNLIMITED }, [task]))
      return { allows: nowhere, obstacle: 'size' }
    // A master that preempts may end the services of other roles for this driver, so those services
    // do not count. That is safe only for the first driver, which cannot block another.
    const mayPreempt = isPreempting && this.#drivers.length === 0
    const services = mayPreempt ? this.#services.filter(isOwn) : this.#services
    const alone = spaceOf(survey, role, services)
    const own = this.#executorSetOf(driver, alone, survey)
    if (own.count === 0) return { allows: nowhere, obstacle: 'services' }

    const space = spaceOf(survey, role, [...services, ...this.#drivers])
    const kinds = [...Map.groupBy(this.#drivers, kindOf).values()].map((all) => {
      const first = all[0] as Driver
      return {
        ...first,
        number: all.length,
        executorSet: this.#executorSetOf(first, alone, survey),
      }
    })
    // Three running drivers of this top-level role with 4 executors each need room for 12.
    const together = kinds
      .filter(isOwn)
      .map(({ executorSet, number }) => ({ ...executorSet, count: executorSet.count * number }))
    // Nothing tells whether other frameworks' tasks will end, so their use keeps out only further
    // drivers, and never the first. A master that preempts takes a role's share back from them, so
    // then the first driver of each top-level role is exempt.
    const isFurther = (isPreempting ? together : kinds).length > 0
    const left = this.#leftByOthers(isFurther ? survey : { ...survey, frameworks: [] }, role, space)
    const limit = kinds.length > 0 ? leastOf(space.limit, left) : space.limit
    const open = { ...space, limit: UNLIMITED }
    // Another role's executor that does not fit even now is not this driver's fault, and is
    // ignored.
    const tests = [
      placesBeside({ ...space, limit }, task, [own, ...together]),
      ...kinds
        .filter((each) => !isOwn(each))
        .map(({ executorSet }) => [{ ...executorSet, count: Math.min(executorSet.count, 1) }])
        .filter((one) => holds(open, one))
        .map((one) => placesBeside(open, task, one)),
    ]
    const allows = (agentId: string) => tests.every((test) => test(agentId))
    return [...task.agents].some(allows) ? { allows } : { allows, obstacle: 'drivers' }
  }

  /**
   * The executors for which room must be left. These are all executors of the driver, if they fit
   * beside the driver and the services (`alone`). Otherwise one executor, or else none. A driver
   * that wants 10 where only 6 can ever run gets room for 1.
   */
  #executorSetOf(driver: Driver, alone: Space, survey: ClusterSurvey): TaskSet {
    const task = this.#taskOf(driver, survey)
    const executors = { ...task, size: toAmounts(driver.headroom) }
    const fits = (count: number) =>
      [...task.agents].some(placesBeside(alone, task, [{ ...executors, count }]))
    return { ...executors, count: [driver.headroom.count, 1].find(fits) ?? 0 }
  }

  /**
   * The driver's own task, with the agents that satisfy its rules and are not within an hour of
   * their maintenance.
   */
  #taskOf({ size, place }: Driver, survey: ClusterSurvey): TaskSet {
    const { cx, master, maintenance } = this.#state
    const agents = this.#agents.getOrInsertComputed(JSON.stringify(place), () => {
      const constraints = new Constraints(place, master.region)
      const counts = new SpreadCounts([])
      const ids = survey.agents
        .filter((agent) => constraints.broken(wholeAgent(agent, '*'), counts) === undefined)
        .map(idOf)
      return new Set(ids.filter((id) => (maintenance.get(id) ?? Infinity) - cx.now() > VACATE_MS))
    })
    return { size, count: 1, agents }
  }

  /**
   * The total free room of the space, less what other frameworks use, and less the unused
   * guarantees of other roles. The frameworks of running drivers are not subtracted, because their
   * executors are counted already.
   *
   * Example: 16 cpus are free of lasting tasks. Another framework uses 4 in the role `lab`, whose
   * guarantee is 6. That leaves 16 - 4 - 2 = 10.
   */
  #leftByOthers(
    { frameworks = [], guarantees }: ClusterSurvey,
    role: string,
    { free }: Space,
  ): Amounts {
    const { driver, tasks } = this.#state
    const taken = new Map<string, Amounts>()
    const left = totalOf(free.values())
    const note = (user: string, size: Amounts) =>
      addAmounts(taken.getOrInsertComputed(topRoleOf(user), noAmounts), size)
    for (const { framework_info: info, allocated_resources } of frameworks) {
      const parent = tasks.get(parentTaskOf(info) ?? '')
      const hasExecutors = parent && executorsOf(parent.workload.templateOf(parent.task))
      if (hasExecutors || info.id?.value === driver.frameworkId) continue
      for (const resource of usableBy(role, allocated_resources)) {
        addAmounts(left, amountsIn([resource]), -1)
        note(resource.allocation_info?.role ?? '', amountsIn([resource]))
      }
    }
    for (const each of [...this.#services, ...this.#drivers]) note(each.role, each.size)
    for (const [other, guarantee] of guarantees) {
      const unused = addAmounts(toAmounts(guarantee), taken.get(other) ?? {}, -1)
      if (other !== topRoleOf(role)) addAmounts(left, atLeastNothing(unused), -1)
    }
    return left
  }
}

/**
 * What the lasting tasks leave to a role: the free room on each agent, and the rest of the role's
 * limit.
 */
function spaceOf(
  { agents, limits }: ClusterSurvey,
  role: string,
  lasting: readonly LastingTask[],
): Space {
  const byAgent = Map.groupBy(lasting, ({ agentId }) => agentId)
  const isForeign = (resource: Resource) => usableBy(role, [resource]).length === 0
  const free = new Map(
    agents.map((agent) => {
      const id = idOf(agent)
      const rest = amountsIn(usableBy(role, agent.total_resources))
      for (const [other, all] of Map.groupBy(byAgent.get(id) ?? [], (each) => each.role)) {
        // Tasks of another role first use the resources that Mesos has reserved for their role. If
        // they use 5 cpus and 4 are reserved, they take 1 cpu from this role.
        const reserved = amountsIn(usableBy(other, agent.total_resources).filter(isForeign))
        const used = totalOf(all.map(({ size }) => size))
        addAmounts(rest, atLeastNothing(addAmounts(used, reserved, -1)), -1)
      }
      return [id, atLeastNothing(rest)] as const
    }),
  )
  const top = topRoleOf(role)
  const limit = leastOf(UNLIMITED, limits.get(top) ?? {})
  for (const each of lasting) if (topRoleOf(each.role) === top) addAmounts(limit, each.size, -1)
  return { free, limit }
}

function kindOf({ role, size, headroom, place }: Driver): string {
  return JSON.stringify([role, size, headroom, place])
}
