/** Saves, restores and moves the storage of an instance, with the scheduler (protocol/work/transfers.ts). */

import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import {
  ContinueTransfer,
  StartTransfer,
  transferLeaseMs,
  type WorkTransfer,
} from '../../../protocol/work/index.ts'
import { inRole } from '../../../protocol/work/names.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { defined } from '../../base/defined.ts'
import { realTime, retry } from '../../base/time.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { type Item, itemsOf, nextPiece } from '../../containers/volumes/items.ts'
import { callScheduler, roleOf } from '../../submit/client.ts'
import { ArchiveReader, type Progress, type Source } from './reading.ts'
import { ArchiveWriter } from './writing.ts'

export { pack } from './packing.ts'
export { type ProjectPart, readProject, writeProject } from './project.ts'
export { checkArchive, describeArchive, type Progress, type Source } from './reading.ts'

/** A slow line needs this for a piece. */
const REQUEST_MS = 10_000
/** A scheduler takes over within this time. */
const SILENCE_MS = 3 * transferLeaseMs
/** By then, the scheduler has noticed if the last command was killed. */
const CONFLICT_MS = 5000

export interface Instance {
  readonly client: ClusterClient
  readonly name: string
  readonly index: number
  /** The name refers to named storage. */
  readonly isNamed?: boolean
  /** The id of the agent that is to get the data. */
  readonly to?: string | undefined
  readonly progress: Progress
  /** How long to wait for another transfer of the same data. */
  readonly conflictMs?: number
  /** Nobody would notice a service that stays down after a save, so such a save is refused. */
  readonly unattended?: boolean
  /** The volumes that a save reads. Default: all. */
  readonly only?: string[] | undefined
  /** The id of the restore that a stream belongs to. */
  readonly restore?: string | undefined
}

export function titleOf(instance: Pick<Instance, 'name' | 'index' | 'isNamed'>): string {
  const { name, index, isNamed } = instance
  return isNamed ? `the storage ${name.replace(/^\*\//, '')}` : `instance ${index} of ${name}`
}

type Start = Pick<
  Payload<typeof StartTransfer>['start_transfer'],
  'kind' | 'volumes' | 'volume' | 'chown'
>
type Next = Omit<Payload<typeof ContinueTransfer>['continue_transfer'], 'name' | 'id'>
type Answer = Reply<typeof ContinueTransfer>['continue_transfer']

export async function save(instance: Instance, path: string) {
  const writer = new ArchiveWriter(path)
  try {
    const transfer = await receivePieces(instance, 'save', (_, items) => {
      for (const item of items) writer.take(item)
    })
    const { name: service, index, progress } = instance
    return { transfer, bytes: await writer.finish({ service, index }, progress) }
  } finally {
    writer.discard()
  }
}

/** Resolves when `take` has got the whole stream of the volumes. */
export function receivePieces(
  instance: Instance,
  kind: 'save' | 'save_running',
  take: (piece: Uint8Array, items: readonly Item[]) => void,
): Promise<WorkTransfer> {
  return withTransfer(instance, { kind }, async (next) => {
    let piece = 0
    for (let isComplete = false; !isComplete;) {
      const { data, transfer } = await next({ piece })
      if (data !== undefined) {
        const items = itemsOf(data)
        take(data, items)
        isComplete = items.some((item) => item.type === 'pass' && item.final)
        piece++
      }
      await instance.progress(doingOf(transfer), transfer.bytes, transfer.total)
    }
    // This confirms the last piece.
    await next({ piece })
  })
}

/** @param folders the volume that gets each one of the file */
export async function restore(
  instance: Instance,
  source: Source,
  folders: ReadonlyMap<string, string>,
): Promise<WorkTransfer> {
  const reader = new ArchiveReader(source)
  function* pieces(): Generator<Uint8Array> {
    const items = reader.items(folders)
    for (let isOver = false; !isOver;) {
      const { data, last } = nextPiece(items)
      yield data
      isOver = last
    }
  }
  try {
    return await sendPieces(instance, reader.sizesOf(folders), pieces(), reader)
  } finally {
    reader.close()
  }
}

/**
 * Replaces the contents of the volumes with a stream.
 * @param source tells the progress
 */
export function sendPieces(
  instance: Instance,
  volumes: Record<string, number>,
  pieces: Iterable<Uint8Array>,
  source: Pick<ArchiveReader, 'position' | 'size'> = { position: 0, size: 0 },
): Promise<WorkTransfer> {
  return withTransfer(instance, { kind: 'restore', volumes }, async (next) => {
    // The data is sent only once it can be taken.
    while ((await next({})).transfer.phase === 'preparing')
      await instance.progress('preparing', 0, 0)
    let piece = 0
    for (const data of pieces) {
      do await instance.progress('copying', source.position, source.size)
      while (!(await next({ piece, data })).exchanged)
      piece++
    }
  })
}

/** Calls `work` when the files have their new owner, and before any task starts on them. */
export function whileChowned(
  instance: Instance,
  chown: NonNullable<Start['chown']>,
  work: () => Promise<void>,
): Promise<WorkTransfer> {
  // A cancellation would leave the files with two owners, so Ctrl-C waits for the end.
  const progress: Progress = (doing) => instance.progress(doing, 0, 0).catch(() => {})
  return withTransfer({ ...instance, progress }, { kind: 'chown', chown }, async (next) => {
    while ((await next({})).transfer.phase !== 'switching')
      await progress('stopping the tasks, and changing the owner', 0, 0)
    await work()
    await next({ piece: 0, data: new Uint8Array(1) })
  })
}

export function move(instance: Instance): Promise<WorkTransfer> {
  return withTransfer(instance, { kind: 'move' }, async () => {})
}

/** @param volume the id of one of the volumes that the instance gets */
export function adopt(instance: Instance, volume: string): Promise<WorkTransfer> {
  return withTransfer(instance, { kind: 'adopt', volume }, async () => {})
}

/** Resolves when the transfer has ended. If anything fails here, it is cancelled. */
async function withTransfer(
  instance: Instance,
  start: Start,
  exchange: (next: (call: Next) => Promise<Answer>) => Promise<void>,
): Promise<WorkTransfer> {
  let transfer = await begin(instance, start)
  const ask = async (call: Next) => {
    const answer = await continueTransfer(instance, transfer.id, call)
    transfer = answer.transfer
    return answer
  }
  const check = () => {
    if (transfer.failure === undefined) return
    const { code, message } = transfer.failure
    const verb = verbs[start.kind] ?? start.kind
    const problem = `could not ${verb} ${titleOf(instance)}: ${message}`
    const again = code === 'INTERRUPTED' ? ' Repeat the command.' : ''
    throw new CommandError(
      code,
      problem,
      `The ${instance.isNamed ? 'storage' : 'instance'} keeps the data that it had.${again}`,
    )
  }
  const next = async (call: Next) => {
    const answer = await ask(call)
    check()
    return answer
  }
  try {
    await exchange(next)
    while (transfer.phase !== 'ended') {
      await instance.progress(doingOf(transfer), transfer.bytes, transfer.total)
      await ask({})
    }
  } catch (error) {
    if (['NO_SCHEDULER', 'INTERRUPTED'].includes(codeOf(error))) throw error
    // The next command should find the instance running, and the reservation free.
    while (transfer.phase !== 'ended') await ask({ cancel: true })
    // It may have been too late to cancel.
    if (transfer.failure !== undefined || start.kind.startsWith('save')) throw error
  }
  check()
  return transfer
}

async function begin(
  {
    client,
    name,
    index,
    isNamed,
    to,
    progress,
    unattended,
    only,
    restore,
    conflictMs = CONFLICT_MS,
  }: Instance,
  start: Start,
): Promise<WorkTransfer> {
  const named_storage = isNamed || undefined
  const start_transfer = {
    ...start,
    ...defined({ name, index, named_storage, to, unattended, only, restore }),
  }
  let attempts = 0
  const mayPass = (error: unknown) => codeOf(error) === 'CONFLICT'
  const answer = await retry(realTime, { everyMs: 500, forMs: conflictMs, mayPass }, async () => {
    if (++attempts > 1) await progress('waiting', 0, 0)
    return callScheduler(client, StartTransfer, { start_transfer })
  })
  return answer.start_transfer.transfer
}

async function continueTransfer(
  { client, name, isNamed }: Instance,
  id: string,
  next: Next,
): Promise<Answer> {
  const call = inRole(
    { type: ContinueTransfer.name, continue_transfer: { name, id, ...next } },
    roleOf(client),
  )
  const unknown = `"meseta ${isNamed ? 'storage ls' : `service storage ${name}`}" shows where the data is.`
  const mayPass = (error: unknown) =>
    ['TIMEOUT', 'NO_RESPONDERS', 'NO_LEADER'].includes(codeOf(error))
  try {
    const answer = await retry(realTime, { everyMs: 200, forMs: SILENCE_MS, mayPass }, () =>
      client.request(client.subjects.workCall, call, REQUEST_MS),
    )
    return (answer as Reply<typeof ContinueTransfer>).continue_transfer
  } catch (error) {
    if (mayPass(error))
      throw new CommandError('NO_SCHEDULER', 'no scheduler answers', `When one does, ${unknown}`)
    if (codeOf(error) !== 'NOT_FOUND') throw error
    throw new CommandError(
      'INTERRUPTED',
      'another scheduler has taken over',
      `${unknown} Repeat the command.`,
    )
  }
}

const verbs: Partial<Record<Start['kind'], string>> = {
  adopt: 'adopt the volume for',
  save_running: 'save',
  chown: 'hand over',
}

const doings: Partial<Record<WorkTransfer['phase'], string>> = {
  stopping: 'stopping the instance',
  finishing: 'copying the last changes',
  switching: 'switching to the new data',
  cleaning: 'cleaning up',
  ended: 'cleaning up',
}

function doingOf({ phase }: WorkTransfer): string {
  return doings[phase] ?? phase
}
