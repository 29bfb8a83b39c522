/** The options of `docker run` that set up a container, as the fields of a document. */
import { readFileSync } from 'node:fs'
import Type from 'typebox'
import { usage } from '../../base/command-error.ts'
import { decodeText } from '../../input/file-text.ts'
import type { Values } from '../../settings/settings.ts'
import { table } from '../../workloads/fields.ts'
import { imageFieldOf, type LinuxFields, linuxFields } from '../../workloads/linux-spec.ts'
import { securityFieldsOf } from '../../workloads/security-options.ts'

const repeated = (placeholder: string, description: string) =>
  Type.Array(Type.String(), { description, default: [], placeholder })
const flag = (description: string) => Type.Boolean({ description, default: false })

export const linuxSettings = {
  cap_add: repeated(
    'NAME',
    'Linux capability to add for programs that run as root, as in NET_ADMIN; or ALL',
  ),
  cap_drop: repeated('NAME', 'Linux capability to take away; or ALL'),
  ulimit: repeated(
    'NAME=SOFT[:HARD]',
    'limit of the kernel for each process, as in nofile=1024:2048; -1 for none',
  ),
  security_opt: repeated(
    'OPTION',
    'no-new-privileges: setuid programs have no effect; with --image also seccomp=default, seccomp=unconfined or seccomp=FILE',
  ),
  tmpfs: repeated('PATH[:OPTIONS]', 'with --image: file system in memory, as in /tmp:size=64m'),
  read_only: flag("with --image: the image's files cannot be changed"),
  sysctl: repeated(
    'NAME=VALUE',
    'with --image: kernel setting of the container, as in net.core.somaxconn=1024',
  ),
  shm_size: Type.String({
    description: 'with --image: size of /dev/shm, as in 256MB',
    default: '',
    placeholder: 'SIZE',
  }),
  device: repeated(
    'HOST[:PATH][:rwm]',
    "with --image: device of the agent's host, as in /dev/fuse",
  ),
  group_add: repeated('GROUP', 'with --image: further group of the user, by its name or number'),
  init: flag('with --image: process 1 is a program that passes signals on and reaps orphans'),
  privileged: flag('with --image: all capabilities, and all devices of the host'),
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
  const refusal = (why: string) => usage(`--security-opt: cannot read the profile ${path}: ${why}`)
  let bytes: Uint8Array
  try {
    bytes = readFileSync(path)
  } catch (error) {
    throw refusal((error as Error).message)
  }
  const text = decodeText(bytes)
  if (!text.ok) throw refusal(text.error)
  return text.value
}

/** @throws CommandError USAGE if one of the fields needs an image */
export function refuseImageFields(fields: LinuxFields): void {
  const field = imageFieldOf(fields)
  if (field !== undefined) throw usage(`${flagOf(field)}: requires --image`)
}
