/**
 * The common grammar of all texts about resources: `cpus:4;mem(eng):8192`, entries with a name, an
 * optional role and a value, separated by semicolons or line breaks.
 */
import { err, ok } from '../../protocol/result.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import { type Checked, fault } from './fault.ts'

/** One entry. Its value is not parsed yet. */
export interface Entry {
  /** The original text, for messages. */
  readonly text: string
  readonly name: string
  readonly role: string | undefined
  readonly value: string
}

/** Splits at semicolons, and at line breaks outside of brackets. Empty entries are ignored. */
export function splitEntries(text: string): string[] {
  const pieces = text.split(/;|\n(?![^[{]*[\]}])/).map((piece) => piece.trim())
  return pieces.filter((piece) => piece !== '')
}

export function parseEntries(text: string): Checked<Entry[]> {
  const entries: Entry[] = []
  for (const item of splitEntries(text)) {
    // Only the first colon counts, and several in a row count as one.
    const found = /^([^:()]*)(?:\(([^():]*)\))?\s*:+([^:]*):*$/.exec(item)
    const [, name = '', role, value = ''] = found ?? []
    if (found === null || value.trim() === '') {
      return refuse(
        item,
        'must be NAME:AMOUNT, as in cpus:4 or mem(ROLE):512, with ";" between entries',
      )
    }
    entries.push({ text: item, name: name.trim(), role: role?.trim(), value: value.trim() })
  }
  return ok(entries)
}

/** An error whose place is the entry itself. */
export function refuse(entry: string, message: string, rule = 'PARSE'): Checked<never> {
  return err(fault(rule, `'${entry}'`, message))
}

const STANDARD_NAMES = ['cpus', 'mem', 'disk', 'gpus', 'ports']

/**
 * A sentence for each resource that is valid but probably a mistake: a custom resource whose name is
 * close to a standard one, or a standard one of a type that tasks do not ask for.
 */
export function resourceWarnings(list: ReadonlyArray<Pick<Resource, 'name' | 'type'>>): string[] {
  const names = list.map(({ name }) => name)
  const warnings = list.flatMap(({ name, type }) => {
    const meant = meantName(name, names)
    if (meant !== undefined) return `${name} is a custom resource; did you mean ${meant}?`
    const usual = name === 'ports' ? 'RANGES' : 'SCALAR'
    return STANDARD_NAMES.includes(name) && type !== usual
      ? `${name} has the type ${type}, but most frameworks expect ${usual}`
      : []
  })
  return [...new Set(warnings)]
}

const SYNONYMS: Readonly<Record<string, string>> = {
  core: 'cpus',
  cores: 'cpus',
  vcpu: 'cpus',
  vcpus: 'cpus',
  processor: 'cpus',
  processors: 'cpus',
  memory: 'mem',
  ram: 'mem',
}

/**
 * The standard name that `name` is a synonym or misspelling of: `cpu`, `CPUS`, `memory`, `prots`.
 * As a custom resource it would be offered in addition to the whole machine. Undefined if `name` is
 * fine. If `all` contains the standard name too, only differences in case or number count, because
 * other words may be intentional (`cpus:8;cores:2`).
 */
export function meantName(name: string, all: readonly string[] = []): string | undefined {
  if (STANDARD_NAMES.includes(name)) return undefined
  const word = name.toLowerCase()
  const same = STANDARD_NAMES.find((standard) => singular(standard) === singular(word))
  if (same !== undefined) return same
  const meant = SYNONYMS[word] ?? STANDARD_NAMES.find((standard) => isSlip(word, standard))
  return meant !== undefined && all.includes(meant) ? undefined : meant
}

function singular(word: string): string {
  return word.replace(/s$/, '')
}

/**
 * One letter added, removed or replaced, or two swapped. A different first letter makes a different
 * word (`tpus`).
 */
function isSlip(word: string, name: string): boolean {
  let start = 0
  while (start < word.length && word[start] === name[start]) start++
  let end = 0
  const shorter = Math.min(word.length, name.length)
  while (end < shorter - start && word.at(-1 - end) === name.at(-1 - end)) end++
  const typed = word.slice(start, word.length - end)
  const right = name.slice(start, name.length - end)
  if (typed.length === 2 && right === `${typed[1]}${typed[0]}`) return true
  return start > 0 && /^[a-z]?$/.test(typed) && right.length <= 1
}
