/**
 * Keeps the audit records on the disk of a master, whether it leads or not. The leader's actor copies
 * new records to the others, and merges what all of them have for a reader. So a record can be read
 * as long as one master that has got it answers. The replicated log is not used: masters hold all of
 * it in memory, and a flood of refused calls must not delay their registry.
 */
import Type, { type Static, type TObject } from 'typebox'
import {
  type AuditQuery,
  type AuditRecord,
  CollectAudit,
  KeepAudit,
  ReadAudit,
} from '../../protocol/access/audit.ts'
import { failure } from '../../protocol/errors.ts'
import {
  type ChildSpec,
  type Context,
  child,
  type Pid,
  pid,
  table,
} from '../../src/runtime/index.ts'
import { fitting, inOrder, Outbox } from '../../src/security/audit/index.ts'
import { AuditFiles, matches, type Retention } from './files.ts'

interface Args extends Retention {
  readonly directory: string
}

interface State {
  readonly files: AuditFiles
  readonly toDisk: Outbox
  /** By the name of the master. */
  readonly toOthers: Map<string, Outbox>
  readers: number
}

interface Page {
  readonly records: AuditRecord[]
  readonly more: boolean
}

const DAYS = 90
const SIZE_MB = 128
const PAGE_RECORDS = 500
const READERS_MAX = 8
/** Less than clients wait for the leader's answer. */
export const READ_TIMEOUT_MS = 4000

export const auditOn = (node: string): Pid => pid('audit', node)

export const auditSettings = {
  audit_days: Type.Optional(
    Type.Integer({
      description: 'number of days whose audit records are kept',
      default: DAYS,
      minimum: 1,
    }),
  ),
  audit_size_mb: Type.Optional(
    Type.Integer({
      description:
        'disk space for audit records, in MB; beyond it, the login with the most loses its oldest',
      default: SIZE_MB,
      minimum: 1,
    }),
  ),
}

export function audit(
  directory: string,
  { audit_days = DAYS, audit_size_mb = SIZE_MB }: Static<TObject<typeof auditSettings>>,
): ChildSpec {
  const args = { directory, days: audit_days, bytes: audit_size_mb * 1024 * 1024 }
  return child({ id: 'audit', behaviour, args, restart: 'permanent' })
}

const messages = [KeepAudit, ReadAudit, CollectAudit] as const

const behaviour = table<State, typeof messages, Args>({
  label: 'audit',
  messages,
  init({ directory, ...retention }, cx) {
    const files = new AuditFiles(cx.ports.disk, directory, retention)
    return { files, toDisk: outboxToDisk(files, cx), toOthers: new Map(), readers: 0 }
  },
  handlers: {
    KEEP_AUDIT({ toDisk, toOthers }, { records, masters }, cx) {
      toDisk.add(records, cx)
      cx.reply({})
      if (masters === undefined) return
      for (const node of toOthers.keys()) if (!masters.includes(node)) toOthers.delete(node)
      for (const node of masters.filter((each) => each !== cx.node)) {
        if (!toOthers.has(node)) toOthers.set(node, outboxTo(node, toOthers, cx))
        toOthers.get(node)?.add(records, cx)
      }
    },

    READ_AUDIT(state, query, cx) {
      if (state.readers >= READERS_MAX)
        return cx.refuse(failure('RATE_LIMITED', { sender: 'operators', limit: READERS_MAX }))
      const held = cx.hold()
      const unwritten = state.toDisk.waiting.filter((record) => matches(record, query))
      state.readers++
      cx.job(
        () => state.files.read(query, PAGE_RECORDS),
        (outcome) => {
          state.readers--
          if (!outcome.ok) {
            cx.log('warn', 'cannot read the audit records', { error: outcome.error.message })
            return cx.deny(held, failure('INTERNAL', { reason: outcome.error.message }))
          }
          const stored = { records: outcome.value, more: outcome.value.length === PAGE_RECORDS }
          cx.answer(held, merged([stored, { records: unwritten, more: false }]))
        },
      )
    },

    COLLECT_AUDIT(_, { query, masters }, cx) {
      const held = cx.hold()
      collect(query, masters, cx, (page, silent) => cx.answer(held, { ...page, silent }))
    },
  },
  stopping: stopWhenWritten,
})

function stopWhenWritten(state: State, cx: Context, triesLeft = 50): void {
  if (state.toDisk.waiting.length === 0 || triesLeft === 0) cx.stop()
  else cx.after('stop', 20, () => stopWhenWritten(state, cx, triesLeft - 1))
}

function outboxToDisk(files: AuditFiles, cx: Context): Outbox {
  let hasFailed = false
  return new Outbox('the disk', (records, then) =>
    cx.job(
      () => files.append(records),
      (outcome) => {
        if (!outcome.ok && !hasFailed)
          cx.log('warn', 'cannot store audit records', { error: outcome.error.message })
        hasFailed = !outcome.ok
        for (const share of outcome.ok ? outcome.value : [])
          cx.log('warn', 'removed the oldest audit records of the largest share', { share })
        then(outcome.ok)
      },
    ),
  )
}

function outboxTo(node: string, present: ReadonlyMap<string, Outbox>, cx: Context): Outbox {
  return new Outbox(node, (records, then) =>
    cx.ask(auditOn(node), KeepAudit, { records }, {}, ({ ok }) => then(ok || !present.has(node))),
  )
}

function collect(
  query: AuditQuery,
  masters: readonly string[],
  cx: Context,
  then: (page: Page, silent: string[]) => void,
): void {
  const asked = new Set([cx.node, ...masters.filter((node) => !query.without?.includes(node))])
  const pages: Page[] = []
  const silent: string[] = []
  for (const node of asked) {
    cx.ask(auditOn(node), ReadAudit, query, { timeoutMs: READ_TIMEOUT_MS }, (outcome) => {
      if (outcome.ok) pages.push(outcome.value)
      else silent.push(node)
      if (pages.length + silent.length === asked.size) then(merged(pages), silent.sort())
    })
  }
}

/** Ends where the first incomplete page ends, because the next records of that one are unknown. */
function merged(pages: readonly Page[]): Page {
  const [end] = pages.flatMap(({ records, more }) => (more ? records.slice(-1) : [])).sort(inOrder)
  const all = pages
    .flatMap(({ records }) => records)
    .filter((record) => end === undefined || inOrder(record, end) <= 0)
  const distinct = [...new Map(all.map((record) => [record.id, record])).values()].sort(inOrder)
  const records = fitting(distinct)
  return { records, more: end !== undefined || records.length < distinct.length }
}
