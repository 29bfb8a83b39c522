/**
 * Explains two kinds of wait whose cause shows neither in the offers nor in the master's check of a
 * request (feasibility.ts). The source is the *survey*, the master's last answer about all agents.
 *
 * A *group* is a service, or a run of a job. A *gang* (`together`) starts all its tasks at once. A
 * *misfit* is the reason why a task did not fit the offer of one host.
 */
import { addAmounts, toAmounts } from '../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import { nextTemplateOf, type TaskGroup } from '../core/groups.ts'
import { lackOf, type Misfit } from '../core/reasons.ts'
import { rolesOfName } from '../core/roles.ts'
import { trialRequest } from './fit.ts'
import { lackingIn } from './queue/account.ts'
import { capacityOf } from './queue/capacity.ts'
import { placeAll } from './search.ts'
import type { PlacementState } from './state.ts'
import { type ClusterSurvey, OUTDATED_MS } from './survey.ts'
import { wholeAgent } from './surveyed-agents.ts'
import { hasOtherValues } from './unsuited.ts'

const LISTED_MAX = 5

function recentSurvey({ surveyor }: PlacementState): ClusterSurvey | undefined {
  return surveyor.isFresh(OUTDATED_MS) ? surveyor.last : undefined
}

/**
 * Why the group would not fit even if all agents were idle, or undefined. Only the two cases are
 * examined that the master's check misses:
 * - A gang has `max_per`. A gang of 4 with at most 1 task per host never fits on 3 hosts.
 * - A rule names an attribute that is not text, which the master takes to match every pattern. A
 *   task that wants `gpu_mem_gb` to be 80 never fits if all agents have the number 24.
 */
export function whyNeverFits(state: PlacementState, group: TaskGroup): string | undefined {
  const { place, together, pending, name } = group
  const [survey, template] = [recentSurvey(state), nextTemplateOf(group)]
  // An inactive agent may be the one that the group needs, and may come back.
  if (survey === undefined || survey.inactive.size > 0 || usesStorage(template)) return undefined
  const isSpread = together && Object.keys(place.max_per).length > 0
  const hasRules = Object.keys({ ...place.on, ...place.not_on }).length > 0
  const namesOtherValues =
    hasRules && survey.agents.some(({ agent_info }) => hasOtherValues(agent_info, place))
  if (!isSpread && !namesOtherValues) return undefined
  const role = rolesOfName(state.roles, name).main
  const constraints = new Constraints(place, state.master.region)
  const request = trialRequest(template, constraints, new SpreadCounts([]))
  const placed = placeAll(
    Array(together ? pending.length : 1).fill(request),
    survey.agents.map((agent) => wholeAgent(agent, role)),
  )
  if (Array.isArray(placed)) return undefined
  const causes = [...new Set([...placed.values()].map(({ text }) => text))].slice(0, LISTED_MAX)
  const what = together ? `all ${pending.length} must run together` : 'no agent suits it'
  return `${what} (${causes.join('; ')})`
}

/**
 * What the hosts lack that are large enough for the group's next task, for up to 5 hosts. Empty if
 * there are no misfits, or if the misfits already name a host that is large enough.
 *
 * A full host makes no offer, and so has no misfit. Example: a task needs 8 cpus. Host a has 2 and
 * is idle, and host b has 16 and is full. The misfits name only a, but the user needs to hear about
 * b.
 */
export function fullHosts(
  state: PlacementState,
  group: TaskGroup,
  misfits: ReadonlyMap<string, Misfit>,
): Array<readonly [string, Misfit]> {
  const survey = recentSurvey(state)
  if (survey === undefined || misfits.size === 0) return []
  const size = toAmounts(launchAmounts(nextTemplateOf(group)))
  const large = capacityOf(survey).hosts.filter(
    (host) => lackingIn(addAmounts({ ...host.size }, host.foreign), size).length === 0,
  )
  if (large.some(({ agent }) => misfits.has(agent.offer.hostname))) return []
  return large.slice(0, LISTED_MAX).map(({ id, agent, size: whole }) => {
    const free = addAmounts({ ...whole }, state.books.byAgent.get(id)?.used ?? {}, -1)
    const why = lackOf(lackingIn(free, size)) ?? { text: 'has offered no resources' }
    return [agent.offer.hostname, why] as const
  })
}
