/**
 * P1-P6: the promises of preemption. They are checked against the master's books as they were when
 * the allocator asked for them, with arithmetic of their own.
 */
import { holdsResources, sharesOf, taskShares } from '../../actors/master/books/shares.ts'
import type { MasterState } from '../../actors/master/books/state.ts'
import type { RequestResources, Share } from '../../protocol/allocator/index.ts'
import type { ListOccupants } from '../../protocol/allocator/listing.ts'
import type { Preempt } from '../../protocol/allocator/preemption.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import type { Request, Resource } from '../../protocol/v1/index.ts'
import type { Cluster } from './cluster.ts'
import { Violation } from './history.ts'
import type { SimulatedHost } from './host.ts'
import type { Watcher } from './message-log.ts'
import { isFree, sumOf } from './offer-rules.ts'
import { leaderOf, stateOf } from './views.ts'

/** What a task or an executor uses. */
export interface Use extends Omit<Share, 'framework_id'> {
  /** Undefined for an executor. */
  readonly taskId?: string
  readonly executorId?: string | undefined
  /** It is being killed: by a preemption, or for another reason. */
  readonly ending?: 'preempted' | 'otherwise' | undefined
}

export interface Books {
  /** By agent. */
  readonly totals: ReadonlyMap<string, readonly Resource[]>
  readonly uses: readonly Use[]
  /** In cpus, by top-level role. */
  readonly guarantees: ReadonlyMap<string, number>
  readonly limits: ReadonlyMap<string, number>
  readonly weights: ReadonlyMap<string, number>
  /** By role: the requests of its frameworks that take offers. */
  readonly requests: ReadonlyMap<string, readonly Request[]>
}

/** Tasks and executors that are killed together, each for a role. */
export type Kills = ReadonlyMap<Use, string>

/** P1-P4. */
export function checkKills(books: Books, kills: Kills, mode: string): void {
  const before = books.uses.filter(({ ending }) => ending !== 'preempted')
  const after = before.filter((use) => !kills.has(use))
  for (const [use, waiter] of kills) {
    const { role, resources, agent_id } = use
    const what = `${use.taskId ?? use.executorId} of ${role}, killed for ${waiter},`
    const top = topOf(role)
    const isCharged = cpusOf(resources.filter(isFree)) > 0
    if (isCharged && consumed(books, after, top) < (books.guarantees.get(top) ?? 0))
      throw new Violation('P1', `${what} takes its role below its guarantee`)
    const lasting = books.uses.filter(({ ending }) => ending === undefined)
    const guarantee = books.guarantees.get(topOf(waiter)) ?? 0
    if (consumed(books, lasting, topOf(waiter)) >= guarantee) {
      if (mode !== 'shares') throw new Violation('P1', `${what} serves no guarantee`)
      if (shareOf(books, after, role) < fairShareOf(books, role) - 1e-6)
        throw new Violation('P2', `${what} takes its role below its fair share`)
    }
    if (hasVolume(use)) throw new Violation('P3', `${what} has a persistent volume`)
    const staying = lasting.filter((each) => !kills.has(each))
    const isServed = ({ resources: wanted = [], together, count = 1 }: Request) => {
      const tasks = together ? count : 1
      const places = (agent: string) => placesOn(books, staying, agent, waiter, wanted)
      const all = [...books.totals.keys()].reduce((sum, agent) => sum + places(agent), 0)
      const total = consumed(books, staying, topOf(waiter)) + tasks * cpusOf(wanted)
      const limit = books.limits.get(topOf(waiter)) ?? Number.POSITIVE_INFINITY
      return places(agent_id) > 0 && all >= tasks && total <= limit
    }
    if (!books.requests.get(waiter)?.some(isServed))
      throw new Violation('P4', `${what} makes no room for any requested task`)
  }
}

/**
 * No role that is owed one more task could get it from the tasks of one other role on one agent.
 * @param waiters roles without subroles that use all that they request, and the size of their tasks
 */
export function checkSettled(
  books: Books,
  waiters: ReadonlyArray<readonly [role: string, task: readonly Resource[]]>,
  mode: string,
): void {
  const { uses, guarantees, limits } = books
  for (const [waiter, resources] of waiters) {
    const total = consumed(books, uses, waiter) + cpusOf(resources)
    const grown = [...uses, { role: waiter, agent_id: '', resources: [...resources] }]
    const isGuaranteed = total <= (guarantees.get(waiter) ?? 0)
    const isFair = mode === 'shares' && fairShareOf(books, waiter) > shareOf(books, grown, waiter)
    if (total > (limits.get(waiter) ?? total) || !(isGuaranteed || isFair)) continue
    let staying = uses
    for (const use of uses.toSorted((a, b) => (a.agent_id < b.agent_id ? -1 : 1))) {
      const { role, agent_id, executorId } = use
      if (role === waiter || executorId !== undefined || hasVolume(use)) continue
      const others = uses.filter((each) => each.agent_id !== agent_id || staying.includes(each))
      const after = others.filter((each) => each !== use)
      const keepsShare = [role, topOf(role)].every(
        (each) => shareOf(books, after, each) >= fairShareOf(books, each),
      )
      const keepsGuarantee =
        consumed(books, after, topOf(role)) >= (guarantees.get(topOf(role)) ?? 0)
      if (!keepsGuarantee || !(isGuaranteed || keepsShare)) continue
      staying = after
      // Free resources may be held back for guarantees, so the victims must be enough by themselves.
      const freed = cpusOf(
        uses.filter((each) => !after.includes(each)).flatMap((each) => each.resources),
      )
      if (freed >= cpusOf(resources) && placesOn(books, staying, agent_id, waiter, resources) > 0)
        throw new Violation(
          'L room is made',
          `${waiter} waits, and ${role} could give way on ${agent_id}`,
        )
    }
  }
}

function hasVolume({ resources }: Use): boolean {
  return resources.some(({ disk }) => disk?.persistence !== undefined)
}

function topOf(role: string): string {
  return role.split('/')[0]!
}

function isWithin(role: string, ancestor: string): boolean {
  return role === ancestor || role.startsWith(`${ancestor}/`)
}

function cpusOf(resources: readonly Resource[]): number {
  return (sumOf(resources).get('cpus') ?? 0) / 1000
}

function resourcesIn(uses: readonly Use[], role: string): Resource[] {
  return uses.filter((use) => isWithin(use.role, role)).flatMap(({ resources }) => resources)
}

/** The cpus that count towards the quota of a role. */
function consumed({ totals }: Books, uses: readonly Use[], top: string): number {
  const reserved = [...totals.values()]
    .flat()
    .filter(({ reservations }) => isWithin(reservations?.at(-1)?.role ?? '', top))
  return cpusOf([...reserved, ...resourcesIn(uses, top).filter(isFree)])
}

function shareOf({ totals }: Books, uses: readonly Use[], role: string): number {
  const all = sumOf([...totals.values()].flat())
  return Math.max(0, ...[...sumOf(resourcesIn(uses, role))].map(([name, n]) => n / all.get(name)!))
}

/** Among the roles that use or request resources. */
function fairShareOf({ uses, requests, weights }: Books, role: string): number {
  const active = [...uses.map((use) => use.role), ...requests.keys()]
  const parts = role.split('/')
  return parts.reduce((share, _, depth) => {
    const pathOf = (each: string) => each.split('/', depth + 1).join('/')
    const parent = parts.slice(0, depth).join('/')
    const siblings = new Set(active.filter((each) => !depth || isWithin(each, parent)).map(pathOf))
    const sum = [...siblings].reduce((all, each) => all + (weights.get(each) ?? 1), 0)
    return (share * (weights.get(pathOf(role)) ?? 1)) / sum
  }, 1)
}

/** How many tasks of the role fit on the agent beside these uses. */
function placesOn(
  { totals }: Books,
  uses: readonly Use[],
  agent: string,
  role: string,
  wanted: readonly Resource[],
): number {
  const isUsable = (each: Resource) =>
    isFree(each) || isWithin(role, each.reservations!.at(-1)!.role!)
  const total = sumOf(totals.get(agent)!.filter(isUsable))
  const there = uses.filter(({ agent_id }) => agent_id === agent)
  const used = sumOf(there.flatMap(({ resources }) => resources).filter(isUsable))
  const free = (name: string) => Math.max(0, (total.get(name) ?? 0) - (used.get(name) ?? 0))
  return Math.min(...[...sumOf(wanted)].map(([name, n]) => Math.floor(free(name) / n)))
}

/** P6: while nothing else changes, resources do not go back and forth between two roles. */
export class Exchanges {
  /** By pair of roles: who got resources last, and how often that has changed. */
  readonly #pairs = new Map<string, { winner: string; turns: number }>()

  /** Something other than a preemption has changed what roles use or are owed. */
  disturbed(): void {
    this.#pairs.clear()
  }

  killed(victim: string, winner: string): void {
    const key = [victim, winner].sort().join(' and ')
    const last = this.#pairs.get(key) ?? { winner, turns: 0 }
    const turns = last.turns + Number(last.winner !== winner)
    if (turns >= 2) throw new Violation('P6', `${key} take resources from each other in turn`)
    this.#pairs.set(key, { winner, turns })
  }
}

type Victim = Payload<typeof Preempt>['victims'][number]

/** What is known of one leadership. */
interface Reign {
  books: Books | undefined
  /** By framework. */
  readonly requests: Map<string, readonly Request[]>
  /** When each present victim was first announced, by the clock of the host. */
  announced: Map<string, number>
  /** The tasks and executors that were in use at the last look, and not preempted. */
  lasting: ReadonlySet<string>
  readonly exchanges: Exchanges
}

export function preemptionWatchers(cluster: Cluster): Array<[string, Watcher]> {
  const { plan, mark } = cluster
  const { preemption } = plan
  if (preemption === undefined) return []
  const reigns = new WeakMap<MasterState, Reign>()
  const on =
    (
      watch: (
        reign: Reign,
        master: MasterState,
        host: SimulatedHost,
        body: unknown,
      ) => ReturnType<Watcher>,
    ): Watcher =>
    (host, { body }) => {
      const master = stateOf<MasterState>(host, 'master')
      if (master === undefined) return undefined
      const reign = reigns.get(master) ?? newReign()
      reigns.set(master, reign)
      return watch(reign, master, host, body)
    }
  if (preemption.settledMs !== undefined) {
    cluster.clock.setTimeout(() => {
      const master = leaderOf(cluster)?.master
      const asked = master && reigns.get(master)?.requests
      if (master === undefined || asked === undefined) return
      const waiters = cluster.frameworks.flatMap(({ framework: { id, plan: own } }) => {
        const isExact = own.habit === 'waiting' && !own.role.includes('/')
        const isWaiting = master.frameworks.get(id)?.suppressedRoles.length === 0
        const task = asked.get(id)?.[0]?.resources
        return isExact && isWaiting && task ? [[own.role, task] as const] : []
      })
      try {
        checkSettled(booksOf(master, asked), waiters, preemption.mode)
        mark('shares have settled')
      } catch (error) {
        cluster.trouble ??= error as Error
      }
    }, preemption.settledMs)
  }
  const changes = ['UPDATE_QUOTA', 'UPDATE_WEIGHTS', 'ADD_AGENTS', 'REMOVE_AGENT', 'UPDATE_AGENT']
  return [
    ...changes.map((type): [string, Watcher] => [
      type,
      on(({ exchanges }) => exchanges.disturbed()),
    ]),
    [
      'REQUEST_RESOURCES',
      on(({ requests }, _master, _host, body) => {
        const given = body as Payload<typeof RequestResources>
        if (!given.dry_run) requests.set(given.framework_id, given.requests)
      }),
    ],
    [
      'LIST_OCCUPANTS',
      on((reign, master, _host, body) =>
        (body as Payload<typeof ListOccupants>).as === 'UNITS'
          ? () => look(reign, master)
          : undefined,
      ),
    ],
    [
      'PREEMPT',
      on((reign, _master, { clock }, body) => {
        const { victims } = body as Payload<typeof Preempt>
        const nowMs = clock.monotonic()
        const keyOf = (victim: Victim) =>
          `${victim.agent_id} ${victim.executor_id ?? victim.task_ids}`
        const kills = new Map<Use, string>()
        for (const victim of victims.filter(({ kill }) => kill)) {
          const sinceMs = reign.announced.get(keyOf(victim))
          if (sinceMs === undefined || nowMs - sinceMs < preemption.graceMs - 1)
            throw new Violation(
              'P5',
              `${keyOf(victim)} is killed before its grace period has ended`,
            )
          for (const use of reign.books!.uses)
            if (isOf(use, victim)) kills.set(use, victim.for_role)
          mark(
            victim.executor_id === undefined ? 'a task is preempted' : 'an executor is preempted',
          )
        }
        reign.announced = new Map(
          victims.map(keyOf).map((key) => [key, reign.announced.get(key) ?? nowMs]),
        )
        if (kills.size > 0) checkKills(reign.books!, kills, preemption.mode)
        for (const [use, winner] of kills) reign.exchanges.killed(use.role, winner)
        const killed = new Set([...kills.keys()].map(nameOf))
        reign.lasting = new Set([...reign.lasting].filter((name) => !killed.has(name)))
      }),
    ],
  ]
}

function newReign(): Reign {
  const empty = { books: undefined, requests: new Map(), announced: new Map() }
  return { ...empty, lasting: new Set(), exchanges: new Exchanges() }
}

function isOf(use: Use, { agent_id, executor_id, task_ids }: Victim): boolean {
  if (use.agent_id !== agent_id) return false
  return use.taskId === undefined ? use.executorId === executor_id : task_ids.includes(use.taskId)
}

function nameOf({ agent_id, taskId, executorId }: Use): string {
  return `${agent_id} ${taskId ?? executorId}`
}

function look(reign: Reign, master: MasterState): void {
  reign.books = booksOf(master, reign.requests)
  const lasting = new Set(reign.books.uses.filter(({ ending }) => !ending).map(nameOf))
  if ([...reign.lasting].some((name) => !lasting.has(name))) reign.exchanges.disturbed()
  reign.lasting = lasting
}

function booksOf(master: MasterState, asked: Reign['requests']): Books {
  const uses: Use[] = []
  for (const agent of master.agents.values()) {
    const live = [...agent.tasks].filter(holdsResources)
    const endingOf = (task: (typeof live)[number]): Use['ending'] => {
      const order = master.kills.get(task)
      if (order?.preempted_for !== undefined) return 'preempted'
      return order !== undefined || task.state === 'TASK_KILLING' ? 'otherwise' : undefined
    }
    for (const task of live) {
      const ids = { taskId: task.task_id.value, executorId: task.executor_id?.value }
      uses.push(...taskShares(task).map((share) => ({ ...share, ...ids, ending: endingOf(task) })))
    }
    for (const [id, executors] of agent.executors) {
      for (const [executorId, info] of executors) {
        const own = live.filter(({ executor_id }) => executor_id?.value === executorId)
        const ends = info.type === 'DEFAULT' && own.length > 0 && own.every(endingOf)
        const ending = master.victims.has(info) ? 'preempted' : ends ? 'otherwise' : undefined
        for (const share of sharesOf(id, agent.id, info.resources))
          uses.push({ ...share, executorId, ending })
      }
    }
  }
  const requests = new Map<string, readonly Request[]>()
  for (const { id, roles, suppressedRoles } of master.frameworks.values()) {
    const own = asked.get(id) ?? []
    for (const role of own.length > 0 ? roles : [])
      if (!suppressedRoles.includes(role))
        requests.set(role, [...(requests.get(role) ?? []), ...own])
  }
  const { quotas, weights } = master.registry
  const cpus = (kind: 'guarantees' | 'limits') =>
    new Map(
      [...quotas].flatMap(([role, quota]) => {
        const value = quota[kind]?.cpus?.value
        return value === undefined ? [] : [[role, value] as const]
      }),
    )
  return {
    totals: new Map([...master.agents].map(([id, { total }]) => [id, total])),
    uses,
    guarantees: cpus('guarantees'),
    limits: cpus('limits'),
    weights: new Map(weights),
    requests,
  }
}
