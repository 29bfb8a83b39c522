/**
 * The `files` with `into_storage`. The isolator of files has written a copy of each, and a program
 * takes it into the storage (src/containers/volumes/sent-files.ts).
 */
import { posix } from 'node:path'
import { filesOfVolume } from '../../protocol/work/task-files.ts'
import { type SentFilesJob, sentFilesCommand } from '../../src/containers/volumes/index.ts'
import { isStorageInImage, linkOfVolume } from '../../src/resources/service-storage.ts'
import type { IsolatorContext, LaunchInfo } from './isolator.ts'
import { isWithin } from './links.ts'
import { hostPathOf, namedMountsOf } from './named-storage.ts'
import { setupPath } from './paths.ts'
import { runAgain } from './programs.ts'

/** The name under which storage.ts ends it with its container. */
const program = 'storage'

interface Place {
  /** In the image. */
  readonly path: string
  /** On the host. */
  readonly volume: string
  readonly subpath?: string | undefined
  readonly readOnly?: boolean
}

/** Call this when the user is known, and before an empty volume gets the files of the image. */
export async function copyIntoStorage(context: IsolatorContext, launch: LaunchInfo): Promise<void> {
  const { run, containerConfig, user, ports } = context
  const copies = (containerConfig.container?.volumes ?? []).flatMap((volume, number) =>
    filesOfVolume(volume)?.into_storage
      ? {
          from: `${setupPath(run)}/files/${number}`,
          target: posix.resolve('/', volume.container_path),
        }
      : [],
  )
  if (copies.length === 0) return
  const places = placesOf(context).sort((a, b) => b.path.length - a.path.length)
  const { uid = user.ids?.uid, gid = user.ids?.gid } = launch
  const byPlace = Map.groupBy(copies, ({ target }) => {
    const place = places.find(({ path }) => isWithin(target, path))
    if (place === undefined) throw new Error(`the files at ${target} need storage there`)
    return place
  })
  for (const [{ path, volume, subpath, readOnly }, own] of byPlace) {
    const job: SentFilesJob = {
      volume,
      subpath,
      sources: own.map(({ from, target }) => ({ from, to: posix.relative(path, target) })),
      owner: readOnly || uid === undefined || gid === undefined ? undefined : { uid, gid },
    }
    const jobFile = `${setupPath(run)}/${program}-files.json`
    await ports.disk.writeFile(jobFile, Buffer.from(JSON.stringify(job)), 0o600)
    const conflicts = await runAgain(program, sentFilesCommand(volume, jobFile), context).catch(
      (error: Error) => {
        throw new Error(`could not copy the files into the storage at ${path}: ${error.message}`)
      },
    )
    if (conflicts !== '')
      ports.log.write(
        'warn',
        `the storage at ${path} keeps its own ${conflicts}, and gets no new files beside them: a task has changed them`,
      )
  }
}

function placesOf(context: IsolatorContext): Place[] {
  const { run, containerConfig } = context
  const own = containerConfig.resources.filter(isStorageInImage).map((resource) => ({
    path: resource.disk?.volume?.container_path ?? '',
    volume: posix.join(run.sandbox, linkOfVolume(resource)),
  }))
  const named = namedMountsOf(containerConfig)
    .filter(({ path }) => posix.isAbsolute(path))
    .map((each) => ({ ...each, volume: hostPathOf(each, context) }))
  return [...own, ...named]
}
