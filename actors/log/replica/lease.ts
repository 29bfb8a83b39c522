/**
 * A replica's lease: the time during which it reserves its promise for all positions to the holder. It exists
 * only in memory, so a restarted replica waits until any lease that it may have forgotten has expired. No I/O;
 * times are of the replica's monotonic clock.
 */
import { CLOCK_DRIFT, type GrantReply, type Lease } from '../../../protocol/log/index.ts'
import type { Replica } from './replica.ts'

export interface HeldLease {
  /** Undefined for a lease from before a restart, whose holder is forgotten. */
  readonly holder: string | undefined
  /** The proposal for which it was granted. For a forgotten lease, the highest that is possible. */
  readonly proposal: number
  readonly untilMs: number
  /** It was extended, so its holder was elected. */
  readonly extended?: boolean
}

export const noLease: HeldLease = { holder: undefined, proposal: 0, untilMs: 0 }

/** A lease that this replica may have granted before it started at `nowMs`, of at most `ms`. */
export function forgotten(nowMs: number, ms: number): HeldLease {
  return { holder: undefined, proposal: 0, untilMs: nowMs + ms * (1 + CLOCK_DRIFT) }
}

/**
 * A replica extends the lease of a writer whose election it has missed, so its own promise may be a former
 * writer's. But every quorum has a replica that took part in that election.
 * @param promises of a quorum
 */
export function forgottenUpTo(lease: HeldLease, promises: readonly number[]): HeldLease {
  return { ...lease, proposal: Math.max(...promises) }
}

/** How long `holder` must still wait for another's lease, ms. */
export function remainingFor(lease: HeldLease, holder: string | undefined, nowMs: number): number {
  if (lease.holder !== undefined && lease.holder === holder) return 0
  return Math.max(0, lease.untilMs - nowMs)
}

/** The current holder, or the last leader if the lease has expired. */
export function holderOf({ holder, untilMs, extended }: HeldLease, nowMs: number) {
  if (holder === undefined) return {}
  if (untilMs > nowMs) return { holder }
  return extended ? { former: { holder, ended_ms: nowMs - untilMs } } : {}
}

/** The answer to candidates that must wait, with the holder if it is known. */
export function leased(lease: HeldLease, remaining_ms: number) {
  const { holder } = lease
  return { type: 'LEASED', remaining_ms, ...(holder !== undefined && { holder }) } as const
}

/**
 * The answer to a GRANT. After ACCEPT the lease belongs to the sender. A node that has this
 * replica's promise for all positions got it while no other lease was valid. Only a later writer,
 * elected without this replica, can have got one since.
 */
export function grantReply(
  replica: Replica,
  lease: HeldLease,
  request: { readonly proposal: number; readonly lease: Lease },
  nowMs: number,
): GrantReply {
  const { status, promised, generations } = replica
  if (status !== 'VOTING') return { type: 'IGNORED' }
  if (request.proposal < promised) return { type: 'REJECT', promised }
  const remaining = remainingFor(lease, request.lease.holder, nowMs)
  const isOwner = request.proposal === promised && request.proposal >= lease.proposal
  if (!isOwner && remaining > 0) return leased(lease, remaining)
  return { type: 'ACCEPT', generations }
}
