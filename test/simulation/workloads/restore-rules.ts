/** The promises of `meseta backup restore-data`, checked against the files that an instance has. */
import { isDeepStrictEqual } from 'node:util'
import { Violation } from '../history.ts'

/**
 * Whether the files are the kept ones, and each saved row once.
 * @param files a loaded one is named ROW.LOAD
 */
export function isRestored(
  files: readonly string[],
  rows: readonly string[],
  kept: readonly string[],
): boolean {
  const names = files.map((file) => file.split('.')[0])
  return isDeepStrictEqual(names.toSorted(), [...kept, ...rows].toSorted())
}

/** D3: after "restored", an instance has the whole backup, from one load. */
export function checkRestored(files: string[], rows: string[], kept: readonly string[]): void {
  if (!isRestored(files, rows, kept))
    throw new Violation('D3', `the command says "restored", and the data is [${files}]`)
}

/** D4: after a restore that has failed, an instance has exactly its former data. */
export function checkReverted(files: readonly string[], former: readonly string[]): void {
  if (!isDeepStrictEqual(files.toSorted(), former.toSorted()))
    throw new Violation('D4', `the restore has failed, and the data is [${files}], not [${former}]`)
}

/** D5: the command does not say that a dead host has the data. */
export function checkLeftOut(output: readonly string[], deadHost: string): void {
  const line = output.find((each) => each.startsWith('left out') && each.includes(` ${deadHost}.`))
  if (line !== undefined) throw new Violation('D5', `${deadHost} is dead, and yet: ${line}`)
}

/** D6: the error of a restore that has filled a disk names that disk. */
export function checkNamesDisk(output: readonly string[], host: string): void {
  const error = output.find((line) => line.startsWith('could not restore')) ?? ''
  if (!error.includes(`on ${host} ran full`))
    throw new Violation('D6', `the disk of ${host} is full, and the error is: ${error}`)
}
