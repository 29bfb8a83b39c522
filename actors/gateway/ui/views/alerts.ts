/** Problems that need attention, for the overview. */

import { needsAttention } from '../../../../protocol/work/index.ts'
import { nodeProblemCodes, nodeProblems } from '../../../../protocol/work/problems.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { Code, Problem } from '../../../../src/health/index.ts'
import { lacksInstances, shownState } from '../../../../src/health/service-state.ts'
import { link } from '../../../../src/ui/address.ts'
import type { AgentCondition, Alert } from '../../../../src/ui/view-models/index.ts'
import { readHealth, type Work } from '../../cluster/health.ts'
import { entryOf } from '../../entry-of.ts'
import type { Contents } from '../../mirror/index.ts'
import { conditionOf, frameworkName } from '../rows.ts'
import { recentRefusal } from './refusals.ts'
import { troubleOf } from './service-troubles.ts'
import type { Page } from './sources.ts'

/** Less than the time that the cache of views gives a page. */
const healthMs = 1500

const alertsMax = 200

/** The worst first. */
export async function listAlerts({ contents, context, now }: Page): Promise<Alert[]> {
  const health = await readHealth(context, healthMs)
  // Given-up messages leave the cluster healthy, but they wait for a person.
  const givenUp = health.notices.filter(({ code }) => code === 'entities-given-up')
  const alerts = [...health.problems, ...givenUp].map((problem) => problemAlert(problem, health))
  for (const framework of contents.frameworks.values()) {
    const { id, name } = framework.framework_info
    const page = link('frameworks', id?.value ?? '')
    if (!framework.connected)
      alerts.push({ state: 'disconnected', name, text: 'has lost its connection', link: page })
    const refusal = recentRefusal(framework, now())
    if (refusal === undefined) continue
    const text = `had an operation refused: ${refusal.message}`
    alerts.push({ state: 'TASK_ERROR', name, text, link: page, since: refusal.at })
  }
  alerts.push(...workloadAlerts(health))
  alerts.push(...taskFailureAlerts(contents, now()), ...inactiveAgentAlerts(contents))
  if (alerts.length <= alertsMax) return alerts
  const name = `${alerts.length - alertsMax} more problems`
  const text = 'are on the pages of services, jobs and frameworks'
  return [...alerts.slice(0, alertsMax), { state: 'failing', name, text, link: '/services' }]
}

const pages: Readonly<Partial<Record<Code, string>>> = {
  'scheduler-silent': '/services',
  'no-proxy': '/services',
  'route-down': '/services',
  'service-down': '/services',
  'data-unrestored': '/services',
  'document-outdated': '/services',
  ...Object.fromEntries(nodeProblemCodes.map((code) => [code, '/services'])),
  'proxy-silent': '/services',
  'bridge-failed': '/agents',
  'names-failed': '/agents',
  'network-policy-failed': '/agents',
  'address-unreachable': '/agents',
  'no-agents': '/agents',
  'agent-disk-full': '/agents',
  'agent-disconnected': '/agents',
  'agent-unreachable': '/agents?state=unreachable',
}

function problemAlert({ code, subject, severity, cause, next }: Problem, work: Work): Alert {
  const state = severity === 'critical' ? 'unreachable' : 'disconnected'
  // A node that was started by hand has no page but the one of its entities.
  const isByHand = code in nodeProblems && !work.services?.some(({ name }) => name === subject)
  const isOfEntities = isByHand || code.startsWith('entities-')
  const page = subject && isOfEntities ? link('entities', subject) : pages[code]
  return { state, name: '', text: cause, next, link: page ?? '/log' }
}

/** Hosts that jobs avoid, services that lack instances for a known reason, and jobs whose last run failed. */
function workloadAlerts({ services = [], jobs = [], failing_hosts = [] }: Work): Alert[] {
  return [
    ...failing_hosts.map(({ agent_id, hostname, role, failures, reason }) => ({
      state: 'failing',
      name: hostname,
      text: `is avoided, because ${failures} tasks${role === '*' ? '' : ` of ${role}`} failed there in a row: ${reason}`,
      link: link('agents', agent_id),
    })),
    ...services.flatMap((service): Alert[] => {
      const { name, reason } = service
      if (!lacksInstances(service) || reason === undefined) return []
      const trouble = troubleOf(service)
      const state = trouble ?? shownState(service)
      const text = `is ${trouble ?? 'incomplete'}: ${reason}`
      return [{ state, kind: 'service', name, link: link('services', name), text }]
    }),
    ...jobs.flatMap(({ name, last }): Alert[] => {
      if (last === undefined || !needsAttention(last)) return []
      const { state, reason, ended } = last
      const text = `${state === 'failed' ? 'failed' : 'missed its start time'}${reason ? `: ${reason}` : ''}`
      const since = ended && Math.round(ended * 1000)
      return [{ state, kind: 'job', name, link: link('jobs', name), text, ...defined({ since }) }]
    }),
  ]
}

const texts: Readonly<Partial<Record<AgentCondition, readonly [one: string, many: string]>>> = {
  draining: ['is draining', 'are draining'],
  drained: ['is drained and can be activated again', 'are drained and can be activated again'],
  deactivated: ['is deactivated', 'are deactivated'],
}

/** Agents that an operator has taken out of service, grouped by state. */
function inactiveAgentAlerts({ agents }: Contents): Alert[] {
  const groups = Map.groupBy(agents.values(), conditionOf)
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
    .map(([id, { count, at }]) => ({
      state: 'TASK_FAILED',
      name: frameworkName(id, contents),
      text: count === 1 ? 'has a task that failed' : `has ${count} tasks that failed`,
      link: `/tasks?tab=failed&framework=${encodeURIComponent(id)}`,
      since: Math.round(at),
    }))
}
