/**
 * The calls of a framework: Mesos' scheduler calls as methods. Use them inside or outside callbacks; they are
 * sent in order. They have no answers: callbacks report the results.
 */

import { decode } from '../../protocol/encoding/codec.ts'
import type { ErrorReply } from '../../protocol/errors.ts'
import { shortenIds } from '../../protocol/scheduler/compact-offers.ts'
import type { Call, CallOf, RequestReply } from '../../protocol/scheduler/index.ts'
import { seriesEncoder } from '../../protocol/series/index.ts'
import { excessText } from '../../protocol/sizes.ts'
import type { KillPolicy } from '../../protocol/v1/command.ts'
import type { Filters, Request } from '../../protocol/v1/framework.ts'
import type { InverseOffer, Offer, OfferOperation } from '../../protocol/v1/offer.ts'
import type { OperationStatus, TaskState, TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { CallError } from '../runtime/call-error.ts'
import type { Context } from '../runtime/index.ts'
import type { KnownOperations } from './known-operations.ts'
import type { KnownTasks } from './known-tasks.ts'
import { Launcher } from './launcher.ts'
import {
  asksForMore,
  checkNeed,
  type Demand,
  demandOf,
  documentsOf,
  type Need,
  requestsFor,
  sameDemands,
  type Unsatisfiable,
} from './needs.ts'
import type { ReportedTasks } from './reported-tasks.ts'
import { TaskFiles } from './task-files.ts'

const REQUEST_TIMEOUT_MS = 5000
const RENEW_GANG_MS = 5000
/** Number of offers in one call, at about 60 bytes each of a broker's 1 MiB. */
const DECLINE_MAX = 5000

const encodeCall = seriesEncoder()

export { CallError }

/** Runs a function as a turn of the scheduler's actor. */
export type RunInTurn = (run: () => void) => void

export class Driver {
  readonly frameworkId: string
  /** The output and the files of its tasks. */
  readonly files: TaskFiles
  /**
   * The current subscription, to which calls belong; undefined without one. Set by the scheduler.
   */
  streamId: string | undefined
  /** How the ids of the last compact offers begin. Set by the scheduler. */
  offerIdPrefix: string | undefined
  /** Called with needs that no agent can ever satisfy. Set by the scheduler. */
  onUnsatisfiable: ((all: readonly Unsatisfiable[]) => void) | undefined
  /**
   * Called with the status of a task that never reached the master. The task is not known if its
   * id belongs to another. Set by the scheduler.
   */
  onRefusal: ((status: TaskStatus, isKnown: boolean) => void) | undefined
  readonly #cx: Context
  readonly #callSubject: string
  readonly #tasks: KnownTasks
  readonly #operations: KnownOperations
  readonly #reported: ReportedTasks
  readonly #launcher: Launcher
  readonly #roles: readonly string[]
  #needs: readonly Need[] | undefined
  /** The needs of `want`, until the author suppresses or revives by hand. */
  #wanted: readonly Need[] | undefined
  #demands: readonly Demand[] = []
  /** The needs of the last `want`, until the master answers or another call follows. */
  #unanswered: Need[] | undefined
  #wantsWholeOffers = false
  #hasRawStatuses = false
  #turn = false
  #enter: RunInTurn | undefined
  #ended = false
  #isLeaving = false
  #error: CallError | undefined
  #onEnd: ((error: CallError | undefined) => void) | undefined

  constructor(
    cx: Context,
    frameworkId: string,
    callSubject: string,
    tasks: KnownTasks,
    operations: KnownOperations,
    reported: ReportedTasks,
    roles: readonly string[] = ['*'],
  ) {
    this.#reported = reported
    this.#roles = roles
    this.#cx = cx
    this.frameworkId = frameworkId
    this.#callSubject = callSubject
    this.files = new TaskFiles({ cx, frameworkId, callSubject, inTurn: (run) => this.inTurn(run) })
    this.#tasks = tasks
    this.#operations = operations
    this.#launcher = this.#newLauncher()
  }

  /** Known tasks that have not ended. */
  get liveTasks(): number {
    return this.#hasRawStatuses ? this.#tasks.size : this.#reported.states.size
  }

  /** The state of each task that has not ended, by its id. */
  get tasks(): ReadonlyMap<string, TaskState> {
    return this.#hasRawStatuses ? this.#tasks.states() : this.#reported.states
  }

  /** Whether the program has named the capability PARTITION_AWARE. */
  get namesPartitionAware(): boolean {
    return this.#reported.isPartitionAware
  }

  /**
   * For frameworks with their own rules, before their first task. `update` then gets every status
   * as the master sends it, with repetitions and in the states of PARTITION_AWARE. The SDK counts
   * no task as lost, and kills none.
   */
  useRawStatuses(): void {
    this.#hasRawStatuses = true
  }

  get hasRawStatuses(): boolean {
    return this.#hasRawStatuses
  }

  /** True after an error or a teardown: calls are ignored. */
  get ended(): boolean {
    return this.#ended || this.#isLeaving
  }

  /**
   * Applies operations to offers of one agent, in order. Declines the rest with `filters`. A task
   * that is malformed or too large ends with TASK_ERROR, and the others start.
   */
  accept(offers: readonly Offer[], operations: readonly OfferOperation[], filters?: Filters): void {
    const agentId = offers[0]?.agent_id.value
    for (const { id } of operations) {
      if (id !== undefined && agentId !== undefined)
        this.#operations.sent(id.value, agentId, this.#cx.monotonic())
    }
    const offer_ids = offers.map(({ id }) => id)
    const accept = { offer_ids, operations: [...operations], ...(filters && { filters }) }
    this.call(this.#call('ACCEPT', { accept }))
  }

  #newLauncher(): Launcher {
    return new Launcher({
      cx: this.#cx,
      callSubject: this.#callSubject,
      tasks: this.#tasks,
      reported: () => (this.#hasRawStatuses ? undefined : this.#reported),
      inTurn: (run) => this.inTurn(run),
      encode: (call) => this.#encode(call),
      ask: (call, onMalformed) =>
        this.#ask(call, ({ error }) => {
          if (error?.code === 'INVALID_MESSAGE') onMalformed(error.message)
        }),
      report: (status, isKnown) => {
        if (!this.ended) this.asTurn(() => this.onRefusal?.(status, isKnown))
      },
    })
  }

  /** Launches tasks on offers of one agent. Declines the rest with `filters`. */
  launch(offers: readonly Offer[], tasks: readonly TaskInfo[], filters?: Filters): void {
    this.accept(offers, [{ type: 'LAUNCH', launch: { task_infos: [...tasks] } }], filters)
  }

  decline(offers: readonly Offer[], filters?: Filters): void {
    for (let at = 0; at < offers.length; at += DECLINE_MAX) {
      const ids = offers.slice(at, at + DECLINE_MAX).map(({ id }) => id)
      const decline = { ...shortenIds(ids, this.offerIdPrefix), ...(filters && { filters }) }
      this.call(this.#call('DECLINE', { decline }))
    }
  }

  /** Promises to give back the agents of inverse offers. The author must end the tasks there. */
  acceptInverse(offers: readonly InverseOffer[], filters?: Filters): void {
    if (offers.length === 0) return
    const answer = { inverse_offer_ids: offers.map(({ id }) => id), ...(filters && { filters }) }
    this.call(this.#call('ACCEPT_INVERSE_OFFERS', { accept_inverse_offers: answer }))
  }

  /** Refuses to give them back. The framework is asked again after `filters.refuse_seconds`. */
  declineInverse(offers: readonly InverseOffer[], filters?: Filters): void {
    if (offers.length === 0) return
    const answer = { inverse_offer_ids: offers.map(({ id }) => id), ...(filters && { filters }) }
    this.call(this.#call('DECLINE_INVERSE_OFFERS', { decline_inverse_offers: answer }))
  }

  /**
   * Says which tasks the framework still wants to launch. Offers then fit them, and stop while it
   * wants none. Call it after each change, such as a launch. It also holds after a failover.
   * @throws TypeError for a need that could never get an offer
   */
  want(needs: readonly Need[], { wholeOffers = false } = {}): void {
    for (const need of needs) checkNeed(need, this.#roles)
    const before = this.#wanted ? this.#demands : []
    const wanted = needs.filter(({ count = 1 }) => count > 0).map((need) => ({ ...need }))
    const demands = wanted.map(demandOf)
    const isRepeated = wholeOffers === this.#wantsWholeOffers && sameDemands(demands, before)
    if (isRepeated && this.#unanswered !== undefined) {
      // A master that is behind must not get more work for it. Its answer serves both calls.
      Object.assign(this.#unanswered, wanted)
      return
    }
    this.#wanted = wanted
    this.#demands = demands
    // First, because a role without a request is offered everything.
    this.#suppressIdle()
    this.request(wanted, { wholeOffers })
    // REVIVE clears the filters, so for the same needs it would only bring back declined offers.
    this.#reviveFor(wanted.filter((_, at) => asksForMore(demands[at]!, before)))
    this.#unanswered = wanted
  }

  #suppressIdle(): void {
    const roles = this.idleRoles ?? []
    if (roles.length === 0 || this.streamId === undefined) return
    this.call(this.#call('SUPPRESS', { suppress: { roles } }))
  }

  #reviveFor(needs: readonly Need[]): void {
    const roles = this.#rolesOf(needs)
    if (roles.length === 0 || this.streamId === undefined) return
    this.call(this.#call('REVIVE', { revive: { roles } }))
  }

  #rolesOf(needs: readonly Need[]): string[] {
    return this.#roles.filter((own) => needs.some(({ role = own }) => role === own))
  }

  /** The roles that want nothing, for the next subscription. Undefined unless `want` decides that. */
  get idleRoles(): string[] | undefined {
    const busy = this.#wanted && this.#rolesOf(this.#wanted)
    return busy && this.#roles.filter((role) => !busy.includes(role))
  }

  /**
   * Only the REQUEST of `want`: it neither stops nor resumes offers. The framework is offered only
   * agents with room for one of the tasks, and no more than all of them can use. `[]` returns to
   * offers of everything that is free. The callback `unsatisfiable` gets needs that no agent can
   * ever satisfy. With `dryRun` that is the only effect, and offers do not change.
   *
   * A master that preempts makes room for the needs of a role below its share. With `wholeOffers`
   * it does so, too, but keeps offering everything that is free.
   */
  request(needs: readonly Need[], { dryRun = false, wholeOffers = false } = {}): void {
    if (!dryRun) {
      this.#unanswered = undefined
      // Nothing else would lift the restriction of the last needs.
      const isRestricted = this.streamId !== undefined && this.requests.length > 0
      if (wholeOffers && isRestricted) this.request([])
      this.#needs = needs
      this.#wantsWholeOffers = wholeOffers
    }
    if (this.streamId !== undefined) this.#request(needs, dryRun)
  }

  /** Resumes offers for these roles (all, if none is named), and clears all filters. */
  revive(roles: readonly string[] = []): void {
    this.#callForRoles(roles, this.#call('REVIVE', { revive: { roles: [...roles] } }))
  }

  /** Stops offers for these roles (all, if none is named) until `revive` or `want`. */
  suppress(roles: readonly string[] = []): void {
    this.#callForRoles(roles, this.#call('SUPPRESS', { suppress: { roles: [...roles] } }))
  }

  /** Only the master can refuse another role, because UPDATE_FRAMEWORK may have added it. */
  #callForRoles(roles: readonly string[], call: Call): void {
    this.#wanted = undefined
    if ([...roles].every((role) => this.#roles.includes(role))) this.call(call)
    else
      this.#ask(call, ({ error }) => {
        if (error) this.#cx.log('error', `${call.type} refused`, { reason: error.message })
      })
  }

  /** Kills a task. The call is repeated if the cluster may have lost it, so one call is enough. */
  kill(taskId: string, options: { agentId?: string; killPolicy?: KillPolicy } = {}): void {
    const { agentId, killPolicy } = options
    this.#tasks.killed(taskId, options)
    const kill = {
      task_id: { value: taskId },
      ...(agentId !== undefined && { agent_id: { value: agentId } }),
      ...(killPolicy && { kill_policy: killPolicy }),
    }
    this.call(this.#call('KILL', { kill }))
  }

  /** Requests the state of all tasks of this framework that the master knows. */
  reconcile(): void {
    this.call(this.#call('RECONCILE', { reconcile: { tasks: [] } }))
  }

  /** The scheduler calls this itself. Only answers that are news reach `update`. */
  askAbout(tasks: NonNullable<CallOf<'RECONCILE'>['reconcile']['tasks']>): void {
    if (this.ended) return
    this.#unanswered = undefined
    this.#publish(this.#call('RECONCILE', { reconcile: { tasks } }))
  }

  /** Requests the status of all operations of this framework with an id that the master knows. */
  reconcileOperations(): void {
    const reconcile_operations = { operations: [] }
    this.call(this.#call('RECONCILE_OPERATIONS', { reconcile_operations }))
  }

  message(to: { agentId: string; executorId: string }, data: Uint8Array): void {
    const message = { agent_id: { value: to.agentId }, executor_id: { value: to.executorId }, data }
    this.call(this.#call('MESSAGE', { message }))
  }

  shutdownExecutor(of: { agentId: string; executorId: string }): void {
    const shutdown = { agent_id: { value: of.agentId }, executor_id: { value: of.executorId } }
    this.call(this.#call('SHUTDOWN', { shutdown }))
  }

  /** Begins the subscription of a scheduler with the option `deferred`. */
  subscribe(): void {
    this.inTurn(() => this.#cx.raise({ type: 'BEGIN' }))
  }

  /**
   * Ends the framework. All of its tasks are killed, and its id cannot be used again. The call is
   * repeated for up to a minute, until a master confirms it.
   */
  teardown(): void {
    this.inTurn(() => {
      if (this.ended) return
      this.#isLeaving = true
      this.#cx.raise({ type: 'TEARDOWN' })
    })
  }

  /** Gives the offers back, and starts the failover time-out. `close` calls this itself. */
  disconnect(): void {
    this.inTurn(() => {
      const { streamId: stream_id } = this
      if (stream_id !== undefined) this.call(this.#call('DISCONNECT', { stream_id }))
    })
  }

  /** The scheduler calls this itself. */
  acknowledge({ uuid, agent_id, task_id }: TaskStatus): void {
    if (uuid === undefined || agent_id === undefined) return
    this.call(this.#call('ACKNOWLEDGE', { acknowledge: { uuid, agent_id, task_id } }))
  }

  /** The scheduler calls this itself. */
  acknowledgeOperation({ uuid, agent_id, operation_id }: OperationStatus): void {
    if (uuid === undefined || operation_id === undefined) return
    const acknowledge_operation_status = {
      uuid: uuid.value,
      operation_id,
      ...(agent_id && { agent_id }),
    }
    this.call(this.#call('ACKNOWLEDGE_OPERATION_STATUS', { acknowledge_operation_status }))
  }

  /** The last needs, for the next subscription. */
  get requests(): Request[] {
    return this.#wantsWholeOffers ? [] : documentsOf(this.#needs ?? [])
  }

  /**
   * The scheduler calls this itself after each subscription, because the answer to SUBSCRIBE does
   * not check needs, and they may have changed while it was under way.
   */
  repeatRequest(): void {
    this.#suppressIdle()
    if (this.#needs !== undefined) this.#request(this.#needs, false)
    this.#reviveFor(this.#wanted ?? [])
  }

  #request(needs: readonly Need[], dryRun: boolean): void {
    const request = {
      requests: documentsOf(needs),
      ...(dryRun ? { dry_run: true } : this.#wantsWholeOffers && { dry_run: true, waiting: true }),
    }
    this.#ask(this.#call('REQUEST', { request }), (reply) => {
      if (dryRun || needs === this.#needs) this.#reportUnsatisfiable(needs, reply as RequestReply)
    })
    if (!dryRun && needs.some(({ together }) => together)) this.inTurn(() => this.#renewGang(needs))
  }

  /** The master protects the offers of a gang only while its framework shows that it is alive. */
  #renewGang(needs: readonly Need[]): void {
    this.#cx.after('renew gang', RENEW_GANG_MS, () => {
      if (needs !== this.#needs || this.streamId === undefined) return
      const request = { requests: documentsOf(needs), dry_run: true, waiting: true }
      this.asTurn(() => this.call(this.#call('REQUEST', { request })))
      this.#renewGang(needs)
    })
  }

  /** Sends a call as a request. Without an answer there will soon be a new subscription. */
  #ask(call: Call, then: (reply: Partial<ErrorReply>) => void): void {
    if (this.ended) return
    this.#unanswered = undefined
    this.inTurn(() => {
      const options = { timeoutMs: REQUEST_TIMEOUT_MS }
      this.#cx.request(this.#callSubject, this.#encode(call), options, (outcome) => {
        this.#unanswered = undefined
        const reply = outcome.ok ? decode(outcome.value) : undefined
        if (reply?.ok && !this.ended)
          this.asTurn(() => then(reply.value.value as Partial<ErrorReply>))
      })
    })
  }

  #reportUnsatisfiable(needs: readonly Need[], reply: RequestReply & Partial<ErrorReply>): void {
    const { error, unsatisfiable = [] } = reply
    if (error !== undefined) this.#cx.log('error', 'request refused', { reason: error.message })
    const requests = unsatisfiable.length > 0 ? requestsFor(needs) : []
    const all = unsatisfiable
      .flatMap(({ index, reason }) => {
        const need = requests[index]?.need
        return need === undefined ? [] : [{ need, reason }]
      })
      .filter(({ need }, at, found) => need !== found[at - 1]?.need)
    if (all.length > 0) this.onUnsatisfiable?.(all)
  }

  /**
   * Sends any call, as a document.
   * @throws RangeError for a message to an executor that exceeds the broker's limit
   */
  call(call: Call): void {
    if (this.ended) return
    if (call.type !== 'ACKNOWLEDGE') this.#unanswered = undefined
    if (call.type === 'RECONCILE') this.#reported.asked()
    if (call.type === 'MESSAGE') this.#checkSize(call)
    if (call.type === 'ACCEPT') this.#launcher.accept(call)
    else this.#publish(call)
  }

  #checkSize(call: Call): void {
    const size = this.#encode(call).length
    const limit = this.#cx.maxPayload
    if (size > limit) throw new RangeError(`the call has ${excessText(size, limit)}`)
  }

  #publish(call: Call): void {
    this.inTurn(() => this.#cx.publish(this.#callSubject, this.#encode(call)))
  }

  #encode(call: Call): Uint8Array {
    const { streamId: stream_id } = this
    return encodeCall(stream_id === undefined ? call : { ...call, stream_id })
  }

  #call<const Type extends Call['type'], Body extends object>(type: Type, body: Body) {
    return { type, framework_id: { value: this.frameworkId }, ...body }
  }

  /** Runs a function in a turn of the actor: directly if called within one, else as a new turn. */
  inTurn(run: () => void): void {
    if (this.#turn || this.#enter === undefined) run()
    else this.#enter(() => this.asTurn(run))
  }

  /** Marks the current code as a turn of the actor. For the scheduler, which runs in one. */
  asTurn(run: () => void): void {
    const wasInTurn = this.#turn
    this.#turn = true
    try {
      run()
    } finally {
      this.#turn = wasInTurn
    }
  }

  /**
   * Sets how to enter the actor from outside, and a callback for the end, which may already have
   * happened.
   */
  attach(enter: RunInTurn, onEnd: (error: CallError | undefined) => void): void {
    this.#enter = enter
    this.#onEnd = onEnd
    if (this.#ended) onEnd(this.#error)
  }

  end(error: CallError | undefined): void {
    if (this.#ended) return
    this.#ended = true
    this.#error = error
    this.files.close()
    this.#onEnd?.(error)
  }
}
