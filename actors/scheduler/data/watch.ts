/** Says why a task cannot have its data or the host of its group, and what to do about it. */
import type { AgentState } from '../../../protocol/v1/state.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import { causeInText } from '../../../protocol/work/older-wording.ts'
import type { PendingTask, TaskGroup } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { type Tie, tieOf } from '../placement/colocated-host.ts'
import { askAgents } from '../services/hosts.ts'
import type { ServiceWorkload } from '../services/workload.ts'
import type { SchedulerState } from '../state.ts'
import { agentOf, volumeIds, volumesOn } from '../transfers/places.ts'
import { commandFor, type Data, type Holder, holderText } from './colocation.ts'
import { tasksOfHolders, templateOf } from './holders.ts'
import { storageOf } from './named.ts'
import { heldParts, type Obstacle } from './transfer.ts'
import type { VolumeBinding } from './volumes/bindings.ts'
import { unrecordedOf } from './volumes/unrecorded.ts'

/** Longer than an instance waits for its offer at a restart. */
const WATCH_MS = 2000

const LISTED_MAX = 3

/** @param unrecorded other volumes that it has had */
export function lossAdvice(holder: Holder, unrecorded: readonly VolumeBinding[] = []): string {
  const adoptions = unrecorded.slice(0, LISTED_MAX).map((each) => {
    const [volume] = Object.values(volumeIds(each))
    return `take the data that it has left on ${each.host} with "${commandFor('adopt', holder)} --volume ${volume}", `
  })
  return `${adoptions.join('')}restore it with "${commandFor('restore', holder)} --file FILE", or start empty with "${commandFor('wipe', holder)} --yes"`
}

function ownData({ name: service, pending }: TaskGroup): Data[] {
  return pending.flatMap(({ index, binding }) =>
    binding?.used ? { holder: { service, index }, binding } : [],
  )
}

/** All that its waiting tasks depend on. */
function awaitedData(state: SchedulerState, group: TaskGroup): Data[] {
  if (group.pending.length === 0) return []
  return [...ownData(group), ...(state.colocations.get(group.record)?.data ?? [])]
}

/** Looks at the agents as long as an instance waits for its data. Offers do not tell what is missing. */
export function watchData(state: SchedulerState): void {
  const { cx, transfers } = state
  if (transfers.isWatching) return
  transfers.isWatching = true
  cx.after('watch data', WATCH_MS, () => {
    const groups = [...state.plans.values()].flatMap((plan) => plan.groups)
    const waiting = groups.flatMap((group) => awaitedData(state, group))
    if (waiting.length === 0) {
      Object.assign(transfers, { isWatching: false, obstacles: new Map(), unrecorded: new Map() })
      return
    }
    askAgents(cx, (agents) => {
      transfers.isWatching = false
      watchData(state)
      if (!agents.ok) return
      transfers.unrecorded = new Map(
        waiting.map(({ holder, binding }) => [
          binding.id,
          unrecordedOf(state, holder, agents.value),
        ]),
      )
      transfers.obstacles = new Map(
        waiting.flatMap(({ binding }) => {
          const obstacle = obstacleOf(agents.value, binding)
          return obstacle === undefined ? [] : [[binding.id, obstacle] as const]
        }),
      )
    })
  })
}

function obstacleOf(agents: readonly AgentState[], binding: VolumeBinding): Obstacle | undefined {
  const agent = agentOf(agents, binding)
  if (agent === undefined)
    return agents.some((each) => each.agent_info.hostname === binding.host) ? 'replaced' : 'silent'
  if (volumesOn(agent, binding).size < Object.keys(binding.volumes).length) return 'deleted'
  if (agent.active) return undefined
  return agent.deactivated || agent.drain_info !== undefined ? 'inactive' : 'silent'
}

/** Undefined unless an instance waits for its data, or for a transfer. */
export function explainStorage(
  state: SchedulerState,
  { record, document: service }: ServiceWorkload,
): Reason | undefined {
  const { name, members, failures, homes = {} } = service
  const mounted = storageOf(name, templateOf(service)).map(([each]) => each)
  for (const [held, kind] of heldParts(state.transfers).reverse()) {
    const purpose = kind === 'adopt' ? 'change' : kind
    if ('storage' in held && mounted.includes(held.storage))
      return because('DATA_IN_TRANSFER', `is stopped for a ${purpose} of ${holderText(held)}`, {
        storage: held.storage,
      })
    if ('service' in held && held.service === name)
      return because(
        'DATA_IN_TRANSFER',
        `instance ${held.index} is stopped for a ${purpose} of its data`,
        { index: held.index },
      )
  }
  const doubt = state.transfers.choices?.explain(name)
  if (doubt !== undefined) return because('DATA_IN_DOUBT', doubt)
  for (const [
    key,
    { reason, missing_volume = causeInText(reason).missing_volume },
  ] of Object.entries(failures)) {
    const index = Number(key)
    if (members.some((task) => task.index === index && task.state === 'running')) continue
    const home = homes[index]
    const own = home === undefined ? [] : [{ holder: { service: name, index }, binding: home }]
    const lost = [...own, ...state.colocations.dataIn(mounted)].find(({ binding }) =>
      missing_volume?.startsWith(binding.id),
    )
    if (lost !== undefined)
      return because(
        'DATA_LOST',
        `instance ${index} has lost its data on ${lost.binding.host}: ${reason}. Bring the directory back, ${lossAdvice(lost.holder)}`,
        { index, host: lost.binding.host },
      )
  }
  for (const data of state.plans.get(record)?.groups.flatMap(ownData) ?? []) {
    const reason = explainObstacle(state, data, 'its data')
    if (reason === undefined || !('index' in data.holder)) continue
    const { index } = data.holder
    return { ...reason, index, message: `instance ${index} ${reason.message}` }
  }
  return undefined
}

/** @param what the name of the data in the text, which begins with a verb */
function explainObstacle(
  state: SchedulerState,
  { holder, binding: { id, host, agent_id } }: Data,
  what: string,
): Reason | undefined {
  const obstacle = state.transfers.obstacles.get(id)
  if (obstacle === undefined) return undefined
  const unrecorded = state.transfers.unrecorded.get(id) ?? []
  const advice = lossAdvice(holder, unrecorded)
  const lost = `${unrecorded.length > 0 ? 'lacks' : 'has lost'} ${what}`
  const mayRun = tasksOfHolders(state, [holder]).length > 0
  const gone = mayRun ? `run "meseta agent gone ${agent_id} --yes", and then ` : ''
  const message = {
    replaced: `${lost}: ${host} has joined anew without it. If its disk is not mounted, mount it and reboot. Otherwise, ${gone}${advice}`,
    deleted: `${lost}: its volume on ${host} was deleted. To go on, ${advice}`,
    silent: `waits: ${what} is on ${host}, which is down or gone. If the data is lost, ${gone}${advice}`,
    inactive: `waits: ${what} is on ${host}, which is out of service. Move it with "${commandFor('move', holder)}", or run "meseta agent activate ${host}"`,
  }[obstacle]
  const isLost = obstacle === 'replaced' || obstacle === 'deleted'
  return because(isLost ? 'DATA_LOST' : 'DATA_UNREACHABLE', message, { host })
}

/** Undefined unless the next task of a group waits for the one host that it can have. */
export function explainTie(state: SchedulerState, name: string): Reason | undefined {
  const doubt = state.transfers.choices?.explain(name)
  if (doubt !== undefined) return because('DATA_IN_DOUBT', doubt)
  const group = state.waits.get(name)?.group
  const tie = group && tieOf(state, group, group.pending[0] as PendingTask)
  if (group === undefined || tie?.host === undefined) return tie?.problem
  for (const data of tie.data) {
    const reason = explainObstacle(state, data, holderText(data.holder))
    if (reason !== undefined) return reason
  }
  const { host } = tie.host
  const why = state.placementFailures.get(name)?.get(host)?.text ?? 'has offered no resources'
  return because('TIED_TO_HOST', `must run on ${host}, ${causeOf(tie, group)}; ${host}: ${why}`, {
    host,
  })
}

function causeOf({ data: [first], colocation, host }: Tie, { record }: TaskGroup): string {
  if (first !== undefined) return `with ${holderText(first.holder)}`
  const other = colocation?.members.find(
    (member) =>
      member.record !== record && member.tasks.some((task) => task.agent_id === host?.agent_id),
  )
  return `with ${other?.name ?? 'its other tasks'}`
}
