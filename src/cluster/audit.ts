/** Reads the audit records of a cluster, and reports the changes that no master or agent sees. */
import {
  type AuditQuery,
  type AuditRecord,
  GetAudit,
  ReportAudit,
} from '../../protocol/access/audit.ts'
import type { Reply } from '../../protocol/schemas/message.ts'
import { codeOf, commandError } from '../base/command-error.ts'
import { type AuditEntry, bounded, fitting } from '../security/audit/records.ts'
import { type ClusterClient, type ConnectionOptions, withCluster } from './connection.ts'
import { unixUser } from './unix-user.ts'

/** The leader waits some seconds for the other masters. */
const readTimeoutMs = 10_000
/** The change is made, so its command should not wait for long. */
const reportTimeoutMs = 3000

/**
 * All matching records, oldest first, and the masters that have not answered.
 * @throws CommandError
 */
export async function readAudit(
  client: ClusterClient,
  query: AuditQuery,
): Promise<{ readonly records: AuditRecord[]; readonly silent: string[] }> {
  const found = new Map<string, AuditRecord>()
  const without = new Set<string>()
  for (let next = query; ;) {
    const { records, more, silent } = await readPage(client, { ...next, without: [...without] })
    for (const record of records) if (!found.has(record.id)) found.set(record.id, record)
    for (const master of silent) without.add(master)
    const last = records.at(-1)
    if (!more || last === undefined) return { records: [...found.values()], silent: [...without] }
    next = { ...query, after: { time_ms: last.time_ms, id: last.id } }
  }
}

async function readPage({ request, subjects }: ClusterClient, get_audit: AuditQuery) {
  try {
    const call = { type: GetAudit.name, get_audit }
    const answer = await request(subjects.masterCall, call, readTimeoutMs)
    return (answer as Reply<typeof GetAudit>).get_audit
  } catch (error) {
    if (codeOf(error) === 'NO_RESPONDERS')
      throw commandError('NO_LEADER', { cluster: subjects.cluster })
    throw error
  }
}

/** The records of what this process has just done. */
export function reportedRecords(entries: readonly AuditEntry[]): AuditRecord[] {
  const time_ms = Date.now()
  const id = crypto.randomUUID()
  return entries.map((entry, index) => ({
    time_ms,
    id: `${id}/${String(index).padStart(6, '0')}`,
    ...bounded(
      (entry.by ?? entry.client) === undefined ? { ...entry, unix_user: unixUser() } : entry,
    ),
  }))
}

/** Needs the login of an admin. @throws CommandError */
export function reportAudit(
  options: ConnectionOptions,
  records: readonly AuditRecord[],
): Promise<void> {
  return withCluster({ ...options, request_timeout_ms: reportTimeoutMs }, async (client) => {
    for (const left = [...records]; left.length > 0;) {
      const batch = left.splice(0, fitting(left).length)
      await client.master(ReportAudit, { report_audit: { records: batch, sent_ms: Date.now() } })
    }
  })
}
