/**
 * Tells the leading master what a node sees of its replicas, of their peers and of its disk.
 * Because every replica watches all others, a link that is missing between two followers shows too.
 */

import { type DiskSpace, diskSpace } from '../../../protocol/agent/disk-space.ts'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { type Ensemble, Positions } from '../../../protocol/log/index.ts'
import {
  GetReport,
  type HealthReport,
  healthReporterId,
  noAnswer,
  type ReplicaView,
  ReportHealth,
  reportIntervalMs,
} from '../../../protocol/operator/index.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { clockOffset } from '../../base/clock-offset.ts'
import { type ChildSpec, type Context, child, pid, table } from '../../runtime/index.ts'

const timeoutMs = 5000
/** One late answer on a busy host is not a failure. */
const missesMin = 2
/** While no master leads. */
const retryMs = 1000
/** If its login may not report. */
const refusedMs = 20_000
/** A replica needs a moment to load, which is not worth a report. */
const startMs = 5000

interface Replica {
  readonly log: string
  readonly path: string
}

interface Watched extends Replica {
  ensemble?: Ensemble | undefined
  readonly views: Map<string, ReplicaView>
  readonly misses: Map<string, { readonly count: number; readonly sinceMs: number }>
  readonly asked: Set<string>
}

interface State {
  readonly kind: string
  readonly logs: readonly Watched[]
  readonly startedMs: number
  disk?: DiskSpace
  clock_ms?: number
}

/** The reporter for a node with these children, if they include replicas. */
export function healthReporter(kind: string, children: readonly ChildSpec[]): ChildSpec[] {
  const replicas = replicasIn(children)
  if (replicas.length === 0) return []
  const args = { kind, replicas }
  return [child({ id: healthReporterId, behaviour, args, restart: 'permanent' })]
}

function replicasIn(children: readonly ChildSpec[]): Replica[] {
  return children.flatMap(({ id, behaviour: { label }, args }) => {
    if (label === 'supervisor') return replicasIn((args as { children: ChildSpec[] }).children)
    return label === 'log replica' ? [{ log: id, path: (args as Replica).path }] : []
  })
}

const behaviour = table<State, [typeof GetReport], { kind: string; replicas: readonly Replica[] }>({
  label: 'health reporter',
  messages: [GetReport],
  init({ kind, replicas }, cx) {
    const logs = replicas.map((each): Watched => {
      return { ...each, views: new Map(), misses: new Map(), asked: new Set() }
    })
    const state = { kind, logs, startedMs: cx.monotonic() }
    watch(state, cx)
    cx.after('report', retryMs, () => report(state, cx))
    return state
  },
  handlers: { GET_REPORT: (state, _, cx) => cx.reply(reportOf(state, cx)) },
  terminate(state, reason, cx) {
    if (reason.kind === 'shutdown')
      cx.publish(subjects(cx.cluster).masterCall, callOf(state, cx, true))
  },
})

function watch(state: State, cx: Context): void {
  cx.after('watch', reportIntervalMs, () => watch(state, cx))
  for (const log of state.logs) {
    const members = new Set([cx.node, ...(log.ensemble?.replicas ?? [])])
    for (const node of log.views.keys()) if (!members.has(node)) log.views.delete(node)
    for (const node of members) if (!log.asked.has(node)) ask(log, node, cx)
  }
  const { path } = state.logs[0]!
  cx.job(
    () => cx.ports.disk.space(path),
    (outcome) => {
      if (outcome.ok) state.disk = diskSpace(path, outcome.value)
    },
  )
}

function ask(log: Watched, node: string, cx: Context): void {
  log.asked.add(node)
  cx.ask(pid(log.log, node), Positions, { report_disk: true }, { timeoutMs }, (outcome) => {
    log.asked.delete(node)
    if (outcome.ok) {
      log.misses.delete(node)
      const { status, disk_error, ensemble } = outcome.value
      log.views.set(node, { node, status, ...(disk_error && { disk_error }) })
      if (node === cx.node && disk_error === undefined) log.ensemble = ensemble
      return
    }
    const { count = 0, sinceMs = cx.monotonic() } = log.misses.get(node) ?? {}
    log.misses.set(node, { count: count + 1, sinceMs })
    if (count + 1 < missesMin) log.views.delete(node)
    else log.views.set(node, { node, status: noAnswer, silent_ms: cx.monotonic() - sinceMs })
  })
}

function reportOf({ kind, logs, startedMs, disk, clock_ms }: State, cx: Context): HealthReport {
  const isStarting = cx.monotonic() - startedMs < startMs
  return {
    node: cx.node,
    kind,
    host: cx.host.hostname,
    ...(clock_ms !== undefined && { clock_ms }),
    ...(disk && { disk }),
    logs: logs.map(({ log, ensemble, views }) => ({
      log,
      ...(ensemble && { ensemble }),
      replicas: [...views.values()].filter(({ status }) => status === 'VOTING' || !isStarting),
    })),
  }
}

function callOf(state: State, cx: Context, leaving = false) {
  const report = reportOf(state, cx)
  return encode({ type: ReportHealth.name, report_health: { report, leaving } })
}

function report(state: State, cx: Context): void {
  const sentMs = cx.monotonic()
  const options = { timeoutMs: reportIntervalMs }
  cx.request(subjects(cx.cluster).masterCall, callOf(state, cx), options, (outcome) => {
    const decoded = outcome.ok ? decode(outcome.value) : undefined
    const { time_ms, error } = (decoded?.ok ? decoded.value.value : {}) as {
      readonly time_ms?: number
      readonly error?: { readonly code: string }
    }
    if (time_ms !== undefined)
      state.clock_ms = 0 - clockOffset(time_ms, cx.ports.clock.now(), cx.monotonic() - sentMs)
    const isRefused = error?.code === 'DENIED'
    const pauseMs = time_ms !== undefined ? reportIntervalMs : isRefused ? refusedMs : retryMs
    cx.after('report', pauseMs, () => report(state, cx))
  })
}
