/** A user other than the task's, for a further process in a container with an image. */
import type { Disk } from '../../../src/runtime/index.ts'
import { chosenUser } from '../image-user.ts'
import type { ExecUser } from '../launchers/oci-config.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import type { RunsAs } from '../user.ts'

const accountsBytesMax = 2 ** 20

/** @throws Error if the container has no such user */
export async function execUserOf(
  { ids, inImage }: RunsAs,
  run: ContainerPaths,
  disk: Disk,
): Promise<ExecUser> {
  if (inImage === undefined) return ids ?? { uid: 0, gid: 0, groups: [0] }
  const passwd = await textIn('passwd', run, disk)
  const group = await textIn('group', run, disk)
  // The rules have only allowed this name, to which the container could give any id.
  const mayBeRoot = /^(?:root$|root:|0:)/.test(inImage.name)
  return chosenUser({ ...inImage, mayBeRoot }, { accounts: { passwd, group } })
}

/** A file of /etc as the container has it now, because entrypoints often add users or change their ids. */
async function textIn(name: string, run: ContainerPaths, disk: Disk): Promise<string> {
  const bundle = setupPath(run)
  const layers = (await disk.list(`${bundle}/layers`)).sort((a, b) => Number(b) - Number(a))
  for (const folder of ['upper', ...layers.map((each) => `layers/${each}`)]) {
    const root = `${bundle}/${folder}`
    const path = `${root}/etc/${name}`
    if ((await disk.stat(path))?.kind !== 'file') continue
    const file = await disk.openBelow?.(root, path).catch(() => undefined)
    if (file === undefined) continue
    try {
      return new TextDecoder().decode(
        await file.read(0, Math.min(await file.size(), accountsBytesMax)),
      )
    } finally {
      await file.close()
    }
  }
  return ''
}
