/** The permissions that a container needs: mainly `mount_host_paths` for the paths that it mounts. */
import { posix } from 'node:path'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { Permission } from './access.ts'

export function permissionsForContainer(container: ContainerInfo | undefined): Permission[] {
  const mounts = (container?.volumes ?? [])
    .flatMap(({ host_path, source }) => [host_path, source?.host_path?.path])
    .filter((path) => path !== undefined)
    .map(permissionForHostPath)
  // An image can make any user its own.
  return container?.image_user ? [...mounts, ['run_tasks', 'root']] : mounts
}

/** Normalised as the agent does it, so that `/srv/../etc` is not below `/srv`. */
export function permissionForHostPath(path: string): Permission {
  return ['mount_host_paths', posix.normalize(path).replace(/(?<=.)\/$/, '')]
}
