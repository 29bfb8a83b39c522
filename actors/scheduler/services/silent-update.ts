/**
 * An instance counts as available until the master gives its agent up, also if its host has lost power
 * before the instance could prove itself. An update must not complete on such instances alone.
 */
import { scheduleEvaluation } from '../core/state.ts'
import { markDirty } from '../core/tables.ts'
import { hasNeededInstances } from './global.ts'
import type { Service } from './service.ts'
import type { ServicesState } from './state.ts'

/** Whether its update would complete now, and the master has not confirmed that one of its agents answers. */
export function awaitsSilentAgents(
  state: ServicesState,
  service: Service,
  record: string,
): boolean {
  const { update, target } = service
  if (update === undefined || update.paused !== undefined || !update.promoted) return false
  const members = service.members.filter((task) => task.state !== 'unreachable')
  const isReplaced = members.length > 0 && members.every(({ version }) => version === target)
  if (!isReplaced || !hasNeededInstances(service, state.cx.now())) return false
  const { silentAgents } = state
  if (silentAgents.isFresh) return members.every(({ agent_id }) => silentAgents.ids.has(agent_id))
  silentAgents.whenFresh(() => {
    markDirty(state, record)
    scheduleEvaluation(state)
  })
  return true
}
