/** The master's part of nominations. The allocator decides (actors/allocator/nominations), but stores no tasks. */
import type {
  Holder,
  ListHolders,
  RescindEarlier,
} from '../../../protocol/allocator-nominations.ts'
import type { Payload } from '../../../protocol/message.ts'
import { workloadLabel } from '../../../protocol/usage.ts'
import type { Resource } from '../../../protocol/v1/index.ts'
import { enteredAt } from '../../../protocol/v1/status.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { rescindOffers } from '../books/offers.ts'
import { sharesOf } from '../books/shares.ts'
import type { Agent, MasterState, Task } from '../books/state.ts'
import { type Unit, unitsOn } from '../tasks/units.ts'

/** LIST_HOLDERS. */
export function listHolders(
  state: MasterState,
  { agent_ids }: Payload<typeof ListHolders>,
  cx: Context,
): void {
  const agents = agent_ids.flatMap((agent_id) => {
    const agent = state.agents.get(agent_id)
    if (agent === undefined) return []
    const running = unitsOn(agent).flatMap((unit) => holdersIn(state, agent, unit, cx.now()))
    return { agent_id, holders: [...running, ...offersOf(agent, cx.monotonic())] }
  })
  // Frozen, so that it is not copied.
  cx.reply(Object.freeze({ agents }))
}

/** The tasks of an executor end one by one, so each is listed by itself. */
function holdersIn(state: MasterState, agent: Agent, unit: Unit, nowMs: number): Holder[] {
  const { frameworkId, executor, tasks } = unit
  const holdersOf = (held: readonly Resource[] | undefined, sinceMs: number, task?: Task) => {
    const workload = task?.labels?.labels?.find(({ key }) => key === workloadLabel)?.value
    return sharesOf(frameworkId, agent.id, held).map(({ framework_id, role, resources }) => ({
      framework_id,
      role,
      resources,
      seconds: Math.max(0, nowMs - sinceMs) / 1000,
      ...(workload !== undefined && { workload }),
    }))
  }
  const startMs = ({ statuses }: Task) => 1000 * (enteredAt(statuses?.[0]) ?? nowMs / 1000)
  const holders = tasks.flatMap((task) => holdersOf(task.resources, startMs(task), task))
  if (executor === undefined) return holders
  const sinceMs =
    state.executorsSeenMs.get(executor) ??
    tasks.reduce((first, task) => Math.min(first, startMs(task)), nowMs)
  state.executorsSeenMs.set(executor, sinceMs)
  return [...holders, ...holdersOf(executor.resources, sinceMs, tasks[0])]
}

function offersOf({ offers }: Agent, nowMs: number): Holder[] {
  return [...offers]
    .filter(({ share, framework }) => !share.lent || framework.roles.length > 1)
    .map(({ share: { framework_id, role, resources, lent }, createdMs }) => ({
      framework_id,
      role,
      resources,
      offer: lent ? 'LENT' : 'EXCLUSIVE',
      seconds: (nowMs - createdMs) / 1000,
    }))
}

/** RESCIND_EARLIER. */
export function rescindEarlier(
  state: MasterState,
  { framework_id, agent_ids, until_ms }: Payload<typeof RescindEarlier>,
  cx: Context,
): void {
  const offers = agent_ids.flatMap((id) => [...(state.agents.get(id)?.offers ?? [])])
  const earlier = offers.filter(
    ({ framework, createdMs }) => framework.id === framework_id && createdMs <= until_ms,
  )
  rescindOffers(state, earlier, cx)
}
