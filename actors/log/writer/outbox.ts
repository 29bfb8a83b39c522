/**
 * Lets the writer's messages wait briefly if no answer depends on them, so that several become one. A replica cannot
 * tell this from a slow network, so safety does not depend on it.
 *
 * The first append after a pause goes to all replicas, and is announced at once. From then on the writer *lingers*:
 * it sends what waits once in `lingerMs`, until nothing does. The replicas know that, and ask for it if they have a
 * reader (replica/reading.ts).
 *
 * Example: ten further appends come one by one within `lingerMs`. The faster of two followers gets ten WRITEs, and the
 * other gets one LEARNED with ten entries. Then each gets one CHOSEN for all ten.
 */
import { Chosen, type Entry, Learned } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { type LogArgs, replicaOf } from '../replica/state.ts'
import { batchBytesMax, bytesOf } from './batch-size.ts'
import type { Batch, Coordinator } from './coordinator.ts'

/** A replica that votes is told of this many chosen entries at once, because a successor fills each of them singly. */
const UNANNOUNCED_MAX = 16

/** The write of a batch to one replica. */
interface Write {
  readonly batch: Batch
  /** Sends it, and counts the vote. */
  readonly send: () => void
}

/** What another replica has not got yet. */
interface Follower {
  /** Of batches that are not confirmed yet, in the order of positions. */
  writes: Write[]
  /** Of confirmed batches, which need no further vote. */
  entries: Entry[]
  entryBytes: number
  /** The last position that it was told of. */
  announced: number
}

/** It is closed before the writer's proposal or ensemble changes, so all that waits belongs to the current ones. */
export interface Outbox {
  /** By node. Empty unless the writer lingers. */
  readonly followers: Map<string, Follower>
  /** COMPAT(0.9.0): its replicas do not ask for what waits, so only these nodes may be kept waiting. */
  readonly asking: Set<string>
}

interface Sender {
  readonly args: LogArgs
  readonly coordinator: Coordinator
  readonly outbox: Outbox
}

export function newOutbox(): Outbox {
  return { followers: new Map(), asking: new Set() }
}

export function lingers({ followers }: Outbox): boolean {
  return followers.size > 0
}

/** COMPAT(0.9.0): notes what a replica's vote says of it. A node may also go back to that release. */
export function noteAsking(state: Sender, cx: Context, node: string, asks: boolean): void {
  const { asking } = state.outbox
  if (asks) asking.add(node)
  else if (asking.delete(node)) close(state, cx)
}

/** Sends a write that the batch waits for. */
export function sendNow(state: Sender, cx: Context, node: string, write: Write): void {
  const follower = state.outbox.followers.get(node)
  if (follower !== undefined) {
    const unannounced = state.coordinator.chosen - follower.announced
    const isBehind = follower.writes.length + follower.entries.length > 0
    if (isBehind || unannounced >= UNANNOUNCED_MAX) flushTo(state, cx, node)
  }
  write.send()
}

/** Sends a write that the batch can do without: at once, unless the writer lingers. */
export function sendSoon({ outbox }: Sender, node: string, write: Write): void {
  const follower = outbox.followers.get(node)
  if (follower === undefined) write.send()
  else follower.writes.push(write)
}

/** Tells the replica on this node at once how far the log is chosen, and the others within `lingerMs`. */
export function announce(state: Sender, cx: Context): void {
  const { args, coordinator, outbox } = state
  const wasLingering = lingers(outbox)
  sendChosen(state, cx, args.node)
  for (const node of coordinator.ensemble.replicas) {
    if (node === args.node) continue
    const follower = outbox.followers.get(node)
    if (follower !== undefined) collect(state, cx, node, follower)
    else {
      if (args.lingerMs > 0 && outbox.asking.has(node)) outbox.followers.set(node, newFollower())
      sendChosen(state, cx, node)
    }
  }
  if (!wasLingering && lingers(outbox)) linger(state, cx)
}

/** Sends all that waits. */
export function flush(state: Sender, cx: Context): void {
  for (const node of state.outbox.followers.keys()) flushTo(state, cx, node)
}

/** Sends all that waits for one replica. */
export function flushTo(state: Sender, cx: Context, node: string): void {
  const follower = state.outbox.followers.get(node)
  if (follower === undefined) return
  sendWaiting(state, cx, node, follower)
  sendChosen(state, cx, node)
}

/** Sends all that waits, and tells the replicas that the writer no longer lingers. */
export function close(state: Sender, cx: Context): void {
  const { followers } = state.outbox
  cx.cancel('linger')
  for (const [node, follower] of followers) {
    followers.delete(node)
    sendWaiting(state, cx, node, follower)
    sendChosen(state, cx, node)
  }
}

function newFollower(): Follower {
  return { writes: [], entries: [], entryBytes: 0, announced: 0 }
}

function linger(state: Sender, cx: Context): void {
  const { args, coordinator } = state
  const before = coordinator.chosen
  cx.after('linger', args.lingerMs, () => {
    if (coordinator.chosen === before) return close(state, cx)
    flush(state, cx)
    linger(state, cx)
  })
}

/** Turns the writes of confirmed batches into entries. No more of them wait than one message can carry. */
function collect(state: Sender, cx: Context, node: string, follower: Follower): void {
  const { writes } = follower
  while (writes[0] !== undefined && writes[0].batch.last <= state.coordinator.chosen) {
    const { entries } = writes.shift()!.batch
    const bytes = entries.reduce((sum, { body }) => sum + bytesOf(body), 0)
    if (follower.entryBytes + bytes > batchBytesMax(cx)) sendEntries(state, cx, node, follower)
    follower.entries.push(...entries)
    follower.entryBytes += bytes
  }
}

function sendWaiting(state: Sender, cx: Context, node: string, follower: Follower): void {
  sendEntries(state, cx, node, follower)
  for (const { send } of follower.writes.splice(0)) send()
}

/** It is not repeated, because a replica fetches the chosen entries that it has missed. */
function sendEntries({ args }: Sender, cx: Context, node: string, follower: Follower): void {
  const { entries } = follower
  if (entries.length === 0) return
  follower.entries = []
  follower.entryBytes = 0
  cx.send(replicaOf(args, node), Learned, { entries })
}

/** Covers everything since the election, which makes up for lost messages. */
function sendChosen({ args, coordinator, outbox }: Sender, cx: Context, node: string): void {
  const { proposal, first, chosen } = coordinator
  const follower = outbox.followers.get(node)
  if (follower !== undefined) follower.announced = chosen
  const lingering = follower && { linger_ms: args.lingerMs }
  cx.send(replicaOf(args, node), Chosen, { proposal, from: first, to: chosen, ...lingering })
}
