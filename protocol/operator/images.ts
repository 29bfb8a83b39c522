/** The images that an agent keeps. */
import Type, { type Static } from 'typebox'
import { member } from '../schemas/family.ts'
import { named, Uint64 } from '../schemas/schema.ts'
import { Image } from '../v1/resources.ts'

const pruned = Type.Object({
  /** Size of what was removed. */
  freed_bytes: Uint64,
  /** With `ended_sandboxes`: the room that came free. */
  freed_sandbox_bytes: Type.Optional(Uint64),
})
export interface ImagesPruned extends Static<typeof pruned> {}
export const ImagesPruned = named<ImagesPruned>('Images.Pruned', pruned)

export const PruneImages = member(
  'PRUNE_IMAGES',
  'Removes the images that no container uses, other than the excluded ones.',
  {
    prune_images: Type.Optional(Type.Object({ excluded_images: Type.Optional(Type.Array(Image)) })),
    /** Also removes the sandboxes of all ended tasks, with their output. */
    ended_sandboxes: Type.Optional(Type.Boolean()),
  },
  ImagesPruned,
)
