/** Services and storage whose data is in no backup. They are warnings, because the cluster works. */
import {
  coverageAdvice,
  type Documents,
  storageAdvice,
  storageWithoutService,
  uncoveredIn,
} from '../../backup/data/coverage.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { listNamedStorage } from '../../submit/storage.ts'
import type { Finding } from './finding.ts'

export async function checkBackups(
  client: ClusterClient,
  documents: Documents,
): Promise<Finding[]> {
  const findings: Finding[] = []
  const warn = (what: string, next: string) =>
    findings.push({ check: 'backups', level: 'warn', what, next })
  const uncovered = uncoveredIn(documents).map(({ service, data }) => `${service} (${data})`)
  if (uncovered.length > 0)
    warn(`backups do not cover the data of ${uncovered.join(', ')}`, coverageAdvice)
  const named = await listNamedStorage(client).catch(ignoreRefusal)
  const storage = storageWithoutService(documents, named ?? [])
  if (storage.length > 0)
    warn(`backups do not cover the storage ${storage.join(', ')}`, storageAdvice)
  return findings
}
