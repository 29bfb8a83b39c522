/** Brings the audit records of a server to the masters. */
import { join } from 'node:path'
import { reportedRecords } from '../../../src/cluster/audit.ts'
import { unsentAuditOf } from '../../../src/host/files/audit.ts'
import type { Host } from '../../../src/host/files/host.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import type { AuditEntry } from '../../../src/security/audit/records.ts'
import { periodic } from '../periodic.ts'

const forwardMs = 3000
const strangersPerMinute = 10

/** Sends the records that wait on the disk. A crash may send one twice; readers go by its id. */
export function forwardAudit(host: Host): ChildSpec {
  const { files, cluster } = host.ports
  const directory = unsentAuditOf(host)
  return periodic('audit', forwardMs, () => async (signal) => {
    try {
      for (const name of files.list(directory)) {
        if (!name.endsWith('.json') || signal.aborted) continue
        const path = join(directory, name)
        await cluster.reportAudit(host.connection, JSON.parse(files.read(path)))
        files.remove(path)
      }
    } catch {
      // No master takes them yet.
    }
    return forwardMs
  })
}

/** Anyone may cause these records, so they have a limit, and never wait on the disk among admins' records. */
export function auditOfStrangers(host: Host): (entry: AuditEntry & { client: string }) => void {
  const { clock, cluster } = host.ports
  let minute = { startMs: clock.monotonic(), count: 0 }
  return (entry) => {
    if (clock.monotonic() - minute.startMs > 60_000)
      minute = { startMs: clock.monotonic(), count: 0 }
    if (++minute.count <= strangersPerMinute)
      cluster.reportAudit(host.connection, reportedRecords([entry])).catch(() => undefined)
  }
}
