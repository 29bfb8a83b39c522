/**
 * Directories and files of the host in the sandbox or elsewhere. A writable one below the sandbox
 * is a symbolic link, which any agent can create. All others are mounted for the task alone, which
 * requires root on Linux.
 */
import { posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Resource, Volume } from '../../../protocol/v1/resources.ts'
import { homeLabel, mountOfVolume } from '../../../protocol/work/index.ts'
import { filesOfVolume } from '../../../protocol/work/task-files.ts'
import { isLinkedVolume, linkOfVolume } from '../../../src/resources/service-storage.ts'
import { type Disk, DiskError } from '../../../src/runtime/index.ts'
import type { ContainerConfig } from '../config.ts'
import { makeInSandbox, type SandboxFolders, statInSandbox } from '../folders.ts'
import type { Isolator, IsolatorContext, LaunchInfo } from '../isolator.ts'
import { sandboxPath } from '../launchers/oci-mounts.ts'
import type { RelativeMount } from '../launchers/working-directory.ts'
import { isWithin, realPath } from '../links.ts'
import { mountNamedStorage, namedMountProblem, namedMountsOf } from '../named-storage.ts'
import type { ContainerPaths } from '../paths.ts'
import { stopFilling } from '../storage.ts'
import { withSecretFile } from './secrets.ts'

interface PlannedVolume {
  /** Path on the host. */
  readonly source: string
  /** Full path in the container. */
  readonly target: string
  readonly how: 'link' | 'rw' | 'ro'
  /** Whether the source belongs to the task, and is created if it does not exist. */
  readonly own?: boolean
  /** Whether the source is the link that the agent has created for a persistent volume. */
  readonly persistent?: boolean
  /** Set if a relative path also leads to it from the working directory of an image. */
  readonly relative?: Pick<RelativeMount, 'mayHide'>
}

export type VolumesConfig = readonly PlannedVolume[]

/** Many Compose files mount these, but a host in UTC needs neither, and Debian 13 has dropped the second. */
const timeZoneFiles = ['/etc/localtime', '/etc/timezone']

export const volumes: Isolator<VolumesConfig> = {
  name: 'volumes',
  plan(containerConfig, { missing }, run) {
    const { container, resources } = containerConfig
    const { sandbox } = run
    const plannedVolumes: PlannedVolume[] = []
    const hasImage = container?.mesos?.image !== undefined
    for (const [index, volume] of (container?.volumes ?? []).entries()) {
      // See image-volumes.ts and files.ts.
      if (volume.image !== undefined || filesOfVolume(volume) !== undefined) continue
      if (mountOfVolume(volume) !== undefined) continue
      const planned = mountOf(withSecretFile(volume, index, run), sandbox, hasImage)
      if (!planned.ok) return err(`the volume '${volume.container_path}' ${planned.error}`)
      const isProvided = volume.source?.type === 'SECRET' || isShared(planned.value.source, sandbox)
      plannedVolumes.push({
        ...planned.value,
        ...(hasImage && isProvided && { relative: { mayHide: false } }),
      })
    }
    for (const resource of resources.filter(isLinkedVolume)) {
      const { disk } = resource
      const isReadOnly = disk?.volume?.mode === 'RO'
      if (!isReadOnly && !hasImage) continue
      const path = disk?.volume?.container_path ?? ''
      const source = posix.join(sandbox, linkOfVolume(resource))
      const target = posix.isAbsolute(path) ? posix.normalize(path) : source
      const relative = hasImage && { relative: { mayHide: isStorage(resource) } }
      plannedVolumes.push({
        source,
        target,
        how: isReadOnly ? 'ro' : 'rw',
        persistent: true,
        ...relative,
      })
    }
    const mounted = plannedVolumes.find(({ how }) => how !== 'link')
    if (mounted !== undefined && missing.mounts !== undefined) {
      const what = mounted.how === 'ro' ? 'is read-only' : 'is outside the sandbox'
      return err(
        `the volume '${displayPath(mounted.target, sandbox)}' ${what}, which this agent cannot do: ${missing.mounts}`,
      )
    }
    const named = namedMountsOf(containerConfig)
    for (const each of named) {
      const problem = namedMountProblem(each, hasImage)
      if (problem !== undefined) return err(`the storage '${each.path}' ${problem}`)
      if (each.readOnly && missing.mounts !== undefined)
        return err(
          `the storage '${each.path}' is read-only, which this agent cannot do: ${missing.mounts}`,
        )
    }
    const places = [
      ...persistentLinks(resources, run),
      ...named.map(({ path }) => posix.resolve(sandbox, path)),
    ]
    for (const { source, target, persistent } of plannedVolumes) {
      if (persistent || !isWithin(target, sandbox) || isShared(source, sandbox)) continue
      const hidden = places.find((place) => isWithin(place, target))
      if (hidden !== undefined)
        return err(
          `the volume '${displayPath(target, sandbox)}' would hide the storage '${displayPath(hidden, sandbox)}'`,
        )
    }
    return ok(plannedVolumes.length + named.length === 0 ? undefined : plannedVolumes)
  },
  async prepare(plannedVolumes, context) {
    const { run, containerConfig, user } = context
    const { disk } = context.ports
    const { sandbox } = run
    const hasImage = containerConfig.container?.mesos?.image !== undefined
    const links = persistentLinks(containerConfig.resources, run)
    const folders = { disk, sandbox, owner: user.ids, links }
    const { mounts, relativeMounts } = await mountNamedStorage(context, folders)
    const storage = mounts.map(({ source }) => source)
    for (const { source, target, how, own, persistent, relative } of plannedVolumes) {
      const mount = (from: string, to: string) => {
        const shared = { source: from, readOnly: how === 'ro' }
        mounts.push({ ...shared, target: to })
        if (relative !== undefined && target.startsWith(`${sandbox}/`))
          relativeMounts.push({ ...shared, ...relative, target: posix.relative(sandbox, target) })
      }
      const name = `the volume '${displayPath(target, sandbox)}'`
      if (own && (await statInSandbox(folders, source)) === undefined)
        await makeInSandbox(folders, source)
      const found = await kindOf(disk, source)
      if (found === undefined && timeZoneFiles.includes(source)) continue
      if (found === undefined) throw new Error(`${name}: there is no ${source} on this host`)
      if (persistent) {
        const link = hasImage ? await disk.readlink(source) : source
        const volume = posix.resolve(posix.dirname(source), link)
        // The same link leads elsewhere in an image, and the volume must be there.
        const inImage = posix.join(sandboxPath, posix.relative(sandbox, source))
        const seen = hasImage ? posix.resolve(posix.dirname(inImage), link) : volume
        mount(volume, target === source ? seen : target)
        storage.push(volume)
        continue
      }
      if (how === 'link') {
        await makeInSandbox(folders, posix.dirname(target))
        // An earlier task may have left it in another volume.
        if ((await disk.stat(target))?.kind === 'symlink') await disk.unlink(target)
        await disk.symlink(linkTo(source, target, sandbox), target)
        links.push(target)
        continue
      }
      await makeTarget(target, found === 'directory', folders, hasImage)
      if (!hasImage && source !== target) await warnOfHiding(target, context)
      mount(source, target)
    }
    const hostPaths = plannedVolumes
      .filter(({ own, persistent, relative }) => !(own || persistent || relative))
      .map(({ source }) => source)
    return mounts.length === 0 ? {} : { mounts, relativeMounts, storage, hostPaths }
  },
  destroy: (_config, run, ports) => stopFilling(run, ports),
}

/** Not refused, because the task's working directory and its relative links outlast a mount above them. */
async function warnOfHiding(target: string, { run, containerConfig, ports }: IsolatorContext) {
  const place = await realPath(target, ports.disk)
  for (const path of [run.sandbox, ...linksOf(containerConfig, run)])
    if (isWithin(await realPath(path, ports.disk), place))
      ports.log.write('warn', `the volume at ${target} hides the path ${path} from its task`)
}

/**
 * Root follows links when it mounts. So after the downloads, which may have unpacked some, no path of a
 * mount may lead through a link in the sandbox, except the agent's own links.
 */
export async function checkMounts(
  { mounts = [], relativeMounts = [] }: LaunchInfo,
  { run, containerConfig, ports: { disk } }: IsolatorContext,
): Promise<void> {
  if (containerConfig.confinement === undefined) return
  const hasImage = containerConfig.container?.mesos?.image !== undefined
  // The tasks of a group share directories of their executor.
  const top = run.sandbox.replace(/(\/runs\/[^/]+)\/containers\/[^/]+$/, '$1')
  // In an image, the runtime keeps the targets inside.
  const targets = hasImage ? [] : mounts.map(({ target }) => target)
  const sources = [...mounts, ...relativeMounts].map(({ source }) => source)
  // See storage.ts.
  const filled = hasImage ? persistentLinks(containerConfig.resources, run) : []
  for (const path of [...sources, ...targets, ...filled]) {
    for (let at = path; at.startsWith(`${top}/`); at = posix.dirname(at)) {
      const { kind, uid } = (await disk.stat(at)) ?? {}
      if (kind === 'symlink' && uid !== 0) throw new Error(`cannot mount ${path}: ${at} is a link`)
    }
  }
}

/** Whether it is the `storage` of a service's instance. */
function isStorage({ reservations = [] }: Resource): boolean {
  return reservations.at(-1)?.labels?.labels?.some(({ key }) => key === homeLabel) ?? false
}

/** Full paths of a task's volumes that are links in its sandbox. */
export function linksOf({ container, resources }: ContainerConfig, run: ContainerPaths): string[] {
  const hasImage = container?.mesos?.image !== undefined
  const links = (container?.volumes ?? []).flatMap((volume, index) => {
    if (mountOfVolume(volume) !== undefined)
      return hasImage ? [] : [posix.join(run.sandbox, volume.container_path)]
    const planned = mountOf(withSecretFile(volume, index, run), run.sandbox, hasImage)
    return planned.ok && planned.value.how === 'link' ? [planned.value.target] : []
  })
  return [...links, ...persistentLinks(resources, run)]
}

/** The agent has created them. */
function persistentLinks(
  resources: ContainerConfig['resources'],
  { sandbox }: ContainerPaths,
): string[] {
  return resources.filter(isLinkedVolume).map((volume) => posix.join(sandbox, linkOfVolume(volume)))
}

/** Creates a mount point. In an image, the runtime creates it. */
export async function makeTarget(
  target: string,
  isDirectory: boolean,
  folders: SandboxFolders,
  hasImage: boolean,
): Promise<void> {
  const { disk, sandbox } = folders
  const isInside = target.startsWith(`${sandbox}/`)
  if (!isInside && hasImage) return
  const found = isInside ? await statInSandbox(folders, target) : await disk.stat(target)
  if (found !== undefined) return
  if (!isInside) {
    const name = `the volume '${displayPath(target, sandbox)}'`
    throw new Error(`${name}: there is no such place on this host to mount it at`)
  }
  if (isDirectory) await disk.makeDirectory(target)
  else await disk.writeFile(target, new Uint8Array())
}

/** Full path of a volume in the container. */
export function targetOf({ container_path }: Volume, sandbox: string): Result<string> {
  if (posix.isAbsolute(container_path)) return ok(posix.normalize(container_path))
  // A link cannot be made at a path that ends with a slash.
  const target = posix.join(sandbox, posix.normalize(container_path).replace(/(?<!^\.)\/$/, ''))
  return target.startsWith(`${sandbox}/`) ? ok(target) : err('must be inside the sandbox')
}

function mountOf(volume: Volume, sandbox: string, hasImage: boolean): Result<PlannedVolume> {
  const { container_path, host_path, mode, source } = volume
  const isAbsolute = posix.isAbsolute(container_path)
  const planned = targetOf(volume, sandbox)
  if (!planned.ok) return planned
  const target = planned.value
  const from = source?.host_path?.path ?? host_path
  // In Mesos, a relative `host_path` is a folder of the sandbox.
  const isOwn = host_path !== undefined && !posix.isAbsolute(host_path) && isAbsolute
  const implied = isOwn ? 'SANDBOX_PATH' : from === undefined ? 'UNKNOWN' : 'HOST_PATH'
  const type = source?.type ?? implied
  if (type === 'HOST_PATH') {
    const { mode: passing } = source?.host_path?.mount_propagation ?? {}
    if (passing === 'BIDIRECTIONAL' || (passing === 'HOST_TO_CONTAINER' && hasImage))
      return err(`needs the mount propagation ${passing}, which this agent does not have`)
    if (from === undefined || !posix.isAbsolute(from)) return err('needs the full path on the host')
    // A link would point to a path that does not exist in the image.
    const how = mode === 'RO' ? 'ro' : isAbsolute || hasImage ? 'rw' : 'link'
    return ok({ source: posix.normalize(from), target, how })
  }
  if (type !== 'SANDBOX_PATH') return err(`has the source ${type}, which this agent does not have`)
  const { type: whose = 'SELF', path = host_path ?? '' } = source?.sandbox_path ?? {}
  if (whose === 'PARENT') return err('is in the sandbox of a parent, which this task does not have')
  const own = posix.join(sandbox, posix.normalize(path))
  if (!own.startsWith(`${sandbox}/`)) return err('must come from inside the sandbox')
  if (!isAbsolute) return err('is in the sandbox already; a full path shows it elsewhere')
  return ok({ source: own, target, how: mode === 'RO' ? 'ro' : 'rw', own: true })
}

/** Tasks of a group share a directory of their executor. */
function isShared(source: string, sandbox: string): boolean {
  return source.startsWith(`${posix.dirname(posix.dirname(sandbox))}/`)
}

/** A relative path also works where the task's user cannot enter the directories above the agent's. */
function linkTo(source: string, target: string, sandbox: string): string {
  return isShared(source, sandbox) ? posix.relative(posix.dirname(target), source) : source
}

function displayPath(target: string, sandbox: string): string {
  return target.startsWith(`${sandbox}/`) ? target.slice(sandbox.length + 1) : target
}

/** The target of a path. */
async function kindOf(disk: Disk, path: string): Promise<'directory' | 'other' | undefined> {
  try {
    await disk.list(path)
    return 'directory'
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    return error.code === 'NOT_FOUND' ? undefined : 'other'
  }
}
