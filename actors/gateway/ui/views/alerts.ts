/** Problems that need attention, for the overview. */

import type { AgentState } from '../../../../protocol/v1/state.ts'
import { shownState } from '../../../../src/client/service-state.ts'
import { expectsScheduler } from '../../../../src/client/work-scheduler.ts'
import type { AgentCondition, Alert } from '../../../../src/ui/view-models.ts'
import { askNodes } from '../../cluster/ask-nodes.ts'
import { CallRefused } from '../../http/responses.ts'
import type { Contents } from '../../mirror/index.ts'
import { link } from '../location.ts'
import { entryOf } from '../pagination.ts'
import { conditionOf, frameworkName, withoutUndefined } from '../rows.ts'
import { withTimeout } from '../timeout.ts'
import type { ViewSources } from './sources.ts'
import { listWorkloads, type Workloads } from './workloads.ts'

const alertsMax = 8
/** Maximum time that the page waits for the scheduler of services and jobs. */
const schedulerMs = 1000

/** The worst first. */
export async function listAlerts(contents: Contents, sources: ViewSources): Promise<Alert[]> {
  const { history, now } = sources
  const [alerts, workloads] = await Promise.all([
    masterAlerts(sources),
    readWorkloads(contents, sources),
  ])
  if (workloads === undefined) {
    const text = 'of services and jobs does not answer'
    alerts.push({ state: 'unreachable', name: 'The scheduler', text, link: '/services' })
  }
  for (const { id, host, at } of history.lostAgents.values()) {
    if (contents.agents.has(id)) continue
    const lost = contents.tasks.countsOfAgent(id).TASK_UNREACHABLE ?? 0
    const text = lost === 0 ? 'is unreachable' : `is unreachable, with ${lost} of its tasks`
    alerts.push({ state: 'unreachable', name: host, text, link: link('agents', id), since: at })
  }
  for (const framework of contents.frameworks.values()) {
    const { id, name } = framework.framework_info
    if (framework.connected) continue
    const page = link('frameworks', id?.value ?? '')
    alerts.push({ state: 'disconnected', name, text: 'has lost its connection', link: page })
  }
  alerts.push(...(workloads === undefined ? [] : workloadAlerts(workloads)))
  alerts.push(...taskFailureAlerts(contents, now()), ...inactiveAgentAlerts(contents))
  return alerts.slice(0, alertsMax)
}

async function masterAlerts({ context, history: { masters } }: ViewSources): Promise<Alert[]> {
  const answers = await askNodes(masters, { actors_max: 0 }, context)
  return masters
    .filter((_, index) => answers[index] === undefined)
    .map((name) => masterAlert(`The master ${name}`, 'does not answer'))
}

export function masterAlert(name: string, text: string): Alert {
  return { state: 'unreachable', name, text, link: '/log' }
}

/** Undefined if the scheduler should answer, and does not. */
function readWorkloads({ frameworks }: Contents, sources: ViewSources) {
  const listed = listWorkloads(sources).catch((error: unknown): Workloads => {
    const code = error instanceof CallRefused ? error.code : undefined
    const isAbsent = code === 'NO_RESPONDERS' && !expectsScheduler(frameworks.values())
    if (isAbsent || code === 'DENIED') return { services: [], jobs: [] }
    throw error
  })
  return withTimeout(listed, sources.context.cluster.clock, schedulerMs)
}

/** Services that lack instances for a known reason, and jobs whose last run failed. */
function workloadAlerts({ services, jobs }: Workloads): Alert[] {
  return [
    ...services.flatMap((service): Alert[] => {
      const { name, available, count, reason } = service
      if (available >= count || reason === undefined) return []
      const state = shownState(service)
      const text = `is ${state === 'failing' ? state : 'incomplete'}: ${reason}`
      return [{ state, kind: 'service', name, link: link('services', name), text }]
    }),
    ...jobs.flatMap(({ name, last }): Alert[] =>
      last?.state !== 'failed' && last?.state !== 'missed'
        ? []
        : [
            {
              ...{ state: last.state, kind: 'job', name, link: link('jobs', name) },
              text: `${last.state === 'failed' ? 'failed' : 'missed its start time'}${last.reason ? `: ${last.reason}` : ''}`,
              ...withoutUndefined({ since: last.ended && Math.round(last.ended * 1000) }),
            },
          ],
    ),
  ]
}

const texts: Readonly<Partial<Record<AgentCondition, readonly [one: string, many: string]>>> = {
  disconnected: ['is disconnected', 'are disconnected'],
  draining: ['is draining', 'are draining'],
  drained: ['is drained and can be activated again', 'are drained and can be activated again'],
  deactivated: ['is deactivated', 'are deactivated'],
}

/** Agents that get no tasks, grouped by state. */
function inactiveAgentAlerts({ agents }: Contents): Alert[] {
  const groups = new Map<AgentCondition, AgentState[]>()
  for (const agent of agents.values()) entryOf(groups, conditionOf(agent), () => []).push(agent)
  return Object.entries(texts).flatMap(([state, [one, many]]): Alert[] => {
    const [first, ...others] = groups.get(state as AgentCondition) ?? []
    if (first === undefined) return []
    const { hostname, id } = first.agent_info
    return others.length === 0
      ? [{ state, name: hostname, text: one, link: link('agents', id?.value ?? '') }]
      : [{ state, name: `${others.length + 1} agents`, text: many, link: `/agents?state=${state}` }]
  })
}
const failureMs = 15 * 60_000
const failuresShown = 4

/** Frameworks with recently failed tasks, newest first. */
function taskFailureAlerts(contents: Contents, nowMs: number): Alert[] {
  const failures = new Map<string, { count: number; at: number }>()
  for (const { state, updated, framework } of contents.tasks) {
    const at = updated * 1000
    if (state !== 'TASK_FAILED' || at < nowMs - failureMs) continue
    const known = entryOf(failures, framework, () => ({ count: 0, at }))
    known.count++
    known.at = Math.max(known.at, at)
  }
  return [...failures]
    .sort(([, left], [, right]) => right.at - left.at)
    .slice(0, failuresShown)
    .map(([id, { count, at }]) => ({
      state: 'TASK_FAILED',
      name: frameworkName(id, contents),
      text: count === 1 ? 'has a task that failed' : `has ${count} tasks that failed`,
      link: `/tasks?tab=failed&framework=${encodeURIComponent(id)}`,
      since: Math.round(at),
    }))
}
