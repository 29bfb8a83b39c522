/**
 * Decides what becomes of the stored messages that an entity does not take.
 *
 * A stored message may wait in the receiver's record because it is deferred or has failed. No such
 * message may vanish silently, so each gets an *outcome* when it leaves (store/stored-messages.ts):
 * - *taken*: a turn has handled the message;
 * - *given up*: the message is kept for an operator, who can retry or discard it;
 * - *discarded*: the message is deleted, here always because somebody has asked for that.
 */
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import type { Hosted, Turn, TurnEnvironment } from '../../define/turn.ts'
import { type Change, EXCESS } from '../../store/change.ts'
import { type GivenUpName, isLive } from '../../store/given-up.ts'
import type { EntityRecord } from '../../store/record.ts'
import {
  isReminder,
  type MessageOutcome,
  missingFrom,
  release,
} from '../../store/stored-messages.ts'

/** What this file needs of the receiving entity in memory. */
interface Receiver {
  readonly address: EntityAddress
  readonly name: string
  readonly type: Hosted
  readonly record: EntityRecord
  readonly env: TurnEnvironment
  nextStamp(): number
}

/**
 * Gives an outcome to each message that was in the record before a turn, and is missing after it.
 *
 * The message that the turn has taken needs none here. Nor does a *reminder*, an event that the
 * entity has set for itself and may cancel freely, unless an operator has discarded it by its id.
 * Any other message is discarded if the turn has asked for that, and is given up otherwise.
 *
 * For example, `order/42` has 3 deferred messages and 1 reminder. Removing the entity gives up the
 * 3 messages. Erasing the entity discards them. The reminder just ends in both cases.
 */
export function releaseMissing(receiver: Receiver, turn: Turn, change: Change): void {
  const { taken, discarded } = turn
  const what = turn.isRemoved ? 'was removed' : 'cancelled the next attempt'
  for (const event of missingFrom(turn, receiver.record)) {
    if (event === taken || (event !== discarded && isReminder(event))) continue
    const outcome =
      event === discarded || discarded === 'all'
        ? discard(receiver)
        : giveUp(
            receiver,
            `${receiver.name} ${what} while the message waited`,
            change,
            turn.isRemoved,
          )
    release({ to: receiver.address, event }, outcome, change)
  }
}

/**
 * Returns the outcome "given up" for one message, and prepares the commit for it. The commit may
 * exceed the limits of the replicated state by a tenth (`EXCESS.background`), so a state that is
 * just full does not block the message. The host is told, and the warning is logged, only after the
 * commit has succeeded.
 * @param isRemoved the commit removes the receiver
 */
export function giveUp(
  receiver: Receiver,
  reason: string,
  change: Change,
  isRemoved = false,
): MessageOutcome {
  const { cx, gaveUp, failures } = receiver.env
  change.isWrite = true
  change.allow(EXCESS.background)
  change.effects.push(gaveUp, () =>
    failures.write(receiver.name, `gave up a message: ${reason}`, {}, 'warn'),
  )
  const stamp = receiver.nextStamp()
  const unique = cx.newId().slice(-12)
  return { is: 'given up', reason, stamp, unique, mark: markOf(receiver, isRemoved) }
}

function markOf({ type, record }: Receiver, isRemoved: boolean): GivenUpName['mark'] {
  if (type.keepGivenUp === 'all') return 'kept'
  if (isRemoved) return 'late'
  if (isLive(record, type)) return type.keepGivenUp === 'none' ? undefined : 'kept'
  // An entity that does not exist may yet be created.
  return record.snapshot === undefined ? undefined : 'late'
}

/** Returns the outcome for a message that is deleted on request, and not for lack of room. */
export function discard({ env }: Receiver): MessageOutcome {
  return { is: 'discarded', cause: 'asked', unique: env.cx.newId() }
}
