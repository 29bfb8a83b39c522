/** Keeps the reports of nodes, and lists the agents that need attention. */

import {
  type AgedReport,
  type AgentHealth,
  clockToleranceMs,
  type HealthReport,
  noAnswer,
  type ReplicaView,
  type ReportHealth,
  reportFreshMs,
} from '../../../protocol/operator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { defined } from '../../../src/base/defined.ts'
import { verdictOf } from '../../../src/health/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { permissionsForMetrics } from '../../../src/security/acl/index.ts'
import { askPositions } from '../../log/index.ts'
import type { May } from '../access/index.ts'
import { awaitedAgents, isInService, type MasterState } from '../books/state.ts'
import { overdueVictims } from '../tasks/kill.ts'

/** How long a node is missed if no other one knows of it. */
const KEPT_MS = 3_600_000
const LOOK_MS = 1000
/** The hosts with failed checks that it keeps. All reports must fit into one message. */
const HOSTS_MAX = 50

export function keepReport(
  state: MasterState,
  { report, leaving }: Payload<typeof ReportHealth>['report_health'],
  cx: Context,
): { time_ms: number } {
  const { healthReports } = state
  const named = withPeers(state, report)
  healthReports.delete(report.node)
  if (!leaving) healthReports.set(report.node, { report: named, atMs: cx.monotonic() })
  if (report.kind === 'host') {
    const ofHosts = [...healthReports.values()].filter((each) => each.report.kind === 'host')
    if (ofHosts.length > HOSTS_MAX) healthReports.delete(ofHosts[0]!.report.node)
  }
  return { time_ms: cx.ports.clock.now() }
}

/** Hosts know each other only by their addresses. The master forgets that of an unreachable agent, so its name comes from the last report. */
function withPeers({ agents, healthReports }: MasterState, report: HealthReport): HealthReport {
  const earlier = healthReports.get(report.node)?.report.failed_checks ?? []
  const failed_checks = report.failed_checks?.map((each) => {
    if (each.check !== 'peer') return each
    const peer =
      [...agents.values()].find(({ info }) => [info.ip, info.source_ip].includes(each.target))
        ?.info ?? earlier.find(({ check, target }) => check === 'peer' && target === each.target)
    return peer?.hostname === undefined ? each : { ...each, hostname: peer.hostname }
  })
  return failed_checks ? { ...report, failed_checks } : report
}

/**
 * Adds a look at the registry's replicas. So a master that has just been stopped is missed at once,
 * and a script that restarts one server after the other can trust the answer.
 */
export function listReports(
  { healthReports, masters, info }: MasterState,
  cx: Context,
  then: (reports: AgedReport[]) => void,
): undefined {
  const kept = [...healthReports.values()]
    .map(({ report, atMs }) => ({ ...report, age_ms: cx.monotonic() - atMs }))
    .filter(({ age_ms }) => age_ms < KEPT_MS)
  const hasReported = (node: string) =>
    kept.some((each) => each.node === node && each.age_ms < reportFreshMs / 2)
  askPositions('log', masters, { report_disk: true, timeoutMs: LOOK_MS }, cx, (outcomes) => {
    const replicas: ReplicaView[] = []
    const log = { log: 'log', replicas }
    for (const [node, outcome] of outcomes) {
      if (outcome.ok) {
        const { status, begin, learned, disk_error, ensemble } = outcome.value
        replicas.push(defined({ node, status, begin, learned, disk_error }))
        if (node === cx.node && ensemble && !disk_error) Object.assign(log, { ensemble })
      } else if (outcome.error.code !== 'TIMEOUT' || !hasReported(node))
        replicas.push({ node, status: noAnswer })
    }
    const own = { node: cx.node, kind: 'master', host: info.hostname ?? '', logs: [log] }
    then([{ ...own, age_ms: 0 }, ...kept])
  })
}

/** A member who may not read metrics must still learn that the cluster is not healthy. */
export function reportsDocument(
  state: MasterState,
  reports: readonly AgedReport[],
  caller: string | undefined,
  may: May,
  cx: Context,
) {
  const needed = permissionsForMetrics(state.access.acls, caller)
  const overdue_victims = overdueVictims(state, cx)
  const facts = { reports, ...(overdue_victims.length > 0 && { overdue_victims }) }
  if (needed.every(([action, object]) => may(action, object))) return facts
  return { reports: [], verdict: verdictOf({ ...facts, agents: agentHealthDocument(state, cx) }) }
}

export function agentHealthDocument(
  state: MasterState,
  cx: Context,
  goneAmong?: readonly string[],
) {
  const agents: AgentHealth[] = []
  let active = 0
  for (const agent of state.agents.values()) {
    const { id, info, connected } = agent
    // An agent that restarts on a full disk cannot connect, so its last word on the disk stays.
    const { clock_ms = 0, full_disk } = state.agentVitals.get(agent) ?? {}
    const isActive = isInService(state, agent)
    const isOff = connected && Math.abs(clock_ms) > clockToleranceMs
    if (isActive) active++
    if (isActive && !isOff && full_disk === undefined) continue
    agents.push({
      id,
      hostname: info.hostname,
      state: isActive ? 'active' : connected ? 'deactivated' : 'disconnected',
      ...(isOff && { clock_ms }),
      ...(full_disk && { full_disk }),
    })
  }
  for (const { id, hostname } of awaitedAgents(state))
    agents.push({ id: id?.value ?? '', hostname, state: 'awaited', since: state.electedMs / 1000 })
  for (const [id, entry] of state.registry.unreachable) {
    const { nanoseconds, hostname } = entry
    const { full_disk } = state.agentVitals.get(entry) ?? {}
    const since = nanoseconds / 1e9
    const drained = state.registry.drains.get(id)?.state === 'DRAINED' || undefined
    agents.push(defined({ id, hostname, state: 'unreachable' as const, since, drained, full_disk }))
  }
  const gone = goneAmong?.filter((id) => state.registry.gone.has(id))
  return defined({ active, leading_ms: Math.abs(cx.now() - state.electedMs), agents, gone })
}
