/** The cluster of a bad year, and what must hold after each of its events. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Host, Hosts } from '../support/hosts/index.ts'
import { until } from '../support/wait.ts'
import { hiddenOutagesIn, type Kind, kinds, longestGap, violationsIn } from './audit.ts'
import { Cluster, type Server } from './cluster.ts'
import { People } from './people.ts'
import { type ProgramKind, Programs, programKinds } from './programs.ts'
import { Truth } from './truth.ts'
import { Workloads } from './workloads.ts'

export interface Result {
  readonly violations: readonly string[]
  /** For each kind of event, the longest time in which a workload had no success, in seconds. */
  readonly outages: Readonly<Record<string, Record<Kind, number>>>
  /** For each kind of cut: the same for Meseta's own clients, and how long the servers took to meet again. */
  readonly pauses: Readonly<Record<string, Pauses>>
  readonly writes: number
  readonly requests: number
  readonly runs: number
  /** How often the status was compared with the truth. */
  readonly statuses: number
  readonly cpuSeconds: number
}

export const pauseKinds = [...programKinds, 'servers'] as const
type Pauses = Partial<Record<ProgramKind | 'servers', number>>

interface Event {
  readonly name: string
  readonly host?: Host
  /** Whether instances may get new processes. */
  readonly restartsServices?: boolean
  /** The host still reaches a majority. */
  readonly isPartial?: boolean
}

/** A cluster that has not recovered by then needs a hand. */
const timeoutMs = 180_000
const wrongStatusMs = 30_000
/** A task that was replaced ends by then, once its host reaches a server. */
const secondCopyMs = 30_000
/** A client that reaches a majority works again by then, and so do servers after a cut. */
const pauseSecondsMax = 15
/** By then a fault must be repaired, or named by the status. */
export const noticeMs = 60_000

/** The full year has the default settings. The short one shares its processors with other tests. */
const patientSettings = '[master]\nlease_ms = 8000\n\n[scheduler]\nlease_ms = 8000\n'

export class Year {
  readonly hosts: Hosts
  readonly cluster: Cluster
  readonly truth: Truth
  /** The least time for which a fault lasts. */
  readonly faultMs: number
  /** Outside the cluster, with the proxy, the clients of the workloads, and the people. */
  client!: Host
  people!: People
  #workloads!: Workloads
  readonly #isShort: boolean
  readonly #say: (line: string) => void
  readonly #outages: Record<string, Record<Kind, number>> = {}
  readonly #pauses: Record<string, Pauses> = {}
  #programs: Programs | undefined
  readonly #violations: string[] = []

  constructor(hosts: Hosts, isShort: boolean, say: (line: string) => void) {
    this.hosts = hosts
    this.#isShort = isShort
    this.#say = say
    this.faultMs = isShort ? 0 : 20_000
    this.cluster = new Cluster(hosts, isShort ? patientSettings : '', { twoCards: !isShort })
    const status = async () => {
      const { stdout, stderr } = await this.people.try('olga', 'status -o json')
      if (!stdout.includes('"healthy"')) throw new Error(`${stdout}${stderr}`.trim())
      return JSON.parse(stdout)
    }
    this.truth = new Truth(status, isShort ? timeoutMs : wrongStatusMs)
  }

  async begin(): Promise<void> {
    this.#say('setting up')
    await this.cluster.create(3, this.#isShort ? 2 : 3)
    this.client = (await this.cluster.addHosts(1))[0]!
    if (this.#isShort) await this.client.makeCommandsPatient()
    this.people = new People(this.cluster, this.client)
    await this.people.create()
    this.#workloads = new Workloads(this.cluster, this.people, this.client)
    await this.#workloads.start()
    await this.recovered()
    this.truth.asksAlways = !this.#isShort
  }

  async end(): Promise<Result> {
    if (this.#isShort) await this.#checkRights()
    const records = await soon('the records', () => this.#workloads.records())
    const status = await this.truth.stop()
    const limitMs = this.#isShort ? timeoutMs : noticeMs
    const hidden = hiddenOutagesIn(this.truth.answers, this.#workloads.successes, limitMs)
    return {
      violations: [...this.#violations, ...status.violations, ...hidden, ...violationsIn(records)],
      outages: this.#outages,
      pauses: this.#pauses,
      writes: records.acknowledged.length,
      requests: this.#workloads.successes.web.length,
      runs: records.starts.length,
      statuses: status.samples,
      cpuSeconds: this.hosts.cpuSeconds,
    }
  }

  /** The events within also note the pauses of Meseta's own clients. Each must end when its cut has healed. */
  async withPrograms(happen: () => Promise<void>): Promise<void> {
    const programs = new Programs(this.cluster, this.people, this.client)
    await programs.start()
    await soon('the programs', programs.worksAgain())
    this.#programs = programs
    await happen()
    this.#programs = undefined
    await programs.stop()
  }

  /** Lets something happen, waits for the cluster to recover, and notes the outages. */
  async event({ host, restartsServices, isPartial, ...event }: Event, happen: () => Promise<void>) {
    const name = host === undefined ? event.name : `${event.name}, ${this.roleOf(host)}`
    this.truth.event = host === undefined ? name : `${name} (${host.name})`
    this.#say(this.truth.event)
    const before = await this.#workloads.processes()
    const from = performance.now()
    await happen()
    await this.#notePauses(name, from, isPartial ? undefined : host)
    await this.recovered()
    for (const surplus of await this.surplusTasks()) this.violate(surplus)
    const to = performance.now()

    await this.truth.is('healthy')
    if (!this.#isShort) await this.#checkRights()
    this.truth.changes()
    const after = await this.#workloads.processes()
    if (after !== before && !restartsServices)
      this.violate(`the services' processes were ${before}, and are ${after}`)
    const longest = this.#outages[name] ?? { database: 0, web: 0, job: 0 }
    this.#outages[name] = longest
    for (const kind of kinds) {
      const seconds = longestGap(this.#workloads.successes[kind], from, to) / 1000
      longest[kind] = Math.max(longest[kind], seconds)
    }
  }

  violate(what: string): void {
    this.#say(`violation: ${what}`)
    this.#violations.push(`${this.truth.event}: ${what}`)
  }

  /** The time for which a host is away. Without one server, everything has to go on. */
  endure(host: Host): Promise<void> {
    const needed = this.roleOf(host) === 'server' ? kinds : (['web'] as const)
    return this.whileUnhealthy(() => Promise.all([sleep(this.faultMs), this.working(needed)]))
  }

  /** Call this when a fault begins. Resolves when it is repaired, or the status names the host. */
  async notices(host: Host, isRepaired = async () => false): Promise<void> {
    const since = performance.now()
    const name = new RegExp(`\\b${host.name}\\b`)
    const answers = () => this.truth.answers.filter(({ at }) => at > since)
    const isNamed = () => answers().some(({ said }) => name.test(said))
    while (performance.now() - since < noticeMs) {
      const outcome = isNamed() ? 'named' : (await isRepaired()) ? 'repaired' : undefined
      const seconds = ((performance.now() - since) / 1000).toFixed(0)
      if (outcome !== undefined) return this.#say(`  ${outcome} after ${seconds} s`)
      await sleep(1000)
    }
    this.violate(`the fault was not repaired, and the status said: ${answers().at(-1)?.said}`)
  }

  /** Tells whether a workload has had two successes since this call. */
  worksAgain(kind: Kind): () => Promise<boolean> {
    const successes = this.#workloads.successes[kind]
    const count = successes.length + 2
    return async () => successes.length >= count
  }

  /** Also waits until the status has noticed the fault. */
  async whileUnhealthy(wait: () => Promise<unknown>): Promise<void> {
    await Promise.all([this.truth.is('not healthy'), wait()])
    this.truth.changes()
  }

  /** Resolves when each workload has had two more successes: the first may have been under way. */
  async working(needed: readonly Kind[] = kinds): Promise<void> {
    const { successes } = this.#workloads
    const waits = needed.map((kind) => {
      const count = successes[kind].length + 2
      const what = `a success of the ${kind} client`
      return until(() => successes[kind].length >= count, { what, timeoutMs, intervalMs: 100 })
    })
    await Promise.all(waits)
  }

  async recovered(): Promise<void> {
    await this.working()
    await soon('all members', () => this.cluster.checkMembers().then(() => true))
    await soon('all instances', () => this.#workloads.checkServices().then(() => true))
  }

  async renewLogins(): Promise<void> {
    await this.people.renew()
    await this.#workloads.startProxy()
  }

  leader(): Promise<Host> {
    return soon('a leader', () => this.cluster.leader())
  }

  databaseHost(): Promise<Host> {
    return soon('the host of the database', () => this.#workloads.databaseHost())
  }

  /** A host that runs the site, but not the database. */
  async webHost(): Promise<Host> {
    const database = await this.databaseHost()
    const hosts = await this.#workloads.hostsOf('web')
    return hosts.find((host) => host !== database)!
  }

  /** No task runs twice once its host can be reached. Resolves with those that still do after the time for that. */
  async surplusTasks(): Promise<string[]> {
    const endMs = performance.now() + secondCopyMs
    for (;;) {
      const surplus = await this.#workloads.surplus()
      if (surplus.length === 0 || performance.now() > endMs) return surplus
      await sleep(1000)
    }
  }

  roleOf(host: Host): 'server' | 'agent' | 'proxy' {
    if (host === this.client) return 'proxy'
    return this.cluster.servers.includes(host) ? 'server' : 'agent'
  }

  async #notePauses(event: string, from: number, isolated: Host | undefined): Promise<void> {
    const programs = this.#programs
    if (programs === undefined) return
    const healedAt = performance.now()
    const worksAgain = programs.worksAgain()
    const areReady = async () =>
      (await this.cluster.json<Server[]>('server ls')).every(({ status }) => status === 'ready')
    await until(areReady, { what: 'all servers', timeoutMs, intervalMs: 500 })
    const pauses: Pauses = { servers: (performance.now() - healedAt) / 1000 }
    await soon('the programs', worksAgain)
    // The return of a host may cause another pause.
    await sleep(Math.max(0, healedAt + 1000 * pauseSecondsMax - performance.now()))
    await soon('the programs', programs.worksAgain())
    for (const kind of programKinds)
      pauses[kind] = programs.pause(kind, from, performance.now(), isolated)
    this.#say(`  ${pauseKinds.map((kind) => `${kind} ${pauses[kind]?.toFixed(1)} s`).join(', ')}`)
    const longest = this.#pauses[event] ?? {}
    this.#pauses[event] = longest
    for (const kind of pauseKinds) {
      const seconds = pauses[kind] ?? 0
      longest[kind] = Math.max(longest[kind] ?? 0, seconds)
      if (seconds > pauseSecondsMax) this.violate(`${kind} paused for ${seconds.toFixed(1)} s`)
    }
  }

  async #checkRights(): Promise<void> {
    for (const right of await soon('the rights', () => this.people.gainedRights()))
      this.violate(right)
  }
}

export function soon<T>(what: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
  return until(condition, { what, timeoutMs, intervalMs: 4000 })
}
