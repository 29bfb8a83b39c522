/** Finds the job and the run that a command is about. */
import { GetJob, type RunState } from '../../../../protocol/work/index.ts'
import { CommandError } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { notFound } from '../../../cluster/ids.ts'
import { callScheduler } from '../../../submit/client.ts'
import { resolveWorkload } from '../../../submit/names.ts'

/** The job that the user means. Its runs are listed latest first. */
export async function findJob(client: ClusterClient, given: string) {
  const name = await resolveWorkload(client, 'job', given)
  return { name, runs: (await jobOf(client, name)).runs }
}

export async function jobOf(client: ClusterClient, name: string) {
  return (await callScheduler(client, GetJob, { get_job: { name } })).get_job
}

/** The run with this number, or else the first one. @throws CommandError NOT_FOUND */
export function runAmong(runs: readonly RunState[], kind: string, name: string, number?: string) {
  const run = runs.find((each) => number === undefined || String(each.number) === number)
  if (run !== undefined) return run
  if (number === undefined) throw new CommandError('NOT_FOUND', `${name} has no ${kind}`)
  const known = runs.map((each) => ({ id: String(each.number) }))
  throw notFound(kind, number, known)
}
