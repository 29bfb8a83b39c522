/** Counters of a master, with Mesos' names where they exist (operator/metrics.ts). */
import type { MasterState } from './state.ts'
import { open } from './write.ts'

export function count(state: MasterState, name: string, by = 1): void {
  const { counters } = open(state)
  counters.set(name, (counters.get(name) ?? 0) + by)
}

/**
 * Names a counter for each value of an enum, which `name` gets in lower case. Each name is built
 * once, because building and hashing it takes far longer than counting.
 */
export function counterNames(name: (value: string) => string): (value: string) => string {
  const names = new Map<string, string>()
  return (value) => {
    if (!names.has(value)) names.set(value, name(value.toLowerCase()))
    return names.get(value)!
  }
}
