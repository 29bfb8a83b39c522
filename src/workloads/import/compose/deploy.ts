/** The resources of a service of Compose, its number of instances, their places and their updates. */
import { amount, duration, oneOf } from '../../fields.ts'
import type { Fields } from './task.ts'
import type { Findings, Value } from './value.ts'

export type Reserved = Readonly<Record<'cpus' | 'mem', number>>

/**
 * Compose reserves nothing. On one host, a large project must still fit. Over several, the amounts
 * keep too many services from landing on the same.
 */
export function reservedBy(isOneHost: boolean, isMemoryLimited: boolean): Reserved {
  return { cpus: isOneHost ? 0.01 : 0.1, mem: isOneHost && !isMemoryLimited ? 32 : 128 }
}

/** In MB. Docker counts bytes, in powers of 1024. */
export function megabytesOf(given: Value): number {
  const [, digits, unit = ''] = /^(\d+(?:\.\d+)?) ?([kmgt]?)i?b?$/i.exec(given.text()) ?? []
  if (digits === undefined) throw given.error(`must be a size, as in 512m, not ${given.text()}`)
  return Math.ceil(Number(digits) * 1024 ** (['', ...'kmgt'].indexOf(unit.toLowerCase()) - 2))
}

export function resourcesOf(service: Value, reserved: Reserved): Fields {
  /** Both spellings count as read. 0 means none. */
  const either = (read: (given: Value) => number, path: readonly string[], key?: string) =>
    [service.get('deploy', 'resources', ...path), key && service.get(key)]
      .map((each) => each && read(each))
      .find((each) => each) || undefined
  const cpus = (given: Value) => given.as(amount('cpus'))
  const limits = {
    cpus: either(cpus, ['limits', 'cpus'], 'cpus'),
    mem: either(megabytesOf, ['limits', 'memory'], 'mem_limit'),
  }
  const asked = {
    cpus: either(cpus, ['reservations', 'cpus']),
    mem: either(megabytesOf, ['reservations', 'memory'], 'mem_reservation'),
  }
  const request = (name: 'cpus' | 'mem') =>
    asked[name] ?? Math.min(reserved[name], limits[name] ?? reserved[name])
  return {
    cpus: Math.max(request('cpus'), 0.01),
    mem: request('mem'),
    limits: { cpus: limits.cpus ?? 'none', mem: limits.mem ?? 'none' },
  }
}

export function gpusOf(service: Value, findings: Findings): number | undefined {
  const devices = [
    service.get('gpus'),
    service.get('deploy', 'resources', 'reservations', 'devices'),
  ]
  const counts = devices
    .flatMap((each) => each?.items() ?? [])
    .map((device) => {
      if (
        !/gpu|nvidia|^"all"$/.test(JSON.stringify(device.plain())) &&
        device.at.path[2] !== 'gpus'
      )
        throw device.error('is not a GPU, and agents offer no other devices')
      const count = device.isTable ? device.get('count') : undefined
      if (/^\d+$/.test(count?.text() ?? '')) return count!.count()
      const ids = device.isTable ? device.get('device_ids') : undefined
      if (ids !== undefined) {
        findings.warn(ids.at, 'says only how many GPUs it gets: the agent chooses which')
        return ids.items().map((each) => each.text()).length
      }
      findings.warn(device.at, 'gets one GPU that the agent chooses: give a count for more')
      return 1
    })
  return counts.reduce((sum, count) => sum + count, 0) || undefined
}

export function modeOf(service: Value): 'replicated' | 'global' | 'replicated-job' {
  return (
    service.get('deploy', 'mode')?.as(oneOf('replicated', 'global', 'replicated-job')) ??
    'replicated'
  )
}

export function countOf(service: Value): number {
  const replicas = service.get('deploy', 'replicas')
  const scale = service.get('scale')
  if (replicas && scale && replicas.count() !== scale.count())
    throw scale.error('differs from deploy.replicas')
  return (replicas ?? scale)?.count() ?? 1
}

/** The pattern of `place.on` that matches this text only. */
export function patternOf(text: string): string {
  return text.replaceAll(/[^\w -]/gu, (sign) => (sign < '\x7f' ? `\\${sign}` : sign))
}

/** Labels of nodes are attributes of agents. */
function attributeOf(name: string): string | undefined {
  return name === 'node.hostname' ? 'host' : /^(?:node|engine)\.labels\.(.+)$/.exec(name)?.[1]
}

export function placeOf(service: Value, findings: Findings): Fields | undefined {
  const placement = service.get('deploy', 'placement')
  if (placement === undefined) return undefined
  const rules = { on: new Map<string, string>(), not_on: new Map<string, string>() }
  for (const constraint of placement.get('constraints')?.items() ?? []) {
    const [, name = '', operator, value = ''] =
      /^\s*(\S+?)\s*(==|!=|=)\s*(.*?)\s*$/.exec(constraint.text()) ?? []
    const attribute = operator === '=' ? name : attributeOf(name)
    if (attribute === undefined) {
      findings.warn(constraint.at, 'is not converted: only node.hostname and labels are')
      continue
    }
    const rule = operator === '!=' ? rules.not_on : rules.on
    const pattern = patternOf(value)
    if (rule === rules.on && (rule.get(attribute) ?? pattern) !== pattern)
      throw constraint.error('contradicts an earlier constraint')
    rule.set(attribute, rule.has(attribute) ? `${rule.get(attribute)}|${pattern}` : pattern)
  }
  const [first, ...others] = placement.get('preferences')?.items() ?? []
  const spread = first && attributeOf(first.get('spread')?.text() ?? '')
  for (const preference of first && spread === undefined ? [first, ...others] : others) {
    preference.plain()
    findings.warn(preference.at, 'is not converted: instances spread over one label')
  }
  const most = placement.get('max_replicas_per_node')?.count()
  return {
    spread,
    on: Object.fromEntries(rules.on),
    not_on: Object.fromEntries(rules.not_on),
    max_per: most ? { host: most } : undefined,
  }
}

/** In seconds: as in Swarm, or less if a health check tells when an instance is ready. */
const monitorDefault = { unchecked: 5, checked: 1 }

/** @param isExclusive an old and a new instance would use the same port or files of a host */
export function updateOf(
  service: Value,
  isChecked: boolean,
  isExclusive: boolean,
  findings: Findings,
): Fields {
  const config = service.get('deploy', 'update_config')
  const count = countOf(service)
  // 0 means all at once.
  const step = Math.max((config?.get('parallelism')?.count() ?? 1) || count, 1)
  const order = config?.get('order')?.as(oneOf('start-first', 'stop-first'))
  const stopsFirst = order === undefined ? isExclusive : order === 'stop-first'
  const action = config?.get('failure_action')?.as(oneOf('rollback', 'pause', 'continue'))
  if (action === 'continue')
    findings.warn(config!.get('failure_action')!.at, 'is not converted: a failed update pauses')
  return {
    healthy_after:
      config?.get('monitor')?.as(duration()) ?? monitorDefault[isChecked ? 'checked' : 'unchecked'],
    ...(stopsFirst && { surge: 0, min_available: Math.max(count - step, 0) }),
    ...(!stopsFirst && step > 1 && { surge: step }),
    ...(action !== undefined && { on_failure: action === 'rollback' ? 'always-revert' : 'pause' }),
  }
}
