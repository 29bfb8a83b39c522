/** The next step when no leader answers `meseta status`. */
import { CommandError } from '../../../base/command-error.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  credentialsFileOf,
} from '../../../cluster/connection.ts'
import { judge, type Problem } from '../../../health/index.ts'
import { serverWith } from '../../../host/authority/place.ts'
import { failedDisks } from '../../../host/checks/checks.ts'
import { lookFromServer } from '../../../host/daemon/health.ts'
import { authorityOf } from '../../../host/doctor/authority.ts'

const seeDoctor =
  'An election takes seconds, and needs a majority of the masters. If this lasts, "meseta doctor" on the host of a master names the cause.'

/** Only the advice changes, because scripts rely on the code. */
export async function explainSilence(
  error: unknown,
  client: ClusterClient,
  options: ConnectionOptions,
): Promise<unknown> {
  if (!(error instanceof CommandError)) return error
  const { code, message } = error
  if (!['NO_LEADER', 'NOT_LEADING', 'TIMEOUT'].includes(code)) return error
  const problems = await problemsFromHere(client, options).catch(() => [])
  const steps = problems.map(({ code, cause, next }) => `${cause} (${code})\n    ${next}`)
  return new CommandError(code, message, steps.join('\n  ') || seeDoctor)
}

/** A server can ask the replicas, and try its disk, without a leader. */
async function problemsFromHere(
  client: ClusterClient,
  { nats_credentials }: ConnectionOptions,
): Promise<Problem[]> {
  const authority = authorityOf(credentialsFileOf(nats_credentials))
  const host = authority && serverWith(authority.directory)
  if (host === undefined) return []
  const [seen, failed_checks] = await Promise.all([lookFromServer(host, client), failedDisks(host)])
  const own = { node: '', kind: 'host', host: host.requireServer().name, age_ms: 0, logs: [] }
  const { problems } = judge({ reports: [...seen, { ...own, failed_checks }] })
  // The error says that already, or else the leader is only slow.
  return problems.filter(({ code }) => code !== 'no-leader')
}
