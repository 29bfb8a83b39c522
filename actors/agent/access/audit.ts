/** Records who runs, enters or ends a container, before it happens. */
import { LRUCache } from 'lru-cache'
import { AgentAudit, isAudited, type Person } from '../../../protocol/access/audit.ts'
import type { Failure } from '../../../protocol/errors.ts'
import type { AgentCall } from '../../../protocol/operator/index.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { actions } from '../../../src/security/acl/index.ts'
import {
  auditThrough,
  commandLine,
  imageDetails,
  isUnwanted,
  objectsText,
} from '../../../src/security/audit/index.ts'
import { completedTaskIn, executorOf, taskOf } from '../operator/find-container.ts'
import type { AgentState } from '../state.ts'
import { containerIn, fieldsOf, requiredPermissions } from './index.ts'

/** Each key press is a call, so a person who stays in a session gets one record. */
const VISIT_PAUSE_MS = 600_000
const VISITS_MAX = 10_000

type AuditCall = (call: AgentCall, person: Person, refusal: Failure | undefined) => void

const audits = new WeakMap<AgentState, AuditCall>()

/** The same at each registration, because records wait while the agent has no master. */
export function auditOfAgent(state: AgentState, cx: Context): AuditCall {
  const audit = audits.get(state) ?? newAudit(state, cx)
  audits.set(state, audit)
  return audit
}

function newAudit(state: AgentState, cx: Context): AuditCall {
  const audit = auditThrough((records, then) => {
    if (state.leader === undefined) return then(false)
    cx.ask(state.leader.pid as Pid, AgentAudit, { records, sent_ms: cx.now() }, {}, (outcome) =>
      then(outcome.ok || isUnwanted(outcome.error)),
    )
  }, cx)
  const visits = new LRUCache<string, number>({ maxSize: VISITS_MAX, sizeCalculation: () => 1 })

  return (call, person, refusal) => {
    if (!isAudited(call.type)) return
    const of = containerIn(call)
    if (call.type.endsWith('_SESSION')) {
      const visit = JSON.stringify([person, of, refusal?.code]).slice(0, 1000)
      const lastMs = visits.get(visit) ?? Number.NEGATIVE_INFINITY
      visits.set(visit, cx.monotonic())
      if (call.type !== 'OPEN_SESSION' && cx.monotonic() - lastMs < VISIT_PAUSE_MS) return
    }
    const { container_id, command, container } = fieldsOf(call)
    const users = requiredPermissions(state, call, person.by).flatMap(([action, user]) =>
      actions.get(action) === 'users' ? [user] : [],
    )
    audit({
      call: call.type,
      ...person,
      of,
      task: container_id && taskIn(state, container_id),
      users: objectsText(users),
      command: command && commandLine(command),
      details: imageDetails(container),
      refused: refusal?.code,
    })
  }
}

/** The task that the container belongs to. For several tasks in one container, their executor. */
function taskIn(state: AgentState, id: ContainerId): string | undefined {
  const executor = executorOf(state, id)
  const task = (executor && taskOf(executor, id)) ?? completedTaskIn(state, id)
  if (task !== undefined) return task.info.task_id.value
  return id.parent === undefined ? executor?.info.executor_id.value : taskIn(state, id.parent)
}
