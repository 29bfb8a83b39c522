/** Searches everything that has a name. */

import { availabilityText, shownState } from '../../../src/health/service-state.ts'
import { link } from '../../../src/ui/address.ts'
import type { SearchResult } from '../../../src/ui/view-models/index.ts'
import type { Contents } from '../mirror/index.ts'
import { byText } from './pagination.ts'
import { conditionOf, frameworkCondition, frameworkName, hostName } from './rows.ts'
import type { Workloads } from './views/workloads.ts'

/** Number of results of each kind. */
const foundMax = 6
/** The search stops after this many matches, and shows the best of them. */
const candidatesMax = 500

/** Entries with the text in their name or id. Those that begin with it come first. */
export function search(
  text: string,
  contents: Contents,
  { services, jobs }: Workloads,
): SearchResult[] {
  const wanted = text.trim().toLowerCase()
  if (wanted === '') return []
  const { agents, frameworks, completedFrameworks, tasks } = contents
  return [
    ...best(
      wanted,
      services,
      ({ name }) => [name],
      (service) => ({
        kind: 'service',
        name: service.name,
        state: shownState(service),
        text: availabilityText(service),
        link: link('services', service.name),
      }),
    ),
    ...best(
      wanted,
      jobs,
      ({ name }) => [name],
      ({ name, trigger, last }) => ({
        kind: 'job',
        name,
        state: last?.state ?? 'waiting',
        text: trigger ?? '',
        link: link('jobs', name),
      }),
    ),
    ...best(
      wanted,
      tasks,
      (row) => [row.name || row.id, row.id],
      ({ id, name, framework, agent, state }) => ({
        kind: 'task',
        name: name || id,
        state,
        text: `${name === id || name === '' ? frameworkName(framework, contents) : id} on ${hostName(agent, contents)}`,
        link: link('tasks', framework, id),
      }),
    ),
    ...best(
      wanted,
      agents,
      ([id, { agent_info }]) => [agent_info.hostname, id],
      ([id, agent]) => ({
        kind: 'agent',
        name: agent.agent_info.hostname,
        state: conditionOf(agent),
        text: '',
        link: link('agents', id),
      }),
    ),
    ...best(
      wanted,
      [...frameworks, ...completedFrameworks],
      ([id, { framework_info }]) => [framework_info.name, id],
      ([id, framework]) => ({
        kind: 'framework',
        name: framework.framework_info.name,
        state: frameworkCondition(framework, !frameworks.has(id)),
        text: '',
        link: link('frameworks', id),
      }),
    ),
  ]
}

function best<T>(
  wanted: string,
  all: Iterable<T>,
  names: (each: T) => readonly string[],
  finding: (each: T) => SearchResult,
): SearchResult[] {
  const found: Array<{ rank: number; name: string; each: T }> = []
  for (const each of all) {
    const ranks = names(each).flatMap((name) => {
      const index = name.toLowerCase().indexOf(wanted)
      return index === -1 ? [] : [index === 0 ? (name.length === wanted.length ? 0 : 1) : 2]
    })
    if (ranks.length > 0) found.push({ rank: Math.min(...ranks), name: names(each)[0]!, each })
    if (found.length >= candidatesMax) break
  }
  return found
    .sort((left, right) => left.rank - right.rank || byText(left.name, right.name))
    .slice(0, foundMax)
    .map(({ each }) => finding(each))
}
