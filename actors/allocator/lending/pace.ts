/** Decides which clients are slow, and records what they do with their offers. */
import { EXCLUSIVE_MS } from '../../../protocol/allocator.ts'
import type { Request } from '../../../protocol/v1/framework.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { merge } from '../../../src/resources/index.ts'
import { bundleOf, EMPTY } from '../bundle.ts'
import { type Cluster, open } from '../cluster.ts'
import type { Client } from '../model.ts'
import { needOf } from '../need.ts'
import { setLent } from './lent.ts'
import { newProtection } from './protection.ts'
import { addMillis } from './state.ts'

/** A client's unused trials are forgotten when it has been prompt for this long. */
const FORGET_MS = 600_000
/** A framework at work may pause this long, as for garbage collection, without counting as slow. */
const STALL_MS = 3000

export function markSlow(cluster: Cluster, client: Client, nowMs: number): void {
  if (client.isSlow) return
  if (client.protection === undefined || nowMs - client.lateMs > FORGET_MS) {
    client.protection = newProtection(cluster, client, nowMs)
    client.protection.hasGang = client.gang !== undefined
  }
  client.isSlow = true
  client.stalledUntilMs = client.isTrusted && client.gang === undefined ? nowMs + STALL_MS : 0
  client.isTrusted = false
  client.lateMs = nowMs
  cluster.lending.slow.add(client)
}

export function markPrompt(cluster: Cluster, client: Client): void {
  if (!cluster.lending.slow.delete(client)) return
  client.isSlow = false
  client.stalledUntilMs = 0
  client.protection!.held = []
  open(cluster, client)
}

/** The client has answered offers, the oldest of which had this age. */
export function noteAnswer(cluster: Cluster, client: Client, ageMs: number, nowMs: number): void {
  client.answerMs = ageMs
  if (!client.isSlow) return
  if (ageMs >= EXCLUSIVE_MS) client.lateMs = nowMs
  // A framework that answers all its offers every few seconds is prompt for the youngest of them.
  if (nowMs - client.lateMs < EXCLUSIVE_MS && nowMs >= client.stalledUntilMs) return
  const keepsOffers = client.lent.size > 0 || client.protection!.held.some((amount) => amount > 0)
  if (!keepsOffers) markPrompt(cluster, client)
}

/** Resources have left the client's exclusive offers. With `acceptMs`, tasks use them. */
export function noteSettled(
  { names }: Cluster,
  { isSlow, protection }: Client,
  resources: readonly Resource[],
  acceptMs?: number,
): void {
  if (!isSlow || protection === undefined) return
  const { millis } = bundleOf(merge(resources), names)
  addMillis(protection.held, millis, -1)
  if (acceptMs === undefined) return
  const isFirstOfPeriod = protection.used.length === 0
  protection.acceptMs = Math.max(acceptMs, isFirstOfPeriod ? 0 : protection.acceptMs)
  protection.conflicted = []
  addMillis(protection.used, millis, 1)
}

/** Records the gang that the client waits for, if any. */
export function setGang({ names }: Cluster, client: Client, request: Request | undefined): void {
  client.gang = undefined
  if (request !== undefined) {
    const { amounts, atOnce } = needOf(request, names)
    client.gang = new Array<number>(names.size).fill(0)
    for (const { number, millis } of amounts) client.gang[number] = atOnce * millis
  }
  if (client.protection !== undefined) client.protection.hasGang = request !== undefined
}

/** Must be called when the client's record is deleted. */
export function forgetClient(cluster: Cluster, client: Client): void {
  for (const agent of client.lent.keys()) setLent(cluster, client, agent, EMPTY)
  cluster.lending.slow.delete(client)
}
