/**
 * Two database servers on one directory destroy its data. Services of one file share on purpose, but a
 * writer outside the file may be the same service under its former name.
 */
import { statSync } from 'node:fs'
import { basename } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { GetService, GetServices } from '../../../protocol/work/index.ts'
import {
  type Namespaces,
  namespaceOf,
  qualifyName,
  roleOfName,
  shortName,
} from '../../../protocol/work/names.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { attributePattern } from '../../workloads/fit/attributes.ts'
import { isEmptyFolder, isMissing } from '../../workloads/import/compose/disk.ts'
import { type ClusterFacts, namesIn, type Project } from '../../workloads/import/compose/index.ts'
import { labels } from '../../workloads/import/compose/site.ts'
import { partsOf } from '../../workloads/parts.ts'
import type { JobDocument, ServiceDocument, WorkloadDocuments } from '../../workloads/spec.ts'
import { namedMounts } from '../../workloads/storage.ts'
import { isBelow } from '../../workloads/task-files.ts'
import { writtenPaths } from '../../workloads/written-paths.ts'
import { callScheduler } from '../client.ts'
import type { Orphan } from './orphans.ts'
import { instancesOf, unlessMissing } from './survey.ts'

type Document = ServiceDocument | JobDocument
type Instance = Awaited<ReturnType<typeof instancesOf>>[number]

/** One writable mount of one task. */
interface Write {
  /** Of its service or job, with the role. */
  readonly name: string
  readonly document: Document
  readonly project: string | undefined
  readonly program: { readonly name: string; readonly image: string; readonly line: unknown }
  /** A path of the host, or the name of storage with its subpath. */
  readonly source: string
  readonly target: string
  readonly kind: 'path' | 'storage' | 'external'
}

interface Change {
  readonly project: Project
  readonly role: string
  readonly documents: WorkloadDocuments
  /** They end first. */
  readonly orphans: readonly Orphan[]
  readonly cluster: Pick<ClusterFacts, 'service' | 'job' | 'localHosts'>
}

/** @throws CommandError CONFLICT if the change adds a writer beside one outside the file */
export async function refuseSecondWriters(client: ClusterClient, change: Change): Promise<void> {
  const added = addedWrites(change)
  if (added.length === 0) return
  const [lines, steps] = [new Set<string>(), new Set<string>()]
  const hasPaths = added.some(({ kind }) => kind === 'path')
  for (const { theirs, isInRole } of await writesOutside(client, change, hasPaths)) {
    const isOrphan = isInRole && theirs.project === change.project.name
    const instances =
      theirs.kind === 'path' ? await instancesOf(client, qualifyName(theirs.name, '*')) : []
    const here = instances.filter(({ hostname }) => change.cluster.localHosts.includes(hostname))
    for (const ours of added) {
      const isPath = ours.kind === 'path'
      if (isPath !== (theirs.kind === 'path') || !(isPath ? mayMeet(ours, instances) : isInRole))
        continue
      const isTwin = isSameProgram(ours, theirs)
      const isSame = ours.source === theirs.source || (here.length > 0 && isSameFile(ours, theirs))
      const isShared = isSame
        ? isTwin || (isOrphan && ours.kind !== 'external')
        : isTwin && isNestedAlike(ours, theirs)
      if (!isShared && !mayHaveMoved(theirs, here, ours)) continue
      const data = isPath ? ours.source : `the volume ${ours.source}`
      const how = isShared ? 'still writes there' : `seems to write there, as ${theirs.source}`
      lines.add(`${ours.name} would write to ${data}, but ${theirs.name} ${how}`)
      steps.add(isOrphan ? 'add --remove-orphans' : stepToEnd(theirs, change.project))
    }
  }
  if (lines.size === 0) return
  throw new CommandError(
    'CONFLICT',
    [...lines, 'Two writers can destroy the data, so nothing has changed.'].join('\n'),
    `To end the other writer and keep the data, ${[...steps].join('; ')}. If they can share the data, add --share-data.`,
  )
}

/** Only "meseta remove" waits, and the scheduler does not know that two paths are one folder. */
function stepToEnd({ name, project }: Write, ours: Project): string {
  const step = `run "meseta service rm ${name}" and wait until its tasks have ended`
  return project === undefined || project === ours.name
    ? step
    : `${step} (if this project was called ${project}, add "-p ${project}" instead)`
}

function writesOf(name: string, document: Document): Write[] {
  if ('count' in document && document.count === 0) return []
  const project = document.labels?.[labels.project]
  const tasks = [{ name: shortName(name), task: document }, ...partsOf(document)]
  return tasks.flatMap(({ name: part, task }): Write[] => {
    // Without its tag. A built image is named after the project.
    const image = basename(task.image ?? '')
      .replace(/[:@].*|\.tar$/, '')
      .replace(`${project}-`, '')
    const program = { name: part, image, line: [task.command, task.args] }
    const writer = { name, document, project, program }
    const named = namedMounts(task).filter(([, { read_only }]) => !read_only)
    return [
      ...writtenPaths(task).map(
        ({ path, target }): Write => ({ ...writer, kind: 'path', source: path, target }),
      ),
      ...named.map(([target, { name, size, subpath }]): Write => {
        const source = subpath === undefined ? name : `${name}/${subpath}`
        return { ...writer, kind: size === undefined ? 'external' : 'storage', source, target }
      }),
    ]
  })
}

function addedWrites({ documents, cluster }: Change): Write[] {
  return (['service', 'job'] as const).flatMap((kind) =>
    Object.entries<Document>(documents[kind]).flatMap(([name, document]) => {
      const stored = cluster[kind].get(shortName(name)) as Document | undefined
      const before = stored === undefined ? [] : writesOf(name, stored).map(({ source }) => source)
      return writesOf(name, document).filter(({ source }) => !before.includes(source))
    }),
  )
}

/** Of the services that run or may start again, as far as the login sees them. */
async function writesOutside(
  client: ClusterClient,
  { project, role, orphans }: Change,
  inAllRoles: boolean,
) {
  const answer = await callScheduler({ ...client, role: '' } as ClusterClient, GetServices, {})
  const settled = [...namesIn(project).work, ...orphans.map(({ name }) => shortName(name))]
  const all = answer.get_services.services.map(async ({ name, count, completed = 0 }) => {
    const isInRole = roleOfName(name) === namespaceOf(role, answer as Namespaces)
    const isOutside = isInRole ? !settled.includes(shortName(name)) : inAllRoles
    if (!isOutside || count <= completed) return []
    const get_service = { name: qualifyName(name, '*') }
    const found = await unlessMissing(callScheduler(client, GetService, { get_service }))
    if (found === undefined) return []
    const document = { ...found.get_service.document, count } as unknown as Document
    return writesOf(name, document).map((theirs) => ({ theirs, isInRole }))
  })
  return (await Promise.all(all)).flat()
}

function isSameProgram({ program: a }: Write, { program: b }: Write): boolean {
  return a.image === b.image && (a.name === b.name || isDeepStrictEqual(a.line, b.line))
}

/** As `./pg:/var/lib/postgresql` and `./pg/data:/var/lib/postgresql/data`. */
function isNestedAlike(a: Write, b: Write): boolean {
  const [outer, inner] = a.source.length < b.source.length ? [a, b] : [b, a]
  const rest = inner.source.slice(outer.source.length)
  return isBelow(inner.source, outer.source) && inner.target === outer.target + rest
}

/** The same path on another host is other data. */
function mayMeet({ document }: Write, instances: readonly Instance[]): boolean {
  const pattern = attributePattern(document.place.on.host ?? '.*')
  if (!pattern.ok || instances.length === 0) return true
  return instances.some(({ hostname }) => pattern.value(hostname))
}

function statOf({ source }: Write) {
  try {
    return statSync(source, { bigint: true })
  } catch {
    return undefined
  }
}

function isSameFile(a: Write, b: Write): boolean {
  const [first, second] = [statOf(a), statOf(b)]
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
