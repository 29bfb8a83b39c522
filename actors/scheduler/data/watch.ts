/** Finds out why the data of a waiting task is not offered, and says what to do about it. */
import { GetMaintenanceStatus } from '../../../protocol/operator/index.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { TaskGroup, VolumeBinding } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { askAgents, readList } from '../core/requests.ts'
import { groupsOf } from '../core/state.ts'
import { lossAdvice, replicaAdvice } from './explain.ts'
import { isReplica, tasksOfHolders } from './holders.ts'
import type { DataState, Obstacle } from './state.ts'
import { commandFor, type Data } from './subjects.ts'
import { agentOf, volumesOn } from './volumes/on-agents.ts'
import { unrecordedOf } from './volumes/unrecorded.ts'

/** Longer than an instance waits for its offer at a restart. */
const WATCH_MS = 2000

export function ownData({ name: service, pending }: TaskGroup): Data[] {
  return pending.flatMap(({ index, binding }) =>
    binding?.used ? { holder: { service, index }, binding } : [],
  )
}

/** All that its waiting tasks depend on. */
function awaitedData(state: DataState, group: TaskGroup): Data[] {
  if (group.pending.length === 0) return []
  return [...ownData(group), ...(state.colocations.get(group.record)?.data ?? [])]
}

/** Looks at the agents as long as a task waits for its data. Offers do not tell what is missing. */
export function watchData(state: DataState): void {
  const awaited = () => groupsOf(state).flatMap((group) => awaitedData(state, group))
  if (state.isWatching || (state.obstacles.size === 0 && awaited().length === 0)) return
  state.isWatching = true
  state.cx.after('watch data', WATCH_MS, () => {
    const waiting = awaited()
    if (waiting.length === 0) {
      Object.assign(state, { isWatching: false, obstacles: new Map() })
      return
    }
    askAgents(state.cx, (agents) => {
      const done = (obstacles: DataState['obstacles']) => {
        Object.assign(state, { isWatching: false, obstacles })
        watchData(state)
      }
      if (!agents.ok) done(state.obstacles)
      else nameMaintenance(state, waiting, obstaclesAmong(state, waiting, agents.value), done)
    })
  })
}

/** The agent of a host in maintenance has left the cluster, like one that is gone. */
function nameMaintenance(
  { cx }: DataState,
  waiting: readonly Data[],
  obstacles: Map<string, Obstacle>,
  then: (obstacles: Map<string, Obstacle>) => void,
): void {
  const silent = waiting.filter(({ binding }) => obstacles.get(binding.id)?.kind === 'silent')
  if (silent.length === 0) return void then(obstacles)
  readList(
    cx,
    GetMaintenanceStatus,
    () => then(obstacles),
    ({ get_maintenance_status: { status } }) => {
      const down = new Set(status.down_machines?.map(({ hostname }) => hostname?.toLowerCase()))
      for (const { binding } of silent)
        if (down.has(binding.host.toLowerCase()))
          obstacles.set(binding.id, { kind: 'maintenance', unrecorded: [] })
      then(obstacles)
    },
  )
}

function obstaclesAmong(state: DataState, waiting: readonly Data[], agents: readonly AgentState[]) {
  const obstacles = new Map<string, Obstacle>()
  for (const { holder, binding } of waiting) {
    const kind = obstacleOf(agents, binding)
    if (kind) obstacles.set(binding.id, { kind, unrecorded: unrecordedOf(state, holder, agents) })
  }
  return obstacles
}

function obstacleOf(
  agents: readonly AgentState[],
  binding: VolumeBinding,
): Obstacle['kind'] | undefined {
  const agent = agentOf(agents, binding)
  if (agent === undefined)
    return agents.some((each) => each.agent_info.hostname === binding.host) ? 'replaced' : 'silent'
  if (volumesOn(agent, binding).size < Object.keys(binding.volumes).length) return 'deleted'
  if (agent.active) return undefined
  return agent.deactivated || agent.drain_info !== undefined ? 'inactive' : 'silent'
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
