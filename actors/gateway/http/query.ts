/**
 * The parameters of a request, as people and client libraries spell them: `dryRun=True` and
 * `dry_run=1` mean the same. A value that is not understood is refused, never replaced by a default.
 */

import { failure } from '../../../protocol/errors.ts'
import { dryRunField } from '../../../protocol/schemas/dry-run.ts'
import { CallRefused } from './responses.ts'

export class BadQuery extends CallRefused {
  constructor(problem: string) {
    super(failure('INVALID_MESSAGE', { problem }))
  }
}

const flags: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1'].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
])

/** The methods that this class adds throw BadQuery. */
export class Query extends URLSearchParams {
  readonly #isRead: boolean

  constructor({ url, method }: Pick<Request, 'url' | 'method'>) {
    super(new URL(url).search)
    this.#isRead = method === 'GET' || method === 'HEAD'
  }

  /** All values of a parameter that may be repeated, also as `name[]`. */
  list(name: string): string[] {
    return [...this].filter(([each]) => keyOf(each) === keyOf(name)).map(([, value]) => value)
  }

  text(name: string): string | undefined {
    const [value, other] = new Set(this.list(name))
    if (other !== undefined) throw new BadQuery(`${name} is given twice, with different values`)
    return value
  }

  flag(name: string): boolean | undefined {
    return this.#read(name, 'true or false', (word) => flags.get(word))
  }

  integer(name: string, min = Number.NEGATIVE_INFINITY): number | undefined {
    const expected = `a whole number${Number.isFinite(min) ? ` of at least ${min}` : ''}`
    return this.#read(name, expected, (word) =>
      /^-?\d+(\.0+)?$/.test(word) && Number(word) >= min ? Number(word) : undefined,
    )
  }

  /** @param words in lower case */
  choice<Word extends string>(name: string, words: readonly Word[]): Word | undefined {
    return this.#read(name, words.join(' or '), (word) => words.find((each) => each === word))
  }

  /** Marathon has two names for it. */
  isDryRun(): boolean {
    const mangled = [...this].find(
      (pair) => mentionsDryRun(pair) && !['dryrun', 'noop'].includes(keyOf(pair[0])),
    )
    if (mangled !== undefined && !this.#isRead)
      throw new BadQuery(
        `${JSON.stringify(mangled.join('='))} is not understood: write dryRun=true`,
      )
    return [this.flag('dryRun'), this.flag('noOp')].includes(true)
  }

  /** For routes without a dry run, where ignoring the flag would carry out the change. */
  refuseDryRun(): void {
    if (!this.#isRead && this.isDryRun()) throw new BadQuery('This request has no dry run')
  }

  #read<T>(name: string, expected: string, parse: (word: string) => T | undefined): T | undefined {
    const text = this.text(name)
    // Forms send their empty fields. For a change, the default may be the opposite of what was meant.
    if (text === undefined || (text === '' && this.#isRead)) return undefined
    const value = parse(text.trim().toLowerCase())
    if (value !== undefined) return value
    throw new BadQuery(`${name} must be ${expected}, not ${JSON.stringify(text)}`)
  }
}

/** Also as what is left of it after a wrong separator or escape, as in `amp;dryRun`. */
function mentionsDryRun([name, value]: readonly [string, string]): boolean {
  return /dry|no[\W_]?op/i.test(name) || /(?:dry[\W_]?run|no[\W_]?op)=/i.test(value)
}

/**
 * Refuses a body that asks for a dry run, as JSON or as a form, whatever its Content-Type says.
 * @param others further parameters that limit a change, and count only in the URL
 */
export function refuseParametersInBody(body: string, others: readonly string[] = []): void {
  const found = objectsIn(body)
    .map(
      (fields) =>
        dryRunField(fields) ??
        Object.keys(fields).find((name) => others.some((each) => keyOf(each) === keyOf(name))),
    )
    .find((name) => name !== undefined)
  if (found !== undefined)
    throw new BadQuery(`${found} has no effect in the body: such parameters belong in the URL`)
}

/** The objects whose fields are not the user's own names, unlike the fields of `env`. */
function objectsIn(body: string): object[] {
  let pending: unknown[]
  try {
    pending = [JSON.parse(body)]
  } catch {
    const parts = [...body.matchAll(/^content-disposition: form-data; name="(.*?)"/gim)]
    // Also finds the flag in JSON whose quotes a shell has removed.
    const pairs = new URLSearchParams(
      /^\s*\{/.test(body) ? body.replaceAll(/[{},]/g, '&').replaceAll(/: ?/g, '=') : body,
    )
    return [Object.fromEntries([...pairs, ...parts.map(([, name]) => [name, true])])]
  }
  const found: object[] = []
  for (const value of pending) {
    if (typeof value !== 'object' || value === null) continue
    const { apps, groups } = value as { readonly apps?: unknown; readonly groups?: unknown }
    for (const each of Array.isArray(value) ? value : [apps, groups]) pending.push(each)
    if (!Array.isArray(value)) found.push(value)
  }
  return found
}

function keyOf(name: string): string {
  return name.toLowerCase().replaceAll(/[-_\s]|\[\]$/g, '')
}
