/**
 * Enforces the network policies of the cluster for the tasks of this host. It is a part of the resolver,
 * so the agents of a host share it, and its rules stay while they are down.
 */
import { readdirSync, rmSync } from 'node:fs'
import type { NameTable } from '../../../protocol/network/names.ts'
import { attempt } from '../../base/attempt.ts'
import type { RecentRefusal } from '../directory.ts'
import { run } from '../kernel.ts'
import { followingFolder } from '../residents.ts'
import { filterBridges } from './bridge-filter.ts'
import { bridgeRules } from './bridge-rules.ts'
import { KernelTable } from './kernel-table.ts'
import { type LocalTask, pendingSuffix } from './local-task.ts'
import { type Host, type Peers, peersOf } from './peers.ts'
import { withRefusals } from './refusals.ts'
import { type PolicyRules, policyRules, refusalSets } from './rules.ts'

export interface Surroundings extends Omit<Host, 'tasks'> {
  /** Of the names, if they work. */
  readonly range: string | undefined
}

interface Applied {
  readonly table: NameTable
  /** Identifies all else that the rules depend on. */
  readonly local: string
  readonly peers: Peers
  readonly rules: PolicyRules | undefined
}

export class Enforcer {
  /** Why the rules are incomplete. */
  problem: string | undefined
  /** The newest first. */
  refusals: readonly RecentRefusal[]
  readonly #folder: string
  readonly #tasks: () => LocalTask[]
  readonly #rules: KernelTable
  readonly #bridgeRules: KernelTable
  #applied: Applied | undefined
  /** The links of containers whose bridges are filtered. A new link may be at a new bridge of the same name. */
  #filtered = new Set<string>()

  /** @param folder has a file for each `LocalTask` */
  constructor(table: string, folder: string, bootId: string, refusals: readonly RecentRefusal[]) {
    this.#folder = folder
    this.#tasks = followingFolder<LocalTask>(folder, bootId)
    this.#rules = new KernelTable(`inet ${table}`)
    this.#bridgeRules = new KernelTable(`bridge ${table}`)
    this.refusals = refusals
  }

  /** The address at which the table lists ports of this host. */
  get listedAddress(): string | undefined {
    return this.#applied?.peers.listedAddress
  }

  /** Whether the container at this address must not reach the outside. */
  isInternal(address: string): boolean {
    return (this.#applied?.peers.containers ?? []).some(
      ({ addresses, sender }) => sender?.project?.internal && addresses.includes(address),
    )
  }

  /** Brings the kernel up to date, and lets the tasks start that wait for it, also after a failure. */
  async apply(table: NameTable, surroundings: Surroundings): Promise<void> {
    // A task's file is complete before it begins to wait.
    const names = attempt(() => readdirSync(this.#folder)) ?? []
    const tasks = this.#tasks()
    const { residents, relays, range } = surroundings
    // Most short tasks change nothing, because they equal one that runs.
    const distinct = [...new Set(tasks.map((task) => JSON.stringify(task)))].sort()
    const local = JSON.stringify([distinct, residents.map(({ address }) => address), relays, range])
    const isKnown = this.#rules.isKnown && this.#bridgeRules.isKnown && this.problem === undefined
    if (!isKnown || table !== this.#applied?.table || local !== this.#applied.local) {
      const peers = peersOf(table, { ...surroundings, tasks })
      this.#applied = { table, local, peers, rules: policyRules(peers, range) }
      await this.#load(this.#applied)
    }
    for (const name of names.filter((each) => each.endsWith(pendingSuffix)))
      attempt(() => rmSync(`${this.#folder}/${name}`))
  }

  async #load({ peers, rules }: Applied): Promise<void> {
    const outcomes = await Promise.allSettled([
      this.#rules.load(rules?.table),
      this.#bridgeRules.load(rules && bridgeRules(peers)),
      this.#filter(rules === undefined ? [] : peers.containers),
    ])
    const failure = outcomes.find((outcome) => outcome.status === 'rejected')
    this.problem = (failure?.reason as Error | undefined)?.message
  }

  async #filter(containers: Peers['containers']): Promise<void> {
    const links = containers.flatMap(({ bridge, addresses, sender }) =>
      bridge === undefined || sender === undefined ? [] : { bridge, key: `${bridge} ${addresses}` },
    )
    const added = links.filter(({ key }) => !this.#filtered.has(key))
    await filterBridges(new Set(added.map(({ bridge }) => bridge)))
    this.#filtered = new Set(links.map(({ key }) => key))
  }

  /**
   * Returns whether the kernel still has the rules. Otherwise the next `apply` loads them again.
   * @param chains of all tables
   */
  verify(chains: ReadonlyMap<string, readonly string[]>): boolean {
    return ![this.#rules.verify(chains), this.#bridgeRules.verify(chains)].includes(false)
  }

  async readRefusals(): Promise<void> {
    const { peers, rules } = this.#applied ?? {}
    const list = (set: string) =>
      run('nft', ['-n', 'list', 'set', ...this.#rules.name.split(' '), set]).catch(() => '')
    const listed = rules === undefined ? [] : await Promise.all(refusalSets.map(list))
    const names = { receivers: peers?.receivers ?? new Map(), classes: rules?.classes ?? new Map() }
    this.refusals = withRefusals(this.refusals, listed.join(''), names, Date.now())
  }

  async remove(): Promise<void> {
    await Promise.all([this.#rules.load(undefined), this.#bridgeRules.load(undefined)])
  }
}
