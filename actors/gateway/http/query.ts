/**
 * The parameters of a request, as people and client libraries spell them: `dryRun=True` and
 * `dry_run=1` mean the same. A value that is not understood is refused, never replaced by a default.
 */
import { failure } from '../../../protocol/errors.ts'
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

function keyOf(name: string): string {
  return name.toLowerCase().replaceAll(/[-_\s]|\[\]$/g, '')
}
