/** Finds the volumes that a transfer reads, or that it gives back. */

import { GetHealth } from '../../../protocol/operator/index.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { idOf, type SurveyedAgent } from '../core/survey.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { lossAdvice, replicaAdvice } from '../data/explain.ts'
import { bindingOf, declaredSizes, isReplica, tasksOfHolders } from '../data/holders.ts'
import type { DataState } from '../data/state.ts'
import { type Holder, type Host, titleOf } from '../data/subjects.ts'
import type { TransferRecord } from '../data/transfer.ts'
import { agentOf, presentOn, volumeIds } from '../data/volumes/on-agents.ts'
import { otherBindingsOf, unrecordedOf } from '../data/volumes/unrecorded.ts'
import { isGlobal } from '../services/global.ts'
import { serviceOf } from '../services/workload.ts'
import { listAgents, pause, request, type Steps, TransferFailure } from './steps.ts'

/** Gives a master that has just been elected 10 s or more to answer. */
const ATTEMPTS_MAX = 20
const RECONCILE_MS = 1000

/** The registered agents, from a survey that begins after this call. Retries during a failover. */
export function* agentsNow(state: DataState): Steps<readonly SurveyedAgent[]> {
  for (let attempt = 1; ; attempt++) {
    const agents = yield* listAgents(state)
    if (agents.ok) return agents.value
    if (attempt === ATTEMPTS_MAX) throw new TransferFailure(agents.error.message, agents.error.code)
    yield* pause(state.cx, 500)
  }
}

/** Whether the agent answers a call at all. A refusal counts as an answer. */
export function* answers({ cx }: DataState, agent: string): Steps<boolean> {
  const outcome = yield* request(cx, { agent }, GetHealth, {})
  return outcome.ok || !['TIMEOUT', 'NO_RESPONDERS'].includes(outcome.error.code)
}

/**
 * The agent of an instance of a global service. Undefined for any other holder.
 * @throws TransferFailure if `to` is another agent, because such an instance belongs to its host
 */
export function globalHostOf(
  state: DataState,
  holder: Holder,
  to: string | undefined,
): string | undefined {
  if ('storage' in holder) return undefined
  const service = serviceOf(state, holder.service)?.document
  if (service === undefined || !isGlobal(service)) return undefined
  const own = service.hosts?.find(({ index }) => index === holder.index)?.agent_id
  if ((to ?? own) === own) return own
  throw new TransferFailure(`instance ${holder.index} of a global service cannot change its host`)
}

/**
 * The binding of the volumes to adopt, which an agent has although no record names them.
 * @throws TransferFailure if no agent has them, or a task of the holder may still run elsewhere
 */
export function* findUnrecorded(
  state: DataState,
  holder: Holder,
  volume = '',
): Steps<VolumeBinding> {
  const found = otherBindingsOf(state, holder, yield* agentsNow(state)).find((each) =>
    Object.values(volumeIds(each)).includes(volume),
  )
  if (found === undefined)
    throw new TransferFailure(
      `no agent has a volume ${volume} that this ${'storage' in holder ? 'storage' : 'instance'} has left: see "meseta volume ls"`,
      'NOT_FOUND',
    )
  globalHostOf(state, holder, found.agent_id)
  for (const task of yield* presentTasks(state, holder))
    if (!(yield* answers(state, task.agent_id))) throw mayStillRun(task, holder)
  return found
}

/**
 * The holder's tasks, after a reconciliation. A master that has never heard from an agent reports
 * the end of its tasks only when asked.
 */
function* presentTasks(state: DataState, holder: Holder): Steps<readonly TaskRecord[]> {
  const tasks = tasksOfHolders(state, [holder]).map(({ task_id, agent_id }) => ({
    task_id: { value: task_id },
    agent_id: { value: agent_id },
  }))
  if (tasks.length === 0) return []
  const framework_id = { value: state.driver.frameworkId }
  state.driver.call({ type: 'RECONCILE', framework_id, reconcile: { tasks } })
  yield* pause(state.cx, RECONCILE_MS)
  return tasksOfHolders(state, [holder])
}

function mayStillRun({ agent_id, host }: Host, holder: Holder): TransferFailure {
  const who = 'storage' in holder ? `a task with ${titleOf(holder)}` : `instance ${holder.index}`
  return new TransferFailure(
    `${host} does not answer, so ${who} may still be running there. If the host is lost, first run "meseta agent gone ${agent_id} --yes"`,
  )
}

/**
 * The holder's volumes, as far as their agent still has them. Only a restore can do without a
 * source, and then gets undefined.
 * @throws TransferFailure if the data is missing, or its instance may still run on a silent host
 */
export function* findSource(
  state: DataState,
  { kind, notes }: TransferRecord,
  holder: Holder,
  agents: readonly SurveyedAgent[],
): Steps<VolumeBinding | undefined> {
  const home = bindingOf(state, holder)
  if (kind !== 'restore' && home?.used !== true)
    throw new TransferFailure(`${titleOf(holder)} has no data yet`, 'NOT_FOUND')
  if (home === undefined) return undefined
  const advice = isReplica(state, holder)
    ? replicaAdvice(holder)
    : lossAdvice(holder, unrecordedOf(state, holder, agents))
  const agent = agentOf(agents, home)
  if (agent !== undefined && (yield* answers(state, idOf(agent)))) {
    const source = presentOn(agent, home)
    const lost = Object.keys(declaredSizes(state, holder)).find(
      (folder) => folder in home.volumes && !(folder in source.volumes),
    )
    if (kind === 'restore' || (lost === undefined && Object.keys(source.volumes).length > 0))
      return source
    throw new TransferFailure(`its volume on ${home.host} was deleted: ${advice}`)
  }
  if (kind !== 'restore')
    throw new TransferFailure(
      `the agent with its data on ${home.host} does not answer. If the data is lost, ${advice}`,
    )
  if ((yield* presentTasks(state, holder)).length > 0) throw mayStillRun(home, holder)
  const note = `if the former data on ${home.host} returns, "meseta status" names it, with the commands that adopt or delete it`
  if (home.used && !notes.includes(note)) notes.push(note)
  return undefined
}
