/** One table in the kernel. It loads only what has changed, and notices when another program replaces it. */
import { randomBytes } from 'node:crypto'
import { loadRules } from '../kernel.ts'
import { emptyTable, type NftTable, removalOfTable, tableChanges } from './nft-table.ts'

export class KernelTable {
  /** With its family, as in `inet filter`. */
  readonly name: string
  /**
   * What the kernel has. `version` is an empty chain that gets a new name with each change, so that a
   * reload of saved rules shows.
   */
  #state:
    | { readonly is: 'unknown' | 'absent' }
    | { readonly is: 'loaded'; readonly table: NftTable; readonly version: string } = {
    is: 'unknown',
  }

  constructor(name: string) {
    this.name = name
  }

  get isKnown(): boolean {
    return this.#state.is !== 'unknown'
  }

  /** Removes the table if there is none. After a failure, the next call replaces it whole. */
  async load(table: NftTable | undefined): Promise<void> {
    const { name } = this
    const before = this.#state
    if (table === undefined) {
      // A kernel that cannot remove a table of this family has none.
      if (before.is !== 'absent') await loadRules(removalOfTable(name)).catch(() => {})
      this.#state = { is: 'absent' }
      return
    }
    const isLoaded = before.is === 'loaded'
    const changes = tableChanges(name, isLoaded ? before.table : emptyTable, table)
    if (isLoaded && changes === '') return
    const version = `version_${randomBytes(8).toString('hex')}`
    const start = isLoaded
      ? `delete chain ${name} ${before.version}\n`
      : `${removalOfTable(name)}add table ${name}\n`
    this.#state = { is: 'unknown' }
    await loadRules(`${start}${changes}add chain ${name} ${version}\n`)
    this.#state = { is: 'loaded', table, version }
  }

  /**
   * Returns whether the kernel still has what was loaded last.
   * @param chains of all tables, by `name`
   */
  verify(chains: ReadonlyMap<string, readonly string[]>): boolean {
    const state = this.#state
    const versions = chains.get(this.name)?.filter((chain) => chain.startsWith('version_')) ?? []
    if (state.is === 'unknown' || String(versions) === (state.is === 'loaded' ? state.version : ''))
      return true
    this.#state = { is: 'unknown' }
    return false
  }
}
