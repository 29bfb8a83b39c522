/** The first page, and the frame around every page. */

import { GetMaster, GetVersion } from '../../../../protocol/operator/index.ts'
import { isTerminal, type TaskState } from '../../../../protocol/v1/status.ts'
import { defined } from '../../../../src/base/defined.ts'
import { parsePid } from '../../../../src/runtime/pid.ts'
import type { Counts, Frame, OverviewView, Series } from '../../../../src/ui/view-models/index.ts'
import type { Contents } from '../../mirror/index.ts'
import { eventRow } from '../event-rows.ts'
import type { History } from '../history.ts'
import { byText } from '../pagination.ts'
import { seesMetrics } from '../permissions.ts'
import { activeCounts, amountsOf, clusterSums, frameworkSums, rounded, shareOf } from '../rows.ts'
import { withTimeout } from '../timeout.ts'
import { agentConditions } from './agents.ts'
import { listAlerts } from './alerts.ts'
import { refusalsLink } from './refusals.ts'
import type { Page, ViewSources } from './sources.ts'

const endStates = ['FINISHED', 'FAILED', 'KILLED', 'LOST', 'ERROR', 'GONE', 'DROPPED'] as const

export function frameOf(
  contents: Contents,
  sources: ViewSources,
  troubled: Frame['troubled'],
): Frame {
  const { context, history } = sources
  const leader = context.leader()
  return defined({
    cluster: context.subjects.cluster,
    agents: Object.fromEntries(agentConditions(contents, sources)),
    tasks: activeCounts(contents.tasks.counts()),
    ended: history.isFiltered ? endedIn(contents, sources.now()) : endedLately(history),
    frameworks: contents.frameworks.size,
    troubled,
    leader: leader && parsePid(leader.pid).node,
    lostAt: leader === undefined ? history.lostAt : undefined,
  })
}

/** Number of tasks that ended in the last hour, or since the gateway started. */
function endedLately(history: History): Counts<TaskState> {
  return Object.fromEntries(
    endStates.flatMap((state) => {
      const count = history.growth(`master/tasks_${state.toLowerCase()}`)
      return count > 0 ? [[`TASK_${state}`, count]] : []
    }),
  )
}

const hourMs = 3_600_000

/** The same for a login that sees only some tasks: those that the master still lists. */
function endedIn({ tasks }: Contents, nowMs: number): Counts<TaskState> {
  const counts: Partial<Record<TaskState, number>> = {}
  for (const { state, updated } of tasks) {
    if (isTerminal(state) && updated * 1000 > nowMs - hourMs)
      counts[state] = (counts[state] ?? 0) + 1
  }
  return counts
}

const leaderMs = 1500
const eventsShown = 9
const frameworksShown = 5

export async function overviewView(page: Page): Promise<OverviewView> {
  const { contents, context, history } = page
  const { reads, cluster } = context
  const ask = async () => {
    const answers = await Promise.all([reads.read(GetMaster), reads.read(GetVersion)])
    history.masters = [...(answers[0].get_master.masters ?? [])].sort(byText)
    return answers
  }
  // A leader that hangs must not keep the last page, which may say that all is well.
  const asked = context.leader() && withTimeout(ask(), cluster.clock, leaderMs)
  const [[master, version] = [], alerts] = await Promise.all([asked, listAlerts(page)])
  const { total, allocated, offered } = clusterSums(contents)
  const { elected_time, masters } = master?.get_master ?? {}
  return {
    page: 'overview',
    resources: amountsOf(total, allocated, offered),
    series: seesMetrics(context) ? seriesOf(history) : [],
    matters: alerts,
    frameworks: [...contents.frameworks.values()]
      .map((framework) => ({
        id: framework.framework_info.id?.value ?? '',
        name: framework.framework_info.name,
        share: shareOf(frameworkSums(framework), total),
      }))
      .sort((left, right) => right.share - left.share)
      .slice(0, frameworksShown),
    events: history.events(eventsShown).map((heard) => eventRow(heard, contents, history)),
    ...defined({
      elected: elected_time && Math.round(elected_time * 1000),
      version: version?.get_version.version_info.version,
      masters: masters?.length,
      refusals: refusalsLink(contents, page.now()),
    }),
  }
}

const pointsMax = 72

/** Averages neighbouring values if there are more than a chart can show. */
export function downsample(values: readonly number[]): number[] {
  const size = Math.ceil(values.length / pointsMax)
  if (size <= 1) return [...values]
  // Counted from the end, so that the latest value always keeps the same neighbours.
  const means: number[] = []
  for (let to = values.length; to > 0; to -= size) {
    const part = values.slice(Math.max(0, to - size), to)
    means.unshift(part.reduce((sum, value) => sum + value, 0) / part.length)
  }
  return means
}

function seriesOf(history: History): Series[] {
  const { from, to } = history
  if (from === undefined || to === undefined) return []
  const series = (name: string, unit: string, values: number[]) =>
    ({ name, unit, from, to, values: downsample(values).map(rounded) }) satisfies Series
  return [
    series('Offers made', 'a second', history.rates('master/offers_made')),
    series('Allocation run', 'ms', history.values('allocator/mesos/allocation_run_ms')),
    series('Status updates', 'a second', history.rates('master/valid_status_updates')),
    series('Tasks running', 'now', history.values('master/tasks_running')),
  ]
}
