/**
 * Makes the table of names take effect on this host: as rules in the kernel, and as answers to DNS
 * queries. It also enforces the network policy (policy/). It runs apart from the agent (main.ts), so that tasks keep their names while that restarts.
 */
import { createHash, randomBytes } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { isIP, isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { NameTable } from '../../protocol/network/names.ts'
import { replaceFile } from '../adapters/storage/whole-file.ts'
import { type AllPorts, allPortsOf, staleAllPortsFlows } from './all-ports.ts'
import { clientRules } from './client-addresses.ts'
import { namesFiles, type ResolverJob, type ResolverStatus } from './directory.ts'
import { type DnsServer, serveDns, type Upstream } from './dns-server.ts'
import { hostsIn, isLoopback } from './hosts-file.ts'
import { changeRoute, claimRange, containerBridges, listChains, loadRules, run } from './kernel.ts'
import { Enforcer } from './policy/enforcer.ts'
import { DOCKER_RESOLVER, defaultRanges, resolverIn } from './range.ts'
import { inwardPaths, outwardPaths, Relays } from './relays.ts'
import { followingResidents, type Resident } from './residents.ts'
import { nameServersIn, withNamedZone } from './resolv-conf.ts'
import {
  allPortsRules,
  changedRules,
  removalOf,
  staleFlows,
  type Translations,
  translationsOf,
  wholeRules,
} from './rules.ts'
import { Zone } from './zone.ts'

interface Loaded {
  readonly table: NameTable
  /** Identifies the instances with all ports on this host. */
  readonly instances: string
  readonly translations: Translations
  readonly allPorts: AllPorts
  /** The rules for the containers of this host. */
  readonly local: string
  /** An empty chain that gets a new name with each change, so that a reload of saved rules shows. */
  readonly version: string
}

export class Resolver {
  readonly #job: ResolverJob
  readonly #files: ReturnType<typeof namesFiles>
  readonly #tableName: string
  readonly #log: (line: string) => void
  readonly #table: () => NameTable | undefined
  readonly #upstreams: () => readonly Upstream[] | undefined
  readonly #hosts = following('/etc/hosts', hostsIn)
  readonly #residents: () => readonly Resident[]
  readonly #relays: Relays
  readonly #enforcer: Enforcer
  #status: ResolverStatus
  #bridges = containerBridges()
  #dns: DnsServer | undefined
  #zone: { readonly table: NameTable; readonly zone: Zone } | undefined
  /** What the kernel has; undefined if that is not certain. */
  #loaded: Loaded | undefined

  constructor(job: ResolverJob, log: (line: string) => void) {
    this.#job = job
    this.#log = log
    this.#relays = new Relays(log)
    this.#files = namesFiles(job.directory)
    const owner = createHash('sha256').update(job.directory).digest('hex').slice(0, 8)
    this.#tableName = `meseta_${owner}`
    this.#table = following(this.#files.table, JSON.parse)
    this.#upstreams = following('/etc/resolv.conf', (text) =>
      nameServersIn(text).map((host) => ({
        host: withNamedZone(host, networkInterfaces),
        port: 53,
      })),
    )
    const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    this.#residents = followingResidents(this.#files.residents, bootId)
    const last = following<ResolverStatus>(this.#files.status, JSON.parse)()
    const holdsRange = last?.bootId === bootId && last.holdsRange
    const refusals = last?.policy?.refusals ?? []
    this.#enforcer = new Enforcer(`${this.#tableName}_policy`, this.#files.tasks, bootId, refusals)
    const range = last?.range !== undefined && { range: last.range }
    const isServing = holdsRange && last.isServing
    this.#status = { pid: process.pid, bootId, job, ...range, holdsRange, isServing }
    this.#report({})
  }

  get hasTable(): boolean {
    return this.#table() !== undefined
  }

  /** Brings the kernel up to date. After a failure, the next call starts afresh. */
  async apply(): Promise<void> {
    // Neither waits for the other, nor fails with it.
    await Promise.all([this.#applyNames(), this.#applyPolicy()])
    // The names may have got a range, or new relays.
    await this.#applyPolicy()
  }

  async #applyPolicy(): Promise<void> {
    const table = this.#table()
    if (table === undefined) return
    const enforcer = this.#enforcer
    await enforcer.apply(table, {
      residents: this.#residents(),
      relays: this.#relays.outward,
      range: this.#status.holdsRange ? this.#status.range : undefined,
      isLocal: this.#localTest(),
    })
    const { problem, refusals, listedAddress } = enforcer
    const addresses = listedAddress
      ? [...new Set([listedAddress, ...outerAddresses(this.#bridges)])]
      : []
    const policy = { revision: table.revision, problem, refusals, addresses }
    if (problem !== undefined && problem !== this.#status.policy?.problem) this.#log(problem)
    if (JSON.stringify(policy) !== JSON.stringify(this.#status.policy)) this.#report({ policy })
  }

  async #applyNames(): Promise<void> {
    const table = this.#table()
    const loaded = this.#loaded
    const residents = this.#residents().filter(({ all_ports }) => all_ports?.service !== undefined)
    const instances = String(residents.map((each) => [each.all_ports?.task_id, each.address]))
    if (table === undefined || (table === loaded?.table && instances === loaded.instances)) return
    try {
      this.#loaded = undefined
      const range = this.#dns === undefined ? await this.#claim() : (this.#status.range as string)
      if (loaded === undefined) await changeRoute('replace', range)
      this.#dns ??= await this.#listen(range)
      const translations =
        table === loaded?.table ? loaded.translations : await this.#translate(table, range)
      const allPorts = allPortsOf(table, residents, range)
      const layout = { table: this.#tableName, range, dns: this.#dns.ports, bridges: this.#bridges }
      const rules = loaded
        ? changedRules(layout.table, loaded.translations, translations)
        : wholeRules({ ...layout, proxyUsers: await proxyUsers() }, translations)
      const local =
        allPortsRules(layout.table, allPorts) +
        clientRules(layout.table, table.entries, residents, this.#localTest())
      const isSame = loaded && rules === '' && local === loaded.local
      const version = isSame ? loaded.version : await this.#load(rules + local, loaded?.version)
      this.#loaded = { table, instances, translations, allPorts, local, version }
      this.#report({ isServing: true, revision: table.revision, problem: undefined })
      const stale = [
        ...staleFlows(loaded?.translations ?? new Map(), translations),
        ...staleAllPortsFlows(loaded?.allPorts ?? new Map(), allPorts),
      ]
      // It fails if there is no such flow.
      for (const args of stale) await run('conntrack', args).catch(() => {})
    } catch (error) {
      const problem = (error as Error).message
      if (problem !== this.#status.problem) this.#log(problem)
      this.#report({ problem })
    }
  }

  async #load(rules: string, former: string | undefined): Promise<string> {
    const version = `version_${randomBytes(8).toString('hex')}`
    const chain = `chain ip ${this.#tableName}`
    const removal = former === undefined ? '' : `delete ${chain} ${former}\n`
    await loadRules(`${rules}\n${removal}add ${chain} ${version}\n`)
    return version
  }

  /** Notices if another program has replaced the rules, as a restart of nftables.service does, or added a bridge. */
  async verify(): Promise<void> {
    const bridges = containerBridges()
    if (String(bridges) !== String(this.#bridges)) this.#loaded = undefined
    this.#bridges = bridges
    const [chains] = await Promise.all([listChains(), this.#enforcer.readRefusals()])
    if (chains === undefined) return
    // Saved rules may also have been added to ours.
    const versions = chains
      .get(`ip ${this.#tableName}`)
      ?.filter((name) => name.startsWith('version_'))
    const hasNames = this.#loaded === undefined || String(versions) === this.#loaded.version
    if (!hasNames) this.#loaded = undefined
    if (!(this.#enforcer.verify(chains) && hasNames))
      this.#log('another program has changed the rules; loading them again')
  }

  /**
   * Leaves the host as it was.
   * @param keepsPolicy for tasks that go on
   */
  async remove(keepsPolicy = false): Promise<void> {
    this.#report({ isServing: false })
    this.#dns?.close()
    await loadRules(removalOf(this.#tableName)).catch((error) => this.#log(error.message))
    if (!keepsPolicy) await this.#enforcer.remove()
    await this.#release()
  }

  /** Keeps a range that it holds, because running tasks remember addresses. */
  async #claim(): Promise<string> {
    const { range: last, holdsRange } = this.#status
    const wanted = this.#job.range === '' ? defaultRanges() : [this.#job.range]
    const isKept = last !== undefined && wanted.includes(last)
    if (isKept && holdsRange) return last
    await this.#release()
    const range = await claimRange(wanted)
    this.#report({ range, holdsRange: true })
    return range
  }

  async #release(): Promise<void> {
    const { range, holdsRange } = this.#status
    if (range === undefined || !holdsRange) return
    await changeRoute('delete', range).catch((error) => this.#log(error.message))
    this.#report({ holdsRange: false, isServing: false })
  }

  #listen(range: string): Promise<DnsServer> {
    const address = resolverIn(range)
    return serveDns({
      address,
      upstreams: (client) => this.#upstreamsFor(client).filter(({ host }) => host !== address),
      answer: (query, from) => {
        // Not the loaded one: a task may start right after its agent has written a new name.
        const table = this.#table()
        if (table !== undefined && table !== this.#zone?.table)
          this.#zone = { table, zone: new Zone(table, range) }
        const residents = this.#residents()
        const client = residents.find((each) => each.address === from)
        return this.#zone?.zone.answer(query, { client, residents, hosts: this.#hosts })
      },
    })
  }

  #upstreamsFor(client: string): readonly Upstream[] {
    // Queries could carry data to the outside.
    if (this.#enforcer.isInternal(client)) return []
    const { dns = [] } = this.#residents().find(({ address }) => address === client) ?? {}
    // Its loopback is the container itself. Docker's address of this resolver adds nothing.
    const own = dns
      .filter((host) => host !== DOCKER_RESOLVER && isIP(host) !== 0)
      .map((host) => ({ host: isLoopback(host) ? client : host, port: 53 }))
    return own.length > 0 ? own : (this.#upstreams() ?? [])
  }

  /** Whether an address is one of this host. */
  #localTest(own = ownAddresses()): (address: string) => boolean {
    return (address) =>
      address === this.#job.address || own.has(address) || address.startsWith('127.')
  }

  async #translate({ entries }: NameTable, range: string): Promise<Translations> {
    const { address: advertised } = this.#job
    const own = ownAddresses()
    const isLocal = this.#localTest(own)
    const translations = translationsOf(entries, range, isLocal)
    // Private ports admit this address, and the kernel might choose a temporary one.
    const source = isIPv6(advertised) && own.has(advertised) ? advertised : undefined
    const outward = outwardPaths(translations, resolverIn(range), source)
    await this.#relays.update([...outward, ...inwardPaths(entries, isLocal)])
    return this.#relays.applyTo(translations, resolverIn(range))
  }

  #report(change: Partial<ResolverStatus>): void {
    this.#status = { ...this.#status, ...change }
    const { status } = this.#files
    try {
      replaceFile(status, JSON.stringify(this.#status))
    } catch {
      // The disk is full or the directory is gone. Neither is a reason to stop serving.
    }
  }
}

function ownAddresses(): Set<string> {
  const devices = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  return new Set(devices.map(({ address }) => address))
}

/** Those that other hosts may reach. */
function outerAddresses(bridges: readonly string[]): string[] {
  return Object.entries(networkInterfaces())
    .filter(([name]) => !bridges.includes(name) && !name.startsWith('veth'))
    .flatMap(([, addresses = []]) => addresses.filter(({ internal }) => !internal))
    .map(({ address }) => address)
}

/** Root, as under `meseta up`, and the user of the unit meseta@proxy if the host has it. */
async function proxyUsers(): Promise<number[]> {
  return [...new Set([0, Number(await run('id', ['-u', 'meseta']).catch(() => '0'))])]
}

/** Returns the content of a file, and parses it again only after a change. Undefined if it has none. */
function following<T>(path: string, parse: (text: string) => T): () => T | undefined {
  let known: { readonly stamp: string; readonly value: T } | undefined
  return () => {
    try {
      const { ino, ctimeNs, size } = statSync(path, { bigint: true })
      const stamp = `${ino} ${ctimeNs} ${size}`
      if (stamp !== known?.stamp) known = { stamp, value: parse(readFileSync(path, 'utf8')) }
      return known.value
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : known?.value
    }
  }
}
