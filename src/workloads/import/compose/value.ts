/**
 * The values of Compose files. Each knows its line, and whether the conversion has read it, so that
 * whatever it did not read can be reported.
 */

import { type Field, integer } from '../../fields.ts'

export interface Location {
  /** As the user would type it. */
  readonly file: string
  readonly line: number
  /** The keys that lead to it. */
  readonly path: readonly string[]
}

/** A difference from what Compose would do, or an error, which prevents the application. */
export interface Finding extends Location {
  /** The end of a sentence that begins with the path. */
  readonly problem: string
  readonly isError: boolean
  /** The variable that is not set, if that is the problem. */
  readonly unset?: string
}

/** Takes lines for the user. */
export interface Notes {
  note(line: string): void
}

/** `compose.yaml:4: services.web.privileged is not converted` */
export function findingText({ file, line, path, problem }: Finding): string {
  return `${file}:${line}: ${[path.join('.'), problem].join(' ').trimStart()}`
}

/** One line for each warning. What holds for the same key of many services is said once. */
export function warningLines(findings: readonly Finding[]): string[] {
  const warnings = findings.filter(({ isError }) => !isError)
  const alike = Map.groupBy(warnings, (each) =>
    each.path[0] === 'services' ? [each.path[2], each.problem].join(' ') : findingText(each),
  )
  return [...alike.values()].map(([first, ...others]) => {
    const places = others.map(({ path }) =>
      path.slice(1, path[1] === first!.path[1] || path[2] === 'volumes' ? undefined : 2).join('.'),
    )
    const more = places.length > 0 ? ` (also ${[...new Set(places)].join(', ')})` : ''
    return findingText(first!) + more
  })
}

/** Ends the conversion of one part of a file. */
export class ComposeError extends Error {
  readonly finding: Finding

  constructor({ file, line, path }: Location, problem: string) {
    const finding = { file, line, path, problem, isError: true }
    super(findingText(finding))
    this.finding = finding
  }
}

export class Findings {
  readonly #all = new Map<string, Finding>()

  warn({ file, line, path }: Location, problem: string): void {
    this.#add({ file, line, path, problem, isError: false })
  }

  /** @param at has no path in a file of variables */
  warnOfUnset({ file, line, path }: Location, unset: string): void {
    const subject = path.length === 0 ? 'this line ' : ''
    const problem = `${subject}uses the variable ${unset}, which is not set; it counts as empty`
    this.#add({ file, line, path, problem, isError: false, unset })
  }

  refuse(at: Location, problem: string): void {
    this.#add(new ComposeError(at, problem).finding)
  }

  /** Records the error of one part, so that the others are still checked. */
  attempt<T>(part: () => T): T | undefined {
    try {
      return part()
    } catch (error) {
      if (!(error instanceof ComposeError)) throw error
      this.#add(error.finding)
      return undefined
    }
  }

  #add(finding: Finding): void {
    this.#all.set(findingText(finding), finding)
  }

  get hasErrors(): boolean {
    return this.all.some(({ isError }) => isError)
  }

  /** In the order of their lines. */
  get all(): Finding[] {
    return [...this.#all.values()].sort((a, b) => a.file.localeCompare(b.file) || a.line - b.line)
  }
}

export type Content = string | null | readonly Value[] | ReadonlyMap<string, Value>

export interface Origin extends Location {
  /** Where its relative paths begin. */
  readonly directory: string
  /** The variables of its file. An included project adds its own. */
  readonly environment?: ReadonlyMap<string, string>
  /** Its tag in YAML, as in `!override`. */
  readonly tag?: string | undefined
}

export class Value {
  readonly at: Origin
  readonly content: Content
  #isRead = false

  constructor(at: Origin, content: Content) {
    this.at = at
    this.content = content
  }

  get isTable(): boolean {
    return this.content instanceof Map
  }

  get isList(): boolean {
    return Array.isArray(this.content)
  }

  /** The values in a table or list, without reading them. */
  get children(): Value[] {
    const { content } = this
    return content === null || typeof content === 'string' ? [] : [...content.values()]
  }

  /** The value below these keys; undefined if there is none, or null. */
  get(key: string, ...below: readonly string[]): Value | undefined {
    const found = this.entry(key)
    if (found === undefined || found.content === null) return undefined
    const [next, ...rest] = below
    return next === undefined ? found : found.get(next, ...rest)
  }

  /** The value of a key, also if it is null. */
  entry(key: string): Value | undefined {
    const found = this.#table().get(key)
    if (found !== undefined) found.#isRead = true
    return found
  }

  /** Whether a table has a value for the key. This does not count as reading it. */
  has(key: string): boolean {
    return (this.#table().get(key)?.content ?? null) !== null
  }

  entries(): Array<[string, Value]> {
    const entries = [...this.#table()]
    for (const [, value] of entries) value.#isRead = true
    return entries
  }

  /** A single value counts as a list of one. */
  items(): readonly Value[] {
    const items = this.isList ? this.children : [this]
    for (const item of items) item.#isRead = true
    return items
  }

  text(): string {
    if (typeof this.content !== 'string') throw this.error('must be text')
    return this.content
  }

  flag(): boolean {
    if (/^(?:true|yes|on|y)$/i.test(this.text())) return true
    if (/^(?:false|no|off|n)$/i.test(this.text())) return false
    throw this.error(`must be true or false, not ${this.text()}`)
  }

  count(): number {
    return this.as(integer(0))
  }

  /** Reads it, or what was made of it, as a field of our own documents. */
  as<T>(field: Field<T>, value: unknown = this.text()): T {
    const read = field.read(value)
    if (read.ok) return read.value
    throw this.error(read.error[0]?.problem ?? 'is not valid')
  }

  /** As plain tables, lists and text. This reads all of it. */
  plain(): unknown {
    if (this.isList) return this.items().map((item) => item.plain())
    if (!this.isTable) return this.content
    return Object.fromEntries(this.entries().map(([key, value]) => [key, value.plain()]))
  }

  /** The outermost values in it that nobody has read. */
  unread(): Value[] {
    return this.children.flatMap((child) => (child.#isRead ? child.unread() : [child]))
  }

  error(problem: string): ComposeError {
    return new ComposeError(this.at, problem)
  }

  #table(): ReadonlyMap<string, Value> {
    if (this.content instanceof Map) return this.content
    if (this.content === null) return new Map()
    throw this.error('must be a table of keys and values')
  }
}
