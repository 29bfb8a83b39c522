/** Services and storage whose data is in no backup. They are warnings, because the cluster works. */
import {
  asksForBackup,
  coverageAdvice,
  readDocuments,
  storageAdvice,
  storageWithoutService,
  uncoveredIn,
} from '../../backup/data/coverage.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import type { Facts } from '../../health/index.ts'
import { listNamedStorage } from '../../submit/storage.ts'
import type { Finding } from './finding.ts'

export async function checkBackups(
  client: ClusterClient,
  services: ReadonlyArray<{ readonly name: string }>,
  { reports }: Pick<Facts, 'reports'>,
): Promise<Finding[]> {
  const documents = await readDocuments(client, services).catch(ignoreRefusal)
  if (documents === undefined) return []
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
  const asking = [...documents].flatMap(([name, each]) => (asksForBackup(each) ? name : []))
  const servers = reports.flatMap(({ server }) => server ?? [])
  if (asking.length > 0 && servers.length > 0 && !servers.some(({ backups }) => backups))
    warn(
      `no server makes regular backups, so none has the data of ${asking.join(', ')}`,
      'Set dir and passphrase_file under [backup.schedule] in the config.toml of a server.',
    )
  return findings
}
