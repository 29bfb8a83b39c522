/** The mounts in the configuration of an OCI runtime. Pure. */
import type { LinuxInfo } from '../../../protocol/v1/container.ts'
import type { Mount } from '../../../src/runtime/index.ts'

/** Path of the sandbox for a task with an image: Mesos' default. */
export const sandboxPath = '/mnt/mesos/sandbox'

interface MountOptions {
  readonly linux?: LinuxInfo
  readonly edits?: RuntimeEdits | undefined
  /** On the host. */
  readonly sandbox: string
  readonly mounts: readonly Mount[]
  /** Files of the host that the container sees unless it has its own. */
  readonly hostFiles: readonly string[]
  /** False if the host has mounted no control groups. */
  readonly hasCgroups: boolean
  /** Whether the kernel has POSIX message queues. */
  readonly hasQueues: boolean
  /** Whether a control group keeps the container from devices. Otherwise its mounts must. */
  readonly isFiltered: boolean
}

/** Additions to the configuration, in its own format. */
export interface RuntimeEdits {
  /** Those without an owner belong to the user of the container. */
  readonly devices: ReadonlyArray<{
    readonly path: string
    readonly type: string
    readonly major: number
    readonly minor: number
  }>
  readonly mounts: readonly RuntimeMount[]
  /** By the time at which they run, such as `createContainer`. */
  readonly hooks: Readonly<Record<string, readonly object[]>>
  readonly groups: readonly number[]
  /** A program with its arguments, which starts the container's program. */
  readonly wrapper?: readonly string[]
  /** The size of a tmpfs that names none. */
  readonly memoryMb?: number
}

export interface RuntimeMount {
  readonly destination: string
  readonly type: string
  readonly source: string | undefined
  readonly options?: readonly string[]
}

export interface PlannedMount extends RuntimeMount {
  /** Absent for the defaults, which a volume at /dev or /etc is meant to replace. */
  readonly role?: 'sandbox' | 'volume' | 'tmpfs'
}

const onlyData = ['nosuid', 'noexec', 'nodev']
const terminalOptions = ['nosuid', 'noexec', 'newinstance', 'ptmxmode=0666', 'mode=0620', 'gid=5']

/** mount-order.ts gives them their final order. */
export function plannedMounts(options: MountOptions): PlannedMount[] {
  return withTmpfs(mountsOf(options), options)
}

function mountsOf({
  sandbox,
  mounts,
  hostFiles,
  hasCgroups,
  hasQueues,
  isFiltered,
  linux = {},
  edits,
}: MountOptions): PlannedMount[] {
  const ofKernel = [...onlyData, linux.privileged ? 'rw' : 'ro']
  const ofHost = ({ source, target, readOnly, opensDevices }: Mount) => {
    const isOpen = opensDevices ?? (linux.privileged || (isFiltered && !readOnly))
    return bind(source, target, readOnly, isOpen ? [] : ['nodev'])
  }
  const terminals = virtual('devpts', '/dev/pts', terminalOptions)
  // The control group cannot tell the host's terminals from the container's own.
  const showsTerminals = mounts.some(
    ({ target, readOnly, opensDevices }) => readOnly && opensDevices && /^\/dev\/?$/.test(target),
  )
  return [
    virtual('proc', '/proc', onlyData),
    virtual('tmpfs', '/dev', ['nosuid', 'strictatime', 'mode=755', 'size=65536k']),
    terminals,
    linux.ipc_mode === 'SHARE_PARENT'
      ? ofHost({ source: '/dev/shm', target: '/dev/shm', readOnly: false })
      : virtual('tmpfs', '/dev/shm', [
          ...onlyData,
          'mode=1777',
          ...(linux.shm_size === undefined ? [] : [`size=${linux.shm_size}m`]),
        ]),
    ...(hasQueues ? [virtual('mqueue', '/dev/mqueue', onlyData)] : []),
    // Not the host's /sys, because the mounts below it would stay writable.
    virtual('sysfs', '/sys', ofKernel),
    // In the container's cgroup namespace, its own groups are the roots of these trees.
    ...(hasCgroups ? [virtual('cgroup', '/sys/fs/cgroup', ofKernel)] : []),
    ...hostFiles.map((path) => bind(path, path, true)),
    ...(edits?.mounts ?? []),
    { ...ofHost({ source: sandbox, target: sandboxPath, readOnly: false }), role: 'sandbox' },
    ...mounts.map(({ target, ...mount }): PlannedMount => {
      const isInSandbox = target.startsWith(`${sandbox}/`)
      const inImage = isInSandbox ? sandboxPath + target.slice(sandbox.length) : target
      return { role: 'volume', ...ofHost({ ...mount, target: inImage }) }
    }),
    ...(showsTerminals ? [terminals] : []),
  ]
}

/** With docker's defaults, which the task's own options override. */
function withTmpfs(mounts: PlannedMount[], { linux = {}, edits }: MountOptions): PlannedMount[] {
  const { tmpfs = [] } = linux
  if (tmpfs.length === 0) return mounts
  const usual = [...onlyData, 'mode=1777', ...(edits?.memoryMb ? [`size=${edits.memoryMb}m`] : [])]
  const depthOf = ({ destination }: RuntimeMount) => destination.split('/').filter(Boolean).length
  return [
    ...mounts.filter(
      ({ role, destination }) => role || !tmpfs.some(({ path }) => path === destination),
    ),
    ...tmpfs.map(
      ({ path, options = [] }): PlannedMount => ({
        ...virtual('tmpfs', path, lastOfEach([...usual, ...options])),
        role: 'tmpfs',
      }),
    ),
    // A tmpfs at /etc goes before the defaults inside it.
  ].sort((a, b) => depthOf(a) - depthOf(b))
}

/** crun does not let `exec` undo an earlier `noexec`. */
export function lastOfEach(options: readonly string[]): string[] {
  const subjectOf = (option: string) =>
    option.replace(/^ro$/, 'rw').replace(/^no|^a(?=sync)|=.*/, '')
  return [...new Map(options.map((option) => [subjectOf(option), option])).values()]
}

function bind(
  source: string,
  destination: string,
  readOnly: boolean,
  more: readonly string[] = [],
): RuntimeMount {
  return { destination, type: 'bind', source, options: ['rbind', readOnly ? 'ro' : 'rw', ...more] }
}

/** A file system that the kernel makes without a device. */
function virtual(type: string, destination: string, options: readonly string[]): RuntimeMount {
  return { destination, type, source: type, options }
}
