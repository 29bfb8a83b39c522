/** The promises about data whose host is lost and returns, checked against the files on the hosts. */
import { Violation } from '../history.ts'

/**
 * D2: while no restore runs, an instance has all rows of the backup, unless an operator has wiped it.
 * @param files a loaded one is named ROW.LOAD
 */
export function checkWhole(files: readonly string[], rows: readonly string[]): void {
  const missing = rows.filter((row) => !files.some((file) => file.startsWith(`${row}.`)))
  if (missing.length > 0)
    throw new Violation('D2', `the database runs on [${files}], because a restore did not finish`)
}

/**
 * D8: an operator who follows the advice loses no write that a reachable host still has.
 * @param found the files of the volume in use, of those that `status` names, and on hosts that are off
 */
export function checkNoneLost(written: Iterable<string>, found: readonly string[]): void {
  const lost = [...written].filter((file) => !found.includes(file))
  if (lost.length > 0)
    throw new Violation(
      'D8',
      `the writes [${lost}] are neither in use, nor in a volume that is named`,
    )
}
