/** The rules about preemption between classes: Q7 and Q8. */
import {
  type Finding,
  firstLasting,
  type History,
  type Moment,
  patienceS,
  type Task,
  toldOf,
  type Waiter,
} from './history.ts'
import { outranks, reservationsAgainst } from './passing.ts'
import { type QueuePlan, type Work, widthOf } from './plan.ts'
import { fits, placementsOf, type Use } from './room.ts'
import { fitAnyhow } from './wait-rules.ts'

/** Work preempts when it has waited this long, and again after `againS`. */
const dueS = 180
const againS = 60
/** The signals of one decision arrive within this time. */
const roundS = 0.5

/**
 * Q7, no victim could have been spared. Without any one victim, or any one gang, less of the work that
 * preempts would fit. Tasks that are already ending count as gone. Exceptions:
 * - the masters may preempt too, or another framework may take the room;
 * - other work may have reserved room, which the rule cannot see.
 */
export function spareVictim(history: History, moments: readonly Moment[]): Finding | undefined {
  const { plan, tasks } = history
  if (!isAlone(plan)) return undefined
  const killed = tasks.filter(({ end }) => end === 'killed').sort((a, b) => toldOf(a) - toldOf(b))
  for (const victim of killed) {
    const atS = toldOf(victim)
    const moment = moments.findLast((each) => each.atS < atS - roundS)!
    const due = moment.waiting.filter(
      ({ work, beganS }) => outranks(work, victim.work) && atS - beganS > dueS - patienceS,
    )
    // Q4 judges the kills that nobody has waited for.
    if (due.length === 0) continue
    if (due.some((waiter) => mayBeBarred(history, waiter, moment, due))) continue
    const staying = moment.running.filter((task) => toldOf(task) > atS + roundS)
    const isGang = victim.work.kind === 'gang'
    const spared = moment.running.filter((task) =>
      isGang ? task.work === victim.work : task === victim,
    )
    // Lower classes that have preempted before hold their room.
    const holders = moment.waiting.filter(
      (each) => !due.includes(each) && killed.some((task) => isHeldBy(each, task, atS)),
    )
    const isNeeded = selectionsOf([...due, ...holders]).some(
      (wanted) =>
        fitSomehow(plan, wanted, staying) &&
        ![wanted, wanted.toReversed()].every((all) =>
          fitAnyhow(plan, all, [...staying, ...spared]),
        ),
    )
    if (isNeeded) continue
    const reason = `${victim.work.name} is killed on ${victim.host}, although the other victims make as much room for the work that preempts`
    return { rule: 'Q7', atS, work: victim.work, reason }
  }
  return undefined
}

/**
 * Q8, preemption in time. Work that has waited for three minutes, and lacks room only because of lower
 * classes of its role, has killed enough of them. It may pause for a minute after kills. Exceptions: those
 * of Q7, and other work that may be preempting.
 */
export function missedPreemption(
  history: History,
  moments: readonly Moment[],
): Finding | undefined {
  const { plan, tasks } = history
  if (!isAlone(plan)) return undefined
  return firstLasting('Q8', moments, (waiter, moment) => {
    const { work, beganS } = waiter
    const { atS, running, waiting } = moment
    if (atS - beganS < dueS + patienceS) return undefined
    // Its last search for victims may be 10 s old.
    const isVictim = (task: Task) => task.end === 'killed' && toldOf(task) <= atS + patienceS
    const staying = running.filter((task) => !isVictim(task))
    const equal = staying.filter((task) => !outranks(work, task.work))
    const victims = tasks.filter(isVictim)
    const isRival = (other: Waiter) =>
      other !== waiter && victims.some((task) => isHeldBy(other, task, atS))
    const pauses = victims.some((task) => atS - toldOf(task) < againS + patienceS)
    // The first kills of work that is alone must make room for all its tasks.
    const isFirst = victims.every((task) => Math.abs(toldOf(task) - beganS - dueS) < roundS + 2)
    const others = [...waiting, ...running.filter(({ startS }) => startS > beganS)]
    const isSole = others.every((other) => other.work === work || outranks(work, other.work))
    if ((pauses && !(isFirst && isSole)) || waiting.some(isRival)) return undefined
    if (mayBeBarred(history, waiter, moment, [])) return undefined
    const lacksRoom = selectionsOf([waiter]).some(
      (wanted) => fitSomehow(plan, wanted, equal) && !fitSomehow(plan, wanted, staying),
    )
    return lacksRoom ? 'has not preempted the lower classes in its way' : undefined
  })
}

/** Whether only the scheduler starts and kills tasks. */
function isAlone({ preemption, work }: QueuePlan): boolean {
  return preemption === 'off' && work.every(({ kind }) => kind !== 'framework')
}

/** Whether the waiter may hold the room of this earlier victim at that time. */
function isHeldBy({ work, beganS }: Waiter, victim: Task, atS: number): boolean {
  const toldS = toldOf(victim)
  const isDue = toldS - beganS > dueS - patienceS
  return isDue && outranks(work, victim.work) && toldS <= atS && atS < victim.endS + patienceS
}

/** Whether other work may have reserved room against the waiter. Work that preempts with success has not. */
function mayBeBarred({ plan }: History, waiter: Waiter, moment: Moment, due: readonly Waiter[]) {
  const canPreempt = ({ work }: Waiter) =>
    fits(
      plan,
      work,
      moment.running.filter((task) => !outranks(work, task.work)),
    )
  const isSure = due.length === 2 && due.every(canPreempt) && due[0]!.beganS === due[1]!.beganS
  const holders = moment.waiting.filter((each) => !(isSure && due.includes(each)))
  return reservationsAgainst(plan, waiter, moment, holders).length > 0
}

/** Each choice of how many tasks of each waiter start. A gang is listed once. */
function selectionsOf([first, ...rest]: readonly Waiter[]): Work[][] {
  if (first === undefined) return [[]]
  const most = Math.min(selectedMax, first.count / widthOf(first.work))
  const own = Array.from({ length: most + 1 }, (_, count) => Array<Work>(count).fill(first.work))
  return selectionsOf(rest).flatMap((others) => own.map((each) => [...each, ...others]))
}

/** No cluster of these worlds has room for more tasks. */
const selectedMax = 18

function fitSomehow(plan: QueuePlan, [first, ...rest]: Work[], uses: readonly Use[]): boolean {
  if (first === undefined) return true
  // Equal tasks are tried in one order only.
  const last = uses.at(-1)
  const from = last?.work === first && !('startS' in last) ? last.host : ''
  return placementsOf(plan, first, uses).some(
    (each) => each[0]!.host >= from && fitSomehow(plan, rest, [...uses, ...each]),
  )
}
