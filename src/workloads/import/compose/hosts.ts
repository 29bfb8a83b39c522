/** Whether a project runs on one host, as under Compose, or on several. */
import { oneOf } from '../../fields.ts'
import { countOf, modeOf } from './deploy.ts'
import type { Project } from './project.ts'
import { type ClusterFacts, storedAs } from './site.ts'
import type { Fields } from './task.ts'
import type { Value } from './value.ts'

/** Why the project may use several hosts; undefined if it stays on one. */
export function reasonToSpread(project: Project, cluster?: ClusterFacts): string | undefined {
  const { top, services, findings } = project
  const chosen = findings.attempt(() => top.get('x-meseta', 'hosts')?.as(oneOf('one', 'several')))
  if (chosen === 'several') return 'x-meseta says so'
  for (const [key, service] of chosen === 'one' ? [] : services) {
    const wish = findings.attempt(() => wishOf(service))
    if (wish !== undefined) return `${key} has ${wish}`
  }
  const stored = [...services.keys()].flatMap((key) => storedAs(key, cluster) ?? [])
  const isSpread =
    stored.length === 0
      ? (cluster?.hosts.length ?? 0) > 1
      : stored.some(({ document }) => (document.place as Fields).same_host === undefined)
  return isSpread ? 'it was placed that way' : undefined
}

function wishOf(service: Value): string | undefined {
  if (countOf(service) > 1) return 'replicas'
  if (modeOf(service) === 'global') return 'the mode global'
  if (service.get('deploy', 'placement')?.children.length) return 'a placement'
  const own = service.get('x-meseta')
  if (/^(?:[2-9]|[1-9]\d+)$/.test(String(own?.get('count')?.content))) return 'x-meseta.count'
  if (own?.get('mode')?.content === 'global') return 'x-meseta.mode'
  const field = ['place', 'scale'].find((key) => own?.has(key))
  return field && `x-meseta.${field}`
}

/** Whether its own instances are meant for different hosts, where they cannot share storage. */
export function isOnManyHosts(service: Value): boolean {
  const placement = service.get('deploy', 'placement')
  const own = service.get('x-meseta')
  if (modeOf(service) === 'global' || own?.get('mode')?.content === 'global') return true
  if (own?.has('count') || own?.has('scale')) return true
  return countOf(service) > 1 && (placement !== undefined || own?.has('place') === true)
}
