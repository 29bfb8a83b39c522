/** The figures that only the simulator of clusters has. */
import type { Pace } from './pace.ts'
import { hostFaults, networkFaults } from './plan.ts'
import type { Result } from './run.ts'
import { situations } from './situations.ts'
import { Storms } from './storms.ts'

const summed = [
  'simulatedMs',
  'cpuMs',
  'startMs',
  'events',
  'faults',
  'harmed',
  'crashes',
  'launches',
] as const
type Sums = Record<(typeof summed)[number] | 'runs', number>

export class ClusterFigures {
  readonly #sums: Readonly<Record<Pace, Sums>> = {
    brisk: noSums(),
    storm: noSums(),
    real: noSums(),
  }
  readonly #storms = new Storms()

  add(result: Result): void {
    const sums = this.#sums[result.pace]
    sums.runs++
    for (const key of summed) sums[key] += result[key]
    if (result.pace === 'storm') this.#storms.add(result)
  }

  /** Whatever their pace. */
  get #all(): Sums {
    const all = noSums()
    for (const sums of Object.values(this.#sums))
      for (const key of [...summed, 'runs'] as const) all[key] += sums[key]
    return all
  }

  /** `met` counts the situations of all runs. */
  figures(met: ReadonlyMap<string, number>) {
    const count = (name: string) => met.get(name) ?? 0
    const kinds = [...hostFaults, ...networkFaults].map((kind) => [kind, count(`fault ${kind}`)])
    const { brisk, storm, real } = this.#sums
    const all = this.#all
    if (all.runs === 0) return undefined
    return {
      events: all.events,
      events_per_cpu_second: perSecond(all),
      start_cpu_ms: all.startMs / Math.max(1, all.runs),
      messages_harmed: all.harmed,
      leaders: count('leads'),
      ...(brisk.runs > 0 && {
        simulated_minutes_per_cpu_minute_in_chaos: brisk.simulatedMs / brisk.cpuMs,
        chaos: perRun(brisk),
      }),
      ...(storm.runs > 0 && {
        simulated_minutes_per_cpu_minute_in_storms: storm.simulatedMs / storm.cpuMs,
        storms: perRun(storm),
        ...this.#storms.toJSON(),
      }),
      ...(real.runs > 0 && {
        simulated_hours_per_cpu_minute_when_calm: real.simulatedMs / real.cpuMs / 60,
        calm: perRun(real),
      }),
      faults_by_kind: Object.fromEntries(kinds) as Record<string, number>,
      situations: Object.fromEntries(situations.map((name) => [name, count(name)])),
    }
  }
}

function noSums(): Sums {
  return {
    runs: 0,
    simulatedMs: 0,
    cpuMs: 0,
    startMs: 0,
    events: 0,
    faults: 0,
    harmed: 0,
    crashes: 0,
    launches: 0,
  }
}

function perSecond({ events, cpuMs }: Sums): number {
  return cpuMs === 0 ? 0 : Math.round((events / cpuMs) * 1000)
}

/** The typical run of one pace. */
function perRun(sums: Sums) {
  const { runs, simulatedMs, faults, crashes, launches } = sums
  return {
    runs,
    events_per_cpu_second: perSecond(sums),
    minutes_per_run: simulatedMs / runs / 60_000,
    faults_per_run: faults / runs,
    crashes_per_run: crashes / runs,
    launches_per_run: launches / runs,
  }
}
