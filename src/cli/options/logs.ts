/** The options that `meseta service logs` and `meseta job logs` share, and the tasks that they select. */
import Type from 'typebox'
import { causeOf } from '../../../protocol/work/older-wording.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ListedTask } from '../../submit/task-output.ts'
import { momentOf } from '../../terminal/times.ts'
import { partsOf } from '../../workloads/parts.ts'
import { MAIN_PART } from '../../workloads/spec.ts'

export const logSettings = {
  follow: Type.Boolean({ description: 'follow the output', default: false, short: 'F' }),
  stderr: Type.Boolean({
    description: 'print standard error instead of standard output',
    default: false,
  }),
  tail: Type.Integer({
    description: 'number of last lines to print; -1: all',
    default: -1,
    minimum: -1,
    short: 'n',
    placeholder: 'LINES',
  }),
  since: Type.String({
    description: 'only output since this time, as in 10m, 22:48 or 2026-03-31',
    default: '',
    placeholder: 'TIME',
  }),
  timestamps: Type.Boolean({
    description: 'begin each line with the time at which it was written',
    default: false,
    short: 't',
  }),
  part: Type.String({
    description: 'an init task or sidecar, or main; default: the one that failed, or main',
    default: '',
    placeholder: 'NAME',
  }),
}

/** @throws CommandError USAGE */
export function withSinceMs<Options extends { readonly since: string }>(options: Options) {
  const { since } = options
  return { ...options, sinceMs: since === '' ? 0 : momentOf(since, '--since').startMs }
}

export interface IndexedTask extends ListedTask {
  readonly index: number
  /** Why it failed. */
  readonly reason?: string | undefined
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
  return <T extends ListedTask & Pick<IndexedTask, 'reason'>>(task: T): T => ({
    ...task,
    part: given === MAIN_PART ? undefined : given || causeOf(task).failed_part,
  })
}

export function hasIndex(index: string | undefined): (task: IndexedTask) => boolean {
  return (task) => index === undefined || String(task.index) === index
}
