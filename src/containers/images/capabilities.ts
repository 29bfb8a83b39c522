import { LinuxCapability, type LinuxInfo } from '../../../protocol/v1/container.ts'

/**
 * The default capabilities of a container with an image: Docker's without MKNOD, because no control group keeps a container from the host's disks.
 */
export const imageCapabilities: readonly LinuxCapability[] = [
  ...(['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL'] as const),
  ...(['NET_BIND_SERVICE', 'NET_RAW', 'SETFCAP', 'SETGID', 'SETPCAP', 'SETUID'] as const),
  'SYS_CHROOT',
]

/** The usual capabilities of a task, changed as by docker's `--cap-add` and `--cap-drop`. */
export function boundingCapabilities(
  hasImage: boolean,
  added: readonly LinuxCapability[],
  dropped: readonly LinuxCapability[] = [],
): LinuxInfo {
  const usual = hasImage
    ? imageCapabilities
    : LinuxCapability.enum.filter((name) => name !== 'UNKNOWN')
  const kept = usual.filter((name) => !dropped.includes(name))
  // Not the effective ones: only root gets them from the start, as in docker.
  return {
    bounding_capabilities: { capabilities: [...new Set([...kept, ...added])] },
    ...(added.length > 0 && { added_capabilities: { capabilities: [...added] } }),
  }
}
