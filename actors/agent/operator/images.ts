/** Removes images that nothing uses, for operators, and finds digests for the scheduler. */

import { INSPECTION_MS, type InspectImage } from '../../../protocol/agent/image-inspection.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import type { ImagesPruned, PruneImages } from '../../../protocol/operator/images.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import { contentDigest, pruneImages } from '../../../src/containers/images/index.ts'
import type { Disk, Ports } from '../../../src/runtime/index.ts'
import { newestImage } from '../../containers/index.ts'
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
  { support }: AgentState,
  { image, task }: Payload<typeof InspectImage>,
  ports: Ports,
): Promise<Reply<typeof InspectImage>> {
  // COMPAT(0.9.0): its scheduler takes the answer for the image that this task runs.
  if (task !== undefined) return {}
  const over = new AbortController()
  const late = () => over.abort(new Error(`it was not read within ${INSPECTION_MS / 1000} s`))
  const timer = ports.clock.setTimeout(late, INSPECTION_MS)
  try {
    const newest = await newestImage(image, {
      support,
      ports,
      signal: over.signal,
      containerConfig: { command: undefined, container: undefined, resources: [] },
      user: { ids: undefined, variables: {} },
    })
    const { digest, config } = newest
    return { digest, content: contentDigest(newest), ...(config && { config }) }
  } catch (error) {
    return { problem: (error as Error).message }
  } finally {
    ports.clock.clearTimeout(timer)
  }
}
