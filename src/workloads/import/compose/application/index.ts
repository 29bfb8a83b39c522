/** Decides what a project becomes on one cluster, for one login. */
import { isDeepStrictEqual } from 'node:util'
import type { Team } from '../../../../../protocol/access/teams.ts'
import { err, ok, type Result } from '../../../../../protocol/result.ts'
import { qualifyName, shortName } from '../../../../../protocol/work/names.ts'
import { type CommandError, usage } from '../../../../base/command-error.ts'
import type { AnsweredChange } from '../../../changes.ts'
import { withSourcesFrom } from '../../../sources.ts'
import { type WorkloadDocuments, work as workFile } from '../../../spec.ts'
import { convertChecked, withUsageErrors } from '../checking.ts'
import { shownPath } from '../disk.ts'
import { type Conversion, type Converted, namesIn, type Project } from '../index.ts'
import type { ClusterFacts, Site } from '../site.ts'
import type { Notes } from '../value.ts'
import { folderDigestOf, type StoredFolders } from './folder.ts'
import { besideOrphans, type Orphan, orphansOf } from './orphans.ts'
import { deniesField, withFileLines } from './refusals.ts'
import { asBefore, withRunningKept } from './running.ts'
import { withinMemory } from './team-memory.ts'
import { withUsers } from './users.ts'
import { type FindWrites, refuseSecondWriters } from './writers.ts'

/** What `plan` shows and `apply` carries out. All names have their role. */
export interface Application {
  readonly documents: WorkloadDocuments
  /** What the scheduler has answered to a dry run of the documents. */
  readonly changes: readonly AnsweredChange[]
  /** The values that the files give. */
  readonly secrets: ReadonlyMap<string, Uint8Array>
  /** For each job that `apply` runs, and each service: what must be there first. In this order. */
  readonly needs: ReadonlyMap<string, readonly string[]>
  /** The services in `needs` that need only have started. */
  readonly needsStarted: ReadonlyMap<string, readonly string[]>
  /** Paths on this machine that instances mount. */
  readonly livePaths: readonly string[]
  readonly folderDigest: string
  /** To be removed. */
  readonly orphans: readonly Orphan[]
}

/** The cluster, as the login sees it. */
export interface Target extends ClusterFacts, StoredFolders {
  readonly team: Team | undefined
  readonly dryRun: (documents: WorkloadDocuments) => Promise<Plan>
  readonly findWrites: FindWrites
}

type Plan = Result<readonly AnsweredChange[], CommandError>

export interface Request {
  readonly project: Project
  readonly site: Site
  readonly removesOrphans: boolean
  readonly sharesData: boolean
}

/** What a project does without if the login lacks it. Only the scheduler knows the rules. */
interface Rights {
  readonly mayUseRoot: boolean
  readonly mayMountFolders: boolean
}

/**
 * Asks for all that the files say, in one dry run. Another follows only if the documents must change:
 * for a right that the login lacks, or for a service of an earlier release.
 * @throws CommandError with the lines of the files that are wrong or refused
 */
export async function applicationOf(
  request: Request,
  target: Target,
  notes: Notes,
): Promise<Application> {
  const { team } = target
  // An admin could use root, but the members could then not change or restart what runs.
  const isRootless = team?.own_user === true && !team.users.includes('root')
  let rights: Rights = { mayUseRoot: !isRootless, mayMountFolders: true }
  // Only the notes of the last attempt are true.
  let lines: string[] = []
  try {
    for (;;) {
      const outcome = await attempt(request, target, rights, { note: (line) => lines.push(line) })
      if (outcome.ok) return outcome.value
      const { livePaths, ...left } = outcome.error
      if (rights.mayMountFolders && !left.mayMountFolders)
        notes.note(
          `The project gets no live folders, because your login may not mount all of these: ${livePaths.map(shownPath).join(', ')}. An administrator can allow that with a rule for mount_host_paths ("meseta acl set").`,
        )
      rights = left
      lines = []
    }
  } finally {
    for (const line of lines) notes.note(line)
  }
}

/** Fails with fewer rights if those may get further. */
async function attempt(
  { project, site, removesOrphans, sharesData }: Request,
  target: Target,
  rights: Rights,
  notes: Notes,
): Promise<Result<Application, Rights & Pick<Conversion, 'livePaths'>>> {
  const { role } = target
  const cluster = { ...target, localHosts: rights.mayMountFolders ? target.localHosts : [] }
  const fresh = withUsageErrors(project.reload)
  const conversion = await convertChecked(fresh, { ...site, cluster }, notes)
  const { work, livePaths } = conversion
  const inactive = namesIn({ ...project, services: new Map() }).work
  const isWanted = (kind: string, name: string) =>
    inactive.includes(name) || work.some((each) => each.kind === kind && each.name === name)
  const orphans = orphansOf(project, role, target, { isWanted, removes: removesOrphans }, notes)
  const documentsOf = (some: readonly Converted[], told: Notes) =>
    documentsFor(some, project, target, rights, told)
  const { documents, plan } = await planned(work, documentsOf, orphans, target, notes)
  if (!plan.ok) {
    const left = {
      mayUseRoot: rights.mayUseRoot && !deniesField(plan.error, 'image_user'),
      // The rules for directories of hosts hold for the project's folders too.
      mayMountFolders:
        rights.mayMountFolders && !(livePaths.length > 0 && deniesField(plan.error, 'volumes')),
    }
    if (!isDeepStrictEqual(left, rights)) return err({ ...left, livePaths })
  }
  // Before other refusals, because a renamed service also conflicts with its former routes.
  if (!sharesData)
    await refuseSecondWriters(
      { project, role, documents, orphans, cluster: target },
      target.findWrites,
    )
  if (!plan.ok) throw withFileLines(plan.error, work, role, project)
  const changes = plan.value.filter(({ kind, name }) => isWanted(kind, shortName(name)))
  const folderDigest = folderDigestOf(project)
  return ok({
    documents,
    changes,
    orphans,
    livePaths,
    folderDigest,
    ...byFullName(conversion, role),
  })
}

/** The documents to apply, and their dry run. */
async function planned(
  work: readonly Converted[],
  documentsOf: (work: readonly Converted[], notes: Notes) => WorkloadDocuments,
  orphans: readonly Orphan[],
  { role, dryRun }: Target,
  notes: Notes,
): Promise<{ readonly documents: WorkloadDocuments; readonly plan: Plan }> {
  const before = documentsOf(work.map(asBefore), { note() {} })
  const first = await dryRun(besideOrphans(before, orphans))
  const kept = first.ok ? withRunningKept(work, role, first.value, notes) : work.map(asBefore)
  const documents = documentsOf(kept, notes)
  const isSame = isDeepStrictEqual(documents, before)
  return { documents, plan: isSame ? first : await dryRun(besideOrphans(documents, orphans)) }
}

function documentsFor(
  converted: readonly Converted[],
  { directory }: Project,
  cluster: Target,
  { mayUseRoot }: Rights,
  notes: Notes,
): WorkloadDocuments {
  const { role, team } = cluster
  const file = { role, service: {}, job: {} }
  for (const { kind, name, document } of converted) Object.assign(file[kind], { [name]: document })
  const read = workFile.read(file)
  if (!read.ok)
    throw usage(read.error.map(({ path, problem }) => `${path.join('.')} ${problem}`).join('\n'))
  const written = withSourcesFrom(read.value, directory)
  const sized = cluster.isMemoryLimited ? withinMemory(written, notes) : written
  return withUsers(sized, converted, { role, team, mayUseRoot, cluster }, notes)
}

function byFullName({ work, secrets }: Conversion, role: string) {
  const full = (name: string) => qualifyName(name, role)
  const byName = (field: 'needs' | 'needsStarted') =>
    new Map(work.map((each) => [full(each.name), each[field].map(full)]))
  return {
    secrets: new Map(secrets.map(({ name, bytes }) => [full(name), bytes])),
    needs: byName('needs'),
    needsStarted: byName('needsStarted'),
  }
}
