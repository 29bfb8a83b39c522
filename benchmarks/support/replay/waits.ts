/** The figures of a replay, and their chart. */
import { drawBars } from '../../../src/bench/bar-chart.ts'
import { figure } from '../../../src/bench/testbed.ts'
import { percentile } from '../statistics.ts'
import { type Job, sum, type Workload } from './workload.ts'

/** Waits in seconds. */
export interface Row {
  readonly what: string
  readonly meseta: number
  readonly reference: number
}

/** The start of each job under both schedulers. */
export type Starts = Readonly<Record<'meseta' | 'reference', readonly number[]>>

/** A mean alone would hide that large jobs starve, so each size that occurs has its own row. */
export function compareWaits({ jobs, size }: Workload, starts: Starts): Row[] {
  const isSmall = (job: Job) => job.tasks === 1 && job.size.cpus < size.cpus / 2
  const mean = (waits: number[]) => sum(waits) / waits.length
  const row = (what: string, of: typeof mean, counts = (_: Job) => true): Row[] => {
    const waitsOf = (scheduler: keyof Starts) =>
      jobs.flatMap((job, index) =>
        counts(job) ? [(starts[scheduler][index] as number) - job.submitted] : [],
      )
    if (!jobs.some(counts)) return []
    return [{ what, meseta: of(waitsOf('meseta')), reference: of(waitsOf('reference')) }]
  }
  return [
    row('mean of all jobs', mean),
    row('mean of jobs below half an agent', mean, isSmall),
    row('mean of jobs up to one agent', mean, (job) => job.tasks === 1 && !isSmall(job)),
    row('mean of gangs', mean, (job) => job.tasks > 1),
    row('median', (waits) => percentile(waits, 50)),
    row('95th percentile', (waits) => percentile(waits, 95)),
    row('longest', (waits) => percentile(waits, 100)),
  ].flat()
}

/** The text of an SVG file. */
export function drawWaits(rows: readonly Row[], subtitle: string, notes: string[]): string {
  return drawBars({
    title: 'Waits of jobs',
    subtitle,
    groups: rows.map(({ what, meseta, reference }) => ({
      name: what,
      bars: [
        { value: meseta, label: `Meseta ${figure(meseta)} s`, isReference: false },
        { value: reference, label: `reference ${figure(reference)} s`, isReference: true },
      ],
    })),
    notes,
  })
}
