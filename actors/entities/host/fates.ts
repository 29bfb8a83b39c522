/** The fates that an entity gives to the letters which it does not take (store/letters.ts). */
import type { Turn } from '../define/turn.ts'
import { type Change, EXCESS } from '../store/change.ts'
import { type Fate, isReminder, missingFrom, release } from '../store/letters.ts'
import type { Instance } from './instance.ts'

/** Whatever a turn has done, each letter that it leaves out of the record gets a fate. */
export function releaseMissing(instance: Instance, turn: Turn, change: Change): void {
  const { taken, discarded } = turn
  const what = turn.isRemoved ? 'was removed' : 'cancelled the next attempt'
  for (const event of missingFrom(turn, instance.record)) {
    if (event === taken || (event !== discarded && isReminder(event))) continue
    const fate =
      event === discarded || discarded === 'all'
        ? discard(instance)
        : giveUp(instance, `${instance.name} ${what} while the message waited`, change)
    release({ to: instance.address, event }, fate, change)
  }
}

export function giveUp(instance: Instance, reason: string, change: Change): Fate {
  const { cx, gaveUp } = instance.around
  change.isWrite = true
  change.allow(EXCESS.background)
  change.effects.push(gaveUp, () => cx.log('warn', `gave up a message: ${reason}`))
  const [stamp, unique] = [instance.nextStamp(), cx.newId().slice(-12)]
  return { is: 'given up', reason, stamp, unique, isKept: instance.type.keepGivenUp }
}

export function discard({ around }: Instance): Fate {
  return { is: 'discarded', cause: 'asked', unique: around.cx.newId() }
}
