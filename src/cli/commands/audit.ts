import type { AuditRecord } from '../../../protocol/access/audit.ts'
import { usage } from '../../base/command-error.ts'
import { readAudit } from '../../cluster/audit.ts'
import * as option from '../../settings/option.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { momentOf, timestamp } from '../../terminal/times.ts'
import { viewCommand } from '../options/cluster-command.ts'

export const auditCommand = viewCommand({
  name: 'audit',
  summary: 'Show who has changed what, and who has run commands in tasks.',
  about:
    'It lists the records of the whole cluster, oldest first, with refused attempts. Masters keep them for 90 days, in up to ' +
    '128 MB, unless they have other settings. Members of teams may not read them.',
  examples: [
    ['meseta audit', 'the last 24 hours'],
    ['meseta audit --by ann --since 7d', 'what one person has done this week'],
    ['meseta audit --of ledger --since 2026-03-31', 'who has changed or entered a service'],
    ['meseta audit --since 90d -o json >audit.json', 'all records, for an archive'],
  ],
  own: {
    since: option.text(
      'from this time on: 2h, 7d, 22:48, 22:48:05, today, "yesterday 9am", 2026-03-31 or "2026-03-31 14:00" (default: 24 hours in all)',
      'TIME',
    ),
    until: option.text('up to this time, in the same forms (default: now)', 'TIME'),
    by: option.text('only this login, or this Unix user of an admin', 'NAME'),
    of: option.text('only objects and tasks whose names contain this', 'TEXT'),
  },
  async render({ client, options, terminal }) {
    const { since, until, by, of } = options
    const until_ms = until === '' ? undefined : momentOf(until, '--until').endMs
    const since_ms =
      since === ''
        ? Math.max(0, (until_ms ?? Date.now()) - 86_400_000)
        : momentOf(since, '--since').startMs
    if (until_ms !== undefined && since_ms >= until_ms)
      throw usage(`--since (${timestamp(since_ms)}) is not before --until (${timestamp(until_ms)})`)
    const { records, silent } = await readAudit(client, {
      since_ms,
      ...(until_ms !== undefined && { until_ms }),
      ...(by && { by }),
      ...(of && { of }),
    })
    if (silent.length > 0)
      terminal.note(`warning: no answer from ${silent.join(', ')}, so records may be missing`)
    const empty = `No ${by || of || until ? 'such ' : ''}records since ${timestamp(since_ms)}.`
    return renderListing({ ...listing, empty }, records, options.output, terminal)
  },
})

const listing: Omit<Listing<AuditRecord>, 'empty'> = {
  name: ({ id }) => id,
  document: ({ time_ms, ...fields }) => ({ time: new Date(time_ms).toISOString(), ...fields }),
  columns: [
    { title: 'TIME', value: ({ time_ms }) => timestamp(time_ms) },
    { title: 'BY', value: ({ by, unix_user }) => by ?? unix_user ?? '-' },
    { title: 'ACTION', value: ({ call }) => call },
    { title: 'RESULT', value: ({ refused }) => refused ?? 'ok' },
    { title: 'NODE', value: ({ node }) => node ?? '-', wide: true },
    { title: 'USER', value: ({ users }) => users || '-', wide: true },
    // In one column, because a long list of objects would push all details off the screen.
    { title: 'OBJECT', value: objectOf },
  ],
}

function objectOf({ of, task, command, details, client }: AuditRecord): string {
  const more = [command, details, client && `from ${client}`].filter(Boolean).join(', ')
  return [task ?? of, more].filter(Boolean).join(': ') || '-'
}
