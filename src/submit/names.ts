/** Finds a service or job by what the user typed. */

import { GetJobs, GetServices } from '../../protocol/work/index.ts'
import {
  type Namespaces,
  namespaceOf,
  qualifyName,
  roleOfName,
  shortName,
} from '../../protocol/work/names.ts'
import { CommandError } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { type Caution, confirmMatch, notFound, resolveId } from '../cluster/ids.ts'
import { ignoreCodes } from '../cluster/refusals.ts'
import { visibleTeams } from '../cluster/teams.ts'
import { isWithin } from '../security/acl/index.ts'
import { FULL_NAME } from '../workloads/task-spec.ts'
import {
  callScheduler,
  describeJob,
  describeService,
  inAllRoles,
  listJobs,
  listServices,
  roleOf,
} from './client.ts'
import { exactName } from './planning.ts'

type Kind = 'service' | 'job'

/** The names that exist, for a command that looks up several. */
export type KnownNames = Awaited<ReturnType<typeof knownNames>>

/**
 * The full name for a name or a unique prefix. It looks in one role only: the one in the name, else
 * `--role`, else the role of the login's team, else the default role. A role in the name may
 * begin below `--role` or the team's role, as the role of a Compose project does, unless it
 * belongs to a team that the login sees.
 * @param caution for irreversible commands, which take no prefix and ask before they guess the role
 * @throws CommandError NOT_FOUND, AMBIGUOUS_ID or USAGE
 */
export async function resolveWorkload(
  client: ClusterClient,
  kind: Kind,
  given: string,
  caution?: Caution<{ readonly id: string }>,
  known?: KnownNames,
): Promise<string> {
  return find(client, kind, given, known, caution)
}

/** The same without prefixes, for a command that stops or changes work. */
export async function exactWorkload(
  client: ClusterClient,
  kind: Kind,
  given: string,
  known?: KnownNames,
): Promise<string> {
  return find(client, kind, given, known, 'exact')
}

/** A whole name needs no list of all services or jobs, which takes long in a large cluster. */
async function find(
  client: ClusterClient,
  kind: Kind,
  given: string,
  known: KnownNames | undefined,
  caution: Caution<{ readonly id: string }> | 'exact' | undefined,
): Promise<string> {
  const name = known === undefined ? await fullNameOf(client, kind, given) : undefined
  return name ?? lookUp(client, kind, given, known ?? (await knownNames(client, kind)), caution)
}

/** Undefined if nothing has this very name, or only the list tells how to write it in later calls. */
async function fullNameOf(
  client: ClusterClient,
  kind: Kind,
  given: string,
): Promise<string | undefined> {
  if (!FULL_NAME.test(given)) return undefined
  const found = await (kind === 'job'
    ? describeJob(client, given)
    : describeService(client, given)
  ).catch(ignoreCodes('NOT_FOUND', 'DENIED'))
  if (found === undefined) return undefined
  const { name } = 'job' in found ? found.job : found.service
  return roleOfName(name) !== undefined || name === given ? name : undefined
}

async function lookUp(
  client: ClusterClient,
  kind: Kind,
  typed: string,
  { names, namespaces }: KnownNames,
  caution: Caution<{ readonly id: string }> | 'exact' | undefined,
): Promise<string> {
  const given = withoutKind(kind, typed, names)
  const named = roleOfName(given)
  const own = namespaceOf(roleOf(client), namespaces)
  const hasNames = (role: string | undefined) => names.some((name) => roleOfName(name) === role)
  const whole = named === undefined ? own : namespaceOf(named, namespaces)
  const below = own && named && `${own}/${named}`
  const isBelow =
    below &&
    !hasNames(whole) &&
    hasNames(below) &&
    !isWithin((await visibleTeams(client)).names, named)
  const namespace = isBelow ? below : whole
  const candidates = names.filter((name) => roleOfName(name) === namespace).map((id) => ({ id }))
  const wanted = qualifyName(shortName(given), namespace)
  const matches = (id: string) => (caution === undefined ? id.startsWith(wanted) : id === wanted)
  if (shortName(given) === '' || !candidates.some(({ id }) => matches(id))) {
    const error = notFound(kind, wanted, candidates)
    const advised = (advice: string) => new CommandError(error.code, error.message, advice)
    const [, service = ''] = /^(.+)-\d+$/.exec(wanted) ?? []
    if (kind === 'service' && names.includes(service))
      throw advised(
        `Did you mean ${service}? The commands of "meseta task" take the name of an instance.`,
      )
    const elsewhere = names.find((name) => shortName(name) === shortName(given))
    if (elsewhere === undefined) throw error
    throw advised(`Did you mean ${qualifyName(elsewhere, '*')}, in another role?`)
  }
  const { id } = resolveId(kind, wanted, candidates)
  // A login outside the teams can use any role, so it may have meant the one that it typed.
  const isGuess = isBelow && namespaces.login_role === undefined
  if (isGuess && typeof caution === 'object') await confirmMatch(kind, given, { id }, caution)
  // Later calls must not move a name of the default role into the role given by --role.
  return own === undefined ? id : qualifyName(id, '*')
}

/** `-o name` prints the changes of documents as `job/NAME`. A role may be called `job` too. */
function withoutKind(kind: Kind, typed: string, names: readonly string[]): string {
  if (!typed.startsWith(`${kind}/`)) return typed
  const isRole = names.some((name) => roleOfName(name) === roleOfName(typed))
  return isRole ? typed : typed.slice(kind.length + 1)
}

/** Without any given name, all. */
export async function resolveWorkloads(
  client: ClusterClient,
  kind: Kind,
  given: readonly string[],
): Promise<string[]> {
  if (given.length > 0) {
    const known = given.length > 1 ? await knownNames(client, kind) : undefined
    return Promise.all(given.map((each) => resolveWorkload(client, kind, each, undefined, known)))
  }
  const all = await (kind === 'job' ? listJobs(client) : listServices(client))
  return all.map(({ name }) => exactName(client, name))
}

/** The short names of the services or jobs in a role. */
export async function namesInRole(client: ClusterClient, kind: Kind, role: string) {
  const { names, namespaces } = await knownNames(client, kind)
  return names.filter((name) => roleOfName(name) === namespaceOf(role, namespaces)).map(shortName)
}

export async function knownNames(client: ClusterClient, kind: Kind) {
  const answer = await (kind === 'job'
    ? callScheduler(inAllRoles(client), GetJobs, {})
    : callScheduler(inAllRoles(client), GetServices, {}))
  const all = 'get_jobs' in answer ? answer.get_jobs.jobs : answer.get_services.services
  return { names: all.map(({ name }) => name), namespaces: answer as Namespaces }
}
