/** The state of an ACCEPT, which its operations share. */
import {
  add,
  additionalCopies,
  availableToLaunch,
  filter,
  isShared,
  none,
  type Resources,
  subtract,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Outcome } from '../books/offers.ts'
import type { MasterState } from '../books/state.ts'

export interface Acceptance extends Outcome {
  readonly state: MasterState
  readonly cx: Context
  /**
   * Shared volumes that were offered or created by an operation. Any number of tasks may use each.
   */
  shared: Resources
  /** Number of operations on resources so far, including failed ones. */
  attempts: number
  /** Size of the launches so far, as the agent gets them, bytes. */
  launchBytes: number
}

/** The resources available to a task, including shared volumes. */
export function availableTo({ remaining, shared }: Acceptance): Resources {
  return shared.length === 0 ? remaining : availableToLaunch(remaining, shared)
}

/**
 * Marks resources as used by a task or an executor. Copies of shared volumes are allocated on
 * demand.
 */
export function use(acceptance: Acceptance, part: Resources): void {
  const { remaining, shared } = acceptance
  const copies = shared.length === 0 ? none : additionalCopies(remaining, part)
  acceptance.remaining = subtract(add(remaining, copies), part)
  acceptance.copies = add(acceptance.copies, copies)
  acceptance.used = add(acceptance.used, part)
}

export function newAcceptance(
  parts: Pick<Acceptance, 'state' | 'framework' | 'agent' | 'role' | 'cx' | 'offered'>,
): Acceptance {
  return {
    remaining: parts.offered,
    shared: filter(parts.offered, isShared),
    resized: none,
    used: none,
    copies: none,
    conversions: [],
    attempts: 0,
    launchBytes: 0,
    ...parts,
  }
}
