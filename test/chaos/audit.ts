/**
 * Checks after a chaos run. Each returns sentences about what is wrong, and none if all is well.
 */
import { existsSync, readFileSync } from 'node:fs'
import { GetAgents } from '../../protocol/operator/index.ts'
import type { ClusterClient } from '../../src/cluster/connection.ts'
import type { TaskRecord } from './workload.ts'

export interface TaskAudit {
  /** Number of tasks by terminal state. */
  readonly states: Readonly<Record<string, number>>
  /** Number of tasks that did not finish, by reason. */
  readonly reasons: Readonly<Record<string, number>>
  /** Commands that ran more than once. */
  readonly doubles: readonly string[]
  /** Tasks that were launched but have no known end. */
  readonly endless: readonly string[]
  readonly problems: readonly string[]
}

/**
 * Each task must have exactly one terminal state. Its command must have run once, or not at all if
 * the task did not finish.
 */
export function auditTasks(tasks: ReadonlyMap<string, TaskRecord>, ranFile: string): TaskAudit {
  const lines = existsSync(ranFile) ? readFileSync(ranFile, 'utf8').split('\n').filter(Boolean) : []
  const runs = new Map<string, number>()
  for (const id of lines) runs.set(id, (runs.get(id) ?? 0) + 1)
  const states: Record<string, number> = {}
  const reasons: Record<string, number> = {}
  const doubles: string[] = []
  const endless: string[] = []
  const problems: string[] = []
  for (const [id, { ends, uuids, reason = 'none' }] of tasks) {
    for (const state of ends) states[state] = (states[state] ?? 0) + 1
    if (ends.size > 0 && !ends.has('TASK_FINISHED')) reasons[reason] = (reasons[reason] ?? 0) + 1
    const count = runs.get(id) ?? 0
    if (count > 1) doubles.push(id)
    if (ends.size === 0) endless.push(id)
    if (ends.size > 1) problems.push(`${id} ended several times: ${[...ends].join(', ')}`)
    else if (uuids.size > 1) problems.push(`${id} has ${uuids.size} terminal statuses`)
    if (ends.has('TASK_FINISHED') && count === 0) problems.push(`${id} finished and never ran`)
    if (ends.has('TASK_DROPPED') && count > 0) problems.push(`${id} was dropped, and ran`)
  }
  for (const id of runs.keys()) if (!tasks.has(id)) problems.push(`${id} ran and was not launched`)
  return { states, reasons, doubles, endless, problems }
}

/** Ids of the agents that the leader has admitted, by host name. */
export async function admittedAgents(client: ClusterClient): Promise<ReadonlyMap<string, string>> {
  const { agents, recovered_agents } = (await client.master(GetAgents)).get_agents
  const all = [...agents.map(({ agent_info }) => agent_info), ...recovered_agents]
  return new Map(all.map(({ hostname, id }) => [`${hostname}`, id?.value ?? '']))
}

/** The registry must not have forgotten an agent, or admitted one twice. */
export function auditRegistry(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): string[] {
  const problems: string[] = []
  for (const [hostname, id] of before) {
    const now = after.get(hostname)
    if (now !== id) problems.push(`${hostname} was ${id}, and is ${now ?? 'not admitted'}`)
  }
  for (const hostname of after.keys()) {
    if (!before.has(hostname)) problems.push(`${hostname} was admitted during the run`)
  }
  return problems
}

export interface EpochAudit {
  /** Tasks that an agent launched. */
  readonly launches: number
  /** Epochs of the masters that launched them. */
  readonly epochs: readonly number[]
  /** Commands of deposed masters that agents refused. */
  readonly refused: number
  readonly problems: readonly string[]
}

/** The relevant part of a line in an agent's log. */
interface Line {
  readonly time: number
  readonly msg: string
  readonly epoch?: number
  readonly tasks?: readonly string[]
}

/**
 * At no time may agents have accepted launches from two masters. So in the order of time, the
 * epochs of all accepted launches must never decrease. The agents' logs contain both, and all
 * agents share one clock.
 */
export function auditEpochs(agentLogs: readonly string[]): EpochAudit {
  const lines = agentLogs
    .flatMap((log) => log.split('\n'))
    .filter((text) => text.startsWith('{'))
    .map((text) => JSON.parse(text) as Line)
  const launches = lines.filter(({ msg }) => msg === 'launches').sort((a, b) => a.time - b.time)
  const problems: string[] = []
  let highest = { epoch: 0, since: 0 }
  for (const { time, epoch = 0, tasks = [] } of launches) {
    if (epoch > highest.epoch) highest = { epoch, since: time }
    // Within a millisecond the logs do not show which came first.
    else if (epoch < highest.epoch && time > highest.since)
      problems.push(
        `${tasks.join(', ')} launched under epoch ${epoch} after epoch ${highest.epoch}`,
      )
  }
  if (launches.length === 0) problems.push('the logs of the agents tell of no launch')
  return {
    launches: launches.reduce((sum, { tasks = [] }) => sum + tasks.length, 0),
    epochs: [...new Set(launches.map(({ epoch = 0 }) => epoch))],
    refused: lines.filter(({ msg }) => msg.startsWith('dropped a command')).length,
    problems,
  }
}
