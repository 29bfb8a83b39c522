/** Tells an operator what a backup lacks, and what the scheduler has found after a restore. */
import type { NewerTask, RestoreRecord } from '../../protocol/work/backups.ts'
import { counted } from '../base/counted.ts'
import { renderTable } from '../terminal/listing.ts'
import { coverageAdvice } from './data/coverage.ts'
import type { Contents } from './file.ts'
import type { SavedState } from './states.ts'

/** A field is undefined if the backup does not tell. */
export function uncoveredBy({ parts }: Contents) {
  const saved = parts.find(({ kind }) => kind === 'scheduler')?.content as SavedState | undefined
  const { uncovered, uncovered_storage = uncovered && [] } = saved ?? {}
  return { uncovered, uncovered_storage }
}

/** A line for each service and named storage whose data is not in the backup. */
export function gapsOf(contents: Contents): string[] {
  const { parts, missing = [] } = contents
  const lines = missing.map(({ name, reason }) => `warning: the backup lacks ${name}: ${reason}`)
  const { uncovered, uncovered_storage = [] } = uncoveredBy(contents)
  if (!uncovered && missing.length === 0 && parts.some(({ kind }) => kind === 'scheduler'))
    return ['warning: backups of release 0.5.0 and earlier have no storage or dumps of services']
  for (const { service, data } of uncovered ?? [])
    lines.push(`warning: the backup does not cover the service ${service}: ${data}`)
  if (uncovered?.length) lines.push(coverageAdvice)
  for (const name of uncovered_storage)
    lines.push(`warning: the backup does not cover the storage ${name}`)
  return lines
}

export function reportOf(record: RestoreRecord): string {
  const { phase, adopted = 0, absent = [], newer = [], newer_count = newer.length } = record
  if (phase !== 'done')
    return 'the scheduler waits for the agents, and does not launch or kill yet\n'
  const lines = [`adopted ${counted(adopted, 'running task')}`]
  if (absent.length > 0)
    lines.push(
      `the tasks of these agents are adopted when they return: ${absent.join(', ')}`,
      'If one is lost, run "meseta host lost HOST --yes", or "meseta agent gone HOST --yes" in a cluster that was started by hand. Until then, its instances count as running.',
    )
  for (const doubt of record.doubts ?? []) lines.push(`Warning: ${doubt}.`)
  if (newer_count === 0) return `${lines.join('\n')}\n`
  const rows = newer.map((task) => [task.task_id, task.hostname, differenceOf(task)])
  return [
    ...lines,
    `\nThe backup does not describe ${counted(newer_count, 'task')} that began after it. They keep running:\n`,
    renderTable(['TASK', 'HOST', 'NOT IN THE BACKUP'], rows),
    'Apply the current documents of the services again, and they take over their tasks without a restart.',
    'Runs go on to their end, without a record. To end a task now: meseta task kill ID\n',
  ].join('\n')
}

function differenceOf({ workload, adopted }: NewerTask): string {
  if (workload === undefined) return 'its service or run'
  const [, kind, name] = /^([^/]*)\/(.*)$/s.exec(workload) ?? []
  if (kind === 'job') return `this run of the job ${name}`
  return `this ${adopted ? 'version' : 'instance'} of the service ${name}`
}
