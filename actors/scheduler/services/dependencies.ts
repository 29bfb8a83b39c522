/** The field `after`: services that wait for others. */
import type { Finding } from '../../../protocol/work/index.ts'
import { cycleAmong } from '../../../src/workloads/cycles.ts'
import { conditionOf, dependencyName, mayComplete } from '../../../src/workloads/lifecycle.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { because } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import { serviceOf } from './workload.ts'

/** Services that would wait for each other for ever, once these documents are applied. */
export function findDependencyCycle(
  state: Core,
  given: WorkloadDocuments['service'],
): string | undefined {
  return cycleAmong(Object.keys(given), (name) => {
    const document =
      (Object.hasOwn(given, name) ? given[name] : undefined) ??
      serviceOf(state, name)?.document.document
    return document?.after.map(dependencyName).reverse() ?? []
  })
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

export function cycleRefusals(state: Core, given: WorkloadDocuments['service']): Finding[] {
  const cycle = findDependencyCycle(state, given)
  if (cycle === undefined) return []
  return [because('DEPENDENCY_CYCLE', `each of these services waits for the next one: ${cycle}`)]
}
