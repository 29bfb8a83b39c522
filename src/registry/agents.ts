/**
 * Decisions about agents: which are admitted, unreachable or gone, and which are out of service.
 * Operators' decisions about an agent survive its absence, and end when it leaves for good.
 */
import type { AgentInfo } from '../../protocol/v1/index.ts'
import { type Change, type Contents, isMember, put, remove } from './contents.ts'
import { changed, type Decision, type Decisions, refused, unchanged } from './decision.ts'

export const agents: Decisions<
  | 'ADMIT_AGENT'
  | 'UPDATE_AGENT'
  | 'MARK_UNREACHABLE'
  | 'MARK_REACHABLE'
  | 'MARK_GONE'
  | 'REMOVE_AGENT'
  | 'RECORD_DISK_AGE'
  | 'PRUNE'
  | 'DRAIN_AGENT'
  | 'MARK_AGENT_DRAINED'
  | 'DEACTIVATE_AGENT'
  | 'REACTIVATE_AGENT'
> = {
  ADMIT_AGENT(contents, { agent_info }) {
    const id = idOf(agent_info)
    if (isMember(contents, id) || contents.gone.has(id))
      return refused(`the agent ${id} is already registered`)
    return admit(agent_info)
  },

  UPDATE_AGENT(contents, { agent_info }) {
    const id = idOf(agent_info)
    return contents.admitted.has(id) ? admit(agent_info) : notAdmitted(id)
  },

  MARK_UNREACHABLE(contents, { agent_id: { value: id }, timestamp, hostname }) {
    if (!contents.admitted.has(id)) return notAdmitted(id)
    const record = { ...timestamp, ...(hostname !== undefined && { hostname }) }
    return changed([...remove(contents, 'admitted', id), put('unreachable', id, record)])
  },

  /** Also admits an agent that the registry does not know. */
  MARK_REACHABLE(contents, { agent_info }) {
    const id = idOf(agent_info)
    if (contents.gone.has(id)) return refused(`the agent ${id} was marked gone`)
    if (contents.admitted.has(id)) return refused(`the agent ${id} is reachable`)
    return changed([...remove(contents, 'unreachable', id), put('admitted', id, agent_info)])
  },

  MARK_GONE(contents, { agent_id: { value: id }, timestamp }) {
    if (contents.gone.has(id)) return unchanged
    if (!isMember(contents, id)) return unknown(id)
    return changed([...leave(contents, id), put('gone', id, timestamp)])
  },

  REMOVE_AGENT(contents, { agent_id: { value: id } }) {
    return contents.admitted.has(id) ? changed(leave(contents, id)) : notAdmitted(id)
  },

  /** The age of a disk only increases. */
  RECORD_DISK_AGE(contents, { agent_id: { value: id }, disk_age, timestamp }) {
    if (!isMember(contents, id)) return unknown(id)
    if (disk_age <= (contents.disks.get(id)?.disk_age ?? 0)) return unchanged
    return changed([put('disks', id, { disk_age, timestamp })])
  },

  /** Skips agents that have changed since they were chosen. */
  PRUNE(contents, { unreachable, gone, left }) {
    const isLeft = (id: string) => !isMember(contents, id) && !contents.gone.has(id)
    return changed([
      ...unreachable.flatMap(({ value: id }) =>
        contents.unreachable.has(id) ? leave(contents, id) : [],
      ),
      ...gone.flatMap(({ value: id }) => remove(contents, 'gone', id)),
      ...left.flatMap(({ value: id }) => (isLeft(id) ? remove(contents, 'disks', id) : [])),
    ])
  },

  /** A repeated call replaces the previous configuration. */
  DRAIN_AGENT(contents, { agent_id: { value: id }, config }) {
    if (!isMember(contents, id)) return unknown(id)
    // A drained agent has no tasks, and an unreachable one cannot confirm that again.
    const isDone =
      contents.unreachable.has(id) &&
      contents.drains.get(id)?.state === 'DRAINED' &&
      !config.mark_gone
    const state = isDone ? 'DRAINED' : 'DRAINING'
    return changed([put('drains', id, { state, config }), put('deactivated', id, true)])
  },

  MARK_AGENT_DRAINED(contents, { agent_id: { value: id } }) {
    const drain = contents.drains.get(id)
    if (drain?.state !== 'DRAINING') return refused(`the agent ${id} is not draining`)
    return changed([put('drains', id, { ...drain, state: 'DRAINED' })])
  },

  DEACTIVATE_AGENT(contents, { agent_id: { value: id } }) {
    if (!isMember(contents, id)) return unknown(id)
    return contents.deactivated.has(id) ? unchanged : changed([put('deactivated', id, true)])
  },

  REACTIVATE_AGENT(contents, { agent_id: { value: id } }) {
    if (!isMember(contents, id)) return unknown(id)
    if (contents.drains.get(id)?.state === 'DRAINING') return refused(`the agent ${id} is draining`)
    if (!contents.deactivated.has(id)) return refused(`the agent ${id} is not deactivated`)
    return changed(backInService(contents, id))
  },
}

function admit(info: AgentInfo): Decision {
  return changed([put('admitted', idOf(info), info)])
}

/** Removes an agent that will not return, and all decisions about it. */
function leave(contents: Contents, id: string): Change[] {
  return [
    ...remove(contents, 'admitted', id),
    ...remove(contents, 'unreachable', id),
    ...backInService(contents, id),
  ]
}

function backInService(contents: Contents, id: string): Change[] {
  return [...remove(contents, 'drains', id), ...remove(contents, 'deactivated', id)]
}

function notAdmitted(id: string): Decision {
  return refused(`the agent ${id} is not admitted`)
}

function unknown(id: string): Decision {
  return refused(`the agent ${id} is unknown`)
}

function idOf({ id }: AgentInfo): string {
  return id?.value ?? ''
}
