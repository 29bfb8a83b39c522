/** The members of the cluster's logs, and how an operator changes them. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Details } from '../../protocol/errors.ts'
import { ChangeMembers, type Ensemble } from '../../protocol/log/index.ts'
import { CommandError, usage } from '../base/command-error.ts'
import type { Ask } from '../framework/asking.ts'
import { latestEnsembles } from '../health/ensembles.ts'
import { pid } from '../runtime/index.ts'
import { releaseProblem } from '../version.ts'
import type { ClusterClient } from './connection.ts'
import { nodesOf, readNode } from './nodes.ts'
import { type Answer, look } from './replicas.ts'

export interface LogMembers {
  /** Id of the log. */
  readonly log: string
  /** Number of changes so far. */
  readonly version: number
  readonly replicas: readonly string[]
  readonly quorum: number
}

export interface MemberChange {
  readonly node: string
  /** Ids of the logs. Default: all of which the node hosts a replica, or from which it can be removed. */
  readonly logs?: readonly string[]
  /** A member of the log to change, if several have the same id. */
  readonly beside?: string
  /** Default 10 minutes. */
  readonly timeoutMs?: number
  readonly progress?: (line: string) => void
}

export const CHANGE_TIMEOUT_MS = 600_000
/** How long a node that was just started may take to answer. */
const START_MS = 15_000
/** One step asks the members up to four times. */
const STEP_MS = 20_000
const PAUSE_MS = 250

/** The answers of all replicas that are up, by the id of their log. */
export async function surveyLogs(
  client: ClusterClient,
  ask: Ask,
  { thorough = false } = {},
): Promise<Map<string, Answer[]>> {
  const logs = new Map<string, Promise<Answer>[]>()
  for (const { node, actors } of await nodesOf(client, { thorough })) {
    for (const { id, label } of actors) {
      if (label === 'log replica') logs.set(id, [...(logs.get(id) ?? []), look(ask, id, node)])
    }
  }
  const answered = async (id: string) => [id, await Promise.all(logs.get(id) ?? [])] as const
  return new Map(await Promise.all([...logs.keys()].sort().map(answered)))
}

export function membersIn(survey: ReadonlyMap<string, readonly Answer[]>): LogMembers[] {
  return [...survey].flatMap(([log, answers]) =>
    latestEnsembles(answers).map((ensemble) => membersOf(log, ensemble)),
  )
}

function membersOf(log: string, { version, replicas, quorum }: Ensemble): LogMembers {
  return { log, version, replicas, quorum }
}

/** All logs of which a replica answers. */
export async function logsOf(client: ClusterClient, ask: Ask): Promise<LogMembers[]> {
  return membersIn(await surveyLogs(client, ask))
}

/**
 * Adds a node to logs, and resolves when it votes in all of them. It may already be a member.
 * @throws CommandError CONFLICT with the reason for a refusal, NOT_FOUND, TIMEOUT
 */
export async function addMember(
  client: ClusterClient,
  ask: Ask,
  request: MemberChange,
): Promise<LogMembers[]> {
  const { node, logs, beside, progress } = request
  const waitMs = request.timeoutMs ?? CHANGE_TIMEOUT_MS
  const untilMs = performance.now() + Math.min(waitMs, logs === undefined ? START_MS : waitMs)
  for (let attempt = 1; ; attempt++) {
    const survey = await surveyLogs(client, ask, { thorough: attempt > 1 })
    const hosts = (log: string) => survey.get(log)?.some(({ replica }) => replica.node === node)
    const ids = logs ?? [...survey.keys()].filter(hosts)
    if (ids.length > 0 && ids.every(hosts)) {
      await requireNeighbour(client, node)
      const targets = ids.map((log) => logToJoin(membersIn(survey), log, node, beside))
      return changeAll(ask, survey, targets, 'add', request)
    }
    if (performance.now() >= untilMs) {
      const what = logs === undefined ? 'a log' : logs.filter((log) => !hosts(log)).join(', ')
      throw new CommandError(
        'NOT_FOUND',
        `no node called ${node} hosts a replica of ${what}`,
        `Start it first, such as with: meseta start --name ${node} master --join`,
      )
    }
    if (attempt === 1) progress?.(`waiting for ${node} to start`)
    await delay(PAUSE_MS)
  }
}

/**
 * Removes a node from logs, and resolves when it may be stopped. It need not be up, nor a member.
 * @throws CommandError CONFLICT with the reason for a refusal, NOT_FOUND, TIMEOUT
 */
export async function removeMember(
  client: ClusterClient,
  ask: Ask,
  request: MemberChange,
): Promise<LogMembers[]> {
  const { node, logs } = request
  let survey = await surveyLogs(client, ask)
  if (logs?.some((id) => !membersIn(survey).some(({ log }) => log === id)))
    survey = await surveyLogs(client, ask, { thorough: true })
  const all = membersIn(survey).filter(({ log }) => logs?.includes(log) ?? true)
  const silent = logs?.find((id) => !all.some(({ log }) => log === id))
  if (silent !== undefined) throw noSuchLog(silent)
  // If it has been removed, the others may not know it yet.
  const hasLeft = (log: string) =>
    survey.get(log)?.some(({ replica }) => replica.node === node && replica.status === 'REMOVED')
  const targets = all.filter(({ log, replicas }) => replicas.includes(node) || hasLeft(log))
  return changeAll(ask, survey, targets, 'remove', request)
}

/** @throws CommandError CONFLICT if the node is too old to join */
async function requireNeighbour(client: ClusterClient, node: string): Promise<void> {
  const { version } = await readNode(client, node, 'log replica')
  const problem = releaseProblem(node, version)
  if (problem !== undefined) throw refusal(problem)
}

function logToJoin(
  all: readonly LogMembers[],
  id: string,
  node: string,
  beside: string | undefined,
): LogMembers {
  const named = all.filter(
    ({ log, replicas }) => log === id && (!beside || replicas.includes(beside)),
  )
  // A node that was started without --join has a log of its own. The other log's members explain that.
  const others = named.filter(({ replicas }) => String(replicas) !== node)
  const candidates = others.length > 0 ? others : named
  const own = candidates.find(({ replicas }) => replicas.includes(node))
  const [only] = candidates
  if (only === undefined) throw noSuchLog(id)
  if (own !== undefined || candidates.length === 1) return own ?? only
  const lists = candidates.map(({ replicas }) => replicas.join(',')).join(' and on ')
  throw usage(
    `the cluster has unrelated logs called ${id}: on ${lists}`,
    'Name a member of the right one with --node.',
  )
}

function noSuchLog(id: string): CommandError {
  const advice = 'To list the logs: meseta log members'
  return new CommandError('NOT_FOUND', `no member of a log called ${id} answers`, advice)
}

/**
 * A log with a lease elects a leader, which needs the other logs of its node. So a node enters it last,
 * and leaves it first.
 */
async function changeAll(
  ask: Ask,
  survey: ReadonlyMap<string, readonly Answer[]>,
  logs: readonly LogMembers[],
  change: 'add' | 'remove',
  request: MemberChange,
): Promise<LogMembers[]> {
  const elects = ({ log }: LogMembers) =>
    survey.get(log)?.some(({ replica }) => replica.holder !== undefined)
  const groups = [logs.filter(elects), logs.filter((log) => !elects(log))]
  const changed: LogMembers[] = []
  for (const group of change === 'add' ? groups.reverse() : groups) {
    // A refusal of one log does not interrupt the others.
    const results = await Promise.allSettled(
      group.map((log) => changeOne(ask, log, change, request)),
    )
    for (const result of results) {
      if (result.status === 'rejected') throw result.reason
      changed.push(result.value)
    }
  }
  return changed.sort((a, b) => (a.log < b.log ? -1 : 1))
}

async function changeOne(
  ask: Ask,
  { log, replicas: first }: LogMembers,
  change: 'add' | 'remove',
  { node, timeoutMs = CHANGE_TIMEOUT_MS, progress }: MemberChange,
): Promise<LogMembers> {
  const untilMs = performance.now() + timeoutMs
  let members = first
  let told = ''
  for (;;) {
    const guide = await guideOf(ask, log, members, node)
    let waiting = 'no member answers'
    try {
      const step = guide && (await ask(pid(log, guide), ChangeMembers, { change, node }, STEP_MS))
      if (step) {
        if (step.waiting === undefined) return membersOf(log, step.ensemble)
        if (step.ensemble.replicas.length > 0) members = step.ensemble.replicas
        waiting = step.waiting
      }
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      if (error.code === 'CONFLICT') throw refusal(error.message, error.details)
      waiting = `${guide} does not answer`
    }
    if (waiting !== told) progress?.(`${log}: ${waiting}`)
    told = waiting
    if (performance.now() >= untilMs) {
      throw new CommandError(
        'TIMEOUT',
        `the change of the log ${log} is not complete: ${waiting}`,
        'Run the command again to continue it.',
      )
    }
    await delay(PAUSE_MS)
  }
}

/** The member that leads the next step: a voter if possible, and rather not the one that leaves. */
async function guideOf(
  ask: Ask,
  log: string,
  members: readonly string[],
  subject: string,
): Promise<string | undefined> {
  let fallback: string | undefined
  for (const node of members.toSorted((a, b) => Number(a === subject) - Number(b === subject))) {
    const { replica, ensemble } = await look(ask, log, node)
    if (replica.status === 'no answer' || ensemble === undefined) continue
    if (replica.status === 'VOTING') return node
    if (ensemble.replicas.length > 0) fallback ??= node
  }
  return fallback
}

function refusal(message: string, details?: Details): CommandError {
  return new CommandError('CONFLICT', message, 'To see the members: meseta log members', {
    details,
  })
}
