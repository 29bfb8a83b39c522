/** Looks for newer images of services, and updates the services to them. */
import { INSPECTION_MS } from '../../protocol/agent/image-inspection.ts'
import {
  GetNewestImages,
  type NewestImage,
  ReadImage,
  RestartService,
} from '../../protocol/work/index.ts'
import { qualifyName } from '../../protocol/work/names.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { imageSource } from '../containers/images/index.ts'
import type { AnsweredChange } from '../workloads/changes.ts'
import { dueImages, imagesOf, isInSandbox, SANDBOX_FIELDS } from '../workloads/images.ts'
import type { WorkloadDocuments } from '../workloads/spec.ts'
import { advisedName, callScheduler, describeService, listVersions } from './client.ts'
import { documentNamed, exactName } from './planning.ts'

/** @param images default: all whose `pull_policy` is not `never` */
export async function newestImages(client: ClusterClient, name: string, images?: string[]) {
  const get_newest_images = { name, ...(images && { images }) }
  return (await callScheduler(patient(client), GetNewestImages, { get_newest_images }))
    .get_newest_images.images
}

/** Has the cluster read an image with the logins of a role. Rejects with the reason if it cannot. */
export async function readInCluster(
  client: ClusterClient,
  role: string | undefined,
  image: string,
  timeoutMs?: number,
): Promise<object> {
  const read_image = { name: role === undefined ? 'image' : qualifyName('image', role), image }
  const { config, problem } = (
    await callScheduler(patient(client, timeoutMs), ReadImage, { read_image })
  ).read_image
  if (config === undefined) throw new Error(problem)
  return config
}

function patient(client: ClusterClient, timeoutMs = INSPECTION_MS + 20_000): ClusterClient {
  return {
    ...client,
    request: (subject, document) => client.request(subject, document, timeoutMs),
  }
}

export function isOutdated({ digest, newest }: NewestImage): boolean {
  return newest !== undefined && newest !== digest
}

/** Only a new instance can tell what its name stands for now, as with an archive that it downloads. */
export function isUnknown({ newest, problem }: NewestImage): boolean {
  return newest === undefined && problem === undefined
}

/** Begins an update to the newest image of each name, as its new instances find it. */
export function pullImages(client: ClusterClient, name: string, author: string) {
  return callScheduler(client, RestartService, { restart_service: { name, author, pull: true } })
}

/** Begins an update to the newest ones. The other images of the service stay. */
export function updateImages(
  client: ClusterClient,
  name: string,
  found: readonly NewestImage[],
  author: string,
) {
  const images = Object.fromEntries(
    found.filter(isOutdated).map((each) => [each.name, each.newest!]),
  )
  return callScheduler(client, RestartService, { restart_service: { name, author, images } })
}

/**
 * Carries out the `pull_policy` of the services whose instances would stay. The scheduler does so for
 * the others.
 * @param author undefined in a dry run
 */
export async function withNewImages(
  client: ClusterClient,
  { service = {} }: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
  author?: string,
): Promise<AnsweredChange[]> {
  const withNew = async (change: AnsweredChange): Promise<AnsweredChange> => {
    const document = documentOf(service, change)
    const stays = change.kind === 'service' && ['none', 'change'].includes(change.change)
    if (!stays || document?.pull_policy === undefined) return change
    const name = exactName(client, change.name)
    const versions = await listVersions(client, name)
    const history = versions.map(({ created, images }) => ({ created_ms: created * 1000, images }))
    const { images = {} } = await describeService(client, name)
    const due = dueImages(document, images, history, Date.now())
    const found = due.length === 0 ? [] : await newestImages(client, name, due)
    const problems = found.flatMap(({ name, problem }) =>
      problem ? `keeps its image ${name}: ${problem}` : [],
    )
    const warnings = [...(change.warnings ?? []), ...problems]
    const warned = { ...change, ...(warnings.length > 0 && { warnings }) }
    if (!found.some(isOutdated)) return warned
    if (author !== undefined) await updateImages(client, name, found, author)
    return { ...warned, change: 'replace', fields: [...change.fields, 'image'] }
  }
  const all: AnsweredChange[] = []
  for (const change of changes) all.push(await withNew(change))
  return all
}

/**
 * Warns if an update would start its instances from an image whose archive has been replaced, or whose tag may have
 * moved. Call it before the update. It asks no registry, because registries limit requests.
 */
export async function withImageWarnings(
  client: ClusterClient,
  { service = {} }: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
): Promise<AnsweredChange[]> {
  const warned = async (change: AnsweredChange): Promise<AnsweredChange> => {
    const document = documentOf(service, change)
    const isUpdate = change.kind === 'service' && change.change === 'replace'
    if (!isUpdate || document === undefined || document.pull_policy !== undefined) return change
    // The scheduler itself takes a downloaded archive again if its source changes.
    const hasNewSource = change.fields.some((field) => SANDBOX_FIELDS.includes(field))
    const archives = imagesOf(document).filter((image) =>
      isInSandbox(image) ? !hasNewSource : isArchive(image),
    )
    const found =
      archives.length === 0
        ? []
        : await newestImages(client, exactName(client, change.name), archives).catch(ignoreRefusal)
    const kept: Array<{ name: string; newest?: string }> = (found ?? []).filter(
      ({ digest, newest }) => digest !== undefined && digest !== newest,
    )
    const { image } = document
    if (image !== undefined && isTag(image) && !change.fields.includes('image'))
      kept.push({ name: image })
    const warnings = kept.map(({ name, newest }) => {
      const why =
        newest === undefined ? `even if ${name} has changed` : `although ${name} has changed`
      const command = `meseta service pull ${advisedName(client, change.name)}`
      return `keeps its former image, ${why}. To run the new one: ${command}. To do so in every update, set pull_policy = "always"`
    })
    return kept.length === 0
      ? change
      : { ...change, warnings: [...(change.warnings ?? []), ...warnings] }
  }
  const all: AnsweredChange[] = []
  for (const change of changes) all.push(await warned(change))
  return all
}

function isArchive(image: string): boolean {
  const source = imageSource(image)
  return source.ok && !source.value.isRemote
}

function isTag(image: string): boolean {
  const source = imageSource(image)
  return source.ok && source.value.isRemote && !image.includes('@')
}

export function documentOf(services: WorkloadDocuments['service'], { name }: AnsweredChange) {
  return documentNamed(services, name)
}

/** As Docker shortens it. */
export function shortDigest(digest: string | undefined): string {
  return digest?.replace(/(?<=:.{12}).*/, '') ?? 'unknown'
}
