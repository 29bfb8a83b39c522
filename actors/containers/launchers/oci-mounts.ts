/** The mounts in the configuration of an OCI runtime. Pure. */
import type { LinuxInfo } from '../../../protocol/v1/container.ts'
import type { Mount } from '../../../src/runtime/index.ts'
import type { Submount } from './host-mounts.ts'

/** Path of the sandbox for a task with an image: Mesos' default. */
export const sandboxPath = '/mnt/mesos/sandbox'

export interface BundleMounts {
  readonly mounts: readonly PlannedMount[]
  /** The sources of read-only mounts that can have the option `rro`. */
  readonly recursiveSources?: readonly string[]
  readonly submounts?: readonly Submount[]
  /** By source: the flags of the host's mount, which crun would clear. */
  readonly restrictions?: ReadonlyMap<string, readonly string[]>
}

interface MountOptions {
  readonly linux?: LinuxInfo
  readonly edits?: RuntimeEdits
  /** On the host. */
  readonly sandbox: string
  readonly mounts: readonly Mount[]
  /** False if the host has mounted no control groups. */
  readonly hasCgroups: boolean
  /** Whether the kernel has POSIX message queues. */
  readonly hasQueues: boolean
}

/** Additions to the configuration, in its own format. */
export interface RuntimeEdits {
  /** Those without an owner belong to the user of the container. */
  readonly devices: ReadonlyArray<{ readonly path: string }>
  readonly mounts: readonly RuntimeMount[]
  /** By the time at which they run, such as `createContainer`. */
  readonly hooks: Readonly<Record<string, readonly object[]>>
  readonly groups: readonly number[]
  /** A program with its arguments, which starts that of the container. */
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

export function runtimeMounts(bundle: BundleMounts): RuntimeMount[] {
  const mounts = bundle.mounts.map(({ role, ...mount }) => mount)
  return withRecursiveReadOnly(mounts, bundle).map((mount) => restricted(mount, bundle))
}

/** mount-order.ts gives them their final order. */
export function plannedMounts(options: MountOptions): PlannedMount[] {
  return withTmpfs(mountsOf(options), options)
}

function mountsOf({
  sandbox,
  mounts,
  hasCgroups,
  hasQueues,
  linux = {},
  edits,
}: MountOptions): PlannedMount[] {
  const ofKernel = [...onlyData, linux.privileged ? 'rw' : 'ro']
  return [
    { destination: '/proc', type: 'proc', source: 'proc' },
    memory('/dev', ['nosuid', 'strictatime', 'mode=755', 'size=65536k']),
    {
      destination: '/dev/pts',
      type: 'devpts',
      source: 'devpts',
      options: ['nosuid', 'noexec', 'newinstance', 'ptmxmode=0666', 'mode=0620', 'gid=5'],
    },
    linux.ipc_mode === 'SHARE_PARENT'
      ? bind('/dev/shm', '/dev/shm', false)
      : memory('/dev/shm', [
          ...onlyData,
          'mode=1777',
          ...(linux.shm_size === undefined ? [] : [`size=${linux.shm_size}m`]),
        ]),
    ...(hasQueues
      ? [{ destination: '/dev/mqueue', type: 'mqueue', source: 'mqueue', options: onlyData }]
      : []),
    // Not the host's /sys, because the mounts below it would stay writable.
    { destination: '/sys', type: 'sysfs', source: 'sysfs', options: ofKernel },
    // In the container's cgroup namespace, its own groups are the roots of these trees.
    ...(hasCgroups === false
      ? []
      : [
          {
            destination: '/sys/fs/cgroup',
            type: 'cgroup',
            source: 'cgroup',
            options: ofKernel,
          },
        ]),
    bind('/etc/resolv.conf', '/etc/resolv.conf', true),
    bind('/etc/hosts', '/etc/hosts', true),
    ...(edits?.mounts ?? []),
    { ...bind(sandbox, sandboxPath, false), role: 'sandbox' },
    ...mounts.map(
      ({ source, target, readOnly }): PlannedMount => ({
        role: 'volume',
        ...bind(
          source,
          target.startsWith(`${sandbox}/`) ? sandboxPath + target.slice(sandbox.length) : target,
          readOnly,
        ),
      }),
    ),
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
        ...memory(path, lastOfEach([...usual, ...options])),
        role: 'tmpfs',
      }),
    ),
    // A tmpfs at /etc goes before the defaults inside it.
  ].sort((a, b) => depthOf(a) - depthOf(b))
}

/**
 * `ro` leaves the file systems below a volume writable. crun applies `rro` at once, and could then not create
 * the mount point of a volume inside this one. Without `rro`, it remounts each of them.
 */
function withRecursiveReadOnly(mounts: RuntimeMount[], bundle: BundleMounts): RuntimeMount[] {
  return mounts.flatMap((mount) => {
    const { source = '', destination, options = [] } = mount
    if (!options.includes('ro')) return mount
    const below = destination.replace(/\/*$/, '/')
    const hasInner = mounts.some((each) => each !== mount && each.destination.startsWith(below))
    if (!hasInner && bundle.recursiveSources?.includes(source))
      return { ...mount, options: [...options, 'rro'] }
    const remounts = (bundle.submounts ?? [])
      .filter((each) => each.source === source)
      .map(({ path, flags }) => ({
        destination: below + path,
        type: 'bind',
        source: `${source}/${path}`,
        options: ['remount', 'rbind', 'ro', ...flags],
      }))
    return [mount, ...remounts]
  })
}

function restricted(mount: RuntimeMount, { restrictions }: BundleMounts): RuntimeMount {
  const flags = restrictions?.get(mount.source ?? '')
  return flags ? { ...mount, options: lastOfEach([...(mount.options ?? []), ...flags]) } : mount
}

/** crun does not let `exec` undo an earlier `noexec`. */
function lastOfEach(options: readonly string[]): string[] {
  const subjectOf = (option: string) =>
    option.replace(/^ro$/, 'rw').replace(/^no|^a(?=sync)|=.*/, '')
  return [...new Map(options.map((option) => [subjectOf(option), option])).values()]
}

function bind(source: string, destination: string, readOnly: boolean): RuntimeMount {
  return { destination, type: 'bind', source, options: ['rbind', readOnly ? 'ro' : 'rw'] }
}

function memory(destination: string, options: readonly string[]): RuntimeMount {
  return { destination, type: 'tmpfs', source: 'tmpfs', options }
}
