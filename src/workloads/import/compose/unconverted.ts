/** Reports each value of a Compose file that the conversion has not read. */
import { nearest } from '../../../input/suggestions.ts'
import type { Project } from './project.ts'
import type { Value } from './value.ts'

/** By the last key. */
const advice: Readonly<Record<string, string>> = {
  cap_drop: "the task keeps Docker's default capabilities",
  develop: 'apply again after a change',
  devices: 'agents offer no devices but GPUs',
  dns: "other names go to the host's resolver",
  extra_hosts: "other names go to the host's resolver",
  gid: 'every user of the container can read the file',
  init: 'the command is the first process',
  ipam: 'use names, because addresses are not fixed',
  ipv6_address: 'use the name, because addresses are not fixed',
  labels: 'only Docker reads them',
  logging: 'read the output with "meseta service logs"',
  privileged: 'name the capabilities that it needs in cap_add',
  pull_policy: '"meseta service restart" looks for a newer image',
  read_only: 'the instance can write to its own copy of the image',
  retries: 'an instance gets no traffic while its check fails, and is not restarted',
  start_interval: 'checks run at their interval from the start',
  stdin_open: 'the task has no input',
  tmpfs: "its files are on the instance's disk, and end with it",
  tty: 'the task has no terminal',
  uid: 'every user of the container can read the file',
}

/** Keys of a service without which it cannot do its work. */
const essential: Readonly<Record<string, string>> = {
  models: 'run the model as a service',
  provider: 'agents run only containers',
  runtime: 'each agent has one runtime, for programs of Linux',
  use_api_socket: 'Docker does not run these containers',
  volumes_from: 'services cannot share storage',
}

/** For keys with a typing error, which Compose refuses too. */
const common = [
  ...['services', 'volumes', 'networks', 'secrets', 'configs', 'image', 'build', 'command'],
  ...['entrypoint', 'environment', 'env_file', 'ports', 'expose', 'depends_on', 'healthcheck'],
  ...['restart', 'deploy', 'profiles', 'working_dir', 'container_name', 'network_mode'],
]

/** Asks for nothing, as `privileged: false` does. */
function isEmpty(value: Value): boolean {
  if (typeof value.content === 'string') return /^(?:false|)$/i.test(value.content)
  return value.children.length === 0
}

export function reportUnread({ top, inactive, findings }: Project): void {
  for (const service of inactive.values()) service.plain()
  for (const key of ['version', 'name']) top.get(key)
  // Compose ignores the definitions that no service uses, too.
  const sections = ['volumes', 'secrets', 'configs'].flatMap((key) => top.get(key)?.unread() ?? [])
  const unused = new Set(sections.filter(({ at }) => at.path.length === 2))
  const failed = findings.all.filter(({ isError }) => isError).map(({ path }) => path.join('.'))
  for (const value of top.unread()) {
    const { at } = value
    // The conversion of a key stops at its first error, before it has read the rest.
    if (failed.some((path) => `${path}.`.startsWith(`${at.path.slice(0, 3).join('.')}.`))) continue
    const key = at.path.at(-1) ?? ''
    if ((key.startsWith('x-') && key !== 'x-meseta') || isEmpty(value) || unused.has(value))
      continue
    const isOfService = at.path[0] === 'services' && at.path.length === 3
    const own = (table: typeof advice) => (Object.hasOwn(table, key) ? table[key] : undefined)
    const near = isOfService || at.path.length === 1 ? nearest(key, common) : undefined
    if (isOfService && own(essential)) findings.refuse(at, `cannot be converted: ${own(essential)}`)
    else if (near !== undefined && near !== key && !own(advice) && key.length > 4)
      findings.refuse(at, `is unknown; did you mean ${near}?`)
    else findings.warn(at, ['is not converted', own(advice)].filter(Boolean).join(': '))
  }
}
