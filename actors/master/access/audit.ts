/** What the master records of operators and frameworks, and the records that others report to it. */
import {
  type AuditQuery,
  type AuditRecord,
  type AuditReport,
  CollectAudit,
  isAudited,
  KeepAudit,
  type Person,
  unixUserLabel,
} from '../../../protocol/access/audit.ts'
import type { Failure } from '../../../protocol/errors.ts'
import type { MasterCall } from '../../../protocol/operator/index.ts'
import { err, ok } from '../../../protocol/result.ts'
import type { Call } from '../../../protocol/scheduler/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import {
  type AuditEntry,
  bounded,
  commandLine,
  detailsOf,
  imageDetails,
  logEntry,
  objectsText,
  recordOf,
} from '../../../src/security/audit/index.ts'
import { auditOn, READ_TIMEOUT_MS } from '../../audit/index.ts'
import type { MasterState } from '../books/state.ts'
import type { Answer } from '../operator/answer.ts'
import type { Permission } from './index.ts'

/** A smaller difference of clocks may be the time of the journey. */
const SKEW_MS = 2000

/** Records the outcome of an operator's call, unless the call only reads. */
export function audited(
  state: MasterState,
  call: MasterCall,
  permissions: readonly Permission[],
  person: Person,
  answer: Answer,
  cx: Context,
): Answer {
  if (!isAudited(call.type)) return answer
  // One call both adds and changes a team.
  const isSet = call.type === 'ADD_TEAM' && state.access.acls.teamRoles.get(call.add_team.name)
  const action = isSet ? 'SET_TEAM' : call.type
  return (outcome) => {
    const refused = outcome.ok ? undefined : outcome.error.code
    const of = objectsOf(call, permissions)
    audit(state, { call: action, ...person, of, details: detailsOf(call), refused }, cx)
    return answer(outcome)
  }
}

interface Machine {
  readonly hostname?: string
  readonly ip?: string
}

interface Objects {
  readonly agent_id?: { readonly value: string }
  readonly framework_id?: { readonly value: string }
  readonly task_id?: { readonly value: string }
  readonly executor_id?: { readonly value: string }
  readonly team?: string
  readonly name?: string
  readonly principal?: string
  readonly machines?: readonly Machine[]
  readonly schedule?: { readonly windows?: ReadonlyArray<{ machine_ids?: readonly Machine[] }> }
}

function objectsOf(call: MasterCall | Call, permissions: readonly Permission[]): string {
  const body = (call as unknown as Record<string, Objects | undefined>)[call.type.toLowerCase()]
  const { agent_id, framework_id, task_id, executor_id, team, name, principal } = body ?? {}
  const scheduled = body?.schedule?.windows?.flatMap(({ machine_ids = [] }) => machine_ids)
  const names = [
    ...[agent_id, framework_id, task_id, executor_id].map((id) => id?.value),
    ...[team, name, principal],
    ...(body?.machines ?? scheduled ?? []).map(({ hostname, ip }) => hostname ?? ip),
    // A framework's roles say nothing about the task that a call is for.
    ...permissions.flatMap(([action, object]) => (action === 'use_role' ? [] : [object])),
  ]
  // A call may have fields that its type does not declare.
  return objectsText(names.filter((each) => typeof each === 'string'))
}

const ofLife: ReadonlyArray<Call['type']> = ['SUBSCRIBE', 'UPDATE_FRAMEWORK', 'TEARDOWN']
const ofTasks: ReadonlyArray<Call['type']> = ['ACCEPT', 'KILL', 'SHUTDOWN']

/** A framework starts and ends too many tasks for records, so only calls by other logins and `meseta run` have one. */
export function auditedForFramework(
  state: MasterState,
  call: Call,
  person: Person,
  answer: Answer,
  cx: Context,
): Answer {
  const isOfLife = ofLife.includes(call.type)
  if (!isOfLife && !ofTasks.includes(call.type)) return answer
  const known = state.frameworks.get(call.framework_id?.value ?? '')?.info
  const info = call.type === 'SUBSCRIBE' ? call.subscribe.framework_info : known
  const stated = info?.labels?.labels?.find(({ key }) => key === unixUserLabel)?.value
  const isOfOther = person.by !== undefined && person.by !== known?.principal
  if (!isOfLife && !isOfOther && (stated === undefined || call.type !== 'ACCEPT')) return answer
  const [task] = (call.type === 'ACCEPT' ? (call.accept.operations ?? []) : []).flatMap(
    ({ launch, launch_group }) => launch?.task_infos ?? launch_group?.task_group.tasks ?? [],
  )
  return (outcome) => {
    const given = outcome.ok ? (outcome.value as Objects).framework_id : undefined
    const id = (given ?? call.framework_id)?.value
    const entry = {
      call: call.type,
      ...(person.by === undefined && { unix_user: stated }),
      ...person,
      of: objectsText([id, info?.name, objectsOf(call, []) || undefined]),
      task: task?.task_id.value,
      command: task?.command && commandLine(task.command),
      details: imageDetails(task?.container),
      users: task?.command?.user || info?.user,
      refused: outcome.ok ? undefined : outcome.error.code,
    }
    audit(state, entry, cx)
    return answer(outcome)
  }
}

function audit(state: MasterState, entry: AuditEntry, cx: Context): void {
  keep(state, [recordOf(entry, cx)], cx)
}

function keep({ masters }: MasterState, records: AuditRecord[], cx: Context): void {
  cx.send(auditOn(cx.node), KeepAudit, { records, masters: [...masters] })
}

/**
 * Gives the records the times of this master's clock.
 * @param sender the node that they must be of
 */
export function takeReport(
  state: MasterState,
  { records, sent_ms }: AuditReport,
  cx: Context,
  sender?: string,
): void {
  const nowMs = cx.now()
  const skewMs = Math.abs(nowMs - sent_ms) < SKEW_MS ? 0 : nowMs - sent_ms
  const taken = records.map((record) => {
    const node = (sender ?? record.node)?.slice(0, 100)
    // A command has no log of its own.
    if (node === undefined) logEntry(record, cx)
    const time_ms = Math.floor(Math.max(0, Math.min(nowMs, record.time_ms + skewMs)))
    return { time_ms, id: record.id, ...(node && { node }), ...bounded(record) }
  })
  keep(state, taken, cx)
}

export function listRecords(
  { masters }: MasterState,
  query: AuditQuery,
  answer: Answer,
  cx: Context,
): undefined {
  const body = { query, masters: [...masters] }
  cx.ask(auditOn(cx.node), CollectAudit, body, { timeoutMs: 2 * READ_TIMEOUT_MS }, (outcome) =>
    answer(
      outcome.ok
        ? ok({ type: 'GET_AUDIT', get_audit: outcome.value })
        : err(outcome.error as Failure),
    ),
  )
}
