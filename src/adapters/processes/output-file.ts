/** Appends to the output file of a process, and rotates it as launcher.pl does (output-rotation.ts). */
import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname } from 'node:path'
import { attempt, succeeds } from '../../base/attempt.ts'
import {
  cutMode,
  formatRotation,
  noteBytesMax,
  notePathOf,
  parseRotation,
  previousPathOf,
  type Rotation,
  stampsPathOf,
} from '../../runtime/output-rotation.ts'

const { O_APPEND, O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants

export class OutputFile {
  #file: number
  readonly #path: string
  readonly #bytesMax: number

  /** @param bytesMax 0: no rotation */
  private constructor(file: number, path: string, bytesMax: number) {
    this.#file = file
    this.#path = path
    this.#bytesMax = bytesMax
  }

  /** The user of the process owns the directory, and must not make root write to another's file. */
  static open(path: string, user: number, bytesMax: number): OutputFile | undefined {
    const file = attempt(() => openSync(path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK))
    if (file === undefined) return undefined
    const found = fstatSync(file)
    if (found.isFile() && (user === 0 || found.uid === user)) {
      // Only launcher.pl writes stamps, and its last one would pass for the time of all later output.
      attempt(() => rmSync(stampsPathOf(path), { force: true }))
      return new OutputFile(file, path, bytesMax)
    }
    closeSync(file)
    return undefined
  }

  /** What cannot be written is dropped, or the process would wait for ever. */
  write(data: Buffer): void {
    const room = this.#bytesMax === 0 ? data.length : this.#bytesMax - fstatSync(this.#file).size
    const fits = data.length <= room
    const cut = fits ? data.length : data.subarray(0, Math.max(0, room)).lastIndexOf(10) + 1
    this.#append(data.subarray(0, cut))
    if (fits) return
    if (attempt(() => this.#rotate()) === undefined) {
      this.#markCut()
      attempt(() => ftruncateSync(this.#file))
    }
    this.#append(data.subarray(cut))
  }

  close(): void {
    closeSync(this.#file)
  }

  #append(data: Buffer): void {
    if (!succeeds(() => writeFileSync(this.#file, data))) this.#markCut()
  }

  #markCut(): void {
    attempt(() => fchmodSync(this.#file, (fstatSync(this.#file).mode & 0o777) | cutMode))
  }

  #rotate(): true {
    const full = fstatSync(this.#file)
    if (full.size === 0) return true
    // Held open, so that the process cannot put a link in its place meanwhile.
    const directory = openSync(dirname(this.#path), O_RDONLY | O_DIRECTORY)
    try {
      const path = `/proc/self/fd/${directory}/${basename(this.#path)}`
      const found = lstatSync(path)
      if (found.ino !== full.ino || found.dev !== full.dev) throw new Error('it was replaced')
      const start = readNote(path).end
      const end = start + full.size
      writeNote(path, { start, end, isPending: true })
      renameSync(path, previousPathOf(path))
      const next = openSync(path, 'ax', 0o644)
      closeSync(this.#file)
      this.#file = next
      attempt(() => fchownSync(next, full.uid, full.gid))
      writeNote(path, { start, end, isPending: false })
      return true
    } finally {
      closeSync(directory)
    }
  }
}

export function readNote(output: string): Rotation {
  const text = Buffer.alloc(noteBytesMax)
  const file = attempt(() => openSync(notePathOf(output), O_RDONLY | O_NOFOLLOW | O_NONBLOCK))
  const length = file === undefined ? 0 : (attempt(() => readSync(file, text)) ?? 0)
  if (file !== undefined) closeSync(file)
  return parseRotation(text.toString('latin1', 0, length))
}

/** A full disk must not prevent the rotation, which makes room. */
export function writeNote(output: string, rotation: Rotation): void {
  const path = notePathOf(output)
  attempt(() => {
    rmSync(`${path}.new`, { force: true })
    writeFileSync(`${path}.new`, formatRotation(rotation), { flag: 'wx', mode: 0o644 })
    renameSync(`${path}.new`, path)
  })
}
