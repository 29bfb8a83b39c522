/** Reports each value of a Compose file that the conversion has not read. */
import { nearest } from '../../../base/input/suggestions.ts'
import type { Project } from './project.ts'
import type { Value } from './value.ts'

/** By the last key. */
const advice: Readonly<Record<string, string>> = {
  develop: 'apply again after a change',
  gid: 'every user of the container can read the file',
  ipv6_address: 'use the name, because addresses are not fixed',
  logging: 'read the output with "meseta service logs"',
  pid: 'the task sees only its own processes',
  pids_limit: 'a team or the agent limits processes',
  stdin_open: 'the task has no input, so a shell as its command ends at once',
  tty: 'the task has no terminal',
  uid: 'every user of the container can read the file',
}

/** What makes no difference here: only Docker's own tools read it, or it asks for what happens anyway. */
function isHarmless(key: string, value: Value): boolean {
  if (key === 'logging')
    return (
      value.isTable &&
      /^(?:json-file|local|none)$/.test(`${value.get('driver')?.content ?? 'local'}`)
    )
  return ['annotations', 'attach', 'labels'].includes(key)
}

/** Keys of a service without which it cannot do its work. */
const essential: Readonly<Record<string, string>> = {
  models: 'run the model as a service',
  provider: 'agents run only containers',
  runtime: 'each agent has one runtime, for programs of Linux',
  use_api_socket: 'Docker does not run these containers',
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
    if (isHarmless(key, value)) continue
    const isOfService = at.path[0] === 'services' && at.path.length === 3
    const own = (table: typeof advice) => (Object.hasOwn(table, key) ? table[key] : undefined)
    const near = isOfService || at.path.length === 1 ? nearest(key, common) : undefined
    if (isOfService && own(essential)) findings.refuse(at, `cannot be converted: ${own(essential)}`)
    else if (near !== undefined && near !== key && !own(advice) && key.length > 4)
      findings.refuse(at, `is unknown; did you mean ${near}?`)
    else findings.warn(at, ['is not converted', own(advice)].filter(Boolean).join(': '))
  }
}
