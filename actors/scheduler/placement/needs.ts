/** Describes waiting tasks to the master. */
import type { Need } from '../../../src/framework/index.ts'
import { wantedPorts } from '../../../src/workloads/network.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import type { Place, Template } from '../../../src/workloads/spec.ts'

/** In one request. */
export const NEEDS_MAX = 100

/** What one task needs, without its storage. */
export function needOf(template: Template, place: Place, role: string): Need {
  const { cpus, mem, disk, gpus = 0 } = launchAmounts(template)
  const numbers = wantedPorts(template.ports)
  // The master compares attributes only, and a region or zone need not be one.
  const { region: _, zone: __, ...on } = place.on
  const ports = numbers.filter((number) => number === 0).length
  const publish = numbers.filter((number) => number > 0).map((host) => ({ host, container: host }))
  return { cpus, mem, disk, gpus, role, on, ports, publish }
}
