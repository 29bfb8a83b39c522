/**
 * Divides the ports of each agent among the teams. Quotas do not cover ports, so without this rule
 * one team could take all ports of an agent.
 *
 * A quarter of an agent's ports is split into equal shares, one for each team and one for all work
 * outside the teams. A team may take any port that others neither use nor need for their shares.
 *
 * Example: an agent has 1,200 ports, and there are two teams. Each of the three shares is 100
 * ports. While nobody else uses a port, one team may take 1,000, and must leave 200.
 */
import type { Offer } from '../../../protocol/v1/index.ts'
import { allowanceOf, hasSeveralTeams, teamOf } from '../../../src/security/acl/team-shares.ts'
import { rolesOfName } from '../core/roles.ts'
import type { Core } from '../core/state.ts'

/** The fraction of an agent's ports that is split into equal shares. */
const EQUAL_SHARES_FRACTION = 1 / 4

/** How many of the `free` ports of an offer the offer's role must leave to others. */
export type PortsToLeave = (offer: Offer, free: number) => number

/**
 * The rule for the tasks that run now. Call this again for each new set of offers. Undefined unless
 * there are several teams. Work outside all teams need not leave any port.
 */
export function portsToLeave({ rules, roles, tasks }: Core): PortsToLeave | undefined {
  const teams = rules.known
  if (!hasSeveralTeams(teams)) return undefined
  const group = () => Map.groupBy(tasks.values(), ({ task }) => task.agent_id)
  let byAgent: ReturnType<typeof group> | undefined
  return ({ agent_id, allocation_info }, free) => {
    const team = teamOf(teams, allocation_info?.role ?? roles.main)
    if (team === undefined) return 0
    byAgent ??= group()
    const held = (byAgent.get(agent_id.value) ?? []).map(({ workload, task }) => {
      const role = rolesOfName(roles, workload.document.name).main
      return [role, new Set(Object.values(task.ports)).size] as const
    })
    // The total is the free ports plus those of the scheduler's tasks. The ports of other
    // frameworks are not the scheduler's to divide.
    const total = held.reduce((sum, [, count]) => sum + count, free)
    const capacity = { total, reserved: total * EQUAL_SHARES_FRACTION }
    const { limit, used } = allowanceOf(teams, team, capacity, held)
    return Math.max(0, free - Math.max(0, limit - used))
  }
}
