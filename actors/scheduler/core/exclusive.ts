/**
 * Keeps a cluster to one scheduler. All schedulers hear every call, so two that are not replicas of
 * each other would both run each job.
 *
 * Replicas answer only while they hold their lease. So an answer from another node to the holder
 * comes from an unrelated scheduler. A scheduler asks before it serves, and again from time to time,
 * because the other one may have started at the same moment or been cut off. Each decides only
 * about itself, and its place in the order only improves. So they never both leave.
 */
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { SchedulerIdentity } from '../../../protocol/work/identity.ts'
import type { Context } from '../../../src/runtime/index.ts'

const CHECK_MS = 10_000
/** A replica that has just lost its lease may still listen, and never answers. */
const WAIT_MS = 1000
/** Longer than a suspended scheduler keeps the default lease. It then drops the calls that it has missed. */
const WAIT_NEW_MS = 10_000

interface Starting {
  readonly hasWork: boolean
  /** Its records are empty, so no replica of it has served yet. */
  readonly isNew: boolean
}

/**
 * Calls `then` unless another scheduler serves the cluster. One without work does not count against
 * one with work: it leaves when it hears of it.
 */
export function whenAlone({ hasWork, isNew }: Starting, cx: Context, then: () => void): void {
  const call = encode({ type: 'GET_SCHEDULER' })
  const timeoutMs = isNew ? WAIT_NEW_MS : WAIT_MS
  cx.request(subjects(cx.cluster).workCall, call, { timeoutMs }, (outcome) => {
    const other = outcome.ok ? otherIn(outcome.value, cx) : undefined
    if (other === undefined || (hasWork && other.working_since === undefined)) then()
    else refuse(other, cx)
  })
}

/** Ends the actor of a serving scheduler if another one takes precedence. */
export class Exclusive {
  readonly #cx: Context
  readonly #inbox: string
  readonly #own: { -readonly [K in keyof SchedulerIdentity]: SchedulerIdentity[K] }

  constructor(cx: Context, restoredMs: number | undefined) {
    this.#cx = cx

    this.#inbox = `_INBOX.${cx.newId()}`
    this.#own = { node: cx.node, leading_since: cx.now() / 1000 }
    if (restoredMs !== undefined) this.#own.restored = restoredMs / 1000
    cx.subscribe(this.#inbox, ({ data, noResponders }) => {
      const other = noResponders ? undefined : otherIn(data, cx)
      if (other !== undefined && precedes(other, this.#own)) refuse(other, cx)
    })
  }

  /** Call this when the scheduler has work. */
  working(): void {
    this.#own.working_since ??= this.#cx.now() / 1000
  }

  /** Asks who serves the cluster, now and periodically. */
  check(): void {
    const cx = this.#cx

    const call = encode({ type: 'GET_SCHEDULER', get_scheduler: { asker: this.#own } })
    cx.publish(subjects(cx.cluster).workCall, call, { reply: this.#inbox })
    cx.after('other schedulers', CHECK_MS, () => this.check())
  }

  /** The answer to GET_SCHEDULER. Any operator can send that call, so it only prompts a check. */
  identify(asker: SchedulerIdentity | undefined): SchedulerIdentity {
    if (asker !== undefined && precedes(asker, this.#own)) this.check()
    return { ...this.#own }
  }
}

/** The last to be restored, which has replaced the other; else the first to have work, or to lead. */
function precedes(a: SchedulerIdentity, b: SchedulerIdentity): boolean {
  if (a.restored !== b.restored) return (a.restored ?? 0) > (b.restored ?? 0)
  const [first, second] = [a, b].map((each) => each.working_since ?? Number.MAX_VALUE)
  if (first !== second) return (first as number) < (second as number)
  return a.leading_since === b.leading_since ? a.node < b.node : a.leading_since < b.leading_since
}

/** The sender of an answer, unless it is this node. */
function otherIn(data: Uint8Array, cx: Context): SchedulerIdentity | undefined {
  const decoded = decode(data)
  const { get_scheduler } = ((decoded.ok && decoded.value.value) || {}) as {
    readonly get_scheduler?: { readonly scheduler: SchedulerIdentity }
  }
  return get_scheduler?.scheduler.node === cx.node ? undefined : get_scheduler?.scheduler
}

function refuse({ node }: SchedulerIdentity, cx: Context): void {
  const detail =
    `the cluster ${cx.cluster} already has a scheduler on the node ${node}, and this one is not its replica: ` +
    'stop one of the two, or give all schedulers the same --replicas'
  cx.log('fatal', detail)
  cx.stop(undefined, { kind: 'shutdown', detail, lasting: true })
}
