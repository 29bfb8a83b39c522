/**
 * The one judgement of a cluster's health, for `status`, `doctor`, `server ls`, the web UI and the
 * metrics. A cluster is healthy if it works, and survives as many failures as its size promises.
 */
import type { Verdict } from '../../protocol/operator/index.ts'
import { nodeProblemCodes } from '../../protocol/work/problems.ts'
import type { Server } from '../security/servers/server.ts'
import { agentProblems } from './agents.ts'
import { backupProblems, type LastBackup, lastBackups } from './backups.ts'
import { checkProblems, failuresIn } from './checks.ts'
import type { Facts } from './facts.ts'
import { clockProblems, diskProblems } from './hosts.ts'
import {
  lateReplicas,
  noLeader,
  quorumProblems,
  routeProblems,
  silentNodeProblem,
  silentNodes,
  silentScheduler,
  sizeNotices,
  withoutQuorum,
} from './logs.ts'
import { isDown, type LogHealth, type Picture, pictureOf } from './picture.ts'
import { preemptionProblems } from './preemption.ts'
import { type Code, type Problem, severities } from './problems.ts'
import { handStartedProblems } from './reported.ts'
import { serverProblems } from './servers.ts'
import { serviceProblems } from './services.ts'
import { stepsOnAny } from './steps.ts'
import { problemsIn, withoutDetails } from './verdict.ts'

export { type Facts, readFacts, readFactsIfLed, type SchedulerFact } from './facts.ts'
export { type Code, type Problem, severities } from './problems.ts'

export interface ServerHealth extends Server {
  /** `joining` while a replica does not vote, `degraded` while a part does not work. */
  readonly status: 'ready' | 'joining' | 'degraded' | 'down'
  readonly problems: readonly Problem[]
}

export interface Health {
  readonly healthy: boolean
  /** The worst first. */
  readonly problems: readonly Problem[]
  readonly notices: readonly Problem[]
  readonly logs: readonly LogHealth[]
  readonly servers: readonly ServerHealth[]
  readonly backups: readonly LastBackup[]
}

export function judge(facts: Facts): Health {
  const picture = pictureOf(facts.reports)
  const order = Object.keys(severities)
  const all = [
    ...(facts.verdict ? fromVerdict(facts.verdict, facts) : fromReports(picture, facts)),
    ...serviceProblems(picture, facts),
    ...handStartedProblems(picture),
  ].sort((a, b) => order.indexOf(a.code) - order.indexOf(b.code))
  const problems = all.filter(({ severity }) => severity !== 'notice')
  return {
    healthy: problems.length === 0,
    problems,
    notices: all.filter(({ severity }) => severity === 'notice'),
    logs: picture.logs,
    servers: picture.servers.map((server) => serverHealth(picture, server, problems)),
    backups: lastBackups(picture),
  }
}

/** What the leader tells a login that may not read the reports. Others' entities are not its matter. */
export function verdictOf(facts: Facts): Verdict {
  const reports = facts.reports.filter(({ state }) => state === undefined)
  return withoutDetails(judge({ ...facts, reports }).problems)
}

function fromVerdict(verdict: Verdict, { scheduler }: Facts): Problem[] {
  const isNews = scheduler === 'silent' && !verdict.some(({ code }) => code === 'scheduler-silent')
  return problemsIn([...verdict, ...(isNews ? withoutDetails([silentScheduler('')]) : [])])
}

/** Each cause is reported once, however many parts show it. */
function fromReports(picture: Picture, facts: Facts): Problem[] {
  const { agents, scheduler, overdue_victims = [] } = facts
  const failures = failuresIn(facts)
  const leads = agents !== undefined
  const lost = withoutQuorum(picture, leads)
  const ofServers = [...serverProblems(picture, lost.length === 0)]
  const blocked = new Set(
    ofServers.filter(({ code }) => code !== 'node-silent').map(({ subject }) => subject),
  )
  const explained = new Set([...blocked].filter((name) => isCutOff(picture, name)))

  const silent = silentNodes(picture, explained)
  const stopped = leads ? lost.filter((log) => silent.some(({ logs }) => logs.includes(log))) : []
  const unexplained = lost.filter((log) => !stopped.includes(log))
  const ofNodes = silent.map((each) => {
    const isMissed = each.kind === 'scheduler' && scheduler === 'silent'
    const stops = isMissed || each.logs.some((log) => stopped.includes(log))
    return silentNodeProblem(picture, each, stops)
  })
  const isSchedulerExplained = [...silent, ...lost].some(({ kind }) => kind === 'scheduler')
  return [
    ...quorumProblems(picture, unexplained),
    ...(leads || lost.some(({ kind }) => kind === 'master') ? [] : [noLeader(picture)]),
    ...ofServers,
    ...ofNodes,
    ...lateReplicas(picture, explained),
    ...routeProblems(picture, blocked),
    ...diskProblems(picture, failures, agents),
    ...checkProblems(failures),
    ...clockProblems(picture, agents),
    ...(scheduler === 'silent' && !isSchedulerExplained ? [unexplainedSilence(picture)] : []),
    ...(agents === undefined ? [] : agentProblems(picture, agents)),
    ...preemptionProblems(overdue_victims),
    ...backupProblems(picture),
    ...sizeNotices(picture),
  ]
}

function isCutOff(picture: Picture, name: string | undefined): boolean {
  return picture.servers.some((server) => server.name === name && isDown(picture, server))
}

function unexplainedSilence(picture: Picture): Problem {
  const any = stepsOnAny(picture)
  if (any === undefined)
    return silentScheduler(
      'If it runs, its log says what is wrong. Otherwise run "meseta start scheduler".',
    )
  return silentScheduler(
    picture.servers.length > 1
      ? `Another one takes over within seconds if a majority of the servers is ready: see ${any.onHost('server ls')} on ${any.name}.`
      : `On ${any.name}, see why with ${any.log}. If it hangs, run ${any.restart} there.`,
  )
}

/** A server with only these does all its work. */
const harmless: readonly Code[] = ['disk-nearly-full', 'clock-skew', 'backup-overdue']

/** A server's host may have these, but its parts as a server do not. */
const ofWork: readonly Code[] = [
  'bridge-failed',
  'names-failed',
  'network-policy-failed',
  'proxy-silent',
  'address-unreachable',
  'route-down',
  'service-down',
  'data-unrestored',
  'document-outdated',
  ...nodeProblemCodes,
]

function serverHealth(picture: Picture, server: Server, all: readonly Problem[]): ServerHealth {
  const down = isDown(picture, server)
  const isApart = picture.apart.flat().some((node) => picture.serverOf(node) === server)
  const problems = all.filter(({ code, subject }) => {
    if (code === 'no-quorum' && subject === undefined) return !down
    if (code === 'no-route') return isApart
    return subject === server.name && !code.startsWith('agent-') && !ofWork.includes(code)
  })
  const codes = problems.map(({ code }) => code).filter((code) => !harmless.includes(code))
  const isJoining = codes.every((code) => code === 'replica-not-voting')
  const status = down ? 'down' : codes.length === 0 ? 'ready' : isJoining ? 'joining' : 'degraded'
  return { ...server, status, problems }
}
