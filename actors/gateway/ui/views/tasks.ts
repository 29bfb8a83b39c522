/** The list of tasks, and one task. */

import type { Resource } from '../../../../protocol/v1/resources.ts'
import { isTerminal, type TaskState } from '../../../../protocol/v1/status.ts'
import type { Task } from '../../../../protocol/v1/task.ts'
import { defined } from '../../../../src/base/defined.ts'
import {
  containerStatusOf,
  exitStatusOf,
  sandboxPath,
  usageOf,
} from '../../../../src/sandbox/task.ts'
import type { Fact } from '../../../../src/ui/fact.ts'
import type {
  MissingView,
  Step,
  TasksView,
  TaskView,
} from '../../../../src/ui/view-models/index.ts'
import type { Contents, TaskRow as MirrorRow } from '../../mirror/index.ts'
import {
  byText,
  facetOf,
  increment,
  pageOfRows,
  partOf,
  searchText,
  textFilter,
} from '../pagination.ts'
import { conditionOf, frameworkName, hostName, rounded, taskRow } from '../rows.ts'
import type { Page } from './sources.ts'

type Tab = 'all' | 'active' | 'waiting' | 'unreachable' | 'failed' | 'finished' | 'killed'

const waiting: ReadonlySet<TaskState> = new Set<TaskState>(['TASK_STAGING', 'TASK_STARTING'])
const killed: ReadonlySet<TaskState> = new Set<TaskState>(['TASK_KILLED', 'TASK_KILLING'])

/** The tab for tasks in a state, besides `all` and `active`. */
function tabOf(state: TaskState): Tab | undefined {
  if (state === 'TASK_RUNNING') return undefined
  if (waiting.has(state)) return 'waiting'
  if (state === 'TASK_UNREACHABLE') return 'unreachable'
  if (state === 'TASK_FINISHED') return 'finished'
  return killed.has(state) ? 'killed' : 'failed'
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
  const [framework, agent, tab] = ['framework', 'agent', 'tab'].map((name) => query.get(name) ?? '')
  const rows: MirrorRow[] = []
  const tabs: Record<string, number> = { all: 0, active: 0 }
  const [frameworks, agents] = [new Map<string, number>(), new Map<string, number>()]
  const hosts = matches && hostsThat(matches, contents)
  for (const row of contents.tasks) {
    if (matches !== undefined && !hosts?.has(row.agent) && !matches(row.id)) {
      // Most have the same text for both.
      if (row.name === row.id || !matches(row.name)) continue
    }
    const ofFramework = framework === '' || row.framework === framework
    const ofAgent = agent === '' || row.agent === agent
    // Each filter counts the entries that match the others.
    if (ofAgent) increment(frameworks, row.framework)
    if (ofFramework) increment(agents, row.agent)
    if (!ofFramework || !ofAgent) continue
    const own = tabOf(row.state)
    const isActive = !isTerminal(row.state)
    tabs.all!++
    if (isActive) tabs.active!++
    if (own !== undefined) tabs[own] = (tabs[own] ?? 0) + 1
    if (tab === '' || tab === 'all' || tab === own || (tab === 'active' && isActive)) rows.push(row)
  }
  const part = partOf(page, contents.tasks.size, rows.length)
  const order = orders[query.get('sort') ?? ''] ?? orders.changed!
  return {
    page: 'tasks',
    ...part,
    tabs,
    facets: [
      facetOf('framework', 'Framework', frameworks, (id) => frameworkName(id, contents)),
      facetOf('agent', 'Agent', agents, (id) => hostName(id, contents)),
    ],
    rows: pageOfRows(rows, part.from, order).map((row) => taskRow(row, contents)),
  }
}

/** Agents whose host matches, because there are fewer agents than tasks. */
function hostsThat(matches: (text: string) => boolean, { agents }: Contents): ReadonlySet<string> {
  const found = new Set<string>()
  for (const [id, { agent_info }] of agents) if (matches(agent_info.hostname || id)) found.add(id)
  return found
}

/** The latest tasks of a list, for the pages of other objects. */
export function latestTasks(
  contents: Contents,
  wanted: (row: MirrorRow) => boolean,
  count: number,
): ReturnType<typeof taskRow>[] {
  const rows = [...contents.tasks].filter(wanted)
  return pageOfRows(rows, 0, orders.changed!)
    .slice(0, count)
    .map((row) => taskRow(row, contents))
}

const runsShown = 5

/** `/tasks/FRAMEWORK/TASK`; `?begun=` selects one of several runs with the same id. */
export function taskView({ path, query, contents }: Page): TaskView | MissingView {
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
  return {
    page: 'task',
    ...taskRow(row, contents),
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
    runs: runs
      .sort(orders.begun)
      .slice(0, runsShown)
      .map((each) => taskRow(each, contents)),
    ...defined({
      role: task.resources?.find(({ allocation_info }) => allocation_info)?.allocation_info?.role,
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
    ['Reason', last?.reason?.replace('REASON_', '').replaceAll('_', ' ').toLowerCase()],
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

function limitText([name, limit]: [string, unknown]): string {
  return `${name} ${(limit as { value?: unknown }).value ?? limit}`
}
