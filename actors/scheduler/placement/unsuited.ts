/**
 * Lists the hosts that a request to the master must exclude for a group, as the survey shows them.
 *
 * A request selects agents only by their text attributes and host names. If the group cannot use a
 * host for another reason, the request must name that host, or the master would keep room there in
 * vain.
 *
 * Example: a task needs a feature that only agents a and b have. Its request excludes c and d with
 * the host pattern `c|d`.
 */

import type { Offer } from '../../../protocol/v1/index.ts'
import { literalPattern } from '../../../src/base/input/regex.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { featuresOf, missingInOffer } from '../../../src/workloads/fit/features.ts'
import type { Place } from '../../../src/workloads/spec.ts'
import { nextTemplateOf, siblingsOf } from '../core/groups.ts'
import { type ClusterSurvey, OUTDATED_MS } from '../core/survey.ts'
import { hostOf } from './queue/capacity.ts'
import type { PlacementState } from './state.ts'
import { wholeAgent } from './survey.ts'
import type { Waiter } from './waiter.ts'

/** The most hosts that a request excludes. More would make each request expensive. */
const HOSTS_MAX = 1000
/**
 * Host names are joined into patterns of about this length. The master allows 500 characters in a
 * pattern, and a single host name may have half of that.
 */
const PATTERN_LENGTH = 200

/**
 * Patterns for the hosts that lack a feature, are in the wrong region or zone, have the wrong
 * number in an attribute, or are reserved for other work. Undefined: a request cannot say where the
 * group may run, because there is no survey yet or there are too many such hosts.
 * @param reservedAgents the ids of the agents that the queue has reserved for work ahead of this
 *   group
 */
export function unsuitedHosts(
  state: PlacementState,
  waiter: Waiter,
  reservedAgents: ReadonlySet<string> | undefined,
): string[] | undefined {
  const { surveyor } = state
  const needsDomains = namesDomain(waiter.group.place)
  const needsFeatures = featuresOf(nextTemplateOf(waiter.group)).length > 0
  const { on, not_on } = waiter.group.place
  const needsValues = Object.keys({ ...on, ...not_on }).some((name) => name !== 'host')
  const needsSurvey = needsDomains || needsFeatures || needsValues
  if (!needsSurvey && reservedAgents === undefined) return []
  surveyor.keepFresh(OUTDATED_MS)
  const survey = surveyor.last
  const reserved = [...(reservedAgents ?? [])].flatMap(
    (id) => hostOf(state, id)?.agent.offer.hostname ?? [],
  )
  const unfit = needsSurvey ? unfitHosts(state, waiter, needsDomains) : []
  if (survey !== undefined && reserved.length + unfit.length <= HOSTS_MAX)
    return patternsOf([...reserved, ...unfit])
  // Most agents have the features and the values, so a request that excludes no host is still of
  // use. That is not so for domains and reserved agents.
  return needsDomains || reservedAgents !== undefined ? undefined : []
}

export function namesDomain({ on, not_on, max_per }: Place): boolean {
  const named = Object.keys({ ...on, ...not_on, ...max_per })
  return named.includes('region') || named.includes('zone')
}

/** By survey, and by what else they depend on. Thousands of groups may wait, and most are alike. */
const knownUnfit = new WeakMap<ClusterSurvey, Map<string, readonly string[]>>()

/**
 * The names of the hosts that the group's features or rules exclude. The answer is cached in the
 * group's `wait` until the survey or the template changes. With domains, a change in the number of
 * tasks also ends the cache, because `max_per` may fill a zone.
 */
function unfitHosts(
  state: PlacementState,
  waiter: Waiter,
  needsDomains: boolean,
): readonly string[] {
  const { group, role, wait } = waiter
  const survey = state.surveyor.last
  if (survey === undefined) return []
  const template = nextTemplateOf(group)
  const members = needsDomains ? group.members.length : 0
  const { unfit } = wait
  if (unfit?.survey === survey && unfit.template === template && unfit.members === members)
    return unfit.hosts
  const features = featuresOf(template)
  const siblings = needsDomains ? siblingsOf(group) : []
  const find = () => {
    const constraints = new Constraints(group.place, state.master.region)
    const counts = SpreadCounts.ofTasks(siblings)
    return survey.agents
      .map((agent) => wholeAgent(agent, role))
      .filter(
        (agent) =>
          missingInOffer(agent.offer, features) !== undefined ||
          ((needsDomains || hasOtherValues(agent.offer, group.place)) &&
            constraints.broken(agent, counts) !== undefined),
      )
      .map(({ offer }) => offer.hostname)
  }
  const key = JSON.stringify([role, features, group.place, state.master.region])
  const known = knownUnfit.getOrInsertComputed(survey, () => new Map())
  const hosts = siblings.length > 0 ? find() : known.getOrInsertComputed(key, find)
  wait.unfit = { survey, template, members, hosts }
  return hosts
}

/**
 * Whether `on` or `not_on` names an attribute of the agent that is not text. The master, like
 * Mesos, lets such an attribute satisfy every pattern: the number in `gpu_mem_gb:24` matches "80".
 * So the scheduler must check these attributes itself.
 */
function hasOtherValues(
  { attributes = [] }: Pick<Offer, 'attributes'>,
  { on, not_on }: Place,
): boolean {
  return attributes.some(
    ({ name, type }) => type !== 'TEXT' && (Object.hasOwn(on, name) || Object.hasOwn(not_on, name)),
  )
}

/**
 * Joins the host names into few patterns, because the master compiles each pattern. 100 names of 9
 * characters give 5 patterns.
 */
function patternsOf(hosts: readonly string[]): string[] {
  const patterns: string[] = []
  for (const host of [...new Set(hosts)].sort().map(literalPattern)) {
    const last = patterns.at(-1)
    if (last === undefined || last.length + host.length > PATTERN_LENGTH) patterns.push(host)
    else patterns[patterns.length - 1] = `${last}|${host}`
  }
  return patterns
}
