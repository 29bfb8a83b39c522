/**
 * Brings a new or shorter `after`, the delayed transition of a machine, to the entities that nobody
 * asks. This is called *retiming*. For example, an order has been `unpaid` since day 0, and an
 * update shortens that state's `after` from 30 days to 7. Without retiming, nothing would load the
 * order before day 30.
 *
 * The order's record gets the new timers in the field `planned`, beside the old timers, and day 7
 * as its time to wake. The record's version and state stay as they are until a timer fires, so the
 * former code can still read the record after a revert.
 *
 * An *upgrade* installs a new release of Meseta, and an *update* deploys new code of the user.
 * Records of format 7 or lower were never retimed, and may miss the changes of many past updates. An
 * upgrade alone must not fire all those timers at once. So the variable `@upgraded/LABEL` names the
 * code of the type that first met such records, and only other code retimes them.
 *
 * But an upgrade leaves the nodes of a service running, so one update may bring them the new
 * release and a new machine together. That machine must retime. The variable then holds `earlier`,
 * which differs from all code.
 */
import { CommitVariables, FetchVariable, FetchVariables } from '../../../../protocol/state/index.ts'
import { HAS_NEW_PROGRAM } from '../../../../protocol/work/entity-versions.ts'
import type { Context, Pid } from '../../../../src/runtime/index.ts'
import type { Hosted } from '../../define/turn.ts'
import { Change } from '../../store/change.ts'
import { accessTo, namesIn, type StateAccess } from '../../store/listing.ts'
import {
  decodeRecord,
  ENTITY_PREFIX,
  type EntityRecord,
  plannedOf,
  type Timer,
  UPGRADED_PREFIX,
} from '../../store/record.ts'
import { isAfter } from '../../xstate/fit-timers.ts'
import { codeOf, type Rollout } from './rollout.ts'

/** Stands for the unknown code that wrote the old records. `codeOf` never returns it. */
const EARLIER_CODE = 'earlier'
/** The most records that one request reads. */
const PAGE_LENGTH = 256

/**
 * Returns the stored record with the `after` timers of this code, and a time to wake that is early
 * enough for them. Returns undefined if the record needs no change.
 *
 * A timer is *covered* if the record wakes in time for it, and already has a timer that was set at
 * the same time and is due no later. So an `after` that grows from 30 days to 60 needs no write:
 * the entity wakes on day 30, and then finds the later deadline. An `after` of 7 days is not
 * covered.
 * @param fitted the same record, after this code has opened it and has adapted its timers
 */
export function retimed(stored: EntityRecord, fitted: EntityRecord): EntityRecord | undefined {
  if (fitted.timers === stored.timers) return undefined
  const known = plannedOf(stored) ?? stored.timers.filter(isAfter)
  const wakeMs = stored.due_ms ?? Number.POSITIVE_INFINITY
  const isCovered = ({ set_ms, at_ms }: Timer) =>
    at_ms === undefined ||
    (wakeMs <= Math.ceil(at_ms) &&
      known.some((each) => each.set_ms === set_ms && each.at_ms! <= at_ms))
  const timers = fitted.timers.filter(isAfter)
  if (timers.every(isCovered)) return undefined
  const due_ms = Math.ceil(Math.min(wakeMs, ...timers.flatMap(({ at_ms }) => at_ms ?? [])))
  return { ...stored, planned: { stamp: stored.stamp, timers }, due_ms }
}

interface RetimingHost {
  readonly cx: Context
  readonly state: Pid
  readonly rollout: Rollout
}

/** Decides for each type whether the records of format 7 or lower may be retimed. */
export class Upgrade {
  readonly #host: RetimingHost
  /**
   * By type: whether new code came together with the new release. Cached, as it reads all records.
   */
  readonly #isNew = new Map<Hosted, boolean>()

  constructor(host: RetimingHost) {
    this.#host = host
  }

  /**
   * Whether the code of a type has changed since the type last wrote format 7 or lower. The first
   * node that asks stores its verdict in `@upgraded/LABEL`. For example, a plain upgrade with the
   * code `1/abc` stores `1/abc`, and the answer is false until an update brings `1/def`.
   */
  async isUpdatedSince(type: Hosted): Promise<boolean> {
    const { cx, rollout } = this.#host
    const state = accessTo(this.#host.state, cx)
    const name = UPGRADED_PREFIX + type.label
    const { value } = await state.ask(FetchVariable, { name })
    if (value !== undefined) return Buffer.from(value).toString() !== codeOf(type)
    // The code is new if the scheduler has started this node with a new program, and the type's
    // latest old record does not come from the same code.
    const isNew =
      this.#isNew.get(type) ??
      (HAS_NEW_PROGRAM in cx.host.env() && !(await hasWrittenLast(state, type)))
    this.#isNew.set(type, isNew)
    // No verdict is stored while the update can still be reverted. After a revert, the former code
    // would meet these records, and for that code it is only an upgrade.
    if (isNew && !rollout.demand(type)) return false
    const change = new Change(0)
    // The empty version means that the variable must not exist yet.
    change.expected.push({ name, version: '' })
    change.store(name, Buffer.from(isNew ? EARLIER_CODE : codeOf(type)))
    const { conflicts } = await state.ask(CommitVariables, change.request)
    // After a conflict on the variable, another node was first, and that node's verdict counts.
    return conflicts.includes(name) ? this.isUpdatedSince(type) : isNew && conflicts.length === 0
  }
}

/**
 * Whether this code wrote the latest of the type's records of format 7 or lower, which are the
 * records without `format`. If so, the update has changed some other part of the program, and for
 * this type it is only an upgrade.
 */
async function hasWrittenLast(state: StateAccess, type: Hosted): Promise<boolean> {
  const names = await namesIn(state, `${ENTITY_PREFIX}${type.label}/`)
  let last = { stamp: -1, isOwn: false }
  for (let done = 0; done < names.length;) {
    const page = names.slice(done, done + PAGE_LENGTH)
    const { variables } = await state.ask(FetchVariables, { names: page })
    done += variables.length
    for (const { value } of variables)
      try {
        const { format, snapshot, stamp, version } = decodeRecord(value!)
        if (format !== undefined || snapshot === undefined || stamp <= last.stamp) continue
        last = { stamp, isOwn: version === type.version && type.logic.hasStored!(snapshot) }
      } catch {
        // The record is gone, or is damaged. record-sweep.ts lists a damaged record as unreadable.
      }
  }
  return last.isOwn
}
