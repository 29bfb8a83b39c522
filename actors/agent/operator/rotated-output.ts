/**
 * Reads `stdout` or `stderr` as if it were never rotated: offsets count from the first byte that
 * the task wrote. A part begins later than requested if the bytes before it are gone.
 */
import { posix } from 'node:path'
import { concat } from '../../../protocol/encoding/splice.ts'
import type { Failure } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import {
  noteBytesMax,
  notePathOf,
  notRotated,
  parseRotation,
  previousPathOf,
  type Rotation,
} from '../../../src/runtime/output-rotation.ts'
import {
  type FilePart,
  type Locate,
  type PartRequest,
  readFile,
  type StartOffset,
} from './files.ts'

export interface OutputPart extends FilePart {
  /** The offset of the first byte that is still kept. Absent if the file was never rotated. */
  readonly first?: number
}

interface Reading {
  readonly bytesMax: number
  readonly begins?: StartOffset | undefined
}

/** A task may rotate its output faster than the agent reads it. */
const attemptsMax = 5

export function isOutput(path: string): boolean {
  return ['stdout', 'stderr'].includes(posix.basename(path))
}

export async function readOutput(
  disk: Disk,
  locate: Locate,
  request: PartRequest,
  reading: Reading,
): Promise<Result<OutputPart, Failure>> {
  if (!isOutput(request.path)) return readFile(disk, locate, request, reading)
  let rotation = notRotated
  for (let attempt = 1; ; attempt++) {
    const part = await readAt(rotation, disk, locate, request, reading)
    const now = await rotationOf(disk, locate, request.path)
    if (now.end === rotation.end && now.isPending === rotation.isPending) return part
    if (attempt === attemptsMax) {
      const offset = Math.max(request.offset, now.start)
      const size = Math.max(offset, now.end)
      return ok({ size, offset, data: new Uint8Array(0), first: now.start })
    }
    rotation = now
  }
}

export async function rotationOf(disk: Disk, locate: Locate, output: string): Promise<Rotation> {
  const request = { path: notePathOf(output), offset: 0, length: noteBytesMax }
  const note = await readFile(disk, locate, request)
  return note.ok ? parseRotation(new TextDecoder().decode(note.value.data)) : notRotated
}

/** The result is valid only if the rotation is still the same afterwards. */
async function readAt(
  { start, end, isPending }: Rotation,
  disk: Disk,
  locate: Locate,
  { path, offset: asked, length = Number.POSITIVE_INFINITY }: PartRequest,
  { bytesMax, begins }: Reading,
): Promise<Result<OutputPart, Failure>> {
  if (end === 0)
    return readFile(disk, locate, { path, offset: asked, length }, { bytesMax, begins })
  let offset = asked
  /** Reads from a file that begins at `base`. */
  const read = async (file: string, base: number, most: number, since?: StartOffset) => {
    const begins: StartOffset = (realPath, stat) => {
      offset = since?.(realPath, { ...stat, size: base + stat.size }) ?? offset
      return Math.max(0, offset - base)
    }
    const request = { path: file, offset: 0, length: most }
    const part = await readFile(disk, locate, request, { bytesMax, begins })
    const { size = 0, data = new Uint8Array(0) } = part.ok ? part.value : {}
    return { size: base + size, offset: Math.max(offset, base), data, first: start }
  }
  if (isPending) {
    const full = await read(path, start, length, begins)
    if (full.size === end) return ok(full)
  }
  const current = await read(path, end, length, begins)
  if (offset >= end) return ok(current)
  const previous = await read(previousPathOf(path), start, length)
  // Somebody has removed it.
  if (previous.size !== end) return ok({ ...current, first: end })
  const room = Math.min(length, bytesMax) - previous.data.length
  const data = concat([previous.data, current.data.subarray(0, room)])
  return ok({ ...previous, size: current.size, data })
}
