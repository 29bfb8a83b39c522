/** The field `after`: services that wait for others. */
import type { WorkloadDocuments } from '../../../src/workloads/spec.ts'
import type { SchedulerState } from '../state.ts'
import { type ServiceWorkload, servicePrefix } from './workload.ts'

/** Services that would wait for each other for ever, as `a, b, a`. */
export function findDependencyCycle(
  state: SchedulerState,
  { service }: Pick<WorkloadDocuments, 'service'>,
): string | undefined {
  const after = (name: string): readonly string[] => {
    const present = state.workloads.get(servicePrefix + name) as ServiceWorkload | undefined
    return (service[name] ?? present?.document.document)?.after ?? []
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
