import { LinuxCapability, type LinuxInfo } from '../../../protocol/v1/container.ts'

/**
 * The default capabilities of a container with an image: Docker's without MKNOD, which only a host with control groups for devices can give safely.
 */
export const imageCapabilities: readonly LinuxCapability[] = [
  ...(['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL'] as const),
  ...(['NET_BIND_SERVICE', 'NET_RAW', 'SETFCAP', 'SETGID', 'SETPCAP', 'SETUID'] as const),
  'SYS_CHROOT',
]

export const allCapabilities: readonly LinuxCapability[] = LinuxCapability.enum.filter(
  (name) => name !== 'UNKNOWN',
)

export function hasAllCapabilities(names: readonly string[]): boolean {
  return allCapabilities.every((name) => names.includes(name))
}

/**
 * The usual capabilities of a task, changed as by docker's `--cap-add` and `--cap-drop`: a name wins
 * over "all", and otherwise adding wins over dropping.
 */
export function boundingCapabilities(
  hasImage: boolean,
  given: readonly LinuxCapability[],
  dropped: readonly LinuxCapability[] | 'ALL' = [],
): LinuxInfo {
  const without = (names: readonly LinuxCapability[]) =>
    dropped === 'ALL' ? [] : names.filter((name) => !dropped.includes(name))
  const added = dropped !== 'ALL' && hasAllCapabilities(given) ? without(given) : given
  const kept = without(hasImage ? imageCapabilities : allCapabilities)
  // Not the effective ones: only root gets them from the start, as in docker.
  return {
    bounding_capabilities: { capabilities: [...new Set([...kept, ...added])] },
    ...(added.length > 0 && { added_capabilities: { capabilities: [...added] } }),
  }
}
