/**
 * Services of one file share data on purpose, but a writer outside the file may be the same service
 * under its former name. The scheduler warns by the same rule. Only this machine can also tell that two
 * paths are one folder.
 */
import { statSync } from 'node:fs'
import { basename } from 'node:path'
import type { Finding, WorkTask } from '../../../../../protocol/work/index.ts'
import { roleOfName, shortName } from '../../../../../protocol/work/names.ts'
import { CommandError } from '../../../../base/command-error.ts'
import type { WorkloadDocuments } from '../../../spec.ts'
import { eachDocument } from '../../../uses.ts'
import { isSameProgram, isSecondWriter, mayMeet, type Write, writesOf } from '../../../writes.ts'
import { isEmptyFolder, isMissing } from '../disk.ts'
import { type ClusterFacts, namesIn, type Project } from '../index.ts'
import type { Orphan } from './orphans.ts'

type Document = Write['document']
type Instance = Pick<WorkTask, 'hostname' | 'started'>

interface Change {
  readonly project: Project
  readonly role: string
  readonly documents: WorkloadDocuments
  /** They end first. */
  readonly orphans: readonly Orphan[]
  readonly cluster: Pick<ClusterFacts, 'service' | 'job' | 'localHosts'>
}

/** A write of a service that runs or may start again. */
export interface LiveWrite extends Write {
  /** Only known for a path. */
  readonly instances: readonly Instance[]
}

/** Lists the writes of the services that the login sees, and whose full names pass the test. */
export type FindWrites = (isWanted: (name: string) => boolean) => Promise<readonly LiveWrite[]>

/** @throws CommandError CONFLICT if the change adds a writer beside one outside the file */
export async function refuseSecondWriters(change: Change, findWrites: FindWrites): Promise<void> {
  const { project, role, orphans, cluster } = change
  const added = addedWrites(change)
  if (added.length === 0) return
  const settled = [...namesIn(project).work, ...orphans.map(({ name }) => shortName(name))]
  const hasPaths = added.some(({ kind }) => kind === 'path')
  const outside = await findWrites((name) =>
    roleOfName(name) === role ? !settled.includes(shortName(name)) : hasPaths,
  )
  const pairs = outside.flatMap((theirs) =>
    added.flatMap((ours) => {
      const refusal = conflictOf(ours, theirs, cluster.localHosts)
      return refusal === undefined ? [] : { refusal, theirs }
    }),
  )
  if (pairs.length === 0) return
  const refusals = pairs.map(({ refusal }) => refusal)
  const lines = new Set(refusals.map(({ message }) => message))
  const steps = new Set(pairs.map(({ theirs }) => stepToEnd(theirs, change)))
  throw new CommandError(
    'CONFLICT',
    [...lines, 'Two writers can destroy the data, so nothing has changed.'].join('\n'),
    `To end the other writer and keep the data, ${[...steps].join('; ')}. If they can share the data, add --share-data.`,
    { details: { refusals } },
  )
}

function conflictOf(
  ours: Write,
  theirs: LiveWrite,
  localHosts: readonly string[],
): Finding | undefined {
  const isPath = ours.kind === 'path'
  const hosts = theirs.instances.map(({ hostname }) => hostname)
  if (isPath !== (theirs.kind === 'path') || !mayMeet(ours, hosts)) return undefined
  const here = theirs.instances.filter(({ hostname }) => localHosts.includes(hostname))
  const isSame = ours.source === theirs.source || (here.length > 0 && isSameFile(ours, theirs))
  const isShared = isSecondWriter(ours, theirs, isSame)
  if (!isShared && !mayHaveMoved(theirs, here, ours)) return undefined
  const data = isPath ? ours.source : `the volume ${ours.source}`
  const how = isShared ? 'still writes there' : `seems to write there, as ${theirs.source}`
  return {
    code: 'SECOND_WRITER',
    message: `${ours.name} would write to ${data}, but ${theirs.name} ${how}`,
    name: ours.name,
    service: theirs.name,
    [isPath ? 'path' : 'storage']: ours.source,
  }
}

/** Only "meseta remove" waits, and the scheduler does not know that two paths are one folder. */
function stepToEnd({ name, project }: Write, { project: ours, role }: Change): string {
  if (project === ours.name && roleOfName(name) === role) return 'add --remove-orphans'
  const step = `run "meseta service rm ${name}" and wait until its tasks have ended`
  return project === undefined || project === ours.name
    ? step
    : `${step} (if this project was called ${project}, add "-p ${project}" instead)`
}

function addedWrites({ documents, cluster }: Change): Write[] {
  return eachDocument(documents).flatMap(({ kind, name, document }) => {
    const stored = cluster[kind].get(shortName(name)) as Document | undefined
    const before = stored === undefined ? [] : writesOf(name, stored).map(({ source }) => source)
    return writesOf(name, document).filter(({ source }) => !before.includes(source))
  })
}

function statOf({ source }: Write) {
  try {
    return statSync(source, { bigint: true })
  } catch {
    return undefined
  }
}

function isSameFile(a: Write, b: Write): boolean {
  const first = statOf(a)
  const second = statOf(b)
  return first !== undefined && first.ino === second?.ino && first.dev === second.dev
}

/**
 * A mount follows a folder that is renamed. Its former path is then missing, or is a newer folder.
 * @param here its instances on this machine
 */
function mayHaveMoved(theirs: Write, here: readonly Instance[], ours: Write): boolean {
  if (here.length === 0 || ours.source === theirs.source) return false
  const isAlike =
    isSameProgram(ours, theirs) ||
    (ours.target === theirs.target && basename(ours.source) === basename(theirs.source))
  const created = Number(statOf(theirs)?.birthtimeMs ?? 0) / 1000
  const isGone = isMissing(theirs.source) || here.some(({ started = created }) => started < created)
  return isAlike && isGone && !isEmptyFolder(ours.source)
}
