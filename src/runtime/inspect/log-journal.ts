/** The last lines that a node has logged, and its log level, for requests over the broker. */
import type { LogLevel } from '../ports.ts'

const logLevels: readonly LogLevel[] = ['trace', 'debug', 'info', 'warn', 'error', 'fatal']

export interface LogLine {
  /** Numbered from 1. */
  readonly number: number
  /** Wall clock, ms. */
  readonly time: number
  readonly level: LogLevel
  readonly message: string
  /** As JSON. */
  readonly fields: string
}

/** A log that keeps its last lines. */
export interface JournaledLog {
  readonly journal: Journal
}

const linesMax = 1000
/** Maximum length of the fields of one line, in characters. */
const fieldsMax = 4096

export class Journal {
  /** Lines below this level are dropped. */
  level: LogLevel
  #lines: LogLine[] = []
  readonly #waiting = new Set<() => void>()
  #count = 0

  constructor(level: LogLevel) {
    this.level = level
  }

  takes(level: LogLevel): boolean {
    return logLevels.indexOf(level) >= logLevels.indexOf(this.level)
  }

  add(
    time: number,
    level: LogLevel,
    message: string,
    fields: Readonly<Record<string, unknown>>,
  ): void {
    const text = textOf(fields)
    const number = ++this.#count
    this.#lines.push({ number, time, level, message, fields: text })
    if (this.#lines.length === 2 * linesMax) this.#lines = this.#lines.slice(linesMax)
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const then of waiting) then()
  }

  /** The last `count` lines after that number, oldest first. */
  after(number: number, count: number): LogLine[] {
    const newer = Math.min(this.#count - number, linesMax, count)
    return newer <= 0 ? [] : this.#lines.slice(-newer)
  }

  /** Calls back once, after the next line. Returns a function that cancels this. */
  next(then: () => void): () => void {
    this.#waiting.add(then)
    return () => this.#waiting.delete(then)
  }
}

function textOf(fields: Readonly<Record<string, unknown>>): string {
  try {
    const text = JSON.stringify(fields, (_, value) =>
      value instanceof Error ? (value.stack ?? String(value)) : value,
    )
    return text.length <= fieldsMax
      ? text
      : JSON.stringify({ left_out: `${text.length} characters` })
  } catch (error) {
    return JSON.stringify({ left_out: String(error) })
  }
}
