/** A table of nftables as a value, and the commands that turn one into another. Pure. */
import { hash } from 'node:crypto'

export interface NftSet {
  /** What precedes the elements, as in `type ipv4_addr;`. */
  readonly declaration: string
  /** The value of each key in a map. In a set, all values are empty. */
  readonly elements: ReadonlyMap<string, string>
}

export interface NftChain {
  /** As in `type filter hook input priority 0;`. */
  readonly hook?: string
  readonly rules: readonly string[]
}

/** The declaration of a set and the hook of a chain must follow from their names. */
export interface NftTable {
  readonly sets: ReadonlyMap<string, NftSet>
  readonly chains: ReadonlyMap<string, NftChain>
}

export const emptyTable: NftTable = { sets: new Map(), chains: new Map() }

export function setOf(type: string, keys: Iterable<string>): NftSet {
  const elements = new Map(Array.from(keys, (key) => [key, '']))
  return { declaration: `type ${type};`, elements }
}

/** @param key as in `type ipv4_addr` */
export function verdictMapOf(key: string, verdicts: Iterable<readonly [string, string]>): NftSet {
  return { declaration: `${key} : verdict;`, elements: new Map(verdicts) }
}

/** A name for a chain or set that stays the same for as long as the value does. */
export function digestOf(value: object): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 16)
}

/**
 * Succeeds also if the table does not exist.
 * @param table with its family, as in `inet filter`
 */
export function removalOfTable(table: string): string {
  return `add table ${table}\ndelete table ${table}\n`
}

/** For one transaction, in an order in which nothing refers to what is missing. Empty if they are equal. */
export function tableChanges(table: string, before: NftTable, after: NftTable): string {
  const lines: string[] = []
  const goneChains = [...before.chains.keys()].filter((name) => !after.chains.has(name))
  const goneSets = [...before.sets].filter(([name]) => !after.sets.has(name))
  for (const [name, set] of after.sets)
    if (!before.sets.has(name))
      lines.push(`add ${kindOf(set)} ${table} ${name} { ${set.declaration} }`)
  for (const [name, { hook }] of after.chains)
    if (!before.chains.has(name))
      lines.push(`add chain ${table} ${name}${hook ? ` { ${hook} }` : ''}`)
  for (const [name, { rules }] of after.chains) {
    const former = before.chains.get(name)?.rules ?? []
    if (former.join('\n') === rules.join('\n')) continue
    if (former.length > 0) lines.push(`flush chain ${table} ${name}`)
    for (const rule of rules) lines.push(`add rule ${table} ${name} ${rule}`)
  }
  for (const [name, set] of after.sets)
    lines.push(...elementChanges(`${table} ${name}`, before.sets.get(name), set))
  for (const name of goneChains) lines.push(`flush chain ${table} ${name}`)
  for (const [name, set] of goneSets) lines.push(`delete ${kindOf(set)} ${table} ${name}`)
  for (const name of goneChains) lines.push(`delete chain ${table} ${name}`)
  return lines.map((line) => `${line}\n`).join('')
}

function kindOf({ declaration }: NftSet): 'map' | 'set' {
  return declaration.includes(' : ') ? 'map' : 'set'
}

function elementChanges(set: string, before: NftSet | undefined, { elements }: NftSet): string[] {
  const former = before?.elements ?? new Map<string, string>()
  const removed = [...former.keys()].filter((key) => elements.get(key) !== former.get(key))
  const added = [...elements]
    .filter(([key, value]) => former.get(key) !== value)
    .map(([key, value]) => (value === '' ? key : `${key} : ${value}`))
  return Object.entries({ delete: removed, add: added }).flatMap(([verb, all]) =>
    all.length === 0 ? [] : `${verb} element ${set} { ${all.join(', ')} }`,
  )
}
