/** Problems that need attention, for the overview. */
import type { AgentState } from '../../../../protocol/v1/state.ts'
import type { AgentCondition, Matter } from '../../../../src/ui/view-models.ts'
import type { Contents } from '../../mirror/index.ts'
import { link } from '../location.ts'
import { entryOf } from '../pagination.ts'
import { conditionOf, frameworkName, known } from '../rows.ts'
import { soon } from '../soon.ts'
import type { Sources } from './sources.ts'
import { allWork, type Work } from './work.ts'

const mattersMax = 8
/** Maximum time that the page waits for the scheduler of services and jobs. */
const schedulerMs = 500

/** The worst first. */
export async function mattersOf(contents: Contents, sources: Sources): Promise<Matter[]> {
  const { history, now, services } = sources
  const work = await soon(allWork(sources), services.cluster.clock, schedulerMs)
  const matters: Matter[] = []
  for (const { id, host, at } of history.lostAgents.values()) {
    if (contents.agents.has(id)) continue
    const lost = contents.tasks.countsOfAgent(id).TASK_UNREACHABLE ?? 0
    const text = lost === 0 ? 'is unreachable' : `is unreachable, with ${lost} of its tasks`
    matters.push({ state: 'unreachable', name: host, text, link: link('agents', id), since: at })
  }
  for (const framework of contents.frameworks.values()) {
    const { id, name } = framework.framework_info
    if (framework.connected) continue
    const page = link('frameworks', id?.value ?? '')
    matters.push({ state: 'disconnected', name, text: 'has lost its connection', link: page })
  }
  matters.push(...(work === undefined ? [] : waitingOf(work)))
  matters.push(...failuresOf(contents, now()), ...absencesOf(contents))
  return matters.slice(0, mattersMax)
}

/** Services that lack instances for a known reason, and jobs whose last run failed. */
function waitingOf({ services, jobs }: Work): Matter[] {
  return [
    ...services.flatMap(({ name, state, available, count, reason }): Matter[] =>
      available >= count || reason === undefined
        ? []
        : [
            {
              ...{ state, kind: 'service', name, link: link('services', name) },
              text: `is incomplete: ${reason}`,
            },
          ],
    ),
    ...jobs.flatMap(({ name, last }): Matter[] =>
      last?.state !== 'failed' && last?.state !== 'missed'
        ? []
        : [
            {
              ...{ state: last.state, kind: 'job', name, link: link('jobs', name) },
              text: `${last.state === 'failed' ? 'failed' : 'missed its start time'}${last.reason ? `: ${last.reason}` : ''}`,
              ...known({ since: last.ended && Math.round(last.ended * 1000) }),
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
function absencesOf({ agents }: Contents): Matter[] {
  const groups = new Map<AgentCondition, AgentState[]>()
  for (const agent of agents.values()) entryOf(groups, conditionOf(agent), () => []).push(agent)
  return Object.entries(texts).flatMap(([state, [one, many]]): Matter[] => {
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
function failuresOf(contents: Contents, nowMs: number): Matter[] {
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
