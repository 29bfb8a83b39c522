import { usage } from '../../base/command-error.ts'
import { readText } from '../../base/input/read-text.ts'
import * as option from '../../settings/option.ts'
import type { Values } from '../../settings/settings.ts'
import { table } from '../../workloads/fields.ts'
import { imageFieldOf, type LinuxFields, linuxFields } from '../../workloads/linux-spec.ts'
import { securityFieldsOf } from '../../workloads/security-options.ts'

export const linuxSettings = {
  cap_add: option.list(
    'Linux capability to add for programs that run as root, as in NET_ADMIN; or ALL',
    'NAME',
  ),
  cap_drop: option.list('Linux capability to take away; or ALL', 'NAME'),
  ulimit: option.list(
    'limit of the kernel for each process, as in nofile=1024:2048; -1 for none',
    'NAME=SOFT[:HARD]',
  ),
  security_opt: option.list(
    'no-new-privileges: setuid programs have no effect; with --image also seccomp=default, seccomp=unconfined or seccomp=FILE',
    'OPTION',
  ),
  tmpfs: option.list('with --image: file system in memory, as in /tmp:size=64m', 'PATH[:OPTIONS]'),
  read_only: option.flag("with --image: the image's files cannot be changed"),
  sysctl: option.list(
    'with --image: kernel setting of the container, as in net.core.somaxconn=1024',
    'NAME=VALUE',
  ),
  shm_size: option.text('with --image: size of /dev/shm, as in 256MB', 'SIZE'),
  device: option.list(
    "with --image: device of the agent's host, as in /dev/fuse",
    'HOST[:PATH][:rwm]',
  ),
  group_add: option.list('with --image: further group of the user, by its name or number', 'GROUP'),
  init: option.flag(
    'with --image: process 1 is a program that passes signals on and reaps orphans',
  ),
  privileged: option.flag('with --image: all capabilities, and all devices of the host'),
}

type Options = Partial<Values<typeof linuxSettings>>

/** The options whose fields have other names. */
const flags: Readonly<Record<string, string>> = {
  ulimits: 'ulimit',
  sysctls: 'sysctl',
  devices: 'device',
  init_process: 'init',
  seccomp: 'security_opt',
}

function flagOf(field: string): string {
  return `--${(flags[field] ?? field).replaceAll('_', '-')}`
}

/** @throws CommandError USAGE */
export function linuxFieldsOf(options: Options): LinuxFields {
  const { tmpfs, read_only, shm_size, group_add, privileged, security_opt = [] } = options
  const security = security_opt.map((each) => {
    const fields = securityFieldsOf(each, readProfile)
    if (fields.ok) return fields.value
    throw usage(`--security-opt: '${each}' ${fields.error}`)
  })
  const names = (given: readonly string[] = []) => given.flatMap((text) => text.split(','))
  const given = {
    cap_add: names(options.cap_add),
    cap_drop: names(options.cap_drop),
    ulimits: options.ulimit,
    sysctls: options.sysctl,
    devices: options.device,
    init_process: options.init,
    ...Object.assign({}, ...security),
    tmpfs,
    read_only,
    shm_size,
    group_add,
    privileged,
  }
  const isSet = (value: unknown) => (Array.isArray(value) ? value.length > 0 : Boolean(value))
  const read = table(linuxFields).read(
    Object.fromEntries(Object.entries(given).filter(([, value]) => isSet(value))),
  )
  if (read.ok) return read.value
  const lines = read.error.map(({ path: [field = '', name = '0'], problem }) =>
    [`${flagOf(field)}:`, ...(/^\d+$/.test(name) ? [] : [name]), problem].join(' '),
  )
  throw usage(lines.join('\n'))
}

function readProfile(path: string): string {
  const text = readText(path)
  if (text.ok) return text.value
  throw usage(`--security-opt: cannot read the profile ${path}: ${text.error}`)
}

/** @throws CommandError USAGE if one of the fields needs an image */
export function refuseImageFields(fields: LinuxFields): void {
  const field = imageFieldOf(fields)
  if (field !== undefined) throw usage(`${flagOf(field)}: requires --image`)
}
