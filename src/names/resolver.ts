/**
 * Makes the table of names take effect on this host: as rules in the kernel, and as answers to DNS
 * queries. It runs apart from the agent (main.ts), so that tasks keep their names while that restarts.
 */
import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import type { NameTable } from '../../protocol/names.ts'
import { replaceFile } from '../adapters/storage/whole-file.ts'
import { namesFiles, type ResolverJob, type ResolverStatus } from './directory.ts'
import { type DnsServer, serveDns, type Upstream } from './dns-server.ts'
import { changeRoute, claimRange, hasTable, loadRules, run } from './kernel.ts'
import { defaultRanges, resolverIn } from './range.ts'
import { nameServersIn } from './resolv-conf.ts'
import {
  changedRules,
  removalOf,
  staleFlows,
  type Translations,
  translationsOf,
  wholeRules,
} from './rules.ts'
import { Zone } from './zone.ts'

export class Resolver {
  readonly #job: ResolverJob
  readonly #files: ReturnType<typeof namesFiles>
  readonly #tableName: string
  readonly #log: (line: string) => void
  readonly #table: () => NameTable | undefined
  readonly #upstreams: () => readonly Upstream[] | undefined
  #status: ResolverStatus
  #dns: DnsServer | undefined
  #zone: { readonly table: NameTable; readonly zone: Zone } | undefined
  /** What the kernel has; undefined if that is not certain. */
  #loaded: { readonly table: NameTable; readonly translations: Translations } | undefined

  constructor(job: ResolverJob, log: (line: string) => void) {
    this.#job = job
    this.#log = log
    this.#files = namesFiles(job.directory)
    const owner = createHash('sha256').update(job.directory).digest('hex').slice(0, 8)
    this.#tableName = `meseta_${owner}`
    this.#table = following(this.#files.table, JSON.parse)
    this.#upstreams = following('/etc/resolv.conf', (text) =>
      nameServersIn(text).map((host) => ({ host, port: 53 })),
    )
    const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    const last = following<ResolverStatus>(this.#files.status, JSON.parse)()
    const holdsRange = last?.bootId === bootId && last.holdsRange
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
    const table = this.#table()
    const loaded = this.#loaded
    if (table === undefined || table === loaded?.table) return
    try {
      this.#loaded = undefined
      const range = this.#dns === undefined ? await this.#claim() : (this.#status.range as string)
      if (loaded === undefined) await changeRoute('replace', range)
      this.#dns ??= await this.#listen(range)
      const translations = translationsOf(table.entries, range, this.#isLocal())
      const layout = { table: this.#tableName, range, dns: this.#dns.ports }
      const rules = loaded
        ? changedRules(layout.table, loaded.translations, translations)
        : wholeRules(layout, translations)
      if (rules !== '') await loadRules(rules)
      this.#loaded = { table, translations }
      this.#report({ isServing: true, revision: table.revision, problem: undefined })
      // It fails if there is no such flow.
      for (const args of staleFlows(loaded?.translations ?? new Map(), translations))
        await run('conntrack', args).catch(() => {})
    } catch (error) {
      const problem = (error as Error).message
      if (problem !== this.#status.problem) this.#log(problem)
      this.#report({ problem })
    }
  }

  /** Notices if another program has removed the rules, as a restart of nftables.service does. */
  async verify(): Promise<void> {
    if (this.#loaded === undefined || (await hasTable(this.#tableName))) return
    this.#log('another program has removed the rules; loading them again')
    this.#loaded = undefined
  }

  /** Leaves the host as it was. */
  async remove(): Promise<void> {
    this.#report({ isServing: false })
    this.#dns?.close()
    await loadRules(removalOf(this.#tableName)).catch((error) => this.#log(error.message))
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
      upstreams: () => (this.#upstreams() ?? []).filter(({ host }) => host !== address),
      answer: (query) => {
        // Not the loaded one: a task may start right after its agent has written a new name.
        const table = this.#table()
        if (table !== undefined && table !== this.#zone?.table)
          this.#zone = { table, zone: new Zone(table, range) }
        return this.#zone?.zone.answer(query)
      },
    })
  }

  #isLocal(): (address: string) => boolean {
    const own = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
    const addresses = new Set([this.#job.address, ...own.map(({ address }) => address)])
    return (address) => addresses.has(address) || address.startsWith('127.')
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
