/** The permissions that a container needs: mainly `mount_host_paths` for the paths that it mounts. */
import { posix } from 'node:path'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { Permission } from './access.ts'

export function permissionsForContainer(container: ContainerInfo | undefined): Permission[] {
  const mounts = (container?.volumes ?? [])
    .flatMap(({ host_path, source, mode }) =>
      [host_path, source?.host_path?.path].flatMap((path) =>
        path === undefined || isPublicMount(path, mode === 'RO') ? [] : path,
      ),
    )
    .map(permissionForHostPath)
  const { devices = [], privileged } = container?.linux_info ?? {}
  const needs: Permission[] = [
    ...mounts,
    ...devices.map(({ host_path }): Permission => {
      const [action, path] = permissionForHostPath(host_path)
      return [
        action,
        path,
        'a device is a path of the host, which an administrator can allow by a rule',
      ]
    }),
  ]
  // An image can make any user its own.
  if (container?.image_user) needs.push(['run_tasks', 'root'])
  if (privileged)
    needs.push(['run_tasks', 'root', asPrivileged], ['mount_host_paths', '/', asPrivileged])
  return needs
}

const asPrivileged =
  'a privileged container controls its host, so an administrator must allow root and all of its paths'

/** Many Compose files mount the host's time zone, which every user of the host can read. */
export function isPublicMount(path: string, isReadOnly: boolean): boolean {
  return isReadOnly && ['/etc/localtime', '/etc/timezone'].includes(path)
}

/** Normalised as the agent does it, so that `/srv/../etc` is not below `/srv`. */
export function permissionForHostPath(path: string): Permission {
  return ['mount_host_paths', posix.normalize(path).replace(/(?<=.)\/$/, '')]
}
