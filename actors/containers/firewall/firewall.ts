/** Keeps the rules of a host as its containers need them, whatever other programs do to them. */
import { basename } from 'node:path'
import { type Family, iptablesProgram, isNative } from '../../../src/firewall/iptables.ts'
import { OWN_PREFIX } from '../../../src/firewall/ruleset.ts'
import { documentOf, resolverStatus } from '../../../src/names/index.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import { hasProgram } from '../host/mounting.ts'
import type { HostFirewall } from '../host/support.ts'
import { natAdvice, restoreRules } from '../isolators/network.ts'
import type { ContainerPaths } from '../paths.ts'
import { readText, writeText } from '../record.ts'
import { openFirewalld } from './firewalld.ts'
import { dropByDefault, notForwarded, policyState } from './forwarding.ts'
import { Mappings, mappedIn } from './mappings.ts'
import { type Bridge, inTurn, type Needs, needsFile, needsPrefix, shortDigest } from './needs.ts'
import {
  commentOfPolicy,
  hasMarkers,
  iptablesChanges,
  type ListedChain,
  loopbackRules,
  type Openings,
  openNftables,
  type Run,
} from './openings.ts'
import { privacyRules } from './private-ports.ts'

/** A new leader of the schedulers has not yet heard from all proxies. */
const LINGER_MS = 60_000
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

export interface FirewallSettings {
  readonly directory: string
  /** Absent if the agent has no names. */
  readonly namesDirectory: string | undefined
  /** They may reach private ports, like the hosts of the cluster. */
  readonly networks: readonly string[]
}

/** The families whose forwarding the agent's tasks have turned on. The host's next boot ends that. */
interface Forwarded {
  readonly bootId: string
  readonly families: readonly Family[]
}

export class Firewall implements HostFirewall {
  readonly directory: string
  readonly #settings: FirewallSettings
  readonly #ports: Ports
  readonly #owner: string
  /** By the name of the file. */
  #needs = new Map<string, Needs>()
  /** The files of containers that have joined their networks since the last update. */
  readonly #joined = new Set<string>()
  /** Until when each is admitted (monotonic). Undefined: use the hosts of the agent's last run. */
  #hosts: Map<string, number> | undefined
  readonly #mappings = new Mappings()
  /** The families whose table `filter` only nft can read. */
  readonly #native = new Set<Family>()
  /** Whether ip6tables may have rules of the agent, or of its last run. */
  #usesIp6tables = true
  #isStopping = false
  /** The update that has not begun yet. Containers that start together share it. */
  #next: Promise<void> | undefined
  /** For each problem of the last update, how many updates in a row have had it. */
  #problems = new Map<string, number>()

  constructor(settings: FirewallSettings, ports: Ports) {
    this.directory = settings.directory
    this.#settings = settings
    this.#ports = ports
    this.#owner = OWN_PREFIX + shortDigest(settings.directory)
  }

  get hasPrivatePorts(): boolean {
    return this.#needs.values().some(({ privatePorts }) => privatePorts.length > 0)
  }

  admit(addresses: readonly string[]): void {
    // The scheduler does not know them yet.
    if (addresses.length === 0) return
    const endMs = this.#ports.clock.monotonic() + LINGER_MS
    const hosts = this.#hosts ?? new Map<string, number>()
    const isNew = addresses.some((address) => !hosts.has(address))
    for (const [address, untilMs] of hosts) hosts.set(address, Math.min(untilMs, endMs))
    for (const address of addresses) hosts.set(address, Number.POSITIVE_INFINITY)
    this.#hosts = hosts
    if (isNew) this.update().catch(() => {})
  }

  async allowForwarding(families: readonly Family[]): Promise<void> {
    const ports = this.#ports
    const off = await notForwarded(families, ports)
    if (off.length === 0) return
    await inTurn(async () => {
      await ports.disk.makeDirectory(this.directory, 0o700)
      await this.#storeForwarded([...new Set([...(await this.#forwarded()), ...off])])
      for (const family of off) {
        await dropByDefault(family, this.#run)
        const text = `tasks need forwarding, so the policy of FORWARD in ${iptablesProgram[family]} is now DROP, which keeps this host from routing for others`
        ports.log.write('info', text)
      }
    })
  }

  stop(): Promise<void> {
    this.#isStopping = true
    // A supervisor may start the actor again.
    return this.update().finally(() => {
      this.#isStopping = false
    })
  }

  update(joined?: ContainerPaths): Promise<void> {
    if (joined !== undefined) this.#joined.add(needsFile(joined))
    this.#next ??= inTurn(async () => {
      this.#next = undefined
      const problems = new Map<string, number>()
      const report = ({ message }: Error) =>
        void problems.set(message, (this.#problems.get(message) ?? 0) + 1)
      await this.#update(report).finally(() => {
        // A single failure is usual while another program reloads its rules.
        for (const [problem, times] of problems)
          if (times === 2)
            this.#ports.log.write('error', `cannot change the firewall of this host: ${problem}`)
        this.#problems = problems
      })
    })
    return this.#next
  }

  async #update(report: (error: Error) => void): Promise<void> {
    const ports = this.#ports
    const joined = new Set(this.#joined)
    this.#joined.clear()
    // The directory exists for as long as there may be rules.
    if ((await ports.disk.stat(this.directory)) === undefined) return
    await this.#readNeeds()
    const all = [...this.#needs.values()]
    const { namesDirectory } = this.#settings
    const names = namesDirectory ? await resolverStatus(namesDirectory, ports) : undefined
    const range = names?.holdsRange ? names.range : undefined
    const bridges = bridgesOf(all)
    const chains = (await this.#chains().catch(report)) ?? []
    const forwarded = await this.#keepPolicies(chains, report)
    // Before the mappings: no port may be mapped again before it is closed.
    const isClosed = await this.#closePorts(all, bridges, chains).catch((error: Error) => {
      report(error)
      if (all.some(hasClosedPorts)) throw error
      return false
    })
    const openings = { owner: this.#owner, bridges, range, closesAddresses: !isClosed }
    const bootId = await ports.host.bootId()
    // A stopped agent without tasks leaves only the policy.
    const marked = this.#isStopping && all.length === 0 ? [] : forwarded
    const openingsOf = (family: Family) => ({
      ...openings,
      policyBootId: marked.includes(family) ? bootId : undefined,
    })
    await this.#openIptables(openingsOf('ip'), joined, report).catch(report)
    await this.#openIp6tables(openingsOf('ip6')).catch(report)
    await this.#guardLoopback(openings, chains).catch(report)
    await openNftables(openings, chains, this.#native, this.#run).catch(report)
    await this.#openFirewalld(openings, chains).catch(report)
    if (all.length + forwarded.length === 0) await ports.disk.removeTree(this.directory)
  }

  async #forwarded(): Promise<readonly Family[]> {
    const { disk, host } = this.#ports
    const stored = await documentOf<Forwarded>(`${this.directory}/forwarded`, disk)
    return stored !== undefined && stored.bootId === (await host.bootId()) ? stored.families : []
  }

  async #storeForwarded(families: readonly Family[]): Promise<void> {
    const { disk, host } = this.#ports
    const stored: Forwarded = { bootId: await host.bootId(), families }
    await writeText(disk, `${this.directory}/forwarded`, JSON.stringify(stored))
  }

  /** Sets the policies again after a reload. Returns the families whose policy the agent still keeps. */
  async #keepPolicies(chains: readonly ListedChain[], report: (error: Error) => void) {
    const { host, log } = this.#ports
    const before = await this.#forwarded()
    const kept: Family[] = []
    for (const family of before) {
      const marker = commentOfPolicy(this.#owner, await host.bootId())
      const state = await policyState(family, marker, chains, this.#run)
      if (state === 'reloaded') await dropByDefault(family, this.#run).catch(report)
      if (state !== 'overruled') kept.push(family)
      else {
        const text = `the policy of FORWARD in ${iptablesProgram[family]} has been set to ACCEPT, so this host now routes between all its networks`
        log.write('warn', text)
      }
    }
    if (kept.length < before.length) await this.#storeForwarded(kept)
    return kept
  }

  async #readNeeds(): Promise<void> {
    const { disk, host } = this.#ports
    const known = this.#needs
    const bootId = await host.bootId()
    this.#needs = new Map()
    for (const name of await disk.list(this.directory)) {
      if (!name.startsWith(needsPrefix)) continue
      const needs = known.get(name) ?? (await documentOf<Needs>(`${this.directory}/${name}`, disk))
      if (needs?.bootId === bootId) this.#needs.set(name, needs)
    }
  }

  async #chains(): Promise<ListedChain[]> {
    if (!(await this.#has('nft'))) return []
    const { nftables } = JSON.parse(await this.#run(['nft', '--json', '--terse', 'list', 'chains']))
    return (nftables as Array<{ readonly chain?: ListedChain }>).flatMap(({ chain }) => chain ?? [])
  }

  /** Returns whether nftables closes all that must be closed. */
  async #closePorts(
    all: readonly Needs[],
    bridges: readonly Bridge[],
    chains: readonly ListedChain[],
  ): Promise<boolean> {
    if (!all.some(hasClosedPorts) && !(await this.#has('nft'))) return false
    const table = `${this.#owner}_private`
    const ports = all.flatMap(({ privatePorts }) => privatePorts)
    const isWanted = ports.length > 0 || bridges.some(({ isClosed }) => isClosed)
    const hosts = await this.#admitted()
    const admitted = [...hosts, ...this.#settings.networks]
    const rules = privacyRules(table, { ports, bridges, admitted })
    if (await this.#load(table, rules, isWanted, chains))
      await writeText(this.#ports.disk, `${this.directory}/hosts`, JSON.stringify(hosts))
    return true
  }

  async #admitted(): Promise<readonly string[]> {
    const { disk, clock } = this.#ports
    const hosts = this.#hosts
    if (hosts === undefined) return (await documentOf(`${this.directory}/hosts`, disk)) ?? []
    for (const [address, untilMs] of hosts) if (untilMs < clock.monotonic()) hosts.delete(address)
    return [...hosts.keys()]
  }

  /**
   * Replaces a table of our own, unless the kernel has these rules. An empty chain is named after them,
   * because a reload of saved rules brings back an older table, or adds it to this one.
   * Returns whether it was replaced.
   */
  async #load(table: string, rules: string, isWanted: boolean, chains: readonly ListedChain[]) {
    const version = `version_${shortDigest(rules, 16)}`
    const present = chains.filter((chain) => chain.table === table)
    const versions = present.map(({ name }) => name).filter((name) => name.startsWith('version_'))
    if (isWanted ? String(versions) === version : present.length === 0) return false
    const stamp = isWanted ? `add chain inet ${table} ${version}\n` : ''
    await this.#run(['nft', '-f', '-'], rules + stamp)
    return true
  }

  async #guardLoopback({ bridges }: Openings, chains: readonly ListedChain[]): Promise<void> {
    const table = `${this.#owner}_loopback`
    const guarded = this.#native.has('ip') ? bridges : []
    await this.#load(table, loopbackRules(table, guarded), guarded.length > 0, chains)
  }

  async #openIptables(openings: Openings, joined: Set<string>, report: (error: Error) => void) {
    const ports = this.#ports
    if (!(await this.#has('iptables-save'))) return
    const attached = [...this.#needs]
      .filter(([, { plugins }]) => plugins !== undefined)
      .map(([name, needs]) => ({ ...needs, name, id: basename(needs.run.sandbox) }))
    let saved = await this.#save('ip')
    if (attached.length > 0 && isNative('nat', saved)) report(new Error(natAdvice))
    const isFlushed = !hasMarkers(this.#owner, saved)
    let present = mappedIn(saved)
    const lost = attached.filter(
      ({ name, id }) =>
        !joined.has(name) && (isFlushed || (this.#mappings.has(id) && !present.has(id))),
    )
    if (lost.length > 0) {
      ports.log.write('info', 'the rules for the networks of tasks are gone; making them again')
      for (const { run, plugins = [] } of lost)
        await restoreRules(run, plugins, ports).catch(report)
      saved = await this.#save('ip')
      present = mappedIn(saved)
    }
    const mapped = this.#mappings.update(
      attached.map(({ id }) => id),
      present,
      ports.clock.monotonic(),
    )
    const stale = this.#mappings.removalOfOthers(this.#owner, saved)
    const changes = stale + iptablesChanges({ ...openings, mapped }, attached.length > 0, saved)
    if (changes !== '') await this.#run(['iptables-restore', '--wait', '--noflush'], changes)
  }

  async #openIp6tables(openings: Openings): Promise<void> {
    const isNeeded =
      openings.policyBootId !== undefined || openings.bridges.some(({ hasIpv6 }) => hasIpv6)
    if (!isNeeded && !this.#usesIp6tables) return
    this.#usesIp6tables = isNeeded
    if (!(await this.#has('ip6tables-save'))) return
    const changes = iptablesChanges(openings, false, await this.#save('ip6'), 'ip6')
    if (changes !== '') await this.#run(['ip6tables-restore', '--wait', '--noflush'], changes)
  }

  async #save(family: Family): Promise<string> {
    const saved = await this.#run([`${iptablesProgram[family]}-save`])
    if (isNative('filter', saved)) this.#native.add(family)
    else this.#native.delete(family)
    return saved
  }

  #has(program: string): Promise<boolean> {
    return hasProgram(program, this.#ports, PATH.split(':'))
  }

  async #openFirewalld(openings: Openings, chains: readonly ListedChain[]): Promise<void> {
    const { disk } = this.#ports
    const file = `${this.directory}/trusted`
    const before = (await documentOf<string[]>(file, disk)) ?? []
    const after = await openFirewalld(openings, before, chains, this.#run)
    if (String(after) !== String(before)) await writeText(disk, file, JSON.stringify(after))
  }

  /** The text goes through files, because the port of processes has no pipes. */
  readonly #run: Run = async (words, input = '') => {
    const { disk, processes } = this.#ports
    await writeText(disk, `${this.directory}/input`, input)
    const args = ['-c', 'exec timeout 60 "$@" <input >output 2>errors', 'sh', ...words]
    const options = { args, env: { PATH, LC_ALL: 'C' }, cwd: this.directory, detached: false }
    const { code } = await (await processes.spawn({ command: '/bin/sh', ...options })).exited
    if (code === 0) return readText(`${this.directory}/output`, this.#ports)
    const [reason] = (await readText(`${this.directory}/errors`, this.#ports)).trim().split('\n')
    throw new Error(`${words[0]}: ${reason || `it ended with ${code}`}`)
  }
}

function hasClosedPorts({ privatePorts, isClosed = false }: Needs): boolean {
  return privatePorts.length > 0 || isClosed
}

/** The addresses of a network that is not masqueraded are meant to be routed, unless a container there objects. */
function bridgesOf(all: readonly Needs[]): Bridge[] {
  const used = all.flatMap((needs) =>
    needs.bridges.map((bridge) => {
      const { isClosed = bridge.masqueraded.length > 0 } = bridge
      return { ...bridge, isClosed: isClosed || hasClosedPorts(needs) }
    }),
  )
  return [...Map.groupBy(used, ({ device }) => device)].map(([device, own]) => ({
    device,
    masqueraded: [...new Set(own.flatMap(({ masqueraded }) => masqueraded))],
    isClosed: own.some(({ isClosed }) => isClosed),
    hasIpv6: own.some(({ hasIpv6 }) => hasIpv6),
  }))
}
