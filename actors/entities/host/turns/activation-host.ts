/**
 * What an activation needs of its host. The host imports the activations, so an activation knows
 * the host only through this interface.
 */
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import type { Pid } from '../../../../src/runtime/index.ts'
import type { Placement } from '../../client/placement.ts'
import type { JobOwner } from '../../jobs/owner.ts'
import type { Storage } from '../../store/storage.ts'
import type { Slots } from '../invocations/slots.ts'
import type { Mailbox } from '../mail/mailbox.ts'
import type { HostMetrics } from '../telemetry/metrics.ts'
import type { Telemetry } from '../telemetry/telemetry.ts'
import type { Trial } from '../updates/trial.ts'
import type { AnswerBudget } from './back-pressure.ts'
import type { Opener } from './opening.ts'
import type { TurnQueue } from './turn-queue.ts'
import type { WatchersHost } from './watchers.ts'

export interface ActivationHost extends Opener, WatchersHost {
  /** The mail that waits for each entity, by the name of the entity, such as `order/42`. */
  readonly mailboxes: Map<string, Mailbox>
  /** The actor of the replicated state. */
  readonly state: Pid
  /** Loads records, and commits changes. */
  readonly storage: Storage
  /** The queue in which activations wait for their turns. */
  readonly turns: TurnQueue
  /** Knows what this node may host while an update waits for the node's health check. */
  readonly trial: Trial
  /** Limits how many invocations, such as promises, run at once. */
  readonly slots: Slots
  /** Submits and releases the jobs of this node's entities, and learns of their ends. */
  readonly jobs: JobOwner
  readonly telemetry: Telemetry
  readonly metrics: HostMetrics
  /** Limits the answers that their callers have not received yet. */
  readonly answers: AnswerBudget
  /** Assigns each entity to a node. */
  readonly placement: Placement
  /**
   * Sizes in bytes, which the host limits to bound its memory:
   * - `active`: all activations;
   * - `requests`: the requests that are not answered yet;
   * - `mail`: the mail that activations have been given, and have not committed yet.
   */
  readonly bytes: { active: number; requests: number; mail: number }
  /**
   * A share is the set of entities that belong to one node. Setting this flag makes the host read
   * the records of its share again, to find entities that have work but no caller.
   */
  hasNewShare: boolean
  /** Whether the entity belongs to this node now. */
  owns(address: EntityAddress): boolean
  /**
   * A commit has stored mail for `to`. The host tells the node of `to`, which then looks for mail.
   */
  mailStored(to: EntityAddress): void
  /** An activation has committed all the mail that it was given, so the host may read more. */
  mailTaken(): void
  /**
   * A record keeps answers that may show an earlier snapshot of its entity. Those answers must
   * leave the record even if the entity stays idle, so the host plans a pass over the records.
   */
  sawOldAnswers(): void
  /** The activation of the entity `name` has ended, so the host must forget the activation. */
  dropped(name: string): void
}
