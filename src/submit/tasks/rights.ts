/** `--cap-add`, `--cap-drop` and `--ulimit`, as docker has them. Pure. */
import {
  type ContainerInfo,
  LinuxCapability,
  type RlimitInfo,
} from '../../../protocol/v1/container.ts'
import { usage } from '../../base/command-error.ts'
import type { TaskDescription } from '../../workloads/task-info.ts'
import type { RunOptions } from './options.ts'

type Options = Partial<Pick<RunOptions, 'cap_add' | 'cap_drop' | 'ulimit'>>
type Rlimit = NonNullable<RlimitInfo['rlimits']>[number]

const all = LinuxCapability.enum.filter((name) => name !== 'UNKNOWN')

/** @throws CommandError USAGE */
export function capabilitiesOf({ cap_add = [], cap_drop = [] }: Options): TaskDescription {
  return {
    ...(cap_add.length > 0 && { cap_add: namesOf(cap_add, '--cap-add') }),
    ...(cap_drop.length > 0 && { cap_drop: namesOf(cap_drop, '--cap-drop') }),
  }
}

/** @throws CommandError USAGE */
export function rlimitsOf({ ulimit = [] }: Options): Pick<ContainerInfo, 'rlimit_info'> {
  return ulimit.length === 0 ? {} : { rlimit_info: { rlimits: ulimit.map(rlimitOf) } }
}

function namesOf(given: readonly string[], option: string): readonly LinuxCapability[] {
  return given
    .flatMap((text) => text.split(','))
    .flatMap((text) => {
      const name = text.trim().toUpperCase().replace(/^CAP_/, '')
      if (name === 'ALL') return all
      const known = all.find((each) => each === name)
      if (known === undefined)
        throw usage(`${option}: '${text}' is not a capability`, `Example: ${option} NET_RAW`)
      return [known]
    })
}

/** `nofile=1024`, `nofile=1024:2048`; -1 and `unlimited` stand for no limit. */
function rlimitOf(text: string): Rlimit {
  const [, name = '', soft = '', hard = soft] =
    /^\s*(\w+)\s*=\s*(-1|unlimited|\d+)(?::(-1|unlimited|\d+))?\s*$/i.exec(text) ?? []
  const type = `RLMT_${name.toUpperCase()}` as NonNullable<Rlimit['type']>
  const example = 'Example: --ulimit nofile=1024:2048'
  if (name === '') throw usage(`--ulimit: '${text}' must be NAME=SOFT or NAME=SOFT:HARD`, example)
  if (!names.includes(name.toLowerCase()))
    throw usage(`--ulimit: '${name}' must be one of ${names.join(', ')}`, example)
  const numberOf = (limit: string) => (/^\d+$/.test(limit) ? Number(limit) : UNLIMITED)
  const [least, most] = [numberOf(soft), numberOf(hard)]
  if (least > most) throw usage(`--ulimit: '${text}' has a soft limit above the hard one`, example)
  return least === UNLIMITED ? { type } : { type, soft: least, hard: most }
}

/** The largest number of the protocol, which stands for "unlimited". */
const UNLIMITED = Number.MAX_SAFE_INTEGER

const names = [
  ...['as', 'core', 'cpu', 'data', 'fsize', 'locks', 'memlock', 'msgqueue', 'nice', 'nofile'],
  ...['nproc', 'rss', 'rtprio', 'rttime', 'sigpending', 'stack'],
]
