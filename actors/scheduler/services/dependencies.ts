/** The field `after`: services that wait for others. */
import type { Finding } from '../../../protocol/work/index.ts'
import { conditionOf, dependencyName, mayComplete } from '../../../src/workloads/lifecycle.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import type { SchedulerState } from '../state.ts'
import { type ServiceWorkload, servicePrefix } from './workload.ts'

/** Services that would wait for each other for ever, as `a, b, a`. */
export function findDependencyCycle(
  state: SchedulerState,
  { service }: Pick<WorkloadDocuments, 'service'>,
): string | undefined {
  const after = (name: string): readonly string[] => {
    const present = state.workloads.get(servicePrefix + name) as ServiceWorkload | undefined
    return (service[name] ?? present?.document.document)?.after.map(dependencyName) ?? []
  }
  const done = new Set<string>()
  const walk = (name: string, path: readonly string[]): string | undefined => {
    const from = path.indexOf(name)
    if (from >= 0) return [...path.slice(from), name].join(', ')
    if (done.has(name)) return undefined
    done.add(name)
    for (const other of after(name)) {
      const cycle = walk(other, [...path, name])
      if (cycle !== undefined) return cycle
    }
    return undefined
  }
  for (const name of Object.keys(service)) {
    const cycle = walk(name, [])
    if (cycle !== undefined) return cycle
  }
  return undefined
}

/** Why a service would wait for ever for another to complete, once the documents are applied. */
export function* conditionRefusals(
  present: ReadonlyMap<string, { readonly document: ServiceDocument }>,
  given: WorkloadDocuments['service'],
): Iterable<Finding> {
  const all = new Map([...present].map(([name, { document }]) => [name, document]))
  for (const [name, document] of Object.entries(given)) all.set(name, document)
  for (const [name, { after }] of all) {
    for (const other of after
      .filter((each) => conditionOf(each) === 'success')
      .map(dependencyName)) {
      const setup = all.get(other)
      const isGiven = Object.hasOwn(given, name) || Object.hasOwn(given, other)
      if (!isGiven || setup === undefined || mayComplete(setup)) continue
      const message = `service.${name}.after waits for the success of ${other}, which is restarted whenever it ends: give ${other} restart = "on-failure", or change that entry`
      yield { code: 'INVALID_FIELD', message, kind: 'service', name, field: 'after' }
    }
  }
}
