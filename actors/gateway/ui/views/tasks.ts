/** The list of tasks, and one task. */

import type { Resource } from '../../../../protocol/v1/resources.ts'
import {
  enteredAt,
  isTerminal,
  type TaskState,
  type TaskStatus,
} from '../../../../protocol/v1/status.ts'
import type { Task } from '../../../../protocol/v1/task.ts'
import { defined } from '../../../../src/base/defined.ts'
import {
  containerStatusOf,
  exitStatusOf,
  sandboxPath,
  usageOf,
} from '../../../../src/sandbox/task.ts'
import { parseLocation, taskKey } from '../../../../src/ui/address.ts'
import type { Fact } from '../../../../src/ui/fact.ts'
import type {
  LatestTasks,
  MissingView,
  Step,
  TaskRow,
  TasksView,
  TaskView,
} from '../../../../src/ui/view-models/index.ts'
import { entryOf } from '../../entry-of.ts'
import type { TaskRow as MirrorRow } from '../../mirror/index.ts'
import {
  byText,
  facetOf,
  increment,
  pageOfRows,
  partOf,
  searchText,
  textFilter,
} from '../pagination.ts'
import { conditionOf, frameworkName, hostName, type Known, rounded, taskRow } from '../rows.ts'
import type { Page } from './sources.ts'

type Tab = 'all' | 'active' | 'waiting' | 'unreachable' | 'failed' | 'finished' | 'killed'

const waiting: ReadonlySet<TaskState> = new Set<TaskState>(['TASK_STAGING', 'TASK_STARTING'])
const killed: ReadonlySet<TaskState> = new Set<TaskState>(['TASK_KILLED', 'TASK_KILLING'])

/** The tabs that list the tasks in a state. */
function tabsOf(state: TaskState): Tab[] {
  const general: Tab[] = isTerminal(state) ? ['all'] : ['all', 'active']
  if (state === 'TASK_RUNNING') return general
  if (waiting.has(state)) return [...general, 'waiting']
  if (state === 'TASK_UNREACHABLE') return [...general, 'unreachable']
  if (state === 'TASK_FINISHED') return [...general, 'finished']
  return [...general, killed.has(state) ? 'killed' : 'failed']
}

function countByTab(states: ReadonlyMap<TaskState, number>): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const [state, count] of states) {
    for (const tab of tabsOf(state)) counts[tab] = (counts[tab] ?? 0) + count
  }
  return counts
}

const orders: Readonly<Record<string, (left: MirrorRow, right: MirrorRow) => number>> = {
  changed: (left, right) => right.updated - left.updated || byText(left.id, right.id),
  name: (left, right) => byText(left.name || left.id, right.name || right.id),
  begun: (left, right) => right.begun - left.begun || byText(left.id, right.id),
  state: (left, right) => byText(left.state, right.state) || right.updated - left.updated,
}

export function tasksView(page: Page): TasksView {
  const { query, contents } = page
  const matches = searchText(page) === '' ? undefined : textFilter(page)
  const framework = query.get('framework') ?? ''
  const agent = query.get('agent') ?? ''
  const tab = query.get('tab') || 'all'
  const rows: MirrorRow[] = []
  const allStates = new Map<TaskState, number>()
  const states = new Map<TaskState, number>()
  const frameworks = new Map<string, number>()
  const agents = new Map<string, number>()
  // There are far fewer agents and states than tasks, so each is checked once.
  const hostMatches = once((id: string) => matches?.(hostName(id, page)) === true)
  const isInTab = once((state: TaskState) => tabsOf(state).some((each) => each === tab))
  for (const row of contents.tasks) {
    increment(allStates, row.state)
    if (matches !== undefined && !hostMatches(row.agent) && !matches(row.id)) {
      // Most have the same text for both.
      if (row.name === row.id || !matches(row.name)) continue
    }
    const ofFramework = framework === '' || row.framework === framework
    const ofAgent = agent === '' || row.agent === agent
    // Each filter counts the entries that match the others.
    if (ofAgent) increment(frameworks, row.framework)
    if (ofFramework) increment(agents, row.agent)
    if (!ofFramework || !ofAgent) continue
    increment(states, row.state)
    if (isInTab(row.state)) rows.push(row)
  }
  const part = partOf(page, contents.tasks.size, rows.length)
  const order = orders[query.get('sort') ?? ''] ?? orders.changed!
  return {
    page: 'tasks',
    ...part,
    totals: countByTab(allStates),
    tabs: countByTab(states),
    facets: [
      facetOf('framework', 'Framework', frameworks, (id) => frameworkName(id, contents)),
      facetOf('agent', 'Agent', agents, (id) => hostName(id, page)),
    ],
    rows: pageOfRows(rows, part.from, order).map((row) => taskRow(row, page)),
  }
}

function once<Key>(check: (key: Key) => boolean): (key: Key) => boolean {
  const known = new Map<Key, boolean>()
  return (key) => entryOf(known, key, () => check(key))
}

/** The latest tasks of a list, for the pages of other objects. */
export function latestTasks(
  known: Known,
  wanted: (row: MirrorRow) => boolean,
  count: number,
): LatestTasks {
  const rows = [...known.contents.tasks].filter(wanted)
  const latest = pageOfRows(rows, 0, orders.changed!).slice(0, count)
  return { rows: latest.map((row) => taskRow(row, known)), total: rows.length }
}

/** The tasks with these keys that the master still knows, whatever list they are in now. */
export function tasksByKey(keys: readonly string[], known: Known): TaskRow[] {
  const ids = new Set(keys.map((key) => parseLocation(key).path[1]))
  return [...known.contents.tasks]
    .filter((row) => ids.has(row.id) && keys.includes(taskKey(row)))
    .map((row) => taskRow(row, known))
}

const runsShown = 5

/** `/tasks/FRAMEWORK/TASK`; `?begun=` selects one of several runs with the same id. */
export function taskView(page: Page): TaskView | MissingView {
  const { path, query, contents } = page
  const [, framework = '', id = ''] = path
  const ofFramework = [...contents.tasks].filter((each) => each.framework === framework)
  const found = ofFramework.filter((each) => each.id === id).sort(orders.begun)
  const begun = query.get('begun')
  const row = found.find((each) => String(each.begun) === begun) ?? found[0]
  if (row === undefined) {
    return {
      page: 'missing',
      title: 'This task is gone, or you may not see it',
      text: `${id} was not found. The master keeps only the latest ended tasks, and a team sees only its own.`,
    }
  }
  const runs = ofFramework.filter(
    (each) => each !== row && each.name === row.name && row.name !== '',
  )
  const task = row.document()
  const agent = contents.agents.get(row.agent)
  const isWatched = agent !== undefined && conditionOf(agent) !== 'disconnected'
  const entered = enteredAt(task.statuses?.findLast(({ state }) => state === row.state))
  return {
    page: 'task',
    ...taskRow(row, page),
    over: isTerminal(row.state),
    steps: (task.statuses ?? []).map(
      ({ state, timestamp, source, message, healthy }): Step => ({
        state,
        source: source?.replace('SOURCE_', '').toLowerCase() ?? '',
        message: message ?? '',
        ...defined({ at: timestamp && Math.round(timestamp * 1000), healthy }),
      }),
    ),
    facts: factsOf(task, isWatched),
    labels: (task.labels?.labels ?? []).map(({ key, value = '' }) => ({ name: key, value })),
    resources: (task.resources ?? []).map((each) => ({ name: each.name, value: amountText(each) })),
    sandbox: sandboxPath(task),
    runs: {
      rows: runs
        .sort(orders.begun)
        .slice(0, runsShown)
        .map((each) => taskRow(each, page)),
      total: runs.length,
    },
    ...defined({
      role: task.resources?.find(({ allocation_info }) => allocation_info)?.allocation_info?.role,
      since: entered && Math.round(entered * 1000),
      user: task.user,
      used: usageOf(task),
      container: row.state === 'TASK_RUNNING' ? containerStatusOf(task)?.container_id : undefined,
    }),
  }
}

function amountText({ scalar, ranges, set }: Resource): string {
  if (scalar) return String(rounded(scalar.value))
  const spans = ranges?.range?.map(({ begin, end }) => (begin === end ? begin : `${begin}–${end}`))
  return String(spans ?? set?.item ?? [])
}

/** @param isWatched whether its agent is connected, so that its last status still holds */
function factsOf(task: Task, isWatched: boolean): Fact[] {
  const { statuses = [], health_check, discovery, limits, executor_id } = task
  const last = statuses.at(-1)
  const container = containerStatusOf(task)
  const addresses = container?.network_infos?.flatMap(({ ip_addresses = [] }) =>
    ip_addresses.flatMap(({ ip_address }) => ip_address ?? []),
  )
  const healthy = isWatched ? 'yes' : 'unknown: its agent does not answer'
  const facts: Array<[string, string | undefined]> = [
    ['Exit', exitStatusOf(last)?.toString()],
    ['Reason', last && reasonText(last)],
    ['Executor', executor_id?.value],
    ['Container', container?.container_id?.value],
    ['Address', addresses?.join(', ')],
    ['Health check', health_check?.type],
    ['Healthy', last?.healthy === undefined ? undefined : last.healthy ? healthy : 'no'],
    ['Discovery', discovery?.name],
    ['Limits', limits && Object.entries(limits).map(limitText).join(', ')],
  ]
  return facts.flatMap(([name, value]) => (value ? [{ name, value }] : []))
}

function reasonText({ state, reason }: TaskStatus): string | undefined {
  // As in Mesos, the master reports an agent that it has lost as removed.
  if (state === 'TASK_UNREACHABLE' && reason === 'REASON_AGENT_REMOVED') return 'agent unreachable'
  return reason?.replace('REASON_', '').replaceAll('_', ' ').toLowerCase()
}

function limitText([name, limit]: [string, unknown]): string {
  return `${name} ${(limit as { value?: unknown }).value ?? limit}`
}
