/** What `plan` and `apply` work on: the contents of our own documents, or of a Compose project. */

import { GetTeams } from '../../../protocol/operator/index.ts'
import type { Team } from '../../../protocol/teams.ts'
import { ApplyWork, GetServices } from '../../../protocol/work/index.ts'
import { type Namespaces, qualifyName } from '../../../protocol/work/names.ts'
import { codeOf, usage } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { teamOfRole } from '../../security/acl/index.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { shownPath } from '../../workloads/import/compose/disk.ts'
import { type Converted, namesIn, type Project } from '../../workloads/import/compose/index.ts'
import { type WorkloadDocuments, work } from '../../workloads/spec.ts'
import { usesStorage } from '../../workloads/storage.ts'
import { callScheduler, roleOf } from '../client.ts'
import { packFiles, withSourcesFrom } from '../local-files.ts'
import { openFiles, workIn } from '../reading.ts'
import { type Orphan, orphansOf, planBesideOrphans } from './orphans.ts'
import {
  type ComposeOptions,
  checkProject,
  convert,
  projectIn,
  roleOfProject,
  siteOf,
} from './project.ts'
import { withFileLines } from './refusals.ts'
import { withRunningKept } from './running.ts'
import { surveyCluster } from './survey.ts'
import { withinMemory } from './team-memory.ts'
import { withUsers } from './users.ts'
import { refuseSecondWriters } from './writers.ts'

export interface Application {
  readonly documents: WorkloadDocuments
  /** The values that the files give, by full name. */
  readonly secrets: ReadonlyMap<string, Uint8Array>
  /** For each job that `apply` runs, and each service: what must be there first. In this order. */
  readonly needs: ReadonlyMap<string, readonly string[]>
  /** Those among them that need only have started. */
  readonly needsStarted: ReadonlyMap<string, readonly string[]>
  /** Paths on this machine that instances mount. */
  readonly livePaths: readonly string[]
  /** To be removed. */
  readonly orphans: readonly Orphan[]
  /** Rewrites a refusal of the documents so that it names places in the files. */
  readonly locate?: (message: string) => string
}

type Options = ComposeOptions & { readonly remove_orphans?: boolean; readonly share_data?: boolean }

/**
 * Finds the errors of the files first. The result needs the cluster, which knows the login's role.
 * @throws CommandError USAGE
 */
export async function readApplication(
  paths: readonly string[],
  options: Options,
  terminal: Terminal,
): Promise<(client: ClusterClient) => Promise<Application>> {
  const files = openFiles(paths)
  const project = projectIn(files, options, terminal)
  if (project === undefined) {
    if (options.remove_orphans) throw usage('--remove-orphans is for Compose files')
    if (options.share_data) throw usage('--share-data is for Compose files')
    const documents = workIn(files)
    const none = new Map()
    const rest = { secrets: none, needs: none, needsStarted: none, livePaths: [], orphans: [] }
    return async () => ({ documents, ...rest })
  }
  await checkProject(project, options, terminal)
  // Each conversion leaves its findings in the project.
  const load = () => projectIn(files, options, terminal) as Project
  return (client) => applicationOf(client, load, options, terminal)
}

const quiet = { note() {} }

async function applicationOf(
  client: ClusterClient,
  load: () => Project,
  options: Options,
  terminal: Terminal,
): Promise<Application> {
  const project = load()
  const role = await projectRole(client, project)
  const full = (name: string) => qualifyName(name, role)
  const [survey, team] = await Promise.all([
    surveyCluster(client, project, role),
    teamOf(client, role),
  ])
  const site = siteOf(options)
  const cluster = { ...survey, isMemoryLimited: team?.memory_limit ?? false }
  const asWritten = (converted: readonly Converted[], told: Pick<Terminal, 'note'> = quiet) => {
    const whole = withSourcesFrom(documentsIn(converted, role), project.directory)
    return team?.memory_limit ? withinMemory(whole, told) : whole
  }
  const attempt = async (localHosts: readonly string[]) => {
    const notes: string[] = []
    const told = { note: (line: string) => void notes.push(line) }
    const given = { ...site, cluster: { ...cluster, localHosts } }
    const conversion = await convert(load(), given, told).catch((error) => {
      for (const line of notes) terminal.note(line)
      throw error
    })
    return { ...conversion, notes }
  }
  let conversion = await attempt(cluster.localHosts)
  // An admin could, but the members could then not change or restart what runs.
  const isRootless = team?.own_user === true && !team.users.includes('root')
  const mayUseRoot =
    !isRootless && !/\bimage_user\b/.test(await refusalOf(client, asWritten(conversion.work)))
  const documentsOf = (converted: readonly Converted[], told: Pick<Terminal, 'note'> = quiet) =>
    withUsers(asWritten(converted, told), converted, { role, team, mayUseRoot, cluster }, told)
  if (conversion.livePaths.length > 0) {
    const refusal = await refusalOf(client, documentsOf(conversion.work))
    // The rules for directories of hosts hold for the project's folders too.
    if (/\bvolumes\b/.test(refusal)) {
      terminal.note(
        `The project gets no live folders, because your login may not mount all of these: ${conversion.livePaths.map(shownPath).join(', ')}. An administrator can allow that with a rule for mount_host_paths ("meseta acl set").`,
      )
      conversion = await attempt([])
    }
  }
  for (const line of conversion.notes) terminal.note(line)
  const { secrets, livePaths } = conversion
  const inactive = namesIn({ ...project, services: new Map() }).work
  const isWanted = (kind: string, name: string) =>
    inactive.includes(name) ||
    conversion.work.some((each) => each.kind === kind && each.name === name)
  const removes = options.remove_orphans ?? false
  const orphans = orphansOf(project, role, survey, { isWanted, removes }, terminal)
  const locate = (message: string) => withFileLines(message, conversion.work, role, project)
  const plan = (all: readonly Converted[]) =>
    planBesideOrphans(client, { documents: documentsOf(all), orphans, locate })
  const converted = await withRunningKept(conversion.work, role, plan, terminal)
  const documents = documentsOf(converted, terminal)
  if (!options.share_data)
    await refuseSecondWriters(client, { project, role, documents, orphans, cluster })
  const all = [...Object.values(documents.service), ...Object.values(documents.job)]
  if (survey.isTemporary && all.some(usesStorage))
    terminal.note(
      'warning: this "meseta up" deletes the data in the volumes when it stops. To keep it, start it with --work-dir DIR',
    )
  const byName = (field: 'needs' | 'needsStarted') =>
    new Map(converted.map((each) => [full(each.name), each[field].map(full)]))
  return {
    ...{ documents, livePaths, orphans, locate },
    secrets: new Map(secrets.map(({ name, bytes }) => [full(name), bytes])),
    needs: byName('needs'),
    needsStarted: byName('needsStarted'),
  }
}

function documentsIn(converted: readonly Converted[], role: string): WorkloadDocuments {
  const file = { role, service: {}, job: {} }
  for (const { kind, name, document } of converted) Object.assign(file[kind], { [name]: document })
  const read = work.read(file)
  if (read.ok) return read.value
  throw usage(read.error.map(({ path, problem }) => `${path.join('.')} ${problem}`).join('\n'))
}

export async function projectRole(client: ClusterClient, project: Project): Promise<string> {
  const ofLogin = async () =>
    ((await callScheduler(client, GetServices, {})) as Namespaces).login_role
  return roleOfProject(project, roleOf(client) ?? (await ofLogin()))
}

/** What the login may not do; empty if nothing. Only the scheduler knows the rules. Other errors are reported later. */
function refusalOf(client: ClusterClient, documents: WorkloadDocuments): Promise<string> {
  const apply_work = { work: { ...packFiles(documents).documents }, plan: true }
  return callScheduler(client, ApplyWork, { apply_work }).then(
    () => '',
    (error) => (codeOf(error) === 'DENIED' ? error.message : ''),
  )
}

/** A master before 0.4.0 does not know the call. */
async function teamOf(client: ClusterClient, role: string): Promise<Team | undefined> {
  const answer = await client.master(GetTeams).catch(() => undefined)
  const teamRoles = new Map(answer?.get_teams.teams.map(({ name, settings }) => [name, settings]))
  return teamOfRole({ teamRoles }, role)
}
