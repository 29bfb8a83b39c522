import type { LinuxCapability } from '../../../protocol/v1/container.ts'

/**
 * The default capabilities of a container with an image: Docker's without MKNOD, because no control group keeps a container from the host's disks.
 */
export const imageCapabilities: readonly LinuxCapability[] = [
  ...(['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL'] as const),
  ...(['NET_BIND_SERVICE', 'NET_RAW', 'SETFCAP', 'SETGID', 'SETPCAP', 'SETUID'] as const),
  'SYS_CHROOT',
]
