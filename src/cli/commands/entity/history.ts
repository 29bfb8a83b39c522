/** `meseta entity history`: the last turns of an entity. */

import { toJson } from '../../../../protocol/encoding/json.ts'
import type { EntityHistory, HistoryEntry } from '../../../../protocol/entities/history.ts'
import { systemClock } from '../../../adapters/system/system-clock.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { counted } from '../../../base/counted.ts'
import { jsonOf } from '../../../base/json-of.ts'
import { untilStopped } from '../../../base/signals.ts'
import { withTimeout } from '../../../base/time.ts'
import type { Handle } from '../../../cluster/entities.ts'
import * as option from '../../../settings/option.ts'
import { type Listing, type OutputFormat, renderListing } from '../../../terminal/listing.ts'
import { oneLine, widthOf } from '../../../terminal/plain-text.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { command } from '../../options/command.ts'
import { absent, requestSettings, shared, withEntity } from './reaching.ts'

const POLL_MS = 250
/** In a table, a turn that has sent more shows only their number. */
const SENT_SHOWN = 3
/** Only `-o wide` shows more of a key. A UUID fits, and the hash that the HTTP handler stores does not. */
const KEY_LENGTH_MAX = 36
const KEY_START_LENGTH = 8
/** With `--follow`, later entries are not known yet, so these columns leave room for them. */
const FOLLOW_WIDTHS: Readonly<Record<string, number>> = {
  CAUSE: 7,
  EVENT: 24,
  'SENDER OR KEY': 20,
  STATE: 24,
  SENT: 24,
}
const GAP = 'turns may be missing'

export const history = command({
  name: 'history',
  operands: '<type> <id>',
  summary: 'Show the last turns of an entity, oldest first.',
  about:
    'Its type needs the option history. A timer, message or promise that keeps failing has one entry, with a count. ' +
    'With --follow, -o json prints one entry on each line. Exits with 3 if the entity does not exist.',
  examples: [
    ['meseta entity history order o-17', 'what has happened to it'],
    ['meseta entity history order o-17 --follow', 'and then each new turn'],
  ],
  shared,
  own: {
    ...requestSettings,
    follow: option.flag('print new entries until the entity is removed', { short: 'f' }),
  },
  run: (given) =>
    withEntity(given, async (entity, { type }, id, timeoutMs) => {
      const { options, terminal } = given
      const first = await entity.history({ timeoutMs }).catch(async (error) => {
        if (error.code === 'NOT_FOUND')
          throw absent(type, id, (await entity.inspect({ timeoutMs })).timers)
        if (error.details?.keeps_no_history !== true) throw error
        const next = `To see what it waits for: meseta entity get ${type} ID`
        throw new CommandError('FAILED', error.message, next)
      })
      if (first.has_missed) terminal.note('Earlier turns are not kept.')
      if (options.follow)
        return untilStopped((signal) => follow(entity, first, options.output, terminal, signal))
      terminal.out(
        renderListing(listingOf(options.output), first.entries, options.output, terminal),
      )
      if (first.ends_with_gap) terminal.note(`Since the last entry, ${GAP}.`)
    }),
})

/** Waits through outages, as a watcher does. */
async function follow(
  entity: Handle,
  first: EntityHistory,
  output: OutputFormat,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<void> {
  const stopped = new Promise((resolve) => signal.addEventListener('abort', resolve))
  const print = printerOf(output, terminal)
  let after = first.cursor
  let isLive = true
  print(first.entries)
  while (!signal.aborted) {
    try {
      const next = await entity.history({ after, timeoutMs: 10_000, signal })
      if (!isLive) terminal.note('It answers again.')
      if (next.has_missed)
        terminal.note('Some turns are missing here: the history no longer has them.')
      print(next.entries)
      after = next.cursor
      isLive = true
    } catch (error) {
      if (signal.aborted) return
      const code = codeOf(error)
      if (code === 'NOT_FOUND') return terminal.note('The entity was removed.')
      if (code !== 'TIMEOUT' && code !== 'NO_ACTOR') throw error
      if (isLive) terminal.note('Its nodes do not answer. Waiting for them.')
      isLive = false
    }
    await withTimeout(stopped, systemClock, POLL_MS)
  }
}

/** Prints entries as they come. A column only grows, so that later lines stay below earlier ones. */
function printerOf(output: OutputFormat, terminal: Terminal) {
  const listing = listingOf(output)
  const { columns } = listing
  let widths: number[] | undefined
  return (entries: readonly HistoryEntry[]) => {
    if (entries.length === 0) return
    if (output === 'name') return terminal.out(renderListing(listing, entries, output, terminal))
    if (output === 'json')
      return terminal.out(
        entries.map((each) => `${JSON.stringify(toJson(jsonOf(each)))}\n`).join(''),
      )
    const rows = entries.map((entry) => columns.map(({ value }) => oneLine(value(entry))))
    if (widths === undefined) rows.unshift(columns.map(({ title }) => title))
    const known = columns.map(({ title }, at) =>
      Math.max(widths?.[at] ?? FOLLOW_WIDTHS[title] ?? 0, ...rows.map((row) => widthOf(row[at]!))),
    )
    const lineOf = (row: string[]) =>
      row.map((cell, at) => cell + ' '.repeat(known[at]! - widthOf(cell))).join('  ')
    terminal.out(rows.map((row) => `${lineOf(row).trimEnd()}\n`).join(''))
    widths = known
  }
}

function statesOf({ before, after }: HistoryEntry): string {
  const from = before.join(', ')
  const to = after.join(', ')
  return from === to ? to || '-' : `${from} -> ${to}`.trim()
}

function sentOf({ sent, sent_count = sent.length }: HistoryEntry): string {
  const shown = sent.slice(0, SENT_SHOWN).map(({ event, to }) => {
    return `${event} to ${typeof to === 'string' ? to : `${to.entity}/${to.id}`}`
  })
  if (sent_count > shown.length) shown.push(`${sent_count - shown.length} more`)
  return shown.join(', ') || '-'
}

function detailsOf(entry: HistoryEntry): string {
  const { outcome, error, failures = 1, body, body_bytes, follows_gap, job_run } = entry
  const outcomes = {
    deferred: 'deferred',
    discarded: 'discarded by an operator',
    failed: `failed ${counted(failures, 'time')}`,
    'given-up': `given up at attempt ${failures}`,
  }
  const parts = [
    // The error of a run begins with its id.
    job_run !== undefined && !error?.includes(job_run) && `run ${job_run}`,
    [outcome && outcomes[outcome], error].filter(Boolean).join(': '),
    body !== undefined && JSON.stringify(toJson(jsonOf(body))),
    body_bytes !== undefined && `a body of ${body_bytes} bytes`,
    follows_gap && `before this, ${GAP}`,
  ]
  return parts.filter(Boolean).join('; ') || '-'
}

function originOf({ from, key = '-' }: HistoryEntry, output: OutputFormat): string {
  if (from !== undefined) return `${from.entity}/${from.id}`
  return output === 'wide' || key.length <= KEY_LENGTH_MAX
    ? key
    : `${key.slice(0, KEY_START_LENGTH)}...`
}

const listingOf = (output: OutputFormat): Listing<HistoryEntry> => ({
  empty: 'Its history has no turns yet.',
  name: ({ event }) => event,
  document: jsonOf,
  columns: [
    { title: 'TIME', value: ({ time_ms }) => new Date(time_ms).toJSON() },
    { title: 'CAUSE', value: ({ cause }) => cause },
    { title: 'EVENT', value: ({ event }) => event },
    {
      title: 'SENDER OR KEY',
      value: (entry) => originOf(entry, output),
    },
    { title: 'STATE', value: statesOf },
    { title: 'SENT', value: sentOf },
    { title: 'DETAILS', value: detailsOf },
  ],
})
