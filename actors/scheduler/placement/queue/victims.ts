/**
 * Chooses the *victims* of one decision, and the room that waiters *hold* for their ends
 * (preemptions.ts). The accounts count the tasks that are already ending, on agents and in quotas.
 *
 * The choice is greedy. Each step takes the victims that make room with the fewest kills for each
 * waiting task, and a gang counts with all its members. In a tie the lowest class goes first, and
 * then the youngest. At the end, each victim is spared if all waiters have room without it.
 *
 * Example: a task needs 4 cpus. Agent a runs two tasks of 2 cpus, and agent b one member of a gang
 * of 15. The two tasks on a are the victims.
 */
import { roleOfName } from '../../../../protocol/work/names.ts'
import {
  type Amounts,
  addAmounts,
  noAmounts,
  toAmounts,
} from '../../../../src/workloads/fit/amounts.ts'
import type { BookedTask } from '../../core/books.ts'
import { isEnding, type TaskRecord } from '../../core/task-records.ts'
import type { Workload } from '../../core/workload.ts'
import type { Waiter } from '../waiter.ts'
import { type Account, countPorts, lackingIn, placesIn } from './account.ts'
import { type Accounts, blocksPort, onlyAgentOf } from './accounts.ts'
import type { Host } from './capacity.ts'
import type { Hold, Want } from './model.ts'
import { mayPass } from './passing.ts'
import { excludesSiblings, portsOf, takeSlots, tasksIn } from './slots.ts'

/** A step compares the victims of this many agents, those with the youngest tasks. */
const SAMPLE = 500

/** A task, or all members of a gang. */
interface Victim {
  readonly workload: Workload
  readonly tasks: readonly TaskRecord[]
  /** Those of its tasks whose end frees room. */
  readonly booked: readonly BookedTask[]
  readonly launchedMs: number
}

/** The tasks that a waiter may kill, the least valuable first. */
interface Candidates {
  readonly all: readonly Victim[]
  readonly byAgent: ReadonlyMap<string, readonly Victim[]>
}

/** Victims in one account, and the number of tasks that it has room for without them. */
interface Cover {
  readonly victims: readonly Victim[]
  readonly places: number
  /** The kills for each of those tasks. */
  readonly cost: number
  /** Number of tasks that room was sought for. */
  readonly most: number
}

export class Victims {
  /** Each victim, with the waiter that it ends for. */
  readonly chosen = new Map<Victim, Waiter>()
  /** One hold for each task. A waiter without holds has no entry. */
  readonly holds = new Map<Waiter, readonly Hold[]>()
  readonly #accounts: Accounts
  readonly #doomed = new Set<TaskRecord>()
  readonly #isDoomed = (task: TaskRecord): boolean => this.#doomed.has(task)
  readonly #candidates = new Map<string, Candidates>()
  readonly #freed = new Map<Victim, Map<Account, Amounts>>()
  #running: readonly Victim[] | undefined

  constructor(accounts: Accounts) {
    this.#accounts = accounts
  }

  holdsOf(waiter: Waiter): readonly Hold[] {
    return this.holds.get(waiter) ?? []
  }

  hold(want: Want, agentId: string): Hold {
    const hold = { want, agentId }
    this.holds.set(want.waiter, [...this.holdsOf(want.waiter), hold])
    for (const account of this.#accounts.of(want.role, agentId)) account.hold(want, 1)
    return hold
  }

  release(holds: readonly Hold[]): void {
    for (const [waiter, own] of Map.groupBy(holds, ({ want }) => want.waiter)) {
      const rest = [...new Set(this.holdsOf(waiter)).difference(new Set(own))]
      if (rest.length > 0) this.holds.set(waiter, rest)
      else this.holds.delete(waiter)
    }
    for (const { want, agentId } of holds)
      for (const account of this.#accounts.of(want.role, agentId)) account.hold(want, -1)
  }

  /** Whether some of the held room is not free yet. */
  isAwaited({ want, agentId }: Hold): boolean {
    return this.#accounts.of(want.role, agentId).some((account) => {
      const free = addAmounts(this.#accounts.freeAfterEnds(want, account), account.ending, -1)
      const tasks = account.heldPorts.includes(want) ? [...account.tasks] : []
      const ending = tasks.filter(({ task }) => isEnding(task) && task.state !== 'unreachable')
      return lacking(free, want, 0).length > 0 || countPorts(ending) > 0
    })
  }

  /** Whether the want would have room without lower classes. This chooses none. */
  couldMakeRoom(want: Want): boolean {
    const before = this.chosen.size
    const tasks = this.makeRoom(want, want.count, [], true)
    this.#undo(want, tasks, before)
    return tasks > 0
  }

  /**
   * Holds room for up to `most` tasks, or for the whole gang, and returns their number.
   * @param previous the agents that the waiter has held so far, which come first
   */
  makeRoom(want: Want, most: number, previous: readonly string[], mayKill: boolean): number {
    if (most < want.count) return 0
    const accounts = this.#accounts
    const { all = [], byAgent = new Map() } = mayKill ? this.#candidatesOf(want.waiter) : {}
    // Room that the waiter has killed for is older than any reservation that could compete for it.
    const roomIn = (account: Account) =>
      previous.length > 0 && (!account.host || previous.includes(account.host.id))
        ? accounts.freeAfterEnds(want, account)
        : this.#unreserved(want, account)
    const cover = (account: Account, candidates: readonly Victim[], least: number, upTo: number) =>
      this.#cover(want, account, roomIn(account), candidates, least, upTo)
    const quotas = accounts.quotas(want.role)
    const wanted = Math.min(most, ...quotas.map((each) => cover(each, all, most, most).places))
    if (wanted < want.count) return 0
    const before = this.chosen.size
    let left = wanted
    const fill = (hosts: Iterable<Host>) => {
      for (const host of hosts) {
        if (left === 0) return
        for (; left > 0 && this.#fits(want, host, roomIn(accounts.agent(host))); left--)
          this.hold(want, host.id)
      }
    }
    fill(this.#hosts(want, previous))
    fill(accounts.hostsFor(want))

    const unseen = this.#hosts(want, byAgent.keys())
    const covers = new Map<Host, Cover>()
    const compare = (host: Host) => {
      covers.delete(host)
      if (!accounts.suits(want, host, () => true) || !this.#allows(want, host)) return
      const found = cover(accounts.agent(host), byAgent.get(host.id) ?? [], 1, left)
      const isGone = (task: TaskRecord) =>
        this.#doomed.has(task) || found.victims.some(({ tasks }) => tasks.includes(task))
      if (found.places > 0 && found.victims.length > 0 && accounts.suits(want, host, isGone))
        covers.set(host, found)
    }
    while (left > 0) {
      while (covers.size < SAMPLE) {
        const next = unseen.next().value
        if (next === undefined) break
        compare(next)
      }
      if (covers.size === 0) break
      const [host, best] = [...covers].reduce((a, b) => (byCost(b[1], a[1]) < 0 ? b : a))
      // A cover that was found for more tasks is compared again, because it may now be too large.
      const victims = best.most === left ? best.victims : []
      for (const victim of victims) this.#choose(victim, want.waiter)
      const touched = [...new Set([host, ...this.#hosts(want, victims.flatMap(agentsOf))])]
      fill(touched)
      for (const each of left > 0 ? touched : []) compare(each)
    }
    if (wanted - left < want.count) return this.#undo(want, wanted - left, before)
    for (const quota of quotas)
      for (const victim of cover(quota, all, 0, 0).victims) this.#choose(victim, want.waiter)
    return wanted - left
  }

  /** Spares each victim without which all holds have room, the most valuable first. */
  spare(): void {
    if (this.chosen.size < 2) return
    const accounts = this.#accounts
    const chosen = [...this.chosen].sort(([a], [b]) => byValue(b, a))
    const holds = () => [...this.holds.values()].flat()
    const hasRoom = (want: Want, host: Host) =>
      this.#fits(want, host, this.#unreserved(want, accounts.agent(host)))
    const wants = [...new Set(holds().map(({ want }) => want))]
    const emptied = new Set(chosen.flatMap(([victim]) => agentsOf(victim)))
    const roomy = [...emptied].filter((id) =>
      wants.some((want) => this.#hosts(want, [id]).some((host) => hasRoom(want, host))),
    )
    for (const [victim, waiter] of chosen) {
      const agentIds = agentsOf(victim)
      const there = holds().filter(({ agentId }) => agentIds.includes(agentId))
      this.#choose(victim, undefined)
      this.release(there)
      const moved = there.flatMap(({ want, agentId }) => {
        const hosts = this.#hosts(want, [agentId, ...agentIds, ...roomy])
        const host = hosts.find((each) => hasRoom(want, each))
        return host === undefined ? [] : this.hold(want, host.id)
      })
      const exceeds = (want: Want) =>
        accounts
          .quotas(want.role)
          .some((quota) => lacking(this.#unreserved(want, quota), want, 0).length > 0)
      if (moved.length === there.length && !wants.some(exceeds)) continue
      this.release(moved)
      for (const { want, agentId } of there) this.hold(want, agentId)
      this.#choose(victim, waiter)
    }
  }

  /**
   * Takes victims until the account has room for `least` tasks, or none is left that helps. Each is
   * the one that frees the most of what `most` tasks lack, for its kills.
   */
  #cover(
    want: Want,
    account: Account,
    room: Amounts,
    candidates: readonly Victim[],
    least: number,
    most: number,
  ): Cover {
    const victims = new Set<Victim>()
    let kills = 0
    const isOpen = (victim: Victim) => !this.chosen.has(victim) && !victims.has(victim)
    const freedBy = (victim: Victim) => this.#freedBy(victim).get(account) ?? noAmounts()
    // The kills of a gang are shared among the agents on which it makes room for waiting tasks.
    const killsOf = (victim: Victim) => {
      if (victim.tasks.length === 1 || account.host === undefined) return victim.tasks.length
      const needed = most / Math.max(1, placesIn(freedBy(victim), want.size))
      const hosts = this.#hosts(want, new Set(agentsOf(victim)))
      const suited = hosts.filter((host) => this.#accounts.suits(want, host, () => true))
      return victim.tasks.length / Math.max(1, Math.min(needed, [...suited.take(most)].length))
    }
    const portsEach = account.host ? portsOf(want).length : 0
    const portsBy = ({ booked }: Victim) =>
      portsEach && countPorts(booked.filter(({ task }) => task.agent_id === account.host?.id))
    let ports = account.portsFor(want, account.heldPorts, this.#isDoomed)
    const take = (victim: Victim) => {
      ports += portsBy(victim)
      victims.add(victim)
      kills += killsOf(victim)
      addAmounts(room, freedBy(victim))
    }
    const hasPort = (task: TaskRecord) =>
      task.agent_id === account.host?.id && blocksPort(want, task)
    for (const each of account.host ? candidates : [])
      if (isOpen(each) && each.tasks.some(hasPort)) take(each)
    const lacksPorts = () => ports < least * portsEach
    const isShort = () => lacking(room, want, least).length > 0 || lacksPorts()
    // A limit may have thousands of candidates, but few sizes. Of each, only the next one competes.
    const sizeOf = (victim: Victim) =>
      `${Object.values(freedBy(victim))} ${portsBy(victim)} ${killsOf(victim)}`
    const open = isShort() ? candidates.filter(isOpen).reverse() : []
    const lines = [...Map.groupBy(open, sizeOf).values()]
    while (isShort()) {
      const names = lacking(room, want, least)
      const lack = addAmounts(toAmounts(want.size, most), room, -1)
      let best: { line?: Victim[]; gain: number } = { gain: 0 }
      for (const line of lines) {
        const victim = line.at(-1)
        const rival = best.line?.at(-1)
        if (victim === undefined) continue
        const freed = freedBy(victim)
        const part = names.reduce((sum, name) => sum + Math.min(1, freed[name] / lack[name]), 0)
        const portPart = lacksPorts() ? portsBy(victim) / (most * portsEach - ports) : 0
        const gain = (part + Math.min(1, portPart)) / killsOf(victim)
        const winsTie = rival !== undefined && byValue(victim, rival) < 0
        if (gain > best.gain + (winsTie ? -TOLERANCE : TOLERANCE)) best = { line, gain }
      }
      if (best.line === undefined) break
      take(best.line.pop() as Victim)
    }
    const places = Math.min(most, placesIn(room, want.size), Math.floor(ports / portsEach))
    return { victims: [...victims].sort(byValue), places, cost: kills / places, most }
  }

  /**
   * What will be free in the account beside the reservations that the want may not pass. Such a
   * reservation keeps a whole agent, and a whole limit if it waits for that limit.
   */
  #unreserved(want: Want, account: Account): Amounts {
    const free = this.#accounts.freeAfterEnds(want, account)
    for (const reserved of account.reservedRooms) {
      if (mayPass(want, reserved, this.#accounts)) continue
      if (account.host || reserved.reservation.places.size === 0)
        return toAmounts({ cpus: 1, mem: 1, disk: 1, gpus: 1 }, Number.NEGATIVE_INFINITY)
      addAmounts(free, reserved.need, -1)
    }
    return free
  }

  #fits(want: Want, host: Host, room: Amounts): boolean {
    if (placesIn(room, want.size) === 0) return false
    const account = this.#accounts.agent(host)
    if (account.portsFor(want, account.heldPorts, this.#isDoomed) < portsOf(want).length)
      return false
    return this.#accounts.suits(want, host, this.#isDoomed) && this.#allows(want, host)
  }

  /** Whether `max_per` and fixed ports allow a task there, beside the waiter's holds. */
  #allows(want: Want, host: Host): boolean {
    if (!excludesSiblings(want)) return true
    const { byId } = this.#accounts.capacity
    const hosts = [
      ...this.holdsOf(want.waiter).flatMap((each) => byId.get(each.agentId) ?? []),
      host,
    ]
    return tasksIn(takeSlots(hosts, want, hosts.length)) === hosts.length
  }

  /** The hosts with these ids that the want is not tied away from. */
  *#hosts(want: Want, agentIds: Iterable<string>): Generator<Host, undefined> {
    const only = onlyAgentOf(want)
    for (const id of agentIds) {
      const host = this.#accounts.capacity.byId.get(id)
      if (host !== undefined && (only ?? id) === id) yield host
    }
  }

  /** Chooses the victim for the waiter, or without a waiter spares it. */
  #choose(victim: Victim, waiter: Waiter | undefined): void {
    if (waiter === undefined) this.chosen.delete(victim)
    else this.chosen.set(victim, waiter)
    for (const task of victim.tasks) this.#doomed[waiter ? 'add' : 'delete'](task)
    for (const [account, freed] of this.#freedBy(victim))
      addAmounts(account.ending, freed, waiter ? 1 : -1)
  }

  /** Gives up the waiter's last `tasks` holds, and spares all victims but the first `kept`. */
  #undo({ waiter }: Want, tasks: number, kept: number): 0 {
    this.release(tasks > 0 ? this.holdsOf(waiter).slice(-tasks) : [])
    for (const victim of [...this.chosen.keys()].slice(kept)) this.#choose(victim, undefined)
    return 0
  }

  #freedBy(victim: Victim): ReadonlyMap<Account, Amounts> {
    return this.#freed.getOrInsertComputed(victim, () => {
      const freed = new Map<Account, Amounts>()
      for (const { task, size, topRole } of victim.booked)
        for (const account of this.#accounts.of(topRole, task.agent_id))
          addAmounts(freed.getOrInsertComputed(account, noAmounts), size)
      return freed
    })
  }

  /** The room of another role's task would go back to the master, and might not come to the waiter. */
  #candidatesOf({ workload: { rank, document } }: Waiter): Candidates {
    const role = roleOfName(document.name)
    return this.#candidates.getOrInsertComputed(`${rank} ${role}`, () => {
      this.#running ??= runningIn(this.#accounts)
      const all = this.#running
        .filter(
          ({ workload }) => workload.rank < rank && roleOfName(workload.document.name) === role,
        )
        .sort(byValue)
      const byAgent = new Map<string, Victim[]>()
      for (const victim of all)
        for (const id of new Set(agentsOf(victim))) byAgent.getOrInsert(id, []).push(victim)
      return { all, byAgent }
    })
  }
}

/** Sums of fractions are not exact, and must not decide a tie. */
const TOLERANCE = 1e-9

/** The tasks whose kill would free room for other work. */
function runningIn({ input }: Accounts): Victim[] {
  const running = input.books.all.tasks
    .values()
    .filter(({ task }) => !isEnding(task) && task.state !== 'unreachable')
  const units = Map.groupBy(running, ({ workload, task }) => workload.gangOf?.(task) ?? task)
  return [...units].map(([unit, booked]) => {
    const { workload, task } = booked[0] as BookedTask
    const tasks = [unit].flat().filter((each) => !isEnding(each))
    return { workload, tasks, booked, launchedMs: task.launched_ms }
  })
}

function agentsOf({ booked }: Victim): string[] {
  return booked.map(({ task }) => task.agent_id)
}

/** The resources of which the room has too little for this many tasks. With 0: those that it overdraws. */
function lacking(room: Amounts, { size }: Want, tasks: number): Array<keyof Amounts> {
  return lackingIn(addAmounts({ ...room }, size, 1 - tasks), size)
}

/** The lowest class first, and then the youngest. */
function byValue(a: Victim, b: Victim): number {
  return a.workload.rank - b.workload.rank || b.launchedMs - a.launchedMs
}

/** The fewest kills first. In a tie, the most valuable victim of each cover decides. */
function byCost(a: Cover, b: Cover): number {
  if (Math.abs(a.cost - b.cost) > TOLERANCE) return a.cost - b.cost
  return byValue(a.victims.at(-1) as Victim, b.victims.at(-1) as Victim)
}
