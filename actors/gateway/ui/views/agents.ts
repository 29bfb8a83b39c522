/** The list of agents, their map, and one agent. */

import type { AgentState } from '../../../../protocol/v1/state.ts'
import { defined } from '../../../../src/base/defined.ts'
import { link } from '../../../../src/ui/address.ts'
import type { Fact } from '../../../../src/ui/fact.ts'
import type {
  AgentBar,
  AgentCondition,
  AgentRow,
  AgentsView,
  AgentView,
  MapView,
  MissingView,
} from '../../../../src/ui/view-models/index.ts'
import { conditionLetters } from '../../../../src/ui/view-models/index.ts'
import { entryOf } from '../../entry-of.ts'
import type { Contents } from '../../mirror/index.ts'
import { byText, facetOf, increment, pageOfRows, partOf, textFilter } from '../pagination.ts'
import { agentRow, agentSums, conditionOf, frameworkName, msOf, rounded, taskRow } from '../rows.ts'
import type { Page, ViewSources } from './sources.ts'
import { latestTasks } from './tasks.ts'

/** Problems first. */
const ranks: readonly AgentCondition[] = [
  'unreachable',
  'disconnected',
  'recovering',
  'draining',
  'drained',
  'deactivated',
  'active',
]

/** An agent in the list: from the master's list, or an unreachable one. */
interface Entry {
  readonly host: string
  readonly condition: AgentCondition
  readonly agent?: AgentState
  readonly row: () => AgentRow
}

function entriesOf({ contents, history }: Page): Entry[] {
  const entries: Entry[] = []
  for (const agent of contents.agents.values()) {
    const { hostname } = agent.agent_info
    const row = () => agentRow(agent, contents)
    entries.push({ host: hostname, condition: conditionOf(agent), agent, row })
  }
  const absent = (id: string, host: string, condition: AgentCondition, lostAt?: number) => {
    const tasks = contents.tasks.countsOfAgent(id).TASK_UNREACHABLE ?? 0
    const row = { id, host, condition, tasks, amounts: [], ...defined({ lostAt }) }
    entries.push({ host, condition, row: () => row })
  }
  for (const { id, hostname } of contents.recoveredAgents) {
    absent(id?.value ?? '', hostname, 'recovering')
  }
  for (const { id, host, at } of history.lostAgents.values()) {
    if (!contents.agents.has(id)) absent(id, host, 'unreachable', at)
  }
  return entries
}

export function agentConditions(contents: Contents, sources: ViewSources) {
  const counts = new Map<string, number>()
  for (const agent of contents.agents.values()) increment(counts, conditionOf(agent))
  if (contents.recoveredAgents.length > 0) counts.set('recovering', contents.recoveredAgents.length)
  for (const { id } of sources.history.lostAgents.values()) {
    if (!contents.agents.has(id)) increment(counts, 'unreachable')
  }
  return counts
}

/** Attributes that distinguish agents, as filters of the list. */
const facetsMax = 4

export function agentsView(page: Page): AgentsView {
  const { query } = page
  const matches = textFilter(page)
  const all = entriesOf(page)
  const conditions = new Map<string, number>()
  const attributes = new Map<string, Map<string, number>>()
  const wanted = [...query].filter(([name]) => name.startsWith('a.'))
  const condition = query.get('state') ?? ''
  const rows = all.filter(({ agent, host, condition: own }) => {
    const values = agent === undefined ? [] : topologyOf(agent)
    const id = agent?.agent_info.id?.value ?? ''
    if (!matches(host, id, ...values.map(([, value]) => value))) return false
    const has = ([name, value]: [string, string]) =>
      values.some((each) => `a.${each[0]}` === name && each[1] === value)
    if (!wanted.every(has)) return false
    increment(conditions, own)
    if (condition !== '' && condition !== own) return false
    for (const [name, value] of values) {
      const counts = entryOf(attributes, name, () => new Map())
      increment(counts, value)
    }
    return true
  })
  const part = partOf(page, all.length, rows.length)
  const order = orders[query.get('sort') ?? ''] ?? orders.trouble!
  return {
    page: 'agents',
    ...part,
    facets: [
      facetOf('state', 'State', conditions),
      ...[...attributes]
        // An attribute that is unique to each agent is useless as a filter.
        .filter(([, counts]) => counts.size > 1 && counts.size <= Math.max(20, rows.length / 3))
        .slice(0, facetsMax)
        .map(([name, counts]) => facetOf(`a.${name}`, name, counts)),
    ],
    rows: pageOfRows(rows, part.from, order).map(({ row }) => row()),
  }
}

const allocatedShare = (name: 'cpus' | 'mem') => (left: Entry, right: Entry) =>
  shareOf(right, name) - shareOf(left, name) || byText(left.host, right.host)

const orders: Readonly<Record<string, (left: Entry, right: Entry) => number>> = {
  trouble: (left, right) =>
    ranks.indexOf(left.condition) - ranks.indexOf(right.condition) || byText(left.host, right.host),
  host: (left, right) => byText(left.host, right.host),
  cpus: allocatedShare('cpus'),
  mem: allocatedShare('mem'),
}

function shareOf({ agent }: Entry, name: 'cpus' | 'mem' | 'disk' | 'gpus'): number {
  if (agent === undefined) return 0
  const { total, allocated } = agentSums(agent)
  return total[name] > 0 ? allocated[name] / total[name] : 0
}

/** Region, zone and text attributes. */
function topologyOf({ agent_info }: AgentState): Array<readonly [string, string]> {
  const { fault_domain } = agent_info.domain ?? {}
  const topology: Array<readonly [string, string]> = []
  if (fault_domain !== undefined) {
    topology.push(['region', fault_domain.region.name], ['zone', fault_domain.zone.name])
  }
  for (const { name, text } of agent_info.attributes ?? []) {
    if (text !== undefined) topology.push([name, text.value])
  }
  return topology
}

/** Maximum number of groups on the map; the others are combined. */
const groupsMax = 200
const highlightsMax = 12
const steps = 6

/** `/agents/map?by=rack&shade=mem&framework=ID` */
export function mapView(page: Page): MapView {
  const { query, contents } = page
  const shade =
    (['mem', 'disk', 'gpus'] as const).find((name) => name === query.get('shade')) ?? 'cpus'
  const entries = entriesOf(page)
  const by = query.get('by') ?? defaultGrouping(entries)
  const lit = query.get('framework') ?? ''
  const agentsOf = new Map<string, Set<string>>()
  for (const { framework, agent, list } of contents.tasks) {
    if (list === 'completed') continue
    entryOf(agentsOf, framework, () => new Set()).add(agent)
  }
  const groups = new Map<string, Entry[]>()
  for (const entry of entries.sort(orders.host)) {
    const name = (entry.agent && topologyOf(entry.agent).find(([each]) => each === by)?.[1]) ?? ''
    const key = groups.has(name) || groups.size < groupsMax ? name : ''
    entryOf(groups, key, () => []).push(entry)
  }
  const litAgents = agentsOf.get(lit)
  const bars = shade === 'cpus' || shade === 'mem' ? agentBars(page, shade) : undefined
  return {
    page: 'map',
    total: entries.length,
    by,
    groups: [...groups]
      .sort(([left], [right]) => byText(left, right))
      .map(([name, group]) => ({
        name,
        hosts: group.map(({ host }) => host),
        steps: group
          .map((entry) => Math.min(steps - 1, Math.floor(steps * shareOf(entry, shade))))
          .join(''),
        conditions: group.map(({ condition }) => conditionLetters[condition]).join(''),
        lit:
          litAgents === undefined
            ? ''
            : group
                .map(({ agent }) => (litAgents.has(agent?.agent_info.id?.value ?? '') ? '1' : '0'))
                .join(''),
      })),
    frameworks: [...agentsOf]
      .map(([id, agents]) => ({ id, name: frameworkName(id, contents), agents: agents.size }))
      .sort((left, right) => right.agents - left.agents)
      .slice(0, highlightsMax),
    frameworksTotal: agentsOf.size,
    ...(bars && { bars }),
  }
}

/** The most common grouping: the zone, or an attribute such as the rack. */
function defaultGrouping(entries: readonly Entry[]): string {
  const names = new Set(
    entries
      .slice(0, 100)
      .flatMap(({ agent }) => (agent ? topologyOf(agent) : []).map(([name]) => name)),
  )
  return ['rack', 'zone', ...names].find((name) => names.has(name)) ?? ''
}

const tasksShown = 50

/** `/agents/ID`, or `/agents/HOST`. */
export function agentView(page: Page): AgentView | MissingView {
  const wanted = page.path[1] ?? ''
  const entry = entriesOf(page).find(
    ({ host, row, agent }) =>
      host === wanted || (agent?.agent_info.id?.value ?? row().id) === wanted,
  )
  if (entry === undefined) {
    return {
      page: 'missing',
      title: 'There is no such agent',
      text: `${wanted} is not registered. It may have left, or returned with a new id.`,
    }
  }
  const { agent } = entry
  const row = entry.row()
  const info = agent?.agent_info
  return {
    page: 'agent',
    ...row,
    attributes:
      agent === undefined ? [] : topologyOf(agent).map(([name, value]) => ({ name, value })),
    reserved: agent === undefined ? [] : reservationsOf(agent),
    latest: latestTasks(page, ({ agent: id }) => id === row.id, tasksShown),
    ...defined({
      address: info?.port ? `${info.hostname}:${info.port}` : undefined,
      registered: msOf(agent?.reregistered_time ?? agent?.registered_time),
    }),
  }
}

function reservationsOf({ total_resources = [] }: AgentState): AgentView['reserved'] {
  const roles = new Map<string, { sums: Map<string, number>; volumes: string[] }>()
  for (const { name, scalar, reservations, disk } of total_resources) {
    const role = reservations?.at(-1)?.role
    if (role === undefined || scalar === undefined) continue
    const known = entryOf(roles, role, () => ({ sums: new Map(), volumes: [] }))
    known.sums.set(name, (known.sums.get(name) ?? 0) + scalar.value)
    if (disk?.persistence !== undefined) known.volumes.push(disk.persistence.id)
  }
  return [...roles].map(([role, { sums, volumes }]) => ({
    role,
    volumes,
    amounts: [...sums].map(([name, value]): Fact => ({ name, value: String(rounded(value)) })),
  }))
}

/** The agents of a small cluster with their tasks, which shows what runs where. */
const agentsMax = 60
/** Maximum number of tasks that stay distinguishable in one bar. */
const tasksMax = 100

/** Undefined if there are too many agents, or too many tasks on one of them. */
function agentBars(page: Page, resource: 'cpus' | 'mem'): AgentBar[] | undefined {
  const { agents, tasks } = page.contents
  if (agents.size === 0 || agents.size > agentsMax) return undefined
  const ofAgents = new Map<string, AgentBar['tasks'][number][]>()
  for (const row of tasks) {
    if (row.list === 'completed') continue
    const { id, name, framework, frameworkName, [resource]: amount } = taskRow(row, page)
    const own = entryOf(ofAgents, row.agent, () => [])
    if (own.length >= tasksMax) return undefined
    const to = link('tasks', framework, id)
    own.push({ name: name || id, framework, frameworkName, amount, link: to })
  }
  return [...agents]
    .map(([id, agent]) => ({
      host: agent.agent_info.hostname,
      condition: conditionOf(agent),
      total: agentSums(agent).total[resource],
      tasks: (ofAgents.get(id) ?? []).sort((left, right) => byText(left.name, right.name)),
    }))
    .sort((left, right) => byText(left.host, right.host))
}
