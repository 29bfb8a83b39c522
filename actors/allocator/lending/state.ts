/**
 * The allocator's state for lending. Lending keeps a framework that is slow to answer from holding
 * up the others. docs/internals/lending.md explains the design.
 */
import type { Bundle } from '../bundles/bundle.ts'
import type { Agent, Client } from '../model.ts'

export interface Lending {
  /** The slow clients. */
  readonly slow: Set<Client>
  /** The slow clients to which the operator has granted exclusive offers. */
  readonly granted: Set<Client>
  /** Number of pairs of a client and an agent with lent offers. */
  size: number
  /** The acquisitions that wait for another offer to end, oldest first. */
  readonly acquisitions: Set<Acquisition>
  /** The clients that recalled protected offers before the last periodic run, with those agents. */
  readonly recalled: Map<Client, ReadonlySet<Agent>>
  /** The value of `Cluster.launches` when lent offers were last compared with the quotas. */
  checkedLaunches: number
}

export interface Acquisition {
  readonly client: Client
  readonly agent: Agent
  readonly bundle: Bundle
  answer(isAcquired: boolean): void
}

export function newLending(): Lending {
  return {
    slow: new Set(),
    granted: new Set(),
    size: 0,
    acquisitions: new Set(),
    recalled: new Map(),
    checkedLaunches: 0,
  }
}

/** Adds thousandths to a sum, or subtracts them if `sign` is -1. No entry falls below 0. */
export function addMillis(sum: number[], millis: ArrayLike<number>, sign: 1 | -1): void {
  for (let i = 0; i < millis.length; i++) sum[i] = Math.max(0, (sum[i] ?? 0) + sign * millis[i]!)
}
