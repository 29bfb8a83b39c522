/** The images of a document, and when they are pulled again. Pure. */
import type { TaskInfo } from '../../protocol/v1/index.ts'
import type { Image } from '../../protocol/v1/resources.ts'
import { imageSource } from '../containers/images/index.ts'
import { imageIn } from './inputs.ts'
import { partsOf, type WithParts } from './parts.ts'
import { intervalOf, type PullPolicies } from './pull-policy.ts'
import { MAIN_PART, type TaskDocument } from './task-spec.ts'

/** By the name of the image, as the document has it. */
export type Digests = Readonly<Record<string, string>>

type WithImages = TaskDocument & WithParts & { readonly pull_policy?: PullPolicies | undefined }

export interface ImageUse {
  readonly name: string
  readonly task: TaskDocument
  /** The init task or sidecar. */
  readonly part: string | undefined
}

/** Those that its tasks run in, and those among their inputs. */
export function imageUses(document: WithImages): ImageUse[] {
  return [{ name: undefined, task: document }, ...partsOf(document)].flatMap(
    ({ name: part, task }) =>
      [task.image, ...Object.values(task.inputs ?? {}).map(imageIn)].flatMap((name) =>
        name === undefined ? [] : [{ name, task, part }],
      ),
  )
}

export function imagesOf(document: WithImages): string[] {
  return [...new Set(imageUses(document).map(({ name }) => name))]
}

/** The fields that decide which files a sandbox gets. */
export const SANDBOX_FIELDS: readonly string[] = ['fetch', 'inputs', 'files', 'init', 'sidecar']

/** Whether it is an archive that the task downloads. */
export function isInSandbox(image: string): boolean {
  const source = imageSource(image)
  return source.ok && !source.value.isRemote && !source.value.from.startsWith('/')
}

/** An instance has one digest for each name, so the first task that has a policy for it decides. */
export function pullPolicyOf(document: WithImages, image: string): string {
  const { pull_policy: policy = {} } = document
  if (typeof policy === 'string') return policy
  const tasks = imageUses(document).flatMap(({ name, part = MAIN_PART }) =>
    name === image ? part : [],
  )
  return Object.entries(policy).find(([task]) => tasks.includes(task))?.[1] ?? 'missing'
}

/**
 * The images for which `apply` looks for a newer one.
 * @param versions oldest first, with their time in ms
 */
export function dueImages(
  document: WithImages,
  current: Digests,
  versions: ReadonlyArray<{ readonly created_ms: number; readonly images?: Digests | undefined }>,
  nowMs: number,
): string[] {
  return imagesOf(document).filter((name) => {
    const first = versions.find(({ images }) => images?.[name] === current[name])
    const ageMs = Math.max(0, nowMs - (first?.created_ms ?? 0))
    return ageMs >= intervalOf(pullPolicyOf(document, name)) * 1000
  })
}

/** Replaces a task's image, and its volumes' images. `at` is the path of a volume. */
export function withImages(task: TaskInfo, change: (image: Image, at?: string) => Image): TaskInfo {
  const { container } = task
  const own = container?.mesos?.image
  if (container === undefined || !(own || container.volumes?.some(({ image }) => image)))
    return task
  const volumes = container.volumes?.map((volume) =>
    volume.image ? { ...volume, image: change(volume.image, volume.container_path) } : volume,
  )
  const mesos = own && { image: change(own) }
  return {
    ...task,
    container: { ...container, ...(mesos && { mesos }), ...(volumes && { volumes }) },
  }
}
