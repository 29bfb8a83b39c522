/** Audit records of changes on a server. Those that no master takes wait on its disk for the daemon. */
import { join } from 'node:path'
import type { AuditRecord } from '../../../protocol/access/audit.ts'
import { unlessFull } from '../../adapters/storage/full-disk.ts'
import { reportedRecords } from '../../cluster/audit.ts'
import type { AuditEntry } from '../../security/audit/index.ts'
import type { Host } from './host.ts'

const waitingMax = 10_000

export const unsentAuditOf = (host: Host): string => host.path('server', 'unsent-audit')

export async function auditOnServer(host: Host, entries: readonly AuditEntry[]): Promise<void> {
  if (entries.length === 0) return
  const records = reportedRecords(entries)
  await host.ports.cluster
    .reportAudit(host.connection, records)
    .catch(() => auditLater(host, records))
}

export function auditLater(host: Host, records: readonly AuditRecord[]): void {
  const directory = unsentAuditOf(host)
  unlessFull(() => {
    host.ports.files.makeDirectory(directory, 0o700)
    if (host.ports.files.list(directory).length < waitingMax)
      host.ports.files.write(
        join(directory, `${host.ports.entropy.uuid()}.json`),
        JSON.stringify(records),
        0o600,
      )
  })
}
