/**
 * Listings: one description of the columns serves the table, the wide table, the names for scripts
 * and, with the original documents, JSON.
 */
import { toJson } from '../../protocol/encoding/json.ts'
import { systemClock } from '../adapters/system/system-clock.ts'
import { nextSignal } from '../base/signals.ts'
import { withTimeout } from '../base/time.ts'
import { oneLine, ownCodes, widthOf } from './plain-text.ts'
import type { Terminal } from './terminal.ts'

export type OutputFormat = 'table' | 'wide' | 'json' | 'name'

interface Column<Row> {
  readonly title: string
  readonly value: (row: Row) => string
  /** Only with `-o wide`. */
  readonly wide?: boolean
  readonly right?: boolean
  readonly paint?: (text: string, row: Row) => string
}

export interface Listing<Row> {
  /** The output of `-o name`. */
  readonly name: (row: Row) => string
  /** The output of `-o json`; default: the row. */
  readonly document?: (row: Row) => unknown
  readonly columns: readonly Column<Row>[]
  /** Printed instead of an empty table. */
  readonly empty: string
}

/** The text of a listing, with a line break at its end. */
export function renderListing<Row>(
  listing: Listing<Row>,
  rows: readonly Row[],
  format: OutputFormat,
  { color }: Pick<Terminal, 'color'>,
): string {
  if (format === 'json') return renderJson(rows.map((row) => listing.document?.(row) ?? row))
  if (format === 'name') return rows.map((row) => `${oneLine(listing.name(row))}\n`).join('')
  if (rows.length === 0) return `${listing.empty}\n`
  const columns = listing.columns.filter(({ wide }) => format === 'wide' || wide !== true)
  return renderTable(
    columns.map(({ title }) => color.dim(title)),
    rows.map((row) => columns.map(({ value, paint }) => paint?.(value(row), row) ?? value(row))),
    columns.map(({ right }) => right === true),
  )
}

/**
 * A table without borders that is easy to read, cut and sort: one line per row, whatever the cells
 * contain, without trailing blanks. Built in one pass, because listings may have a hundred thousand
 * rows.
 */
export function renderTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  right: readonly boolean[] = [],
): string {
  const lines = [head, ...rows].map((cells) => cells.map(oneLine))
  const widths = head.map(() => 0)
  for (const cells of lines) {
    for (const [column, cell] of cells.entries()) {
      widths[column] = Math.max(widths[column] ?? 0, widthOf(cell))
    }
  }
  const text = lines.map((cells) => {
    const padded = cells.map((cell, column) => {
      const blanks = ' '.repeat(widths[column]! - widthOf(cell))
      return right[column] ? blanks + cell : cell + blanks
    })
    return `${padded.join('  ').trimEnd()}\n`
  })
  return text.join('')
}

/** Names and values, one per line: the output of `info` commands. */
export function renderFacts(
  facts: ReadonlyArray<readonly [name: string, value: string]>,
  { color }: Pick<Terminal, 'color'>,
): string {
  const width = Math.max(...facts.map(([name]) => oneLine(name).length)) + 2
  return facts
    .map(([name, value]) => {
      const [first = '', ...more] = value.split('\n')
      const rest = more.map((line) => `\n${' '.repeat(width)}${line}`).join('')
      return `${color.dim(oneLine(name).padEnd(width))}${first}${rest}\n`
    })
    .join('')
}

export function printFacts(terminal: Terminal, facts: Parameters<typeof renderFacts>[0]): void {
  terminal.out(renderFacts(facts, terminal))
}

/** A document as JSON; bytes as Base64. */
export function renderJson(document: unknown): string {
  return `${JSON.stringify(toJson(document), undefined, 2)}\n`
}

export interface WatchOptions {
  readonly watch: boolean
  readonly interval_ms: number
}

/** Prints once, or with `--watch` repeatedly until SIGINT. On a terminal it clears the screen each time. */
export async function printOrWatch(
  { watch, interval_ms }: WatchOptions,
  terminal: Terminal,
  render: () => Promise<string>,
): Promise<void> {
  if (!watch) {
    terminal.out(await render())
    return
  }
  const interrupted = nextSignal(['SIGINT'])
  for (;;) {
    const text = await render()
    terminal.out(terminal.live ? ownCodes('\u001b[2J\u001b[H') + text : `${text}\n`)
    if (await withTimeout(interrupted, systemClock, interval_ms)) return
  }
}
