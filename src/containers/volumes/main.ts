/**
 * Reads or writes the volumes of an instance for the agent, one request at a time (job.ts). It is a
 * process of its own, because it blocks on the disk and computes checksums.
 */
import { removeTreeSync } from '../../adapters/storage/remove-tree.ts'
import { chownVolumes } from './chown.ts'
import { cloneVolumes } from './clone.ts'
import { type Item, itemsOf, nextPiece, type Owner } from './items.ts'
import type { Step, VolumesAnswer, VolumesRequest } from './job.ts'
import { VolumeReader } from './reader.ts'
import { VolumeWriter } from './writer.ts'

/** Its scheduler is gone if it hears nothing for this long. */
const IDLE_MS = 120_000

let reader: VolumeReader | undefined
let pass: Iterator<Item | undefined> | undefined
let writer: VolumeWriter | undefined
let staging: string | undefined
let idle = setTimeout(end, IDLE_MS)

function step({ pass: kind, data }: Step): VolumesAnswer {
  if (kind !== undefined) pass ??= reader?.pass(kind !== 'live', kind !== 'final')
  if (kind !== undefined && pass !== undefined) {
    const piece = nextPiece(pass)
    if (piece.last) pass = undefined
    return { ...piece, total: reader?.total ?? 0 }
  }
  if (writer === undefined || data === undefined) return {}
  for (const item of itemsOf(data)) writer.take(item)
  return { last: writer.isComplete, changed: writer.changed }
}

function answer(request: VolumesRequest): VolumesAnswer {
  try {
    if (request.type === 'step') return step(request)
    if (request.type === 'clone') {
      const obstacle = cloneVolumes(request)
      return obstacle === undefined ? {} : { obstacle }
    }
    if (request.type === 'write') {
      writer = new VolumeWriter(request)
      staging = request.staging
    } else if (request.type === 'read') reader = new VolumeReader(request.volumes, request.owners)
    else pass = chownVolumes(request.volumes, request.owners.user as Owner, request.owners.users)
    return {}
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    return { problem: code === 'ENOSPC' || code === 'EDQUOT' ? 'the disk is full' : message }
  }
}

function end(): void {
  // A complete copy may be about to replace its volumes.
  if (staging !== undefined && !writer?.isComplete) removeTreeSync(staging)
  process.exit(0)
}

process.on('disconnect', end)
process.on('message', (request: VolumesRequest) => {
  clearTimeout(idle)
  process.send?.(answer(request), undefined, {}, (error) => error && end())
  idle = setTimeout(end, IDLE_MS)
})
