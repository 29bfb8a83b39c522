/**
 * The storage of an instance in a section. Each frame is a piece of the stream that its agent sends
 * (containers/volumes/items.ts), so no file is ever on the backup's disk without encryption.
 */
import { CommandError } from '../../base/command-error.ts'
import { itemsOf } from '../../containers/volumes/items.ts'
import { type Instance, receivePieces, sendPieces } from '../storage/index.ts'
import type { Frames, Sink, Subject } from './part.ts'

/** Another server may be saving the same storage. */
const conflictMs = 300_000

export async function saveStorage(subject: Subject, sink: Sink, stops: boolean): Promise<void> {
  await receivePieces(
    { ...instanceOf(subject), conflictMs, unattended: true },
    stops ? 'save' : 'save_running',
    (piece) => sink.write(piece),
  )
}

export async function restoreStorage(subject: Subject, frames: Frames): Promise<void> {
  await sendPieces(instanceOf(subject), sizesIn(frames), frames())
}

function sizesIn(frames: Frames): Record<string, number> {
  for (const frame of frames())
    for (const item of itemsOf(frame)) if (item.type === 'begin') return item.volumes
  throw new CommandError('DAMAGED', 'its data in the file names no volumes')
}

function instanceOf({ client, service, index = 0, signal }: Subject): Instance {
  return { client, name: service, index, progress: async () => signal.throwIfAborted() }
}
