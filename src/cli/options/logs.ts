import { CommandError } from '../../base/command-error.ts'
import * as option from '../../settings/option.ts'
import type { ListedTask } from '../../submit/task-output.ts'
import { momentOf } from '../../terminal/times.ts'
import { partsOf } from '../../workloads/parts.ts'
import { MAIN_PART } from '../../workloads/spec.ts'

export const logSettings = {
  follow: option.flag('follow the output', { short: 'F' }),
  stderr: option.flag('print standard error instead of standard output'),
  tail: option.integer('number of last lines to print; -1: all', -1, {
    minimum: -1,
    short: 'n',
    placeholder: 'LINES',
  }),
  since: option.text('only output since this time, as in 10m, 22:48 or 2026-03-31', 'TIME'),
  timestamps: option.flag('begin each line with the time at which it was written', { short: 't' }),
  part: option.text(
    'an init task or sidecar, or main; default: the one that failed, or main',
    'NAME',
  ),
}

/** @throws CommandError USAGE */
export function withSinceMs<Options extends { readonly since: string }>(options: Options) {
  const { since } = options
  return { ...options, sinceMs: since === '' ? 0 : momentOf(since, '--since').startMs }
}

export interface IndexedTask extends ListedTask {
  readonly index: number
  /** The init task or sidecar whose end has caused its failure. */
  readonly failed_part?: string | undefined
}

/** @throws CommandError NOT_FOUND unless one of the documents has it */
export function requirePart(
  name: string,
  part: string,
  all: ReadonlyArray<{ readonly document: object }>,
) {
  const known = all.flatMap(({ document }) => partsOf(document).map((each) => each.name))
  const names = [...new Set([MAIN_PART, ...known])]
  if (!names.includes(part))
    throw new CommandError(
      'NOT_FOUND',
      `${name} has no part ${part}`,
      `Its parts: ${names.join(', ')}`,
    )
}

export function withPart(given: string) {
  return <T extends ListedTask & Pick<IndexedTask, 'failed_part'>>(task: T): T => ({
    ...task,
    part: given === MAIN_PART ? undefined : given || task.failed_part,
  })
}

export function hasIndex(index: string | undefined): (task: IndexedTask) => boolean {
  return (task) => index === undefined || String(task.index) === index
}
