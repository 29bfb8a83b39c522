/** The checks in which tasks are lost, dropped, killed or fail, while the framework stays subscribed. */
import { encode } from '../../../protocol/encoding/codec.ts'
import type { Call } from '../../../protocol/scheduler/index.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import { atMostOnceLabel, type TaskInfo } from '../../../protocol/v1/task.ts'
import { counted } from '../../base/counted.ts'
import { answersOffer, tasksIn } from '../scheduler-messages.ts'
import { passAtOnce } from './conversation.ts'
import {
  acknowledgementsOf,
  callsFromNow,
  fail,
  findUpdate,
  firstRunning,
  isLaunch,
  isReaction,
  isTeardown,
  launchesPause,
  pass,
  reactionMs,
  startMs,
  subscriptionOf,
  type Verdict,
} from './observations.ts'
import type { Trial } from './trial.ts'

/** How long a framework may wait for an unreachable agent. It is the SDKs' default. */
const unreachableMs = 30_000
const repetitionsMax = 100

export async function loseAgents(trial: Trial): Promise<Verdict | undefined> {
  const tasks = await settledTasks(trial)
  if (tasks === undefined) return undefined
  const calls = callsFromNow(trial)
  await markGone(trial, tasks)
  // The other agents may have room already.
  const reaction = () => calls().find(isReaction)
  if (!(await trial.until(reaction, reactionMs))) await trial.addAgents()
  return judgeReaction(`It lost ${counted(tasks.length, 'task')}`, await trial.until(reaction))
}

export async function killHosts(trial: Trial): Promise<Verdict | undefined> {
  const tasks = await settledTasks(trial)
  if (tasks === undefined) return undefined
  const calls = callsFromNow(trial)
  await trial.killAgents()
  await trial.addAgents()
  const reaction = () => calls().find(isReaction)
  const lost = `It lost touch with ${counted(tasks.length, 'task')}`
  if (!tasks.every(mayBeAwaited)) {
    const call = await trial.until(reaction, unreachableMs + trial.timeoutMs)
    return judgeReaction(lost, call)
  }
  // A short --timeout must not hide what it does when the usual time is up.
  await trial.until(reaction, unreachableMs + 2 * reactionMs)
  const hasWaited = reaction() === undefined
  if (hasWaited) await markGone(trial, tasks)
  const call = await trial.until(reaction)
  const once = tasks.filter(runsAtMostOnce).map(({ name }) => name)
  const twice = call && tasksIn(call).find(({ name }) => once.includes(name))
  if (twice) return fail(`It launched ${twice.name} again, despite the label ${atMostOnceLabel}.`)
  const waited = 'It waited for its tasks until an operator marked their agents as gone'
  return judgeReaction(hasWaited ? waited : lost, call)
}

/** The agents of this check fail every task. */
export async function failTasks(trial: Trial): Promise<Verdict | undefined> {
  const failure = () => findUpdate(trial, ({ state }) => state === 'TASK_FAILED')
  const { conversation } = trial
  const first = await trial.until(failure, startMs)
  if (first === undefined) return undefined
  const { status, callsBefore } = first
  const isTaken = () => acknowledgementsOf(trial, status) > 0 || conversation.calls.some(isTeardown)
  if (!(await trial.until(isTaken))) return fail('It did not acknowledge TASK_FAILED.')
  const call = await trial.until(() => conversation.calls.slice(callsBefore).find(isReaction))
  return judgeReaction('It saw its tasks fail', call)
}

/** The tasks that it has launched, once it has stopped launching. Undefined if none has started. */
async function settledTasks(trial: Trial): Promise<TaskInfo[] | undefined> {
  if (!(await firstRunning(trial))) return undefined
  await launchesPause(trial)
  return trial.conversation.calls.flatMap(tasksIn)
}

async function markGone(trial: Trial, tasks: readonly TaskInfo[]): Promise<void> {
  for (const id of new Set(tasks.map(({ agent_id }) => agent_id.value))) await trial.markGone(id)
}

function judgeReaction(what: string, call: Call | undefined): Verdict {
  if (call === undefined) return fail(`${what}, and neither launched any nor gave up.`)
  return pass(`${what}, and ${isLaunch(call) ? 'launched again' : 'gave up'}.`)
}

function runsAtMostOnce({ labels }: TaskInfo): boolean {
  return labels?.labels?.some(({ key }) => key === atMostOnceLabel) ?? false
}

/** No other agent could take its place. */
function mayBeAwaited(task: TaskInfo): boolean {
  return runsAtMostOnce(task) || (task.resources ?? []).some(({ disk }) => disk?.persistence)
}

export async function rescindOffers(trial: Trial): Promise<Verdict | undefined> {
  const { conversation } = trial
  const held: Array<() => void> = []
  conversation.route = (call, forward) =>
    held.length > 0 || isLaunch(call) ? held.push(forward) : forward()
  if (!(await trial.until(() => held.length > 0, startMs))) return undefined
  const { id, stream_id, epoch, format } = subscriptionOf(trial)
  const rescinded = [...conversation.offers].map((value) => ({ value }))
  for (const offer_id of rescinded)
    trial.tell(id, encode({ type: 'RESCIND', rescind: { offer_id }, epoch, stream_id }, format))
  // Until it has read these events, a framework may use the offers in good faith.
  await trial.until(() => false, reactionMs)
  const decline = { offer_ids: rescinded, filters: { refuse_seconds: 0 } }
  await trial.callAs(id, { type: 'DECLINE', decline })
  const calls = callsFromNow(trial)
  conversation.route = passAtOnce
  for (const forward of held) forward()
  const next = await trial.until(() => calls().find(isReaction))
  if (next === undefined || isTeardown(next))
    return fail('It did not launch the dropped tasks again.')
  if (rescinded.some(({ value }) => answersOffer(next, value)))
    return fail('It launched again, but on an offer that had been rescinded.')
  return pass('It launched again, on a new offer.')
}

export async function repeatUpdates(trial: Trial): Promise<Verdict | undefined> {
  const running = await firstRunning(trial)
  if (running === undefined) return undefined
  const { calls: all } = trial.conversation
  const { id } = subscriptionOf(trial)
  const acknowledged = (status: TaskStatus, times: number) =>
    trial.until(() => acknowledgementsOf(trial, status) >= times || all.some(isTeardown))
  if (!(await acknowledged(running.status, 1))) return fail('It did not acknowledge a status.')
  trial.tell(id, running.data)
  if (!(await acknowledged(running.status, 2)))
    return fail("It did not acknowledge the second copy, so it would miss the task's next status.")
  const { task_id } = running.status
  await trial.callAs(id, { type: 'KILL', kill: { task_id } })
  const isEnd = (status: TaskStatus) =>
    status.task_id.value === task_id.value && isTerminal(status.state)
  const end = await trial.until(() => findUpdate(trial, isEnd))
  if (!all.some(isTeardown) && !(end && (await acknowledged(end.status, 1))))
    return fail("It did not acknowledge the task's end.")
  // With a copy for each task, a framework that counts ends takes all of them for over.
  const copies = Math.min(repetitionsMax, all.flatMap(tasksIn).length)
  // One launch may be chance, so it takes two rounds to fail.
  for (const round of [1, 2]) {
    if (!(await launchesPause(trial)) || !end || all.some(isTeardown))
      return pass(
        'It acknowledged every copy. It had ended or was busy, so the end was not repeated.',
      )
    const calls = callsFromNow(trial)
    for (let copy = 0; copy < copies; copy++) trial.tell(id, end.data)
    if (!(await acknowledged(end.status, 1 + round * copies)))
      return fail("It did not acknowledge every copy of the task's end.")
    await trial.until(() => calls().some(isReaction), reactionMs)
    if (calls().some(isTeardown))
      return fail('It counted each copy of the end, and tore down while tasks still ran.')
    if (!calls().some(isLaunch))
      return pass('It acknowledged every copy, and ignored the repeated end.')
  }
  return fail('It launched further tasks whenever the end was repeated.')
}
