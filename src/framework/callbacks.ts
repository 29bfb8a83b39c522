/** The interface between a scheduler and the author of a framework. */
import type { DroppedCall } from '../../protocol/scheduler/dropped-calls.ts'
import type { MasterInfo } from '../../protocol/v1/agent.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import type { InverseOffer, Offer } from '../../protocol/v1/offer.ts'
import type { OperationStatus } from '../../protocol/v1/status.ts'
import type { CallError, Driver } from './driver.ts'
import type { Need, Unsatisfiable } from './needs.ts'
import type { Preemption } from './preemptions.ts'
import type { TaskUpdate } from './reported-tasks.ts'

export type { TaskUpdate }

/** The callbacks of a framework. An exception in one ends the framework with that error. */
export interface SchedulerCallbacks {
  /** Subscribed, for the first time or again. Earlier offers are void. */
  subscribed?(
    info: {
      frameworkId: string
      masterInfo?: MasterInfo | undefined
      /** Whether the master ends tasks for roles that wait. */
      preempts?: boolean
      /** COMPAT(0.9.0): its manual tells frameworks to check this before they set `neverPreempts`. */
      preemptionOptional?: boolean
      /** The master's `--nomination-timeout-ms`, unless that is the default. */
      nominationTimeoutMs?: number
    },
    driver: Driver,
  ): void
  /** Accept or decline every offer; otherwise it is held until it is rescinded. */
  offers?(offers: readonly Offer[], driver: Driver): void
  /**
   * No agent can ever satisfy these needs of `driver.want`. They stay valid, because a suitable
   * agent may join.
   */
  unsatisfiable?(all: readonly Unsatisfiable[], driver: Driver): void
  rescinded?(offerId: string, driver: Driver): void
  /**
   * Maintenance of agents is planned, and the framework is asked to give them back. It may accept
   * or decline, which the operator sees. Without this callback it does not answer.
   */
  inverseOffers?(offers: readonly InverseOffer[], driver: Driver): void
  /**
   * The master is going to kill tasks for a role that waits. The framework may end them first, or
   * others of the same size on that agent. Without this callback, `inverseOffers` gets the notice.
   */
  preemption?(preemption: Preemption, driver: Driver): void
  inverseOfferRescinded?(offerId: string, driver: Driver): void
  /**
   * A task's status. It is acknowledged when this returns, or when the returned promise resolves.
   * If that rejects, the status is repeated. A task ends once, unless it was lost: its real end may
   * then follow, with `was_lost`. A new instance may get a status that the old one had not acknowledged.
   */
  update?(status: TaskUpdate, driver: Driver): void | Promise<void>
  /**
   * The status of an operation with an id. It is acknowledged like a task's status, and may be
   * repeated. OPERATION_UNKNOWN: the operation never arrived, or its end was already acknowledged.
   */
  operation?(status: OperationStatus, driver: Driver): void | Promise<void>
  message?(from: { agentId: string; executorId: string; data: Uint8Array }, driver: Driver): void
  /** An executor ended, or an agent was lost (without `executorId`). */
  failure?(what: { agentId?: string; executorId?: string; status?: number }, driver: Driver): void
  /**
   * The master has dropped a call, or has ignored a part of one, such as a misspelt field. The
   * framework goes on. Without this callback, the SDK logs a warning.
   */
  callDropped?(dropped: DroppedCall, driver: Driver): void
  /** The master is unreachable, and the framework tries to subscribe again. */
  disconnected?(reason: string, driver: Driver): void
  /** The framework has ended: it was removed, replaced by another instance, or refused. */
  error?(error: CallError, driver: Driver): void
}

export interface SchedulerOptions {
  /**
   * Set `id` to take over an existing framework. Defaults: `checkpoint` true, `failover_timeout` 60
   * (600 in a service),
   * `user` from `MESETA_FRAMEWORK_USER` or `nobody`, and the capability `GPU_RESOURCES`.
   */
  readonly framework: Omit<FrameworkInfo, 'user'> & { readonly user?: string }
  /**
   * How long after TASK_UNREACHABLE a task without a persistent volume ends as TASK_LOST, ms. If it
   * returns, the SDK kills it. Default 30,000; `Infinity`: never.
   */
  readonly lostAfterMs?: number
  /**
   * Starts a new framework if the one with `framework.id` was removed, instead of failing. A
   * framework's login allows no other id.
   */
  readonly reuseId?: boolean
  readonly suppressedRoles?: readonly string[]
  /**
   * Needs of the first tasks, so that the first offers have the right size. Use `driver.want`
   * later. `[]` does not stop offers; `suppressedRoles` does.
   */
  readonly needs?: readonly Need[]
  readonly callbacks: SchedulerCallbacks
  /** Subscribes only once `driver.subscribe` is called. */
  readonly deferred?: boolean
  /**
   * Unfinished tasks of an earlier instance. They are reconciled until the master has reported
   * their state, even if it never knew them.
   */
  readonly tasks?: ReadonlyArray<{ readonly taskId: string; readonly agentId: string }>
  /**
   * First pause before a new attempt to subscribe, ms. It doubles up to `retryMsMax`. Default 100,
   * 5000.
   */
  readonly retryMs?: number
  readonly retryMsMax?: number
  /**
   * How long starting tasks and operations may be silent before they are reconciled, ms. Default
   * 15,000.
   */
  readonly silenceMs?: number
  /**
   * How often all unfinished tasks and operations are reconciled, ms. The master reports some
   * events, such as the loss of an agent, only once. Default 900,000.
   */
  readonly reconcileEveryMs?: number
  /**
   * With `framework.id` or `tasks`: how long to hold back the first offers at most, ms, until the
   * master has reported all tasks of an earlier instance. A newly elected master may wait for
   * agents. Default 30,000; 0: do not hold back any.
   */
  readonly oldTasksMs?: number
  /**
   * How many agents the SDK remembers, so that the master sends only what has changed in an offer.
   * Default 65,536; 0: the master sends whole offers. The callback gets the same either way.
   */
  readonly offerCacheSize?: number
}
