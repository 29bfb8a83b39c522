/** The events of a bad year, and what must hold after each. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Host, Hosts } from '../support/hosts/index.ts'
import { until } from '../support/wait.ts'
import { type Kind, kinds, longestGap, violationsIn } from './audit.ts'
import { Cluster } from './cluster.ts'
import { Workloads } from './workloads.ts'

export interface Options {
  /** Each fault once and no longer than it takes to recover, and never more than three servers. */
  readonly short: boolean
  /** Where a year that fails leaves the journals of its hosts. */
  readonly reports: string
  readonly say: (line: string) => void
}

export interface Result {
  readonly violations: readonly string[]
  /** For each kind of event, the longest time in which a workload had no success, in seconds. */
  readonly outages: Readonly<Record<string, Record<Kind, number>>>
  readonly writes: number
  readonly requests: number
  readonly runs: number
  readonly cpuSeconds: number
}

const hour = 3600
const faultMs = 20_000
/** Longer than the masters wait before they give up on an agent. */
const longFaultMs = 100_000

/** The full year has the default settings. The short one shares its processors with other tests. */
const patientSettings = '[master]\nlease_ms = 8000\n\n[scheduler]\nlease_ms = 8000\n'

export async function badYear(options: Options): Promise<Result> {
  const hosts = new Hosts()
  let failed = true
  try {
    const result = await new Year(hosts, options).pass()
    failed = result.violations.length > 0
    return result
  } finally {
    if (failed) options.say(`the journals are in ${await keepJournals(hosts, options.reports)}`)
    await hosts.close()
  }
}

async function keepJournals(hosts: Hosts, reports: string): Promise<string> {
  mkdirSync(reports, { recursive: true })
  const directory = mkdtempSync(join(reports, 'bad-year-'))
  for (const host of hosts.all) {
    writeFileSync(join(directory, `${host.name}.log`), await host.journal())
  }
  return directory
}

class Year {
  readonly #hosts: Hosts
  readonly #options: Options
  readonly #cluster: Cluster
  #workloads!: Workloads
  readonly #outages: Record<string, Record<Kind, number>> = {}
  readonly #violations: string[] = []

  constructor(hosts: Hosts, options: Options) {
    this.#hosts = hosts
    this.#options = options
    this.#cluster = new Cluster(hosts, options.short ? patientSettings : '')
  }

  async pass(): Promise<Result> {
    const { short, say } = this.#options
    say('setting up')
    await this.#cluster.create(3, short ? 2 : 3)
    const [client] = await this.#hosts.add(1)
    this.#workloads = new Workloads(this.#cluster, client!)
    await this.#workloads.start()
    await this.#recovered()

    await (short ? this.#someEvents() : this.#allEvents())

    const records = await soon('the records', () => this.#workloads.records())
    return {
      violations: [...this.#violations, ...violationsIn(records)],
      outages: this.#outages,
      writes: records.acknowledged.length,
      requests: this.#workloads.successes.web.length,
      runs: records.starts.length,
      cpuSeconds: this.#hosts.cpuSeconds,
    }
  }

  async #someEvents(): Promise<void> {
    await this.#powerLoss(await this.#databaseHost())
    await this.#cut(await this.#leader())
    const leader = await this.#leader()
    await this.#clockSteps(leader)
    await this.#replace(leader)
    await this.#restore(1)
  }

  async #allEvents(): Promise<void> {
    const hosts = [...this.#cluster.servers, ...this.#cluster.agents]
    for (const host of hosts) await this.#powerLoss(host)
    for (const host of hosts) await this.#cut(host)
    for (const host of hosts) await this.#clockSteps(host)
    await this.#longCut(await this.#databaseHost())
    await this.#replace(await this.#leader())
    await this.#growAndShrink()
    await this.#restore(3)
  }

  #longCut(host: Host): Promise<void> {
    return this.#event('long cut, agent', host, async () => {
      await host.cut()
      await sleep(longFaultMs)
      await this.#working(['web', 'job'])
      await host.heal()
    })
  }

  #powerLoss(host: Host): Promise<void> {
    return this.#event(`power loss, ${this.#roleOf(host)}`, host, async () => {
      await host.powerOff()
      await this.#endure(host)
      await host.powerOn()
    })
  }

  #cut(host: Host): Promise<void> {
    return this.#event(`cut, ${this.#roleOf(host)}`, host, async () => {
      await host.cut()
      await this.#endure(host)
      await host.heal()
    })
  }

  #clockSteps(host: Host): Promise<void> {
    return this.#event(`clock steps, ${this.#roleOf(host)}`, host, async () => {
      for (const offset of [hour, -hour, 0]) {
        host.setClock(offset)
        await this.#working()
      }
    })
  }

  #replace(lost: Host): Promise<void> {
    return this.#event('server replaced', lost, async () => {
      await lost.wipe()
      await this.#working()
      await this.#cluster.replaceServer(lost)
    })
  }

  async #growAndShrink(): Promise<void> {
    await this.#event('three servers to five', undefined, async () => {
      await this.#cluster.addServer()
      await this.#cluster.addServer()
    })
    await this.#event('five servers to three', undefined, async () => {
      // One of the first servers stays, because the proxy's settings name only those.
      const [old, , , added] = this.#cluster.servers
      for (const host of [old!, added!]) {
        await this.#cluster.removeServer(host)
        await host.powerOff()
      }
    })
  }

  /** @param count of the new servers, which have the addresses of old ones */
  #restore(count: number): Promise<void> {
    return this.#event('all servers lost, restore', undefined, async () => {
      const backup = await this.#cluster.backUp()
      // Runs that the backup does not know must not start again either.
      await this.#working()
      const { servers } = this.#cluster
      await Promise.all(servers.map((host) => host.wipe()))
      await this.#working(['database', 'web'])
      const hosts = servers.slice(0, count)
      for (const host of hosts) {
        await host.powerOn()
        await host.install()
      }
      await this.#cluster.restore(backup, hosts)
    })
  }

  /** Lets something happen, waits for the cluster to recover, and notes the outages. */
  async #event(name: string, host: Host | undefined, happen: () => Promise<void>): Promise<void> {
    const title = host === undefined ? name : `${name} (${host.name})`
    this.#options.say(title)
    const before = await this.#workloads.processes()
    const from = performance.now()
    await happen()
    await this.#recovered()
    const to = performance.now()

    const after = await this.#workloads.processes()
    if (after !== before && !/^(power loss|long cut), agent/.test(name)) {
      this.#violations.push(`${title}: the services' processes were ${before}, and are ${after}`)
    }
    const longest = this.#outages[name] ?? { database: 0, web: 0, job: 0 }
    this.#outages[name] = longest
    for (const kind of kinds) {
      const seconds = longestGap(this.#workloads.successes[kind], from, to) / 1000
      longest[kind] = Math.max(longest[kind], seconds)
    }
  }

  /** The time for which a host is away. Without one server, everything has to go on. */
  async #endure(host: Host): Promise<void> {
    const needed = this.#roleOf(host) === 'server' ? kinds : (['web'] as const)
    await Promise.all([sleep(this.#options.short ? 0 : faultMs), this.#working(needed)])
  }

  /** Resolves when each workload has had two more successes: the first may have been under way. */
  async #working(needed: readonly Kind[] = kinds): Promise<void> {
    const { successes } = this.#workloads
    const waits = needed.map((kind) => {
      const count = successes[kind].length + 2
      const what = `a success of the ${kind} client`
      return until(() => successes[kind].length >= count, { what, timeoutMs, intervalMs: 100 })
    })
    await Promise.all(waits)
  }

  async #recovered(): Promise<void> {
    await this.#working()
    await soon('all members', () => this.#cluster.checkMembers().then(() => true))
    await soon('all instances', () => this.#workloads.checkServices().then(() => true))
  }

  #leader(): Promise<Host> {
    return soon('a leader', () => this.#cluster.leader())
  }

  #databaseHost(): Promise<Host> {
    return soon('the host of the database', async () => {
      const [instance] = await this.#workloads.instancesOf('database')
      const names = ({ name, address }: Host) => [name, address]
      return this.#cluster.agents.find((host) => names(host).includes(instance!.hostname))
    })
  }

  #roleOf(host: Host): 'server' | 'agent' {
    return this.#cluster.servers.includes(host) ? 'server' : 'agent'
  }
}

/** A cluster that has not recovered by then needs a hand. */
const timeoutMs = 180_000

function soon<T>(what: string, condition: () => Promise<T>): Promise<NonNullable<T>> {
  return until(condition, { what, timeoutMs, intervalMs: 4000 })
}
