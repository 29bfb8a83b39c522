/**
 * Images as volumes. Each is mounted on the host, in the container's setup directory, and from
 * there into the container. Changes are private to the task, and are lost with it.
 */
import { basename } from 'node:path'
import { err, ok } from '../../../protocol/result.ts'
import type { Mount, Ports } from '../../../src/runtime/index.ts'
import { refusal } from '../host/features.ts'
import type { Step, Work } from '../isolator.ts'
import { setupPath } from '../paths.ts'
import { destroyProgram, forgetProgram, runProgram } from '../programs.ts'
import { readText } from '../record.ts'
import type { Run } from '../run.ts'
import { getImage, type ImagePart, letGoOfImage, planImage } from './image.ts'
import { linksOf, makeTarget, targetOf } from './volumes.ts'

interface ImageVolume extends ImagePart {
  /** Full path in the container. */
  readonly target: string
  readonly readOnly: boolean
}

const program = 'image-volume'
const variables = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }

/** Relative paths, because mount options are limited to 4096 characters. */
const script = `
cd "$1" && mount -t overlay overlay -o "lowerdir=$2,upperdir=upper,workdir=work" whole`

export const imageVolumes: Step<readonly ImageVolume[]> = {
  name: 'image-volumes',
  plan({ container }, means, run) {
    const all: ImageVolume[] = []
    for (const volume of container?.volumes ?? []) {
      if (volume.image === undefined) continue
      const target = targetOf(volume, run.sandbox)
      const image = planImage(volume.image, userOf(run, all.length), means, run)
      const problem = refusal('mounts', means.missing)
      const name = `the volume '${volume.container_path}'`
      if (!target.ok) return err(`${name} ${target.error}`)
      if (!image.ok) return err(`${name}: ${image.error}`)
      if (problem !== undefined) return err(problem)
      all.push({ ...image.value, target: target.value, readOnly: volume.mode === 'RO' })
    }
    return ok(all.length === 0 ? undefined : all)
  },
  async prepare(all, work) {
    const { run, wants, user, ports } = work
    const { disk } = ports
    const folders = { disk, sandbox: run.sandbox, owner: user.ids, links: linksOf(wants, run) }
    const hasImage = wants.container?.mesos?.image !== undefined
    const mounts: Mount[] = []
    for (const [index, volume] of all.entries()) {
      const source = await mount(volume, index, work)
      await makeTarget(volume.target, true, folders, hasImage)
      mounts.push({ source, target: volume.target, readOnly: volume.readOnly })
    }
    return { mounts }
  },
  async destroy(all, run, ports) {
    for (const [index, volume] of all.entries()) {
      await unmount(index, run, ports)
      await letGoOfImage(volume, `${program}-${index}`, run, ports)
    }
  },
}

function userOf({ sandbox }: Run, index: number): string {
  return `${basename(sandbox)}.volume-${index}`
}

function folderOf(run: Run, index: number): string {
  return `${setupPath(run)}/${program}-${index}.files`
}

/** Returns the path of the complete image. */
async function mount(volume: ImageVolume, index: number, work: Work): Promise<string> {
  const { run, ports } = work
  const image = await getImage(volume, `${program}-${index}`, userOf(run, index), work)
  const folder = folderOf(run, index)
  for (const name of ['layers', 'upper', 'work', 'whole'])
    await ports.disk.makeDirectory(`${folder}/${name}`)
  const links = image.layers.map((_, number) => `layers/${number}`)
  for (const [number, layer] of image.layers.entries())
    await ports.disk.symlink(layer, `${folder}/${links[number]}`)
  const args = ['-c', script, 'sh', folder, links.reverse().join(':')]
  await forgetProgram(program, run, ports)
  await runProgram(program, { command: '/bin/sh', args, env: variables, cwd: '/' }, work)
  return `${folder}/whole`
}

async function unmount(index: number, run: Run, ports: Ports): Promise<void> {
  await destroyProgram(program, run, ports)
  const place = `${folderOf(run, index)}/whole`
  if (!(await readText('/proc/self/mountinfo', ports)).includes(` ${place} `)) return
  await forgetProgram(program, run, ports)
  const work = { run, ports, signal: new AbortController().signal }
  await runProgram(program, { command: 'umount', args: [place], env: variables, cwd: '/' }, work)
}
