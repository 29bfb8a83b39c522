/** The checks in which a framework loses its subscription, and must find its tasks again. */
import type { Call } from '../../../protocol/scheduler/index.ts'
import { isTerminal } from '../../../protocol/v1/status.ts'
import { counted } from '../../base/counted.ts'
import { tasksIn } from '../scheduler-messages.ts'
import {
  acknowledgementsOf,
  callsFromNow,
  fail,
  findUpdate,
  firstRunning,
  isLaunch,
  isTeardown,
  launchesPause,
  pass,
  startMs,
  subscriptionOf,
  type Verdict,
} from './observations.ts'
import type { Trial } from './trial.ts'

/** How long it may take to notice a silent broker or master: three pings or heartbeats, and a margin. */
const silenceMs = 20_000
/** How long tasks may outlive a framework that cannot return to them. It is the SDKs' default. */
const abandonedSecondsMax = 60

const streamOf = (call: Call) => (call as { readonly stream_id?: string }).stream_id

/** @param stayed the verdict if it does not come back, where it first has to find another broker */
export async function returnsAfter(
  trial: Trial,
  inject: () => void | Promise<void>,
  stayed?: string,
): Promise<Verdict | undefined> {
  if (!(await firstRunning(trial))) return undefined
  const before = subscriptionOf(trial)
  const calls = callsFromNow(trial)
  await inject()
  const attempt = () => calls().findIndex(({ type }) => type === 'SUBSCRIBE')
  const isBack = () => subscriptionOf(trial).stream_id !== before.stream_id
  if (!(await trial.until(isBack, trial.timeoutMs + (stayed ? silenceMs : 0)))) {
    const tried = 'It sent SUBSCRIBE, but did not repeat it until it succeeded.'
    return fail(stayed ?? (attempt() < 0 ? 'It did not subscribe again.' : tried))
  }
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

/** @param stayed the verdict if it does not move to another broker */
export async function leavesBroker(
  trial: Trial,
  inject: () => void | Promise<void>,
  stayed: string,
): Promise<Verdict | undefined> {
  if (!(await firstRunning(trial))) return undefined
  if (!trial.brokers.isOuterInUse) {
    const refused = 'Its broker closed the connection, and it did not subscribe through another.'
    const verdict = await returnsAfter(trial, () => trial.brokers.leaveOnlyOuter(), refused)
    if (!verdict?.passed) return verdict
  }
  return returnsAfter(trial, inject, stayed)
}

export async function loseAccept(trial: Trial): Promise<Verdict | undefined> {
  let lost: { readonly ids: string[]; readonly calls: () => Call[] } | undefined
  trial.conversation.route = (call, forward) => {
    if (lost !== undefined || !isLaunch(call)) return forward()
    lost = { ids: tasksIn(call).map(({ task_id }) => task_id.value), calls: callsFromNow(trial) }
    trial.brokers.cutConnections()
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

export async function restartProgram(trial: Trial): Promise<Verdict | undefined> {
  if (!(await firstRunning(trial))) return undefined
  const isSteady = await launchesPause(trial)
  const before = subscriptionOf(trial)
  await trial.killProgram()
  const subscribe = trial.conversation.calls.findLast((call) => call.type === 'SUBSCRIBE')
  const earlier = await trial.tasksOf(before.id)
  // One task must go on, so that there is something to take over.
  const ended = earlier.length > 1 ? earlier[0] : undefined
  if (ended !== undefined) await trial.killTask(before.id, ended)
  const calls = callsFromNow(trial)
  trial.startProgram()
  if (!(await trial.until(() => subscriptionOf(trial).stream_id !== before.stream_id, startMs)))
    return fail('It did not subscribe after its restart.')
  const left = (await trial.tasksOf(before.id)).filter((id) => earlier.includes(id))
  if (left.length === 0) return pass('It began again. Its earlier tasks had ended with it.')
  if (subscriptionOf(trial).id !== before.id)
    return judgeNewId(subscribe?.subscribe.framework_info.failover_timeout ?? 0)
  if (!(await trial.until(() => calls().some(({ type }) => type === 'RECONCILE'))))
    return fail('It subscribed with the same id, but did not ask about its earlier tasks.')
  const isEndTaken = () => {
    const end = findUpdate(
      trial,
      ({ task_id, state }) => task_id.value === ended && isTerminal(state),
    )
    return (end && acknowledgementsOf(trial, end.status) > 0) || calls().some(isTeardown)
  }
  if (ended !== undefined && !(await trial.until(isEndTaken)))
    return fail(`It did not acknowledge the end of ${ended}, which came while it was away.`)
  if (!isSteady || !(await launchesPause(trial)))
    return pass(
      'It subscribed with the same id, and reconciled. It was too busy to count its tasks.',
    )
  return judgeTakeover(trial, before.id, earlier, calls)
}

function judgeNewId(failoverSeconds: number): Verdict {
  const did = `It began again with another id, and left its earlier tasks to run for its failover_timeout of ${failoverSeconds} s.`
  return failoverSeconds > abandonedSecondsMax ? fail(did) : pass(did)
}

/** It may keep its earlier tasks, or kill them and begin again, but must not run both. */
async function judgeTakeover(
  trial: Trial,
  frameworkId: string,
  earlier: readonly string[],
  calls: () => Call[],
): Promise<Verdict> {
  const killed = () =>
    calls().flatMap((call) => (call.type === 'KILL' ? call.kill.task_id.value : []))
  const now = await trial.tasksOf(frameworkId)
  const kept = () => now.filter((id) => earlier.includes(id) && !killed().includes(id))
  const refused = trial.conversation.events.flatMap(({ event }) =>
    event.type === 'UPDATE' && event.update.status.state === 'TASK_ERROR'
      ? event.update.status.task_id.value
      : [],
  )
  const twin = refused.find((id) => earlier.includes(id))
  if (twin !== undefined) return fail(`It launched ${twin} again, although that task still ran.`)
  const added = now.filter((id) => !earlier.includes(id)).length
  if (!(await trial.until(() => kept().length === 0 || kept().length + added <= earlier.length)))
    return fail(
      `It launched ${counted(added, 'new task')}, and left ${counted(kept().length, 'earlier one')} running.`,
    )
  return pass(
    `It subscribed with the same id, and ${kept().length > 0 ? 'took over' : 'killed'} its earlier tasks.`,
  )
}
