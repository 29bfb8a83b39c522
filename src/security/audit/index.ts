/**
 * The one way to record who did what: a line in the node's log, and a record for the masters
 * (actors/audit). A record never has the value of a secret, a token or a variable.
 */
import { type AuditRecord, ReportAudit } from '../../../protocol/access/audit.ts'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import type { ErrorReply } from '../../../protocol/errors.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { Context } from '../../runtime/index.ts'
import { type Deliver, Outbox } from './outbox.ts'
import { type AuditEntry, bounded } from './records.ts'

export { Outbox } from './outbox.ts'
export * from './records.ts'

/** Records an entry. Call it in a turn of the actor that it was made for. */
export type Audit = (entry: AuditEntry) => void

export function logEntry(entry: AuditEntry, cx: Pick<Context, 'log'>): void {
  cx.log('info', 'operator call', bounded(entry))
}

/** The number of each actor's records, which orders records within one millisecond. */
const counts = new WeakMap<Context, number>()

/** Logs the entry, and returns its record. */
export function recordOf(entry: AuditEntry, cx: Context): AuditRecord {
  logEntry(entry, cx)
  const count = (counts.get(cx) ?? 0) + 1
  counts.set(cx, count)
  const id = `${cx.self}/${String(count).padStart(9, '0')}`
  return { time_ms: Math.floor(cx.now()), id, node: cx.node, ...bounded(entry) }
}

/** For an actor other than the master. */
export function auditThrough(deliver: Deliver, cx: Context): Audit {
  const outbox = new Outbox('the leading master', deliver)
  return (entry) => outbox.add([recordOf(entry, cx)], cx)
}

/** Whether a master has refused records for good. */
export function isUnwanted({ code }: { readonly code: string }): boolean {
  return ['INVALID_MESSAGE', 'DENIED'].includes(code)
}

/** For a node that may call the masters. */
export function auditOfNode(cx: Context): Audit {
  return auditThrough((records, then) => {
    const call = { type: ReportAudit.name, report_audit: { records, sent_ms: cx.now() } }
    cx.request(subjects(cx.cluster).masterCall, encode(call), {}, (outcome) => {
      const answer = outcome.ok ? decode(outcome.value) : undefined
      if (!answer?.ok) return then(false)
      const { error } = answer.value.value as Partial<ErrorReply>
      then(error === undefined || isUnwanted(error))
    })
  }, cx)
}
