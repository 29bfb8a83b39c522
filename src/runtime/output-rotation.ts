/**
 * Rotation of a process' output (`SpawnOptions.outputBytesMax`). The launcher renames a full `stdout`
 * to `stdout.1`, and notes in `.stdout.rotated` which bytes of the whole output that file holds. So
 * a reader can keep its place.
 *
 * The note is one line, `START END`. It is written twice: with the word `pending` before the
 * renaming, and without it before the new file gets any output. launcher.pl writes the same.
 *
 * With `SpawnOptions.stampsOutput`, launcher.pl also notes when the output came. `.stdout.times` has a
 * line for each stamp: an offset in the whole output, and the time in ms of what follows it. The lines
 * have one length, so that a reader can search them. The file is rotated with its output.
 */
import { posix } from 'node:path'

export interface Rotation {
  /** The offset in the whole output at which the previous file begins. */
  readonly start: number
  /** Where it ends, and the current one begins. */
  readonly end: number
  /** The full file may still have its old name. */
  readonly isPending: boolean
}

export const notRotated: Rotation = { start: 0, end: 0, isPending: false }

/**
 * The bit in the mode of an output file which says that a full disk has cost it, or its sandbox, some
 * data. It is the sticky bit, which means nothing for a file and takes no space. launcher.pl sets it too.
 */
export const cutMode = 0o1000

export function previousPathOf(output: string): string {
  return `${output}.1`
}

export function notePathOf(output: string): string {
  return posix.join(posix.dirname(output), `.${posix.basename(output)}.rotated`)
}

export interface Stamp {
  readonly offset: number
  readonly atMs: number
}

export const stampBytes = 30
/** Output that follows a stamp within this time gets none of its own. */
export const stampIntervalMs = 100

export function stampsPathOf(output: string): string {
  return posix.join(posix.dirname(output), `.${posix.basename(output)}.times`)
}

export function parseStamp(line: string): Stamp | undefined {
  const [, offset, atMs] = /^(\d{15}) (\d{13})$/.exec(line) ?? []
  return offset === undefined ? undefined : { offset: Number(offset), atMs: Number(atMs) }
}

export const noteBytesMax = 64

export function formatRotation({ start, end, isPending }: Rotation): string {
  return `${start} ${end}${isPending ? ' pending' : ''}\n`
}

/** The task can write anything there. */
export function parseRotation(text: string): Rotation {
  const [, first, last, pending] = /^(\d{1,15}) (\d{1,15})( pending)?\n$/.exec(text) ?? []
  const start = Number(first)
  const end = Number(last)
  return start <= end ? { start, end, isPending: pending !== undefined } : notRotated
}
