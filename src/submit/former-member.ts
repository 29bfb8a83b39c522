/** What a member leaves behind in a team. */
import { GetServices, type JobState, type ServiceState } from '../../protocol/work/index.ts'
import { type Namespaces, roleOfName } from '../../protocol/work/names.ts'
import { CommandError } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { isInSubtree } from '../resources/index.ts'
import { callScheduler, describeJob, listJobs, listVersions } from './client.ts'
import { listNamedStorage } from './storage.ts'

/** The ways in which a former member may still reach the team's work, and how to end them. */
export async function formerMemberWarnings(
  client: ClusterClient,
  team: string,
  member: string,
): Promise<string[]> {
  try {
    const answer = await callScheduler(client, GetServices, {})
    const defaultRole = (answer as Namespaces).default_role ?? '*'
    const isOfTeam = ({ name }: { readonly name: string }) =>
      isInSubtree(roleOfName(name) ?? defaultRole, team)
    const services = answer.get_services.services.filter(isOfTeam)
    const jobs = (await listJobs(client)).filter(isOfTeam)
    const { asHer, byHer } = await workOf(client, member, services, jobs)
    return [
      ...warning(
        `these have the user ${member}, who can change their files and read their secrets. Their running tasks go on, but do not start again in a team with --member-users. Remove them, or apply them with another user. If they have storage, hand that over first, with "meseta service chown NAME USER" or "meseta storage chown NAME USER". Then change their secrets:`,
        asHer,
      ),
      ...warning(`${member} applied these, and they go on. Check what they run:`, byHer),
      ...warning(
        `${member} may have copied the login of a task, which works until that task ends. To end them all:`,
        [
          ...services.flatMap(({ name, logins }) =>
            logins ? `meseta service restart ${name}` : [],
          ),
          ...jobs.flatMap(({ name, logins }) => (logins ? `meseta job stop ${name} --all` : [])),
        ],
      ),
    ]
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    // She is removed already, so the command must not fail.
    return [
      `warning: the services and jobs that ${member} leaves behind are unknown: ${error.message}. Repeat this command later.`,
    ]
  }
}

function warning(text: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [[`warning: ${text}`, ...lines].join('\n  ')]
}

/** Leaves out jobs that are at rest until somebody starts them, unless they keep files of hers. */
async function workOf(
  client: ClusterClient,
  member: string,
  services: readonly ServiceState[],
  jobs: readonly JobState[],
): Promise<Record<'asHer' | 'byHer', string[]>> {
  const asHer: string[] = []
  const byHer: string[] = []
  for (const { name, version, owner } of services) {
    const wanted = (await listVersions(client, name)).find(({ number }) => number === version)
    if (wanted?.document.user === member) asHer.push(`service ${name}`)
    else if ((wanted?.author ?? owner) === member) byHer.push(`service ${name}`)
  }
  const storage = await listNamedStorage(client)
  for (const { name, trigger, running, waiting, author, owner, submitters } of jobs) {
    const isAtWork = Boolean(running || waiting)
    const isAtRest = !isAtWork && trigger === undefined
    const mounted = storage.filter((each) => each.jobs.includes(name)).map((each) => each.name)
    if (isAtRest && mounted.length === 0) continue
    const withStorage = mounted.length > 0 ? `, with the storage ${mounted.join(', ')}` : ''
    const isByHer = (author ?? owner) === member || (isAtWork && submitters?.includes(member))
    if ((await describeJob(client, name)).document.user === member)
      asHer.push(`job ${name}${withStorage}`)
    else if (isByHer && !isAtRest) byHer.push(`job ${name}`)
  }
  return { asHer, byHer }
}
