/**
 * The gateway's memory for its pages: the latest events, and an hour of metrics and of the roles'
 * shares. The cluster itself keeps none of them, so they start empty.
 */

import type { ClusterEvent } from '../../../protocol/master/events.ts'
import { FairMap } from '../../../src/base/fair.ts'
import { documentIn } from '../cluster/answers.ts'
import { EventOwners } from './event-owners.ts'
import { ShareHistory } from './share-history.ts'

const eventsMax = 10_000
/** Number of samples, and the time between two. */
export const samplesMax = 720
export const sampleMs = 5000
const keptSeconds = (samplesMax * sampleMs) / 1000
/** Metrics that are kept. Role and framework metrics have too many names. */
const metricsMax = 3000

/** An event as it was received. */
export interface ReceivedEvent {
  readonly id: number
  /** Milliseconds since the Unix epoch. */
  readonly at: number
  readonly event: ClusterEvent
}

/** An unreachable agent, which the master does not list. */
export interface LostAgent {
  readonly id: string
  readonly host: string
  readonly at: number
}

/** The events and shares of another history, as one login sees them. */
interface Filter {
  readonly whole: History
  seen(event: ClusterEvent): ClusterEvent | undefined
  seesRole(role: string): boolean
}

export class History {
  readonly #filter: Filter | undefined
  /** Stored encoded, because most of them are never shown. */
  readonly #events = new FairMap<number, Uint8Array>(eventsMax)
  readonly owners = new EventOwners()
  #nextId = 1
  readonly lostAgents: Map<string, LostAgent>
  /** Hosts of agents by id, to name those that have left. */
  readonly #hosts: Map<string, string>
  /** Of the whole cluster: show them only to logins that may read metrics. */
  readonly #samples: Array<{ at: number; values: ReadonlyMap<string, number>; omitted: number }>
  /** Of all roles: show only those that pass `seesRole`. */
  readonly shares: ShareHistory
  /** Nodes of all masters, according to the last leader. */
  masters: readonly string[] = []
  /** When the cluster lost its leader; undefined while it has one. */
  lostAt: number | undefined

  constructor(filter?: Filter) {
    this.#filter = filter
    const whole = filter?.whole
    this.shares = whole?.shares ?? new ShareHistory(samplesMax)
    this.lostAgents = whole?.lostAgents ?? new Map()
    this.#hosts = whole === undefined ? new Map() : whole.#hosts
    this.#samples = whole === undefined ? [] : whole.#samples
  }

  /** Whether it is for a login that sees only a part of the cluster. */
  get isFiltered(): boolean {
    return this.#filter !== undefined
  }

  seesRole(role: string): boolean {
    return this.#filter?.seesRole(role) ?? true
  }

  /** Whether older events have made room for newer ones. */
  get hasDroppedEvents(): boolean {
    const whole = this.#filter?.whole ?? this
    return whole.#nextId - 1 > whole.#events.size
  }

  /** The ids of all events, newest first. */
  eventIds(): number[] {
    const stored = [...(this.#filter?.whole ?? this).#events].reverse()
    const seen = this.isFiltered ? stored.filter(([, data]) => this.#read(data)) : stored
    return seen.map(([id]) => id)
  }

  /** Keeps `data`, which must not be a view into a larger frame. */
  hear(data: Uint8Array, kind: string, nowMs: number): void {
    const event =
      kind === 'agent' || this.owners.hasTeams ? documentIn<ClusterEvent>(data) : undefined
    this.#events.set(this.#nextId++, data, this.owners.of(event))
    if (event !== undefined) this.#noteAgent(event, nowMs)
  }

  /** The latest events up to the id `until`, newest first. */
  events(count: number, until = Number.POSITIVE_INFINITY): ReceivedEvent[] {
    const found: ReceivedEvent[] = []
    const stored = [...(this.#filter?.whole ?? this).#events]
    for (let index = stored.length - 1; index >= 0 && found.length < count; index--) {
      const [id, data] = stored[index]!
      const event = id <= until ? this.#read(data) : undefined
      if (event !== undefined) found.push({ id, at: event.timestamp * 1000, event })
    }
    return found
  }

  /** An event with all its fields; undefined if it has been dropped. */
  event(id: number): ClusterEvent | undefined {
    const noted = (this.#filter?.whole ?? this).#events.get(id)
    return noted && this.#read(noted)
  }

  #read(data: Uint8Array): ClusterEvent | undefined {
    const event = documentIn<ClusterEvent>(data)
    return event && this.#filter ? this.#filter.seen(event) : event
  }

  sample(values: ReadonlyMap<string, number>, nowMs: number): void {
    const kept = values.size <= metricsMax ? values : mostUseful(values)
    this.#samples.push({ at: nowMs, values: kept, omitted: values.size - kept.size })
    if (this.#samples.length > samplesMax) this.#samples.shift()
  }

  /** The latest values by name. */
  get latest(): ReadonlyMap<string, number> {
    return this.#samples.at(-1)?.values ?? new Map()
  }

  /** Number of metrics that the latest sample had no room for. */
  get omittedMetrics(): number {
    return this.#samples.at(-1)?.omitted ?? 0
  }

  get from(): number | undefined {
    return this.#samples[0]?.at
  }

  get to(): number | undefined {
    return this.#samples.at(-1)?.at
  }

  /** All samples of a metric, oldest first; 0 where it was missing. */
  values(name: string): number[] {
    return this.#samples.map(({ values }) => values.get(name) ?? 0)
  }

  /** Growth of a counter per second between samples. A counter that decreases has restarted. */
  rates(name: string): number[] {
    return this.#samples.slice(1).map(({ at, values }, index) => {
      const before = this.#samples[index]!
      const grown = (values.get(name) ?? 0) - (before.values.get(name) ?? 0)
      return grown <= 0 ? 0 : (grown * 1000) / Math.max(1, at - before.at)
    })
  }

  /** Growth of a master's counter in the last hour, across changes of the leader. */
  growth(name: string): number {
    let sum = 0
    // A counter that had just started together with this gateway has nothing older.
    const uptime = this.#samples[0]?.values.get('master/uptime_secs') ?? Number.POSITIVE_INFINITY
    let before = uptime < keptSeconds ? 0 : undefined
    for (const value of this.values(name)) {
      if (before !== undefined) sum += value >= before ? value - before : value
      before = value
    }
    return sum
  }

  #noteAgent(event: ClusterEvent, nowMs: number): void {
    if (event.type === 'AGENT_ADDED' || event.type === 'AGENT_REREGISTERED') {
      const { id, hostname } =
        event.type === 'AGENT_ADDED'
          ? event.agent_added.agent.agent_info
          : event.agent_reregistered.agent_info
      if (id !== undefined) {
        this.#hosts.set(id.value, hostname)
        this.lostAgents.delete(id.value)
      }
    } else if (event.type === 'AGENT_UNREACHABLE') {
      const { value } = event.agent_unreachable.agent_id
      this.lostAgents.set(value, { id: value, host: this.hostOf(value), at: nowMs })
    } else if (event.type === 'AGENT_REMOVED') {
      this.lostAgents.delete(event.agent_removed.agent_id.value)
    } else if (event.type === 'AGENT_GONE') {
      this.lostAgents.delete(event.agent_gone.agent_id.value)
    }
  }

  /** The host of an agent, even if it has left; otherwise its id. */
  hostOf(id: string): string {
    return this.#hosts.get(id) ?? id
  }

  /** Agents that registered before this gateway started. */
  readonly noteHost = (id: string, host: string): void => {
    this.#hosts.set(id, host)
  }
}

/** Thousands of roles must not crowd out the metrics of the cluster. */
function mostUseful(values: ReadonlyMap<string, number>): Map<string, number> {
  return new Map([...values].filter(([name]) => !name.includes('/roles/')).slice(0, metricsMax))
}
