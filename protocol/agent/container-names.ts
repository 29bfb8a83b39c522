/** Names of containers in Mesos' notation: `backup.helper` is nested in `backup`. */
import type { ContainerId } from '../v1/ids.ts'

/** The ids from the outermost container to this one. */
export function containerPath({ value, parent }: ContainerId): string[] {
  return parent === undefined ? [value] : [...containerPath(parent), value]
}

/** @example containerName({ value: 'helper', parent: { value: 'backup' } }) // 'backup.helper' */
export function containerName(id: ContainerId): string {
  return containerPath(id).join('.')
}

/** The id that belongs to a name. */
export function containerIdOf(name: string): ContainerId {
  const at = name.lastIndexOf('.')
  if (at < 0) return { value: name }
  return { value: name.slice(at + 1), parent: containerIdOf(name.slice(0, at)) }
}
