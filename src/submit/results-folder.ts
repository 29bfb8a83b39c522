/** Keeps the results of a run apart from other files. A file in the folder names the run that has filled it. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { attempt } from '../base/attempt.ts'
import { CommandError } from '../base/command-error.ts'

const RECORD = '.meseta-run'

/** What is known of a run. Before its submission, that is at most its key. */
export interface ResultsOwner {
  readonly id?: string | undefined
  readonly key?: string | undefined
}

/** A folder such as `2026` has no `stdout`. */
export function isFolderOfTask(directory: string, name: string): boolean {
  return /^\d+$/.test(name) && existsSync(join(directory, name, 'stdout'))
}

/**
 * @param indexes those of the run's tasks; default: the index that every run has
 * @throws CommandError CONFLICT
 */
export function refuseOtherResults(
  directory: string,
  { id, key }: ResultsOwner,
  indexes: readonly number[] = [0],
): void {
  const read = (): ResultsOwner => JSON.parse(readFileSync(join(directory, RECORD), 'utf8'))
  const stored = attempt(read) ?? {}
  if (id === undefined ? key && key === stored.key : id === stored.id) return
  if (entriesOf(directory).some((name) => isFolderOfTask(directory, name)))
    throw new CommandError(
      'CONFLICT',
      `${directory} has the results of another run`,
      'Give --results another folder, or empty this one. To write over those results, add --overwrite.',
    )
  const folders = indexes.map((index) => join(directory, `${index}`))
  const taken = folders.find((folder) => entriesOf(folder).length > 0)
  if (taken === undefined) return
  throw new CommandError(
    'CONFLICT',
    `${taken} has files that the results could replace`,
    'Give --results another folder, or add --overwrite. If the run has started, fetch its results with "meseta job wait".',
  )
}

function entriesOf(directory: string): string[] {
  return attempt(() => readdirSync(directory)) ?? []
}

export function recordOwner(directory: string, { id, key }: ResultsOwner): void {
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, RECORD), `${JSON.stringify({ id, key })}\n`)
}
