/** An image declares with VOLUME where its program keeps data. A service must say what becomes of that. */
import { posix } from 'node:path'
import { roleOfName } from '../../protocol/work/names.ts'
import { usage } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { imageConfigReader } from '../containers/images/config.ts'
import { imageSource } from '../containers/images/index.ts'
import type { AnsweredChange } from '../workloads/changes.ts'
import { isInSandbox, pullPolicyOf } from '../workloads/images.ts'
import type { ServiceDocument, WorkloadDocuments } from '../workloads/spec.ts'
import { usesStorage } from '../workloads/storage.ts'
import { isBelow } from '../workloads/task-files.ts'
import { COMPOSE_PROJECT_LABEL, type TaskDocument } from '../workloads/task-spec.ts'
import { documentOf, readInCluster } from './images.ts'

/** A registry that hangs must not hold up a change that may not need it. */
const READ_MS = 20_000

/**
 * Call this before the changes are made. Instances that stay have nothing to gain from a refusal, and
 * an image that nobody can read may not exist yet.
 * @throws CommandError USAGE if new instances would keep such data in their containers
 */
export async function refuseUnkeptVolumes(
  client: ClusterClient,
  { service = {} }: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
): Promise<void> {
  const refusals: string[] = []
  for (const change of changes) {
    const document = documentOf(service, change)
    const isNew = change.kind === 'service' && ['create', 'replace'].includes(change.change)
    // The conversion of a Compose file has given each volume of its images a place.
    if (!isNew || !document || usesStorage(document) || document.labels?.[COMPOSE_PROJECT_LABEL])
      continue
    for (const [part, task] of [
      ['', document] as const,
      ...Object.entries(document.sidecar ?? {}),
    ]) {
      const declared = await volumesOf(client, change.name, document, task.image)
      const paths = declared.filter((path) => !isCovered(path, task))
      if (paths.length > 0) refusals.push(refusalOf(change, part, task, paths))
    }
  }
  if (refusals.length > 0) throw usage(refusals.join('\n'))
}

async function volumesOf(
  client: ClusterClient,
  name: string,
  document: ServiceDocument,
  image: string | undefined,
): Promise<string[]> {
  if (image === undefined || isInSandbox(image)) return []
  const source = imageSource(image)
  const isRemote = source.ok && source.value.isRemote
  if (isRemote && pullPolicyOf(document, image) === 'never') return []
  const inCluster = () => readInCluster(client, roleOfName(name), image, READ_MS)
  const config = isRemote ? inCluster() : imageConfigReader(inCluster)(image)
  const { Volumes }: { Volumes?: object | null } = await config.catch(() => ({}))
  return Object.keys(Volumes ?? {}).map((path) => posix.resolve('/', path))
}

/** Something is mounted at the path, around it or inside it. */
function isCovered(path: string, { tmpfs = {}, volumes = [], files = {}, shared }: TaskDocument) {
  const mounted = [...Object.keys(tmpfs), ...volumes.map((each) => each.split(':')[1] ?? '')]
  const overlaps = (other: string) => other === path || isBelow(path, other) || isBelow(other, path)
  return (
    path === '/' ||
    path === shared ||
    Object.hasOwn(files, path) ||
    mounted.some((each) => overlaps(posix.resolve('/', each)))
  )
}

function refusalOf(
  { name, change }: AnsweredChange,
  part: string,
  { image }: TaskDocument,
  paths: readonly string[],
): string {
  const quoted = paths.map((path) => JSON.stringify(path))
  const where = part === '' ? '' : ` (tmpfs in its sidecar ${part})`
  return [
    `service ${name} has no storage, but its image ${image} keeps data in ${paths.join(', ')}, which would end with each instance. Add one of these${where}:`,
    `  to keep the data:  storage = { ${quoted.map((path) => `${path} = "1GB"`).join(', ')} }`,
    `  to do without it:  tmpfs = [${quoted.join(', ')}]`,
    ...(change === 'replace'
      ? [
          `Either starts empty. First save what its instances have, with "meseta service exec ${name}".`,
        ]
      : []),
  ].join('\n')
}
