/** Removes images that nothing uses, for operators, and finds digests for the scheduler. */
import { type Failure, fail } from '../../../protocol/errors.ts'
import { INSPECTION_MS, type InspectImage } from '../../../protocol/image-inspection.ts'
import type { Payload, Reply } from '../../../protocol/message.ts'
import type { ImagesPruned, PruneImages } from '../../../protocol/operator/images.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import { partTaskId } from '../../../protocol/work/names.ts'
import { contentDigest, pruneImages } from '../../../src/containers/images/index.ts'
import type { Disk, Ports } from '../../../src/runtime/index.ts'
import { imageOfContainer, newestImage, runsAs, teamConfigOf } from '../../containers/index.ts'
import { isLive } from '../phases.ts'
import type { AgentState } from '../state.ts'

export async function prune(
  { support }: Pick<AgentState, 'support'>,
  { prune_images }: Payload<typeof PruneImages>,
  disk: Disk,
): Promise<Result<ImagesPruned, Failure>> {
  // Images of type APPC have no name of docker. No container can use them.
  const excluded = (prune_images?.excluded_images ?? []).flatMap(({ docker }) => docker?.name ?? [])
  const freed = await pruneImages(support.images.store, excluded, disk)
  if (!freed.ok) return fail('INVALID_MESSAGE', { problem: `excluded_images: ${freed.error}` })
  return ok({ freed_bytes: freed.value })
}

export async function inspect(
  state: AgentState,
  call: Payload<typeof InspectImage>,
  ports: Ports,
): Promise<Reply<typeof InspectImage>> {
  const over = new AbortController()
  const late = () => over.abort(new Error(`it was not read within ${INSPECTION_MS / 1000} s`))
  const timer = ports.clock.setTimeout(late, INSPECTION_MS)
  try {
    const image = await findImage(state, call, ports, over.signal)
    if (image === undefined) return {}
    const { digest, config } = image
    return { digest, content: contentDigest(image), ...(config && { config }) }
  } catch (error) {
    return { problem: (error as Error).message }
  } finally {
    ports.clock.clearTimeout(timer)
  }
}

async function findImage(
  { support, frameworks, options }: AgentState,
  { image, task: wanted }: Payload<typeof InspectImage>,
  ports: Ports,
  signal: AbortSignal,
) {
  const plain = { command: undefined, container: undefined, resources: [] }
  const context = { support, ports, signal }
  if (wanted === undefined)
    return newestImage(image, {
      ...context,
      containerConfig: plain,
      user: { ids: undefined, variables: {} },
    })
  const { id, part, user: name, image_user = false } = wanted
  const { tasks, info: framework } =
    [...frameworks.values()].find((each) => each.tasks.has(id)) ?? {}
  const main = tasks?.get(id)
  if (main === undefined || framework === undefined) return undefined
  const own = part === undefined ? main : tasks?.get(partTaskId(id, part))
  const request = {
    command: name === undefined ? {} : { user: name },
    container: own?.info.container ?? { type: 'MESOS' as const, mesos: { image }, image_user },
    framework,
    switchUser: options.switch_user,
    teams: main.executor.teams,
  }
  const user = await runsAs(request, ports.host)
  if (!user.ok) return undefined
  const containerConfig = {
    ...plain,
    resources: main.info.resources ?? [],
    ...teamConfigOf(request),
  }
  const status = own?.statuses.findLast((each) => each.container_status?.container_id)
  const container = own && isLive(own) ? status?.container_status?.container_id?.value : undefined
  return imageOfContainer(image, container, { ...context, containerConfig, user: user.value })
}
