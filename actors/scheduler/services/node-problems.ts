/**
 * Reads the problems that the nodes of services report (protocol/work/problems.ts). No decision depends on them.
 * Nothing is stored, because a new leader reads them again.
 */
import { checker } from '../../../protocol/message.ts'
import { ReadFile } from '../../../protocol/operator/index.ts'
import {
  NodeProblems,
  nodeProblemCodes,
  nodeProblems,
  PROBLEMS_FILE,
} from '../../../protocol/work/problems.ts'
import { sandboxPath } from '../../../src/client/task.ts'
import { partsOf } from '../../../src/workloads/parts.ts'
import { ask } from '../core/requests.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { type Service, versionOf } from './service.ts'
import type { ServicesState } from './state.ts'
import { serviceWorkloads } from './workload.ts'

/** Longer than a request takes to time out. */
const POLL_MS = 10_000
const FILE_BYTES_MAX = 4096
const UINT32_MAX = 2 ** 32 - 1
const checkProblems = checker('problems', NodeProblems)

export function watchNodeProblems(state: ServicesState): void {
  state.cx.after('node problems', POLL_MS, () => watchNodeProblems(state))
  for (const { document: service } of serviceWorkloads(state)) {
    if (!service.state_holders) continue
    for (const task of service.members)
      if (task.state === 'running') readReport(state, service, task)
  }
}

/** The totals over all instances. Undefined if there are no problems. */
export function problemsOf(state: ServicesState, { members }: Service): NodeProblems | undefined {
  const reports = members.flatMap((task) => state.nodeProblems.get(task) ?? [])
  const totals: NodeProblems = {}
  for (const code of nodeProblemCodes) {
    const values = reports.map((report) => report[code] ?? 0)
    const total =
      nodeProblems[code] === 'max' ? Math.max(...values) : values.reduce((a, b) => a + b, 0)
    if (total > 0) totals[code] = Math.min(total, UINT32_MAX)
  }
  return Object.keys(totals).length > 0 ? totals : undefined
}

/** The last report stays while the agent does not answer. */
function readReport(state: ServicesState, service: Service, task: TaskRecord): void {
  const template = versionOf(service, task.version)?.template
  if (template?.state_replicas === undefined) return
  const executor = sandboxPath({
    framework_id: { value: state.driver.frameworkId },
    task_id: { value: task.task_id },
  })
  const sandbox = partsOf(template).length > 0 ? `${executor}/tasks/${task.task_id}` : executor
  const read_file = { path: `${sandbox}/${PROBLEMS_FILE}`, offset: 0, length: FILE_BYTES_MAX }
  ask(state.cx, { agent: task.agent_id }, ReadFile, { read_file }, (answer) => {
    if (answer?.ok) state.nodeProblems.set(task, parseReport(answer.value.read_file.data))
  })
}

/** A task can write anything into its sandbox. */
function parseReport(data: Uint8Array): NodeProblems {
  try {
    const report = JSON.parse(new TextDecoder().decode(data))
    return checkProblems(report) === undefined ? report : {}
  } catch {
    return {}
  }
}
