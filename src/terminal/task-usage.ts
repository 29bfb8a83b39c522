/** What ended tasks used, as facts and as columns. */
import type { RunTask } from '../../protocol/work/index.ts'
import {
  type Asked,
  averageCpus,
  cpusText,
  describeUsage,
  type Formats,
  oversizeNotes,
  peakMb,
  summarize,
  type UsageSummary,
  type Used,
} from '../usage/task-usage.ts'
import { sizeText } from './amounts.ts'
import type { Listing, OutputFormat } from './listing.ts'
import { age } from './times.ts'

const formats: Formats = { duration: timeText, memory: sizeText }

/** `12ms`, `4.2s`, `3m12s` */
function timeText(ms: number): string {
  if (ms < 999.5) return `${Math.round(ms)}ms`
  return ms < 59_950 ? `${(ms / 1000).toFixed(1)}s` : age(0, ms)
}

/** For `task info`. */
export function usageFacts(summary: UsageSummary | null): Array<readonly [string, string]> {
  const { duration, cpu, memory } = describeUsage(summary, formats)
  const notes = oversizeNotes(summary, formats)
  return [
    ['duration', duration],
    ['cpu time', cpu],
    ['peak memory', memory],
    ...(notes.length > 0 ? [['note', notes.join('\n')] as const] : []),
  ]
}

type Measured = Pick<RunTask, 'state'> & { readonly usage?: Used; readonly asked?: Asked }

/** No cell has a blank, so that scripts can split the rows. `-` is unknown, and `~` an estimate. */
export const usageColumns: Listing<Measured>['columns'] = [
  column('TOOK', ({ duration_secs: secs }) => secs !== undefined && timeText(secs * 1000)),
  column(
    'CPU-TIME',
    ({ cpu_secs: secs, cpu_estimated }) =>
      secs !== undefined && mark(cpu_estimated) + timeText(secs * 1000),
  ),
  column('CPUS', (usage, asked) => {
    const cpus = averageCpus(usage)
    return `${cpus === undefined ? '-' : mark(usage.cpu_estimated) + cpusText(cpus)}/${asked.cpus}`
  }),
  column(
    'PEAK-MB',
    ({ mem_peak_bytes: bytes, mem_estimated }, asked) =>
      `${bytes === undefined ? '-' : mark(mem_estimated) + peakMb(bytes)}/${asked.mem}`,
  ),
]

function column(title: string, text: (usage: Used, asked: Asked) => string | false) {
  const value = ({ usage, asked }: Measured): string =>
    (usage && asked && text(usage, asked)) || '-'
  return { title, value, right: true }
}

function mark(isEstimated: boolean | undefined): string {
  return isEstimated ? '~' : ''
}

/** The lines below a table of these tasks; empty if no request was far too large. */
export function oversizeText(tasks: readonly Measured[], format: OutputFormat): string {
  if (format === 'json' || format === 'name') return ''
  const ended = tasks.flatMap(({ usage, asked, state }) =>
    usage && asked ? { usage, asked, isFinished: state === 'finished' } : [],
  )
  const notes = oversizeNotes(summarize(ended) ?? null, formats)
  return notes.length === 0 ? '' : `\n${notes.join('\n')}\n`
}
