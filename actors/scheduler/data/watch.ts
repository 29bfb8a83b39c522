/** Finds out why the data of a waiting task is not offered, and says what to do about it. */

import { GetMaintenanceStatus } from '../../../protocol/operator/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { TaskGroup, VolumeBinding } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { readList } from '../core/requests.ts'
import { groupsOf } from '../core/state.ts'
import type { SurveyedAgent } from '../core/survey.ts'
import type { Workload } from '../core/workload.ts'
import { lossAdvice, replicaAdvice } from './explain.ts'
import { isReplica, tasksOfHolders } from './holders.ts'
import type { DataState, Obstacle } from './state.ts'
import { commandFor, type Data } from './subjects.ts'
import { agentOf, volumesOn } from './volumes/on-agents.ts'
import { unrecordedOf } from './volumes/unrecorded.ts'

/** Longer than an instance waits for its offer at a restart. */
const WATCH_MS = 2000
/** Answers must also come while no master leads. */
const WAIT_MS = 500

export function ownData({ name: service, pending }: TaskGroup): Data[] {
  return pending.flatMap(({ index, binding }) =>
    binding?.used ? { holder: { service, index }, binding } : [],
  )
}

/** All that the waiting tasks of these groups depend on. */
function awaitedData(state: DataState, groups = groupsOf(state)): Data[] {
  return groups
    .filter(({ pending }) => pending.length > 0)
    .flatMap((group) => [...ownData(group), ...(state.colocations.get(group.record)?.data ?? [])])
}

/** Looks at the agents as long as a task waits for its data. Offers do not tell what is missing. */
export function watchData(state: DataState): void {
  if (state.isWatching || (state.watched.size === 0 && awaitedData(state).length === 0)) return
  state.isWatching = true
  state.cx.after('watch data', WATCH_MS, () =>
    look(state, () => {
      state.isWatching = false
      watchData(state)
    }),
  )
}

/** Calls `then` when the obstacles are known for all data that these workloads wait for, also for a wait that has just begun. */
export function whenWatched(
  state: DataState,
  workloads: readonly Workload[],
  then: () => void,
): void {
  const groups = workloads.flatMap(({ record }) => state.plans.get(record)?.groups ?? [])
  const isKnown = awaitedData(state, groups).every(({ binding }) => state.watched.has(binding.id))
  if (isKnown && state.watchReaders.length === 0) return void then()
  if (state.watchReaders.push(then) > 1) return
  const end = () => {
    for (const reader of state.watchReaders.splice(0)) reader()
  }
  state.cx.after('awaited data', WAIT_MS, end)
  look(state, () => {
    end()
    watchData(state)
  })
}

function look(state: DataState, then: () => void): void {
  const waiting = awaitedData(state)
  const done = (obstacles: DataState['obstacles']) => {
    state.obstacles = obstacles
    state.watched = new Set(waiting.map(({ binding }) => binding.id))
    then()
  }
  if (waiting.length === 0) return void done(new Map())
  // An earlier survey may lack volumes that have just been created.
  state.surveyor.read({ notBeforeMs: state.cx.monotonic() }, (survey) => {
    if (!survey.ok) return done(state.obstacles)
    const agents = survey.value.registered
    const obstacles = new Map<string, Obstacle>()
    for (const { holder, binding } of waiting) {
      const kind = obstacleOf(agents, binding)
      if (kind) obstacles.set(binding.id, { kind, unrecorded: unrecordedOf(state, holder, agents) })
    }
    nameMaintenance(state, waiting, obstacles, () => done(obstacles))
  })
}

/** The agent of a host in maintenance has left the cluster, like one that is gone. */
function nameMaintenance(
  { cx }: DataState,
  waiting: readonly Data[],
  obstacles: Map<string, Obstacle>,
  then: () => void,
): void {
  const silent = waiting.filter(({ binding }) => obstacles.get(binding.id)?.kind === 'silent')
  if (silent.length === 0) return void then()
  readList(cx, GetMaintenanceStatus, then, ({ get_maintenance_status: { status } }) => {
    const down = new Set(status.down_machines?.map(({ hostname }) => hostname?.toLowerCase()))
    for (const { binding } of silent)
      if (down.has(binding.host.toLowerCase()))
        obstacles.set(binding.id, { kind: 'maintenance', unrecorded: [] })
    then()
  })
}

function obstacleOf(
  agents: readonly SurveyedAgent[],
  binding: VolumeBinding,
): Obstacle['kind'] | undefined {
  const agent = agentOf(agents, binding)
  if (agent === undefined)
    return agents.some((each) => each.agent_info.hostname === binding.host) ? 'replaced' : 'silent'
  if (volumesOn(agent, binding).size < Object.keys(binding.volumes).length) return 'deleted'
  if (agent.active) return undefined
  return agent.deactivated ? 'inactive' : 'silent'
}

/** @param what the name of the data in the text, which begins with a verb */
export function explainObstacle(
  state: DataState,
  { holder, binding: { id, host, agent_id } }: Data,
  what: string,
): Reason | undefined {
  const { kind: obstacle, unrecorded = [] } = state.obstacles.get(id) ?? {}
  if (obstacle === undefined) return undefined
  const advice = isReplica(state, holder) ? replicaAdvice(holder) : lossAdvice(holder, unrecorded)
  const lost = `${unrecorded.length > 0 ? 'lacks' : 'has lost'} ${what}`
  const mayRun = tasksOfHolders(state, [holder]).length > 0
  const gone = mayRun ? `run "meseta agent gone ${agent_id} --yes", and then ` : ''
  const message = {
    replaced: `${lost}: ${host} has joined anew without it. If its disk is not mounted, mount it and reboot. Otherwise, ${gone}${advice}`,
    deleted: `${lost}: its volume on ${host} was deleted. To go on, ${advice}`,
    silent: `waits: ${what} is on ${host}, which is down or gone. If the data is lost, ${gone}${advice}`,
    maintenance: `waits: ${what} is on ${host}, which is in maintenance. "meseta maintenance stop ${host}" brings it back`,
    inactive: `waits: ${what} is on ${host}, which is out of service. Move it with "${commandFor('move', holder)}", or run "meseta agent activate ${host}"`,
  }[obstacle]
  const isLost = obstacle === 'replaced' || obstacle === 'deleted'
  return because(isLost ? 'DATA_LOST' : 'DATA_UNREACHABLE', message, { host })
}
