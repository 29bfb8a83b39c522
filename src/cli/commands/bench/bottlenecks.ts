/** Says what has limited a run of `meseta bench workload`. */
import { agentsPerProcess } from '../../../bench/testbed.ts'
import { sum } from '../../../bench/workload/jobs.ts'
import type { Workload, WorkloadResult } from '../../../bench/workload/run.ts'
import { busyWarning } from './environment.ts'
import { percent, several } from './names.ts'
import { rounded } from './report.ts'

/** What is this busy has hardly any time left. */
const saturated = 0.85
/** Tasks pile up if half of them wait so long. */
const piledUpMs = 1000

export function bottlenecks({ agents }: Workload, result: WorkloadResult, cores: number): string[] {
  const { cpu, utilisation, other_programs, not_started, wait_ms } = result
  const isSaturated = (part: string, processes = 1) =>
    (cpu[part]?.cores ?? 0) >= saturated * processes
  const used = sum(
    Object.values(cpu)
      .map((part) => part.cores)
      .filter(Number.isFinite),
  )
  const hasPiledUp = not_started > 0 || (wait_ms?.p50 ?? 0) >= piledUpMs
  const ofMachine = `${rounded(used)} of the machine's ${several(cores, 'core')}`
  const found = [
    isSaturated('master') &&
      'The master needed about a whole core, so it may have limited the rate.',
    isSaturated('frameworks') &&
      "The benchmark's frameworks needed about a whole core, so they caused a part of the waits.",
    isSaturated('agents', Math.ceil(agents / agentsPerProcess)) &&
      'The simulated agents needed about a whole core in each process, so they may have limited the rate.',
    used >= saturated * cores &&
      `Together, the processes needed ${ofMachine}, so the machine may have limited the rate.`,
    busyWarning([other_programs]),
    hasPiledUp &&
      utilisation >= saturated &&
      `Tasks used ${percent(utilisation)} of the cluster's CPUs, so the others waited for room.`,
  ].filter((each) => each !== false)
  if (found.length > 0 || !hasPiledUp) return found
  return [
    'Neither a process nor the cluster was saturated. Tasks may have waited for offers that other frameworks held, or for the next allocation.',
  ]
}
