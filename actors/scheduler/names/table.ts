/** Keeps the table of names, and tells agents about it (protocol/network/names.ts). */

import { encode } from '../../../protocol/encoding/codec.ts'
import { type HostReport, keyOfEntry, type NameEntry } from '../../../protocol/network/names.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Acls, MasterAcls } from '../../../src/security/acl/index.ts'
import { allowanceOf, hasSeveralTeams, teamOf } from '../../../src/security/acl/team-shares.ts'
import type { Core } from '../core/state.ts'
import type { RecordStore } from '../core/store.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { servicePrefix, type Workload } from '../core/workload.ts'
import { addresses, assignAddresses } from './addresses.ts'
import { ClusterHosts } from './hosts.ts'
import { PublishedNames } from './published.ts'
import { HostAddresses, Refusals } from './reports.ts'

const HEARTBEAT_MS = 3000
/** Keeps an event far below the size limit of a broker. Ten aliases or ports count as an entry. */
const EVENT_ENTRIES_MAX = 200
/** Time for all hosts to learn that an instance gets no more connections. */
const DRAIN_MS = 2000
/** Each event makes every host store its whole table, so the changes of a large one are collected. */
const PAUSE_MS_PER_ENTRY = 0.05
const PAUSE_MS_MAX = 500

/** Stands for the hosts among the records of services. */
const HOSTS = '@'
/** Stands for the jobs with `all_ports`. Their hosts know their names, but need a table to serve any. */
const JOBS = '@jobs'
/** Stands for what hosts need beside the policies: the teams, and the addresses of the other hosts. */
const POLICIES = '@policies'

/** No event tells of a new team, which may take over the services of its role. */
const TEAMS_MS = 2000

export class Names {
  readonly hosts: ClusterHosts
  readonly refusals = new Refusals()
  readonly #hostAddresses = new HostAddresses()
  readonly #cx: Context
  readonly #records: RecordStore
  readonly #rules: MasterAcls
  readonly #defaultRole: string
  /** By record, like the sets below. */
  readonly #services = new Map<string, Workload>()
  /** Services with a port that clients reach by name. */
  readonly #named = new Set<string>()
  /** Services with a policy. Without any of these two kinds, hosts are left alone. */
  readonly #withPolicy = new Set<string>()
  /** Services in a role, which may be a team's. */
  readonly #inRoles = new Set<string>()
  /** Jobs with `all_ports`. */
  readonly #jobs = new Set<string>()
  readonly #taken = new Set<number>()
  /** The number of addresses, by role. */
  readonly #held = new Map<string, number>()
  /** Services that lack addresses, and get those that come free. */
  readonly #lacking = new Set<string>()
  /** Services whose new addresses are being written. */
  readonly #writing = new Set<string>()
  readonly #dirty = new Set<string>()
  readonly #published: PublishedNames
  /** The keys of the published entries of each service. */
  readonly #keys = new Map<string, ReadonlySet<string>>()
  /** When changes may next be published (monotonic). */
  #nextMs = 0
  /** The teams on which the entries are based. */
  #teams: Acls | undefined
  #isServing = false

  constructor({ cx, records, rules, roles, surveyor }: Core) {
    this.#cx = cx
    this.#records = records
    this.#rules = rules
    this.#defaultRole = roles.main
    this.hosts = new ClusterHosts(cx, surveyor, () => this.#publishSoon(HOSTS))
    this.#published = new PublishedNames([roles.main, roles.storage])
  }

  /** Begins with the stored services, and answers agents until the scheduler's actor ends. */
  serve(workloads: Iterable<Workload>): void {
    for (const workload of workloads) this.update(workload)
    for (const { document } of this.#services.values()) {
      for (const position of document.addresses ?? []) this.#taken.add(position)
      this.#count(document.name, document.addresses?.length ?? 0)
    }
    this.#followTeams()
  }

  /** Call this when a service or one of its tasks may have changed. */
  update(workload: Workload): void {
    const { record, document } = workload
    this.hosts.update(workload)
    if (workload.nameEntries === undefined) return void this.#jobChanged(record, workload.isNamed())
    this.#services.set(record, workload)
    if (this.#roleOf(document.name) !== '*' && !this.#inRoles.has(record)) {
      this.#inRoles.add(record)
      if (this.#isServing) this.#cx.after('teams', 0, () => this.#followTeams())
    }
    const hasPolicy = workload.hasPolicy?.(this.#teamOf(workload)) ?? false
    this.#changed(record, workload.isNamed(), hasPolicy)
  }

  remove(record: string): void {
    this.hosts.remove(record)
    this.#jobChanged(record, false)
    const service = this.#services.get(record)?.document
    if (service === undefined) return
    this.#services.delete(record)
    this.#inRoles.delete(record)
    this.refusals.remove(service.name)
    for (const position of service.addresses ?? []) this.#taken.delete(position)
    this.#lacking.delete(record)
    this.#count(service.name, -(service.addresses?.length ?? 0))
    this.#changed(record, false)
  }

  /** A table without the teams would open their ports, so hosts keep the last one until the master answers. */
  #followTeams(): void {
    if (this.#inRoles.size === 0) return void this.#begin()
    this.#rules.read(() => {
      this.#cx.after('teams', TEAMS_MS, () => this.#followTeams())
      if (this.#rules.known === undefined) return
      if (this.#teams !== this.#rules.known) {
        this.#teams = this.#rules.known
        for (const record of this.#inRoles) this.update(this.#services.get(record) as Workload)
        if (this.#withPolicy.size > 0) this.#publishSoon(POLICIES)
      }
      this.#begin()
    })
  }

  #begin(): void {
    if (this.#isServing) return
    this.#isServing = true
    // Agents have most likely got all of this from the last leader.
    this.#flush(false)
    this.#published.serve(this.#cx, (report) => this.#hear(report))
    this.#beat()
  }

  #hear({ refusals, host_addresses = [] }: HostReport): void {
    const nowMs = this.#cx.now()
    for (const refusal of refusals)
      if (this.#withPolicy.has(servicePrefix + refusal.service)) this.refusals.add(refusal, nowMs)
    if (this.#hostAddresses.hear(host_addresses, nowMs)) this.#publishSoon(POLICIES)
  }

  #roleOf(name: string): string {
    return roleOfName(name) ?? this.#defaultRole
  }

  #teamOf({ document }: Workload): string | undefined {
    return teamOf(this.#rules.known, this.#roleOf(document.name))
  }

  /** How long tasks that are to end must still accept connections, ms. */
  drainMs(record: string, ending: readonly TaskRecord[]): number {
    const service = this.#named.has(record) && this.#services.get(record)
    if (!service || ending.length === 0) return 0
    const ready = [...service.members()].filter((task) => service.isReady?.(task))
    const leaving = ending.filter((task) => service.isReady?.(task)).length
    // If no other instance can take over, waiting would only prolong the outage.
    return leaving > 0 && leaving < ready.length ? DRAIN_MS : 0
  }

  #jobChanged(record: string, isNamed: boolean): void {
    if (isNamed === this.#jobs.has(record)) return
    if (isNamed) this.#jobs.add(record)
    else this.#jobs.delete(record)
    this.#changed(JOBS, this.#jobs.size > 0)
  }

  get #isEmpty(): boolean {
    return this.#named.size + this.#withPolicy.size === 0
  }

  #changed(record: string, isNamed: boolean, hasPolicy = false): void {
    const wasEmpty = this.#isEmpty
    const hadPolicies = this.#withPolicy.size > 0
    if (isNamed) this.#named.add(record)
    else this.#named.delete(record)
    if (hasPolicy) this.#withPolicy.add(record)
    else this.#withPolicy.delete(record)
    if (hadPolicies !== this.#withPolicy.size > 0) this.#dirty.add(POLICIES)
    const isEmpty = this.#isEmpty
    if (wasEmpty && isEmpty) return
    if (wasEmpty !== isEmpty) for (const each of this.#services.keys()) this.#dirty.add(each)
    this.#publishSoon(record)
  }

  #publishSoon(record: string): void {
    this.#dirty.add(record)
    if (!this.#isServing) return
    this.#cx.after('names', Math.max(0, this.#nextMs - this.#cx.monotonic()), () =>
      this.#flush(true),
    )
  }

  #flush(isPublished: boolean): void {
    const published = this.#published
    let from = published.revision
    const changed: NameEntry[] = []
    const removed: string[] = []
    let parts = 0
    const publishFrom = (count: number) => {
      if (!isPublished || changed.length + removed.length + parts / 10 < count) return
      parts = 0
      this.#publish(from, changed.splice(0), removed.splice(0))
      from = published.revision
      const pauseMs = Math.floor(published.size * PAUSE_MS_PER_ENTRY)
      this.#nextMs = this.#cx.monotonic() + Math.min(pauseMs, PAUSE_MS_MAX)
    }
    for (const record of this.#dirty) {
      const service = this.#isEmpty ? undefined : this.#services.get(record)
      if (service !== undefined && !this.#hasStoredAddresses(service)) continue
      const keys = new Set<string>()
      const entries = service?.nameEntries?.(this.#teamOf(service)) ?? this.#otherEntries(record)
      for (const entry of entries) {
        const key = keyOfEntry(entry)
        keys.add(key)
        if (published.set(key, entry)) {
          changed.push(entry)
          parts += partsOf(entry)
        }
        publishFrom(EVENT_ENTRIES_MAX)
      }
      for (const key of this.#keys.get(record) ?? []) {
        if (!keys.has(key) && published.set(key, undefined)) removed.push(key)
        publishFrom(EVENT_ENTRIES_MAX)
      }
      if (keys.size === 0) this.#keys.delete(record)
      else this.#keys.set(record, keys)
    }
    this.#dirty.clear()
    publishFrom(1)
  }

  #otherEntries(record: string): NameEntry[] {
    if (record === HOSTS) return this.hosts.entries
    if (record === POLICIES) return this.#withPolicy.size > 0 ? this.#policyEntries() : []
    return record === JOBS && this.#jobs.size > 0 ? [{ service: JOBS }] : []
  }

  #policyEntries(): NameEntry[] {
    const teams = [...(this.#rules.known?.teamRoles ?? [])].map(([team, settings]) => ({
      service: `@team ${team}`,
      team,
      ...(settings && { uid: settings.user.uid }),
    }))
    return [...teams, ...this.#hostAddresses.entries(this.#cx.now())]
  }

  /** Clients remember addresses, so nobody learns one that the next leader might not know. */
  #hasStoredAddresses(workload: Workload): boolean {
    const { record, document: service } = workload
    const { name, addresses: present = [] } = service
    if (this.#writing.has(record)) return false
    const instances = workload.namedInstances?.() ?? 0
    const room = present.length <= instances ? this.#roomOf(name) : 0
    const assigned = assignAddresses(name, present, instances, this.#taken, room)
    if (assigned.length <= instances) this.#lacking.add(record)
    else this.#lacking.delete(record)
    if (assigned === present) return true
    service.addresses = assigned
    this.#count(name, assigned.length - present.length)
    this.#writing.add(record)
    this.#records.put(record, service, () => {
      this.#writing.delete(record)
      this.#changed(record, this.#named.has(record), this.#withPolicy.has(record))
    })
    return false
  }

  /** How many more addresses the team of a service may take. Undefined unless there are several teams. */
  #roomOf(name: string): number | undefined {
    const teams = this.#rules.known
    if (!hasSeveralTeams(teams)) return undefined
    const team = teamOf(teams, this.#roleOf(name))
    const { limit, used } = allowanceOf(teams, team, addresses, this.#held)
    return limit - used
  }

  #count(name: string, added: number): void {
    const role = this.#roleOf(name)
    const count = (this.#held.get(role) ?? 0) + added
    if (count > 0) this.#held.set(role, count)
    else this.#held.delete(role)
    if (added < 0) for (const record of this.#lacking) this.#publishSoon(record)
  }

  #publish(from: string, changed: NameEntry[], removed: string[]): void {
    const cx = this.#cx
    const names_changed = { from, to: this.#published.revision, changed, removed }
    cx.publish(subjects(cx.cluster).namesEvent, encode({ type: 'NAMES_CHANGED', names_changed }))
    cx.after('names heartbeat', HEARTBEAT_MS, () => this.#beat())
  }

  #beat(): void {
    if (this.#published.size > 0) this.#publish(this.#published.revision, [], [])
  }
}

/** The items in the lists of an entry, which make up most of its size. */
function partsOf({ aliases, targets, policy, endpoints = [] }: NameEntry): number {
  const { networks, own_networks } = policy?.project ?? {}
  const lists = [aliases, targets, policy?.reachable_from, networks, own_networks]
  return [...lists, ...endpoints.map(({ ports }) => ports)].reduce(
    (sum, list) => sum + (list?.length ?? 0),
    0,
  )
}
