/** Searches everything that has a name. */

import { availabilityText, shownState } from '../../../src/health/service-state.ts'
import { link } from '../../../src/ui/address.ts'
import type { SearchResult } from '../../../src/ui/view-models/index.ts'
import { byText } from './pagination.ts'
import { conditionOf, frameworkCondition, frameworkName, hostName, type Known } from './rows.ts'
import type { Workloads } from './views/workloads.ts'

/** Number of results of each kind. One more leads to the list of all. */
const foundMax = 6
/** Beyond this many matches, only exact ones compete for the results. */
const candidatesMax = 500

/**
 * Entries with the text in their name or id. Those that begin with it come first. The last result
 * leads to the search for entities, which is too costly to run after each key.
 * @param workloads undefined if the scheduler has not answered
 */
export function search(
  text: string,
  known: Known,
  workloads: Workloads | undefined,
): SearchResult[] {
  const wanted = text.trim().toLowerCase()
  if (wanted === '') return []
  const { contents } = known
  const { agents, frameworks, completedFrameworks, tasks } = contents
  const { services = [], jobs = [] } = workloads ?? {}
  const unanswered = (['service', 'job'] as const).map((kind) => ({
    kind,
    name: `Search the list of ${kind}s for “${wanted}”`,
    text: 'the scheduler has not answered',
    link: listOf(kind, wanted),
  }))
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
        text: `${name === id || name === '' ? frameworkName(framework, contents) : id} on ${hostName(agent, known)}`,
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
    ...(workloads === undefined ? unanswered : []),
    {
      kind: 'entity',
      name: `Find entities whose id begins with “${text.trim()}”`,
      text: '',
      link: `${link('entities')}?${new URLSearchParams({ tab: 'search', q: text.trim() })}`,
    },
  ]
}

function best<T>(
  wanted: string,
  all: Iterable<T>,
  names: (each: T) => readonly string[],
  finding: (each: T) => SearchResult,
): SearchResult[] {
  const found: Array<{ rank: number; name: string; each: T }> = []
  let total = 0
  for (const each of all) {
    const ranks = names(each).flatMap((name) => {
      const index = name.toLowerCase().indexOf(wanted)
      return index === -1 ? [] : [index === 0 ? (name.length === wanted.length ? 0 : 1) : 2]
    })
    if (ranks.length === 0) continue
    total++
    const rank = Math.min(...ranks)
    if (found.length < candidatesMax || rank === 0)
      found.push({ rank, name: names(each)[0]!, each })
  }
  const results = found
    .sort((left, right) => left.rank - right.rank || byText(left.name, right.name))
    .slice(0, foundMax)
    .map(({ each }) => finding(each))
  if (total <= foundMax) return results
  const { kind } = results[0]!
  const name = `All ${total.toLocaleString('en-US')} ${kind}s that match “${wanted}”`
  return [...results, { kind, name, text: '', link: listOf(kind, wanted) }]
}

/** The address of a filtered list. */
function listOf(kind: SearchResult['kind'], text: string): string {
  return `${link(`${kind}s`)}?${new URLSearchParams({ q: text })}`
}
