/**
 * Lets the writer's messages wait briefly if no answer depends on them, so that several become one. A replica cannot
 * tell this from a slow network, so safety does not depend on it.
 *
 * Example: ten appends come one by one within `lingerMs`. The faster of two followers gets ten WRITEs, and the other
 * gets one WRITE with ten entries. Then each gets one CHOSEN for all ten.
 */
import { Chosen, type Entry, WriteRequest } from '../../../protocol/log.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { replicaOf, timing } from '../replica/state.ts'
import type { Batch } from './coordinator.ts'
import { heard, type VoteReporter } from './vote-reports.ts'

/** Further writes do not wait, so that one message can carry all that do. */
const WAITING_BYTES_MAX = 1024 * 1024

/** The write of a batch to one replica. */
interface Write {
  readonly batch: Batch
  readonly bytes: number
  /** Sends it, and counts the vote. */
  readonly send: () => void
}

/** It is flushed before the writer's proposal or ensemble changes, so all that waits belongs to the current ones. */
export interface Outbox {
  /** By node, in the order of positions. */
  readonly writes: Map<string, Write[]>
  bytes: number
  /** The other replicas have not been told the latest chosen position. */
  owesChosen: boolean
}

type Sender = VoteReporter & { readonly outbox: Outbox }

export function newOutbox(): Outbox {
  return { writes: new Map(), bytes: 0, owesChosen: false }
}

/** Whether a flush is due within `lingerMs`, and has room for further entries of this size. */
export function hasRoom({ owesChosen, bytes }: Outbox, more: number): boolean {
  return owesChosen && bytes + more <= WAITING_BYTES_MAX
}

/** Keeps a write until the next flush. */
export function delay({ outbox }: Sender, node: string, write: Write): void {
  const waiting = outbox.writes.get(node)
  if (waiting === undefined) outbox.writes.set(node, [write])
  else waiting.push(write)
  outbox.bytes += write.bytes
}

/** Tells the replica on this node at once how far the log is chosen, and the others within `lingerMs`. */
export function announce(state: Sender, cx: Context): void {
  const { args, outbox } = state
  sendChosen(state, cx, args.node)
  if (outbox.owesChosen) return
  outbox.owesChosen = true
  if (args.lingerMs === 0) flush(state, cx)
  else cx.after('linger', args.lingerMs, () => flush(state, cx))
}

/** Sends all that waits. */
export function flush(state: Sender, cx: Context): void {
  const { args, coordinator, outbox } = state
  if (!outbox.owesChosen) return
  outbox.owesChosen = false
  outbox.bytes = 0
  if (args.lingerMs > 0) cx.cancel('linger')
  for (const node of coordinator.ensemble.replicas)
    if (node !== args.node) sendChosen(state, cx, node)
}

/** A replica learns only the entries that it has, so its writes go first. */
function sendChosen(state: Sender, cx: Context, node: string): void {
  const { proposal, first, chosen } = state.coordinator
  sendWrites(state, cx, node)
  // Covers everything since the election, which makes up for lost messages.
  cx.send(replicaOf(state.args, node), Chosen, { proposal, from: first, to: chosen })
}

/** A chosen batch needs no further vote, so all such batches share one message. */
function sendWrites(state: Sender, cx: Context, node: string): void {
  const waiting = state.outbox.writes.get(node)
  if (waiting === undefined) return
  state.outbox.writes.delete(node)
  const entries = waiting.flatMap(({ batch }) => (batch.chosen ? batch.entries : []))
  if (entries.length > 0) writeChosen(state, cx, node, entries)
  for (const { batch, send } of waiting) if (!batch.chosen) send()
}

/** It is not repeated, because a replica fetches the chosen entries that it has missed. */
function writeChosen(state: Sender, cx: Context, node: string, entries: Entry[]): void {
  const { proposal, ensemble } = state.coordinator
  const request = { proposal, version: ensemble.version, entries }
  const end = entries.at(-1)!.position
  const options = { timeoutMs: timing.requestMs }
  cx.ask(replicaOf(state.args, node), WriteRequest, request, options, (outcome) => {
    if (outcome.ok && outcome.value.type === 'ACCEPT')
      heard(state, cx, node, outcome.value, { end })
  })
}
