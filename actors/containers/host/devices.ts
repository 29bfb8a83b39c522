/** Finds the host's devices for a container, in the terms of an OCI runtime. */
import { posix } from 'node:path'
import { type Device, isDevicePath } from '../../../src/containers/linux-options.ts'
import type { DeviceRule, Disk, FileStat } from '../../../src/runtime/index.ts'

export interface RuntimeDevice {
  /** In the container. */
  readonly path: string
  readonly type: DeviceRule['type']
  readonly major: number
  readonly minor: number
  readonly fileMode: number
  readonly uid?: number
  readonly gid?: number
}

/** The kernel's own limit for a path. */
const linksMax = 40
/** Each container has its own. */
const ofContainer = ['/dev/console', '/dev/ptmx', '/dev/pts']

/** The kind and the numbers of a device file. */
export function deviceNumbers(mode: number, rdev: number) {
  return {
    type: (mode & 0o170000) === 0o060000 ? ('b' as const) : ('c' as const),
    major: (rdev >>> 8) & 0xfff,
    minor: (rdev & 0xff) | ((rdev >>> 12) & 0xfff00),
  }
}

/**
 * The device, or all devices below a directory. As in docker, only the path itself may be a link.
 * @throws Error if there is none
 */
export async function findDevices(device: Device, disk: Disk): Promise<RuntimeDevice[]> {
  const { host_path, container_path, permissions } = device
  let path = host_path
  let stat = await disk.stat(path)
  for (let links = 0; stat?.kind === 'symlink' && links < linksMax; links++) {
    path = posix.resolve(posix.dirname(path), await disk.readlink(path))
    stat = isDevicePath(path) ? await disk.stat(path) : undefined
  }
  if (stat === undefined) throw new Error(`its host has no device ${host_path}`)
  const found = await devicesAt(path, container_path, stat, disk)
  if (found.length === 0) throw new Error(`${host_path} is not a device, and contains none`)
  const mask = (permissions.includes('r') ? 0o444 : 0) | (permissions.includes('w') ? 0o222 : 0)
  return found.map((each) => ({ ...each, fileMode: each.fileMode & mask }))
}

export async function devicesAt(
  source: string,
  path: string,
  { kind, mode, rdev, uid, gid }: FileStat,
  disk: Disk,
): Promise<RuntimeDevice[]> {
  if (rdev !== undefined) return [{ path, ...deviceNumbers(mode, rdev), fileMode: mode, uid, gid }]
  if (kind !== 'directory') return []
  const found: RuntimeDevice[] = []
  for (const name of await disk.list(source)) {
    const inner = `${source}/${name}`
    // A device may be unplugged meanwhile.
    const stat = isDevicePath(inner) && !ofContainer.includes(inner) && (await disk.stat(inner))
    if (stat) found.push(...(await devicesAt(inner, `${path}/${name}`, stat, disk)))
  }
  return found
}
