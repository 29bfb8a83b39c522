/** The fields that set up the container of a task like the options of `docker run` (task-spec.ts). */
import { err, ok } from '../../protocol/result.ts'
import type { LinuxCapability, LinuxInfo, RlimitInfo } from '../../protocol/v1/container.ts'
import { boundingCapabilities, seccompFilter } from '../containers/images/index.ts'
import {
  GROUP,
  imageOptionIn,
  namespaceOfSysctl,
  parseDevice,
  sysctlProblem,
  tmpfsOptionProblem,
  tmpfsPathProblem,
  withoutLastSlash,
} from '../containers/linux-options.ts'
import { rlimitNames } from '../runtime/rlimits.ts'
import {
  amount,
  anyText,
  type Field,
  flag,
  list,
  mapOf,
  mustBe,
  optional,
  text,
  type Values,
  withRule,
} from './fields.ts'
import { isTable, typedValue } from './literal.ts'
import { capabilities, droppedCapabilities } from './process-spec.ts'

type Texts = Readonly<Record<string, string>>

/**
 * A table of texts, or a list in which `separator` follows each name.
 * @param problemOf the end of a sentence that begins with the name
 */
function pairs(
  item: Field<string>,
  separator: string,
  problemOf: (name: string, value: string) => string | undefined,
): Field<Texts> {
  const split = (entry: string) => {
    const [name = '', ...rest] = entry.split(separator)
    return [name.trim(), rest.join(separator)] as const
  }
  return {
    read(value) {
      const listed = isTable(value) ? undefined : list(text()).read(value)
      if (listed?.ok === false) return listed
      const given = listed?.value.map(split) ?? Object.entries(value as object)
      const entries = given.map(([name, each]) => [withoutLastSlash(name), each] as const)
      const unseen = new Set(entries.map(([name]) => name))
      const [twice] = entries.find(([name]) => !unseen.delete(name)) ?? []
      if (twice !== undefined) return err([{ path: [twice], problem: 'is given twice' }])
      const read = mapOf(item).read(Object.fromEntries(entries))
      if (!read.ok) return read
      const errors = Object.entries(read.value).flatMap(([name, each]) => {
        const problem = problemOf(name, each)
        return problem === undefined ? [] : [{ path: [name], problem }]
      })
      return errors.length > 0 ? err(errors) : read
    },
  }
}

function optionsOf(text: string): string[] {
  return text.split(',').flatMap((option) => option.trim() || [])
}

const tmpfs = pairs(
  anyText,
  ':',
  (path, options) =>
    tmpfsPathProblem(path) ?? optionsOf(options).map(tmpfsOptionProblem).find(Boolean),
)

/** The largest number of the protocol, which stands for "unlimited". */
const UNLIMITED = Number.MAX_SAFE_INTEGER

/** `SOFT`, `SOFT:HARD` or a table of both. -1 and `unlimited` stand for no limit. */
const ulimit: Field<string> = {
  isText: true,
  read(value) {
    const isPair = isTable(value) && Object.keys(value).sort().join() === 'hard,soft'
    const given = isPair ? `${typedValue(value.soft)}:${typedValue(value.hard)}` : String(value)
    const limit = given.trim().replaceAll(/unlimited/gi, '-1')
    return !Array.isArray(value) && /^(?:-1|\d+)(?::(?:-1|\d+))?$/.test(limit)
      ? ok(limit)
      : mustBe('SOFT or SOFT:HARD, as in 1024:4096, with -1 for no limit', value)
  },
}

/** The soft and the hard limit. */
export function boundsOf(limit: string): readonly [soft: number, hard: number] {
  const [soft = 0, hard = soft] = limit
    .split(':')
    .map((each) => (each === '-1' ? UNLIMITED : Math.min(Number(each), UNLIMITED)))
  return [soft, hard]
}

const ulimits = pairs(ulimit, '=', (name, limit) => {
  if (!rlimitNames.includes(name.toLowerCase()))
    return `must be one of ${rlimitNames.toSorted().join(', ')}`
  const [soft, hard] = boundsOf(limit)
  return soft > hard ? 'has a soft limit above the hard one' : undefined
})

const device = withRule(text('a device, as in /dev/fuse'), (given) =>
  parseDevice(given) === undefined
    ? `must be HOST[:PATH][:rwm] with a device in /dev, as in /dev/fuse or /dev/sdb:/dev/disk:r, not ${JSON.stringify(given)}`
    : undefined,
)

const isProfile = (value: string) => value.startsWith('{')

const seccomp: Field<string> = {
  isText: true,
  read(value) {
    const given = typeof value === 'string' ? value.trim() : ''
    if (/^(?:default|unconfined)$/i.test(given)) return ok(given.toLowerCase())
    // Only an agent knows its profiles, so the ending tells a name from a mistyped word.
    if (/^\w[\w.-]*\.json$/.test(given)) return ok(given)
    if (!isProfile(given))
      return mustBe(
        "default, unconfined, the name of an agent's profile as in strict.json, or the JSON text of a profile (a path is not read)",
        value,
      )
    const filter = seccompFilter(given, [])
    return filter.ok ? ok(given) : err([{ path: [], problem: filter.error }])
  },
}

function seccompInfoOf(given: string): NonNullable<LinuxInfo['seccomp']> {
  if (given === 'default') return { default: true }
  if (given === 'unconfined') return { unconfined: true }
  return isProfile(given) ? { profile: given } : { profile_name: given }
}

export const linuxFields = {
  /** Capabilities beyond the usual ones. */
  cap_add: optional(capabilities),
  cap_drop: optional(droppedCapabilities),
  /** Limits of the kernel for each process. */
  ulimits: optional(ulimits),
  /** Setuid programs have no effect. */
  no_new_privileges: optional(flag()),
  /** The filter for its system calls. */
  seccomp: optional(seccomp),
  /** File systems in memory: their mount options by their paths. */
  tmpfs: optional(tmpfs),
  /** Only volumes, the sandbox and tmpfs can be written. */
  read_only: optional(flag()),
  sysctls: optional(pairs(anyText, '=', sysctlProblem)),
  /** The size of `/dev/shm`. */
  shm_size: optional(amount('mem', 0.001)),
  devices: optional(list(device)),
  /** Further groups of its user. */
  group_add: optional(list(text('the name or number of a group', GROUP))),
  /** A small init program is process 1: it passes signals on, and reaps orphans. */
  init_process: optional(flag()),
  /** All capabilities, and all devices of the host. */
  privileged: optional(flag()),
}

export type LinuxFields = Partial<Values<typeof linuxFields>>
type Task = LinuxFields & {
  readonly image?: string | undefined
  readonly volumes?: readonly string[] | undefined
}

/** The first field that only a task with an image can have. */
export function imageFieldOf(task: Task): string | undefined {
  if (task.shm_size !== undefined) return 'shm_size'
  return task.seccomp === undefined ? imageOptionIn(linuxInfoOf(task)) : 'seccomp'
}

/** An error in the combination of these fields: the end of a sentence. */
export function validateLinux(task: Task): string | undefined {
  const field = task.image === undefined ? imageFieldOf(task) : undefined
  if (field !== undefined) return `has ${field}, but no image`
  const twice = task.volumes
    ?.map((volume) => withoutLastSlash(volume.split(':')[1] ?? ''))
    .find((path) => Object.hasOwn(task.tmpfs ?? {}, path))
  return twice && `has both a volume and a tmpfs at ${twice}`
}

/** On the network of the host, it would change the host. */
export function networkSysctlOf({ sysctls = {} }: LinuxFields): string | undefined {
  return Object.keys(sysctls).find((name) => namespaceOfSysctl(name) === 'net')
}

export function linuxInfoOf(task: Task): LinuxInfo {
  const { cap_add = [], cap_drop = [], group_add = [], shm_size } = task
  const { read_only, init_process, privileged, no_new_privileges } = task
  const tmpfs = Object.entries(task.tmpfs ?? {}).map(([path, options]) => ({
    path,
    options: optionsOf(options),
  }))
  const sysctls = Object.entries(task.sysctls ?? {}).map(([key, value]) => ({ key, value }))
  const devices = (task.devices ?? []).flatMap((each) => parseDevice(each) ?? [])
  const dropped = cap_drop.includes('ALL') ? 'ALL' : (cap_drop as readonly LinuxCapability[])
  return {
    ...(cap_add.length + cap_drop.length > 0 &&
      boundingCapabilities(task.image !== undefined, cap_add, dropped)),
    ...(no_new_privileges && { no_new_privileges }),
    ...(task.seccomp !== undefined && { seccomp: seccompInfoOf(task.seccomp) }),
    ...(tmpfs.length > 0 && { tmpfs }),
    ...(read_only && { read_only }),
    ...(sysctls.length > 0 && { sysctls }),
    ...(shm_size !== undefined && { shm_size: Math.ceil(shm_size) }),
    ...(devices.length > 0 && { devices }),
    ...(group_add.length > 0 && { group_add: [...group_add] }),
    ...(init_process && { init_process }),
    ...(privileged && { privileged }),
  }
}

type Rlimit = NonNullable<RlimitInfo['rlimits']>[number]

export function rlimitInfoOf({ ulimits = {} }: LinuxFields): RlimitInfo | undefined {
  const rlimits = Object.entries(ulimits).map(([name, limit]): Rlimit => {
    const type = `RLMT_${name.toUpperCase()}` as NonNullable<Rlimit['type']>
    const [soft, hard] = boundsOf(limit)
    return soft === UNLIMITED ? { type } : { type, soft, hard }
  })
  return rlimits.length === 0 ? undefined : { rlimits }
}
