/** Records of who changed what (docs/operate/audit.md), and how they reach the masters that keep them. */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { message } from '../schemas/message.ts'
import { Empty, named } from '../schemas/schema.ts'

const text = Type.Optional(Type.String())
/** Milliseconds since the Unix epoch. */
const Time = Type.Number({ minimum: 0, maximum: 2 ** 47 })
const place = { time_ms: Time, id: Type.String({ maxLength: 500 }) }

const auditRecord = Type.Object({
  ...place,
  /** The node that has logged it. Absent if a command has reported it. */
  node: text,
  /** The type of the call, or a name in the same style, such as SIGN_IN. */
  call: Type.String(),
  /** The login. Absent for admins and nodes, and in a cluster without logins. */
  by: text,
  /** In place of a login: `USER@HOST`, as the caller has stated it. */
  unix_user: text,
  /** The address of an HTTP client. */
  client: text,
  /** The names of the objects. */
  of: Type.String(),
  task: text,
  /** The users that a container runs as. */
  users: text,
  command: text,
  details: text,
  /** The code of the error. */
  refused: text,
})
/** One change, or one attempt. */
export interface AuditRecord extends Static<typeof auditRecord> {}
export const AuditRecord = named<AuditRecord>('AuditRecord', auditRecord)

const records = Type.Array(AuditRecord)

export const AuditQuery = Type.Object({
  since_ms: Type.Optional(Time),
  /** Only records before this time. */
  until_ms: Type.Optional(Time),
  /** A login, or a Unix user with or without its host. */
  by: text,
  /** A part of `of` or `task`. */
  of: text,
  /** The last record of the previous answer. */
  after: Type.Optional(Type.Object(place)),
  /** Masters that are not to be asked again. */
  without: Type.Optional(Type.Array(Type.String())),
})
export type AuditQuery = Static<typeof AuditQuery>

const page = {
  /** Oldest first. Different answers may have copies of a record, which have the same id. */
  records,
  /** Ask again with `after`. */
  more: Type.Boolean(),
}
const pageOfAll = Type.Object({
  ...page,
  /** Masters that have not answered, so records that only they have are missing. */
  silent: Type.Array(Type.String()),
})

export const GetAudit = answered(
  'GET_AUDIT',
  'The audit records of the cluster, as many as fit into one answer.',
  { get_audit: Type.Optional(AuditQuery) },
  { get_audit: pageOfAll },
)

/** `sent_ms` is of the same clock as the records, so the master can correct their times. */
const report = Type.Object({ records, sent_ms: Time })
export type AuditReport = Static<typeof report>

export const ReportAudit = member(
  'REPORT_AUDIT',
  'Hands over the audit records of a node, or of the command of an admin.',
  { report_audit: report },
  Empty,
)

export const auditCalls = [GetAudit, ReportAudit] as const

/** Agents may send messages to masters, but no calls. */
export const AgentAudit = message('AGENT_AUDIT', 'The audit records of an agent.', report, Empty)

const masters = Type.Array(Type.String())

export const KeepAudit = message(
  'KEEP_AUDIT',
  'Stores audit records, and copies them to these masters.',
  Type.Object({ records, masters: Type.Optional(masters) }),
  Empty,
)

export const ReadAudit = message(
  'READ_AUDIT',
  'The first matching records that one master has.',
  AuditQuery,
  Type.Object(page),
)

export const CollectAudit = message(
  'COLLECT_AUDIT',
  'The first matching records that any of these masters has.',
  Type.Object({ query: AuditQuery, masters }),
  pageOfAll,
)

/** Calls to masters, agents and the scheduler that change nothing. Any other leaves a record. */
const reading = /^(?:GET|EXPLAIN|WATCH|REPORT|LIST|WAIT|COMPARE)_|^(?:READ|FOLLOW)_FILE$/

export function isAudited(type: string): boolean {
  return !reading.test(type)
}

/** Admins share one account on the brokers, so their commands state `USER@HOST` in each change. */
export function withUnixUser<Call>(call: Call, unixUser: () => string): Call {
  const { type } = call as { readonly type?: string }
  return type !== undefined && isAudited(type) ? { ...call, unix_user: unixUser() } : call
}

/** A label with which the framework of `meseta run` states the same. Its tasks get records too. */
export const unixUserLabel = 'meseta.unix_user'

export type Person = Pick<AuditRecord, 'by' | 'unix_user'>

/** Who has sent a decoded call. What a caller states counts only if it has no login. */
export function personOf(principal: string | undefined, call: unknown): Person {
  if (principal !== undefined) return { by: principal }
  const stated = (call as { readonly unix_user?: unknown } | null)?.unix_user
  return typeof stated === 'string' ? { unix_user: stated } : {}
}
