/** Removes images that nothing uses, for operators. */
import { type Failure, fail } from '../../../protocol/errors.ts'
import type { Payload } from '../../../protocol/message.ts'
import type { ImagesPruned, PruneImages } from '../../../protocol/operator/images.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import { pruneImages } from '../../../src/containers/images/index.ts'
import type { Disk } from '../../../src/runtime/index.ts'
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
