/**
 * Finds the control groups of this process in the texts of /proc/self/mountinfo and
 * /proc/self/cgroup.
 */
import { join, relative } from 'node:path'
import { parseMountinfo } from '../base/mountinfo.ts'

/** By controller; '' is the single tree of version 2. */
export function ownCgroups(mountinfo: string, cgroup: string): ReadonlyMap<string, string> {
  const own = new Map<string, string>()
  for (const line of cgroup.split('\n')) {
    const [, controllers, path] = /^\d+:([^:]*):(.+)$/.exec(line) ?? []
    for (const name of controllers?.split(',') ?? []) if (path !== undefined) own.set(name, path)
  }
  const found = new Map<string, string>()
  for (const { root, point, type, superOptions } of parseMountinfo(mountinfo)) {
    const names = type === 'cgroup2' ? [''] : type === 'cgroup' ? superOptions : []
    for (const name of names) {
      const path = own.get(name)
      if (path === undefined || found.has(name)) continue
      const below = relative(root, path)
      // Mounted from another place in the tree, as in some containers.
      if (below.startsWith('..')) continue
      const folder = join(point, below)
      // Others cannot be written into a record.
      if (!/[\s)]/.test(folder)) found.set(name, folder)
    }
  }
  return found
}
