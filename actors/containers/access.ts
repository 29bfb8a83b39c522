/**
 * Keeps other users of the host out of sandboxes and volumes. The agent closes a directory above them,
 * which no task owns: one for each executor, one for a role's volumes, and one for operators'
 * containers. So everything below keeps the owner and the mode that its task gives it.
 *
 * | a task | gets through by |
 * | --- | --- |
 * | in an image | the mounts that root makes for it |
 * | that can only be one user | its group, which may pass the directory of its executor |
 * | any other, and all on their way to volumes | mounts that show only its own part (`SpawnOptions.reachable`) |
 * | the same, if the agent cannot mount | its group; if it is root, everybody may pass, but not list |
 */
import { posix } from 'node:path'
import type { Resource } from '../../protocol/v1/resources.ts'
import { installedFolders } from '../../src/installed.ts'
import { isPersistentVolume } from '../../src/resources/index.ts'
import { instanceOfVolume } from '../../src/resources/service-storage.ts'
import type { Disk, Ports, SpawnOptions } from '../../src/runtime/index.ts'
import { waysTo } from './closed-folders.ts'
import type { ContainerConfig } from './config.ts'
import type { HostSupport } from './host/support.ts'
import { type ContainerPaths, setupPath, volumeLocation } from './paths.ts'

/** Only for the agent's user. */
export const closedMode = 0o700

/** For a directory that all tasks pass, and whose entries name the work of others. */
export const unlistedMode = 0o711

/** Who must pass a directory: a group, or everybody, because root may become any user. */
export type Passer = number | 'everybody'

/** Lets exactly these pass, besides the agent. */
export async function setPassers(
  path: string,
  passers: readonly Passer[],
  disk: Disk,
): Promise<void> {
  const [only, ...others] = new Set(passers)
  if (only === undefined) return disk.setMode?.(path, closedMode)
  if (only === 'everybody' || others.length > 0) return disk.setMode?.(path, 0o711)
  await disk.giveTo(path, { uid: 0, gid: only })
  await disk.setMode?.(path, 0o710)
}

/** The last change of each directory, because tasks that start together must not undo each other's. */
const changes = new Map<string, Promise<void>>()

/** Lets one more pass. */
export async function addPasser(path: string, passer: Passer, disk: Disk): Promise<void> {
  const change = async () => {
    const { mode = 0o001, gid = 0 } = (await disk.stat(path)) ?? {}
    if ((mode & 0o001) === 0) await setPassers(path, mode & 0o010 ? [gid, passer] : [passer], disk)
  }
  const own = (changes.get(path) ?? Promise.resolve()).then(change, change)
  changes.set(path, own)
  await own.finally(() => changes.get(path) === own && changes.delete(path))
}

/** Closed by the agent. The sticky bit tells that from a mode that a task has chosen. */
const closedVolumeModes = { owner: 0o1700, group: 0o1750 }
const usualMode = 0o755

/** For a volume in a directory that others can pass. It stays open if its own users may be anybody. */
export async function closeVolume(
  path: string,
  users: readonly Passer[],
  disk: Disk,
): Promise<void> {
  const found = await disk.stat(path)
  const [only, ...others] = new Set(users)
  if (found === undefined || (found.mode & 0o7777) !== usualMode) return
  if (only === 'everybody' || others.length > 0) return
  if (only === undefined || (found.uid !== 0 && found.gid === only))
    return disk.setMode?.(path, closedVolumeModes.owner)
  await disk.giveTo(path, { uid: found.uid, gid: only })
  await disk.setMode?.(path, closedVolumeModes.group)
}

/** Undoes `closeVolume`. */
export async function reopenVolume(path: string, disk: Disk): Promise<void> {
  const { mode = 0 } = (await disk.stat(path)) ?? {}
  if (Object.values(closedVolumeModes).includes(mode & 0o7777))
    await disk.setMode?.(path, usualMode)
}

/** Whether users other than the agent's can pass a directory. */
export async function isPassable(path: string, disk: Disk): Promise<boolean> {
  return (((await disk.stat(path))?.mode ?? 0) & 0o011) !== 0
}

/** A disk that is mounted for a volume has no directory above it that the agent could close. */
export function volumesBelowRoles(workDir: string, list: readonly Resource[]): string[] {
  return list
    .filter(isPersistentVolume)
    .map((volume) => volumeLocation(workDir, volume))
    .flatMap(({ path, mounted }) => (mounted ? [] : path))
}

/** The directories right below the closed ones, on the way to a container's sandbox and its setup. */
function entriesOf(workDir: string, run: ContainerPaths): string[] {
  const entry = /^\/(slaves\/[^/]+\/frameworks\/[^/]+\/executors\/[^/]+\/runs|containers\/[^/]+)/
  return [run.sandbox, setupPath(run)].flatMap((path) => {
    const [below] = (path.startsWith(workDir) && entry.exec(path.slice(workDir.length))) || []
    return below === undefined ? [] : workDir + below
  })
}

/** Whether a group may have other members than this user. */
export function sharesGroup({ uid, gid }: Pick<SpawnOptions, 'uid' | 'gid'>): boolean {
  return uid !== gid || uid === 65_534
}

/**
 * Makes way for a process without an image, and hides the processes of other users from a team. Call it when
 * the container is prepared: until then, no other task of its user may be able to change what root works on.
 */
export async function withAccess<Options extends Partial<SpawnOptions>>(
  options: Options,
  run: ContainerPaths,
  config: Pick<ContainerConfig, 'linked' | 'confinement' | 'builtInUser'>,
  support: HostSupport | undefined,
  ports: Ports,
): Promise<Options & Pick<SpawnOptions, 'reachable' | 'unmountedBelow' | 'hidesProcesses'>> {
  const canMount = support?.workDir !== undefined && support.missing.mounts === undefined
  const opened = {
    ...(await withOwnFiles(options, run, config, support, ports)),
    // Command lines often hold passwords.
    ...(canMount && config.confinement !== undefined && { hidesProcesses: true as const }),
  }
  if (config.builtInUser === undefined || !canMount) return opened
  const ways = await waysOfBuiltInUsers(support, ports.disk)
  return ways.length === 0
    ? opened
    : { ...opened, reachable: [...ways, ...(opened.reachable ?? [])] }
}

/** The search that is under way for each agent. Tasks that start together share it. */
const searches = new WeakMap<HostSupport, Promise<string[]>>()

function waysOfBuiltInUsers(support: HostSupport, disk: Disk): Promise<string[]> {
  return searches.getOrInsertComputed(support, () => {
    // The work directory itself may be closed.
    const own = ['', '/bin', '/containers', '/slaves', '/volumes'].map(
      (each) => support.workDir + each,
    )
    return waysTo([...own, ...installedFolders()], disk).finally(() => searches.delete(support))
  })
}

/** Makes way to its sandbox and its volumes. */
async function withOwnFiles<Options extends Partial<SpawnOptions>>(
  options: Options,
  run: ContainerPaths,
  { linked = [], confinement }: Pick<ContainerConfig, 'linked' | 'confinement'>,
  support: HostSupport | undefined,
  { disk }: Ports,
): Promise<Options & Pick<SpawnOptions, 'reachable' | 'unmountedBelow'>> {
  const workDir = support?.workDir
  if (workDir === undefined || !support?.rights.isRoot || disk.setMode === undefined) return options
  const entries = entriesOf(workDir, run)
  if (entries.length === 0) return options
  // Sessions join its mounts, and keep their streams there.
  if (new Set(entries).size > 1 && (options.mounts ?? options.namespaces) !== undefined)
    await disk.makeDirectory(setupPath(run), 0o755)
  const volumes = volumesBelowRoles(workDir, linked)
  const { gid, mounts = [], record } = options
  const isOwnExecutor = run.sandbox === run.control && posix.dirname(run.sandbox) === entries[0]
  const isFirst = record === run.control
  const isInSandbox = (path: string) => path.startsWith(`${run.sandbox}/`)
  const mountsInSandbox = mounts.some(({ source, target }) => [source, target].some(isInSandbox))
  const hasOneUser = gid !== undefined && isOwnExecutor && isFirst && !mountsInSandbox
  const canMount = support.missing.mounts === undefined
  // Root prepares the sandboxes of later tasks in its group, and it must not be able to divert that.
  const alone = confinement !== undefined && run.sandbox !== run.control ? [run.sandbox] : []
  if (canMount && !hasOneUser) {
    const isAlone = isOwnExecutor && isFirst && !mountsInSandbox
    const defersMounts =
      isAlone &&
      gid === undefined &&
      volumes.length > 0 &&
      mayDeferMounts({ linked, confinement }) &&
      (await belongToRoot(volumes, disk))
    const reachable = [...entries, ...alone, ...volumes]
    return { ...options, reachable, ...(defersMounts && { unmountedBelow: workDir }) }
  }
  if (gid === undefined && !isFirst) return options
  if (gid === undefined) await hideContents(run.sandbox, disk)
  else if (isFirst && sharesGroup(options)) await disk.setMode(run.sandbox, closedMode)
  for (const path of new Set([...entries, ...(canMount ? [] : volumes)]))
    await addPasser(posix.dirname(path), gid ?? 'everybody', disk)
  return canMount && volumes.length > 0 ? { ...options, reachable: volumes } : options
}

/**
 * Only other users than root need the mounts, and rename(2) cannot cross them. So a service of root with
 * storage of its own gets them when it first changes its user.
 */
export function mayDeferMounts({
  linked = [],
  confinement,
}: Pick<ContainerConfig, 'linked' | 'confinement'>): boolean {
  const volumes = linked.filter(isPersistentVolume)
  const isOwnStorage = ({ disk }: Resource) =>
    instanceOfVolume(disk?.persistence?.id ?? '') !== undefined
  return confinement === undefined && volumes.length > 0 && volumes.every(isOwnStorage)
}

/**
 * Storage with a directory for another user gets its mounts at once. That saves a process, and serves
 * programs whose change of user the launcher cannot see, such as 32-bit ones.
 */
async function belongToRoot(volumes: readonly string[], disk: Disk): Promise<boolean> {
  for (const volume of volumes) {
    for (const name of ['.', ...(await disk.list(volume).catch(() => [])).slice(0, 100)]) {
      const { kind, uid = 0, gid = 0, mode = 0 } = (await disk.stat(`${volume}/${name}`)) ?? {}
      if (kind === 'directory' && (uid !== 0 || gid !== 0 || mode & 0o002)) return false
    }
  }
  return true
}

/** For a sandbox that everybody may pass. Its outputs are the only files whose names all know. */
export async function hideContents(sandbox: string, disk: Disk): Promise<void> {
  await disk.setMode?.(sandbox, 0o711)
  for (const path of [`${sandbox}/stdout`, `${sandbox}/stderr`]) {
    const found = await disk.stat(path)
    if (found === undefined) await disk.writeFile(path, new Uint8Array(), 0o600)
    else if (found.kind === 'file') await disk.setMode?.(path, 0o600)
  }
}
