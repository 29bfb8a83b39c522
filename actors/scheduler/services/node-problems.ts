/**
 * Reads the problems and metrics that the nodes of services report (protocol/work/problems.ts). No placement depends on them.
 * The reports are not stored, because a new leader reads them again.
 */
import { checker } from '../../../protocol/schemas/message.ts'
import {
  ENTITY_METRICS_BYTES_MAX,
  ENTITY_METRICS_FILE,
} from '../../../protocol/work/entity-metrics.ts'
import { AWAITS_UPDATE } from '../../../protocol/work/entity-versions.ts'
import {
  labelOfDiscarded,
  NodeProblems,
  PROBLEMS_FILE,
  totalProblems,
} from '../../../protocol/work/problems.ts'
import { saveWorkload } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { readNodeFile } from './node-files.ts'
import type { Service } from './service.ts'
import type { ServicesState } from './state.ts'
import { confirmUpdate, learnEntityVersions } from './updates/entity-versions.ts'
import { noteUnreadable } from './updates/unreadable-entities.ts'
import { type ServiceWorkload, serviceWorkloads } from './workload.ts'

/** Longer than a request takes to time out. */
const POLL_MS = 10_000
const checkProblems = checker('problems', NodeProblems)

export function watchNodeProblems(state: ServicesState): void {
  state.cx.after('node problems', POLL_MS, () => watchNodeProblems(state))
  for (const workload of serviceWorkloads(state)) {
    const service = workload.document
    if (!service.state_holders) continue
    const running = service.members.filter((task) => task.state === 'running')
    for (const task of running) {
      readReport(state, workload, task)
      const add = (report: unknown) => state.entityTotals.add(workload, task, report)
      readNodeFile(state, service, task, ENTITY_METRICS_FILE, add, ENTITY_METRICS_BYTES_MAX)
    }
    // The attempt at its first health check may have failed, or was due under another leader.
    for (const task of new Map(running.map((each) => [each.version, each])).values())
      learnEntityVersions(state, workload, task)
  }
}

/** The totals over all instances. Undefined if there are no problems. */
export function problemsOf(state: ServicesState, service: Service): NodeProblems | undefined {
  const totals = totalProblems(reportsOf(state, service))
  return Object.keys(totals).length > 0 ? totals : undefined
}

/** By label. Each instance reports the total of the service, so the highest is the latest. */
export function discardedMessagesOf(
  state: ServicesState,
  service: Service,
): Record<string, number> | undefined {
  const totals = new Map<string, number>()
  for (const report of reportsOf(state, service))
    for (const [key, count] of Object.entries(report)) {
      const label = labelOfDiscarded(key)
      if (label !== undefined) totals.set(label, Math.max(count, totals.get(label) ?? 0))
    }
  return totals.size > 0 ? Object.fromEntries(totals) : undefined
}

function reportsOf({ nodeProblems }: ServicesState, service: Service): NodeProblems[] {
  if (service.state_holders === undefined) return []
  return service.members.flatMap((task) => nodeProblems.get(task) ?? [])
}

/** The last report stays while the agent does not answer. */
function readReport(state: ServicesState, workload: ServiceWorkload, task: TaskRecord): void {
  readNodeFile(state, workload.document, task, PROBLEMS_FILE, (report) => {
    const service = workload.document
    const isValid = report !== undefined && checkProblems(report) === undefined
    state.nodeProblems.set(task, isValid ? (report as NodeProblems) : {})
    if (isValid && AWAITS_UPDATE in (report as object)) confirmUpdate(state, service, task)
    if (noteUnreadable(service, reportsOf(state, service))) saveWorkload(state, workload)
  })
}
