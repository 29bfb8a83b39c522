/**
 * The faults of `meseta bench framework --faults`, and what a framework must do about each. A check
 * judges only messages, so it holds for any language and any policy of placing tasks.
 */
import { encode, formatOf } from '../../../protocol/codec.ts'
import type { Call, EventOf } from '../../../protocol/scheduler.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import { counted } from '../../base/counted.ts'
import { answersOffer, tasksIn } from '../scheduler-messages.ts'
import { passAtOnce } from './conversation.ts'
import type { Trial } from './trial.ts'

export interface Verdict {
  readonly passed: boolean
  /** What the framework did. */
  readonly did: string
}

export interface Check {
  readonly name: string
  readonly fault: string
  readonly should: string
  /** Must begin before the program does. Resolves with undefined if no task was launched. */
  run(trial: Trial): Promise<Verdict | undefined>
}

/** A program may first have to be compiled. */
const startMs = 60_000
/** After this time, a framework has read a message, and has reacted if it reacts at once. */
const reactionMs = 1500
const repetitionsMax = 100

export const checks: readonly Check[] = [
  {
    name: 'failover',
    fault: 'The master is killed while tasks run, and another one is elected.',
    should: 'Subscribe again with the same id, and then reconcile.',
    run: (trial) => returnsAfter(trial, () => trial.failOver()),
  },
  {
    name: 'broker-restart',
    fault: 'The broker is killed while tasks run, and starts again.',
    should: 'Reconnect, subscribe again with the same id, and then reconcile.',
    run: (trial) => returnsAfter(trial, () => trial.restartBroker()),
  },
  {
    name: 'lost-accept',
    fault: 'The connection breaks, and the first ACCEPT is lost with it.',
    should: 'Name its tasks in a RECONCILE. One without tasks does not mention them.',
    run: loseAccept,
  },
  {
    name: 'lost-agent',
    fault: 'The agents of its tasks are gone for good, and new ones join.',
    should:
      'Launch new tasks, after REVIVE if it has stopped its offers. Or give up with TEARDOWN.',
    run: loseAgents,
  },
  {
    name: 'rescinded-offers',
    fault: 'All its offers are rescinded just before the first ACCEPT arrives.',
    should:
      'Forget those offers, and launch the dropped tasks on new ones, after REVIVE if it has stopped its offers.',
    run: rescindOffers,
  },
  {
    name: 'repeated-updates',
    fault:
      'The status of a running task is repeated. The task is killed, and its end is repeated too.',
    should: 'Acknowledge every copy, and act only on the first.',
    run: repeatUpdates,
  },
]

const pass = (did: string): Verdict => ({ passed: true, did })
const fail = (did: string): Verdict => ({ passed: false, did })

/** A function that returns the calls since now. */
function callsFromNow({ conversation: { calls } }: Trial): () => Call[] {
  const from = calls.length
  return () => calls.slice(from)
}

const streamOf = (call: Call) => (call as { readonly stream_id?: string }).stream_id
const isTeardown = ({ type }: Call) => type === 'TEARDOWN'
const isLaunch = (call: Call) => tasksIn(call).length > 0

/** The latest SUBSCRIBED. */
function subscriptionOf({ conversation }: Trial) {
  const { event, data } = conversation.events.findLast(({ event }) => event.type === 'SUBSCRIBED')!
  const { subscribed, stream_id, epoch } = event as EventOf<'SUBSCRIBED'>
  return { id: subscribed.framework_id.value, stream_id, epoch, format: formatOf(data) }
}

/** The first update that needs an acknowledgement and is wanted. */
function findUpdate({ conversation }: Trial, isWanted: (status: TaskStatus) => boolean) {
  for (const { event, data } of conversation.events) {
    const status = event.type === 'UPDATE' ? event.update.status : undefined
    if (status?.uuid !== undefined && isWanted(status)) return { status, data }
  }
  return undefined
}

function firstRunning(trial: Trial) {
  return trial.until(() => findUpdate(trial, ({ state }) => state === 'TASK_RUNNING'), startMs)
}

/** Whether no task was launched for a while, within the time-out. */
async function launchesPause(trial: Trial): Promise<boolean> {
  for (const endMs = performance.now() + trial.timeoutMs; performance.now() < endMs;) {
    const calls = callsFromNow(trial)
    if (!(await trial.until(() => calls().some(isLaunch), reactionMs))) return true
  }
  return false
}

async function returnsAfter(trial: Trial, inject: () => Promise<void>) {
  if (!(await firstRunning(trial))) return undefined
  const before = subscriptionOf(trial)
  const calls = callsFromNow(trial)
  await inject()
  const attempt = () => calls().findIndex(({ type }) => type === 'SUBSCRIBE')
  if (!(await trial.until(() => subscriptionOf(trial).stream_id !== before.stream_id)))
    return fail(
      attempt() < 0
        ? 'It did not subscribe again.'
        : 'It sent SUBSCRIBE, but did not repeat it until it succeeded.',
    )
  if (subscriptionOf(trial).id !== before.id)
    return fail('It subscribed with another id, and so abandoned its tasks.')
  const questions = () =>
    calls()
      .slice(attempt())
      .filter(({ type }) => type === 'RECONCILE')
  if (await trial.until(() => questions().some((call) => streamOf(call) !== before.stream_id)))
    return pass('It subscribed again, and reconciled.')
  const how = questions().length > 0 ? 'reconciled with its former stream_id' : 'did not reconcile'
  return fail(`It subscribed again, but ${how}.`)
}

async function loseAccept(trial: Trial) {
  let lost: { readonly ids: string[]; readonly calls: () => Call[] } | undefined
  trial.conversation.route = (call, forward) => {
    if (lost !== undefined || !isLaunch(call)) return forward()
    lost = { ids: tasksIn(call).map(({ task_id }) => task_id.value), calls: callsFromNow(trial) }
    trial.cutConnection()
  }
  const { ids, calls } = (await trial.until(() => lost, startMs)) ?? {}
  if (ids === undefined || calls === undefined) return undefined
  // The master also reports a task that is killed, or launched again.
  const tasksNamed = (call: Call): readonly { task_id: { value: string } }[] =>
    call.type === 'RECONCILE'
      ? (call.reconcile.tasks ?? [])
      : call.type === 'KILL'
        ? [call.kill]
        : tasksIn(call)
  const forgotten = () => {
    const named = new Set(
      calls()
        .flatMap(tasksNamed)
        .map(({ task_id }) => task_id.value),
    )
    return ids.filter((id) => !named.has(id))
  }
  if (await trial.until(() => forgotten().length === 0))
    return pass(`It asked about the ${counted(ids.length, 'task')} of that call.`)
  return fail(
    `It never asked about ${counted(forgotten().length, 'task')} of that call, such as ${forgotten()[0]}.`,
  )
}

async function loseAgents(trial: Trial) {
  if (!(await firstRunning(trial))) return undefined
  await launchesPause(trial)
  const tasks = trial.conversation.calls.flatMap(tasksIn)
  const calls = callsFromNow(trial)
  for (const id of new Set(tasks.map(({ agent_id }) => agent_id.value))) await trial.markGone(id)
  // The other agents may have room already.
  const reaction = () => calls().find((call) => isLaunch(call) || isTeardown(call))
  if (!(await trial.until(reaction, reactionMs))) await trial.addAgents()
  const call = await trial.until(reaction)
  const lost = `It lost ${counted(tasks.length, 'task')}`
  if (call === undefined) return fail(`${lost}, and neither launched any nor gave up.`)
  return pass(`${lost}, and ${isLaunch(call) ? 'launched again' : 'gave up'}.`)
}

async function rescindOffers(trial: Trial) {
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
  const next = await trial.until(() => calls().find((call) => isLaunch(call) || isTeardown(call)))
  if (next === undefined || isTeardown(next))
    return fail('It did not launch the dropped tasks again.')
  if (rescinded.some(({ value }) => answersOffer(next, value)))
    return fail('It launched again, but on an offer that had been rescinded.')
  return pass('It launched again, on a new offer.')
}

async function repeatUpdates(trial: Trial) {
  const running = await firstRunning(trial)
  if (running === undefined) return undefined
  const { calls: all } = trial.conversation
  const { id } = subscriptionOf(trial)
  const acknowledged = ({ uuid }: TaskStatus, times: number) => {
    const isFor = (call: Call) =>
      call.type === 'ACKNOWLEDGE' && Buffer.compare(call.acknowledge.uuid, uuid!) === 0
    return trial.until(() => all.filter(isFor).length >= times || all.some(isTeardown))
  }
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
    await trial.until(() => calls().some((call) => isLaunch(call) || isTeardown(call)), reactionMs)
    if (calls().some(isTeardown))
      return fail('It counted each copy of the end, and tore down while tasks still ran.')
    if (!calls().some(isLaunch))
      return pass('It acknowledged every copy, and ignored the repeated end.')
  }
  return fail('It launched further tasks whenever the end was repeated.')
}
