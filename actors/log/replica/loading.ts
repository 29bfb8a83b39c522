/**
 * Starts a replica: opens its store and reads it completely. Its status then determines how to
 * continue. A damaged store is moved aside, and the other replicas fill a new one.
 */

import type { Ensemble } from '../../../protocol/log/index.ts'
import { ChecksummedStore, isCorrupt } from '../../../src/adapters/storage/checksummed-store.ts'
import { type Context, DiskError, type Storage } from '../../../src/runtime/index.ts'
import { compareMembers } from '../members/comparing.ts'
import { isAlone } from '../members/members.ts'
import { endDamaged } from './journal.ts'
import { waitForForgotten } from './lease-handlers.ts'
import { PositionChecksums } from './position-checksums.ts'
import {
  corruptMarker,
  identityOf,
  type Loaded,
  load as loadStore,
  reclaimBefore,
} from './records.ts'
import { type LogArgs, membersOf, type ReplicaState, timing } from './state.ts'

const REOPEN_ATTEMPTS_MAX = 100

class ForeignReplica extends Error {}

/** Raises the replica's status as an event when it is known. */
export function load(state: ReplicaState, cx: Context, attempt = 1): void {
  const { path, node, configured } = state.args
  const { storage } = cx.ports
  const read = async (signal: AbortSignal): Promise<Opened> => {
    // Damage elsewhere in the store must not bring the configured members back.
    let stored: Ensemble | undefined
    const open = () =>
      openStore(storage, state.args, signal, (ensemble) => {
        stored = ensemble
      })
    try {
      return { ...(await open()), damage: undefined }
    } catch (error) {
      if (!isCorrupt(error)) throw error
      const reason = error.message
      if (isAlone(stored ?? configured, node)) return { damage: { reason, aside: undefined } }
      const aside = await storage.replace(path, begin(state.args, stored))
      return { ...(await open()), damage: { reason, aside } }
    }
  }
  cx.job(read, (outcome) => {
    if (!outcome.ok) {
      if (outcome.error instanceof ForeignReplica) {
        // Another start would find the same.
        const detail = outcome.error.message
        cx.log('fatal', detail)
        return cx.stop(undefined, { kind: 'shutdown', detail, lasting: true })
      }
      if (outcome.error instanceof DiskError && !isHeld(outcome.error))
        return waitForDisk(state, outcome.error, cx)
      // The previous incarnation of this actor may still be closing it.
      if (!isHeld(outcome.error) || attempt >= REOPEN_ATTEMPTS_MAX) {
        const { message } = outcome.error
        throw new Error(`cannot read the log: ${message}`, { cause: outcome.error })
      }
      cx.after('open again', timing.reopenMs, () => load(state, cx, attempt + 1))
      return
    }
    const { damage, store, loaded } = outcome.value
    if (store === undefined) return endDamaged(state, cx, damage.reason)
    if (damage !== undefined)
      cx.log('error', 'moved the corrupt log aside; the other replicas will refill it', {
        path,
        ...damage,
      })
    if (state.diskError !== undefined) cx.log('info', 'the log can use its disk again', { path })
    state.diskError = undefined
    state.store = store
    state.replica = loaded.replica
    state.first = loaded.first
    const { replica } = state
    if (replica.status === 'VOTING' && !isAlone(membersOf(state), node))
      replica.status = 'RETURNING'
    if (replica.status !== 'EMPTY') waitForForgotten(state, cx)
    cx.log('info', 'log replica loaded', { status: replica.status, end: replica.end })
    cx.raise({ type: replica.status })
    compareMembers(state, cx)
  })
}

/**
 * A store refuses everything after a failed write, so the replica has restarted. The store opens only
 * when it can write again. Until then the replica stays alive, in order to say what is wrong.
 */
function waitForDisk(state: ReplicaState, error: DiskError, cx: Context): void {
  if (error.code !== state.diskError?.code) {
    const problem = error.code === 'NO_SPACE' ? 'the disk is full' : 'the disk fails'
    const fields = { path: state.args.path, reason: error.message }
    cx.log('error', `${problem}: this replica of the log has no vote until it can write`, fields)
  }
  state.diskError = error
  cx.raise({ type: 'DISK_FAILED' })
  cx.after('open again', timing.diskRetryMs, () => load(state, cx))
}

interface Damage {
  readonly reason: string
  /** New location of the damaged store. */
  readonly aside: string | undefined
}

interface Readable {
  readonly store: ChecksummedStore
  readonly loaded: Loaded
}

type Opened =
  | (Readable & { readonly damage: Damage | undefined })
  | { readonly damage: Damage; readonly store?: undefined; readonly loaded?: undefined }

/**
 * @throws DiskError CORRUPT if the data differs from what was written. The store is then closed.
 */
async function openStore(
  storage: Storage,
  args: LogArgs,
  signal: AbortSignal,
  found: (ensemble: Ensemble | undefined) => void,
): Promise<Readable> {
  const { path, node, configured } = args
  const opened = await storage.open(path, { isLog: true })
  const store = new ChecksummedStore(opened, path, new PositionChecksums())
  try {
    const { node: owner, ensemble } = (await identityOf(store)) ?? {}
    found(ensemble)
    // The votes of another replica must neither be used nor deleted.
    if (owner !== undefined && owner !== node)
      throw new ForeignReplica(
        `${path} holds the replica of ${owner}, and this node is called ${node}: use another directory, or "meseta start" with --name ${owner}`,
      )
    const loaded = await loadStore(store, node)
    if (!loaded.ok) throw new DiskError('CORRUPT', path, loaded.error)
    const { replica } = loaded.value
    // The mark is from an earlier start. A store that was replaced since then contains only the mark.
    const isOld =
      isAlone(ensemble ?? configured, node) || (await store.keys('', '\u{10ffff}', 2)).length > 1
    if (replica.status === 'CORRUPT' && isOld)
      throw new DiskError('CORRUPT', path, 'it was already marked as corrupt')
    // Closed when this actor ends for any reason.
    const close = () => void store.close().catch(() => undefined)
    if (signal.aborted) close()
    else signal.addEventListener('abort', close)
    // An earlier process may have ended before it freed this space.
    reclaimBefore(store, loaded.value.first)
    return { store, loaded: loaded.value }
  } catch (error) {
    await store.close()
    throw error
  }
}

/** The initial state of a replica that has lost its votes. */
function begin(
  { path, node }: LogArgs,
  ensemble: Ensemble | undefined,
): Parameters<Storage['replace']>[1] {
  return (store) => new ChecksummedStore(store, path).commit([corruptMarker(node, ensemble)])
}

function isHeld(error: Error): boolean {
  return error instanceof DiskError && error.code === 'EXISTS'
}
