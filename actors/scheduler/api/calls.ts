/** Handles operators' calls (protocol/work.ts). A change is answered once it is written. */
import { decode, type Format, formatOf } from '../../../protocol/codec.ts'
import { errorReply, type Failure, fail } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { forPrincipalOf } from '../../../protocol/speaker.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { validateWorkCall, type WorkCall } from '../../../protocol/work.ts'
import { answerList, continueList, encodeAnswer } from '../../../src/paging/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { work as documents } from '../../../src/workloads/spec.ts'
import { jobCalls } from '../jobs/calls.ts'
import { serviceCalls } from '../services/calls.ts'
import { storageCalls } from '../services/storage-calls.ts'
import { trafficCalls } from '../services/traffic-calls.ts'
import { changed, type Desk, type Work, written } from '../state.ts'
import { type Caller, masterAcls, refusalOfCall } from './access.ts'
import { changesOf, circleIn } from './diff.ts'
import {
  answerIn,
  answerTo,
  type Removing,
  remember,
  rememberRemoval,
  removalsRecord,
} from './idempotency.ts'

/** Answers a call. Call one of these once, now or in a later turn. */
export interface Answer {
  done(body?: object): void
  refused(problem: Failure): void
  /** For a body with lists, which may be sent in pages. */
  listed(body: object): void
  /** Writes a changed service or job, and then answers. */
  changed(work: Work, body?: () => object): void
  /** Answers when a record is removed. */
  removing(record: string, body?: object): Removing
}

type CallOf<Type extends WorkCall['type']> = Extract<WorkCall, { type: Type }>

export type Handlers<Type extends WorkCall['type'] = WorkCall['type']> = {
  readonly [K in Type]: (desk: Desk, call: CallOf<K>, answer: Answer, caller?: Caller) => void
}

const handlers: Handlers = {
  APPLY_WORK(
    desk,
    { apply_work: { work: given, plan = false }, request_id: id = '' },
    answer,
    caller,
  ) {
    const read = documents.read(given)
    if (!read.ok) {
      const problems = read.error.map(({ path, problem }) => `${path.join('.')} ${problem}`)
      answer.refused(invalid(problems.join('; ')).error)
      return
    }
    const circle = circleIn(desk, read.value)
    if (circle !== undefined) {
      answer.refused(invalid(`each of these services waits for the next one: ${circle}`).error)
      return
    }
    const all = changesOf(desk, read.value, caller?.principal)
    const changes = all.map(({ told, work, document, make }) => {
      const before = answerIn(work.document, id)
      if (before !== undefined || plan) return before ?? told
      if (id !== '') remember(document, { id, at_ms: desk.cx.now(), answer: told })
      make()
      return told
    })
    written(
      desk,
      all.map(({ work }) => work),
      () => answer.done({ apply_work: { changes } }),
    )
  },
  GET_SCHEDULER(desk, { get_scheduler }, answer) {
    answer.done({ get_scheduler: { scheduler: desk.exclusive.identify(get_scheduler?.asker) } })
  },
  ...serviceCalls,
  ...storageCalls,
  ...trafficCalls,
  ...jobCalls,
}

type Tell = (outcome: Result<object, Failure>) => void

/**
 * Answers operators until the desk's actor ends.
 * @param defaultUser the user of tasks that do not name one
 */
export function serve(desk: Desk, defaultUser: string): void {
  const { cx, lists } = desk
  const rules = masterAcls(cx)
  cx.subscribe(subjects(cx.cluster).workCall, ({ data, reply, caller: login }) => {
    const format = formatOf(data)
    const respond: Tell = (outcome) => {
      const body = outcome.ok ? outcome.value : errorReply(outcome.error)
      if (reply !== undefined) cx.publish(reply, encodeAnswer(body, format, cx))
    }
    const decoded = decode(data)
    if (!decoded.ok) return respond(invalid(decoded.error))
    const checked = validateWorkCall(decoded.value.value)
    if (!checked.ok) return respond(checked)
    const call = checked.value
    if ('page_token' in call) return respond(continueList(lists, call, format, cx))
    const principal = login ?? forPrincipalOf(decoded.value.value)
    const tell = audited(call, principal, respond, cx)
    // Admins and nodes could launch anything without the scheduler.
    if (principal === undefined) return carryOut(desk, call, undefined, format, tell)
    rules.read((acls) => {
      if (!acls.ok) return tell(acls)
      const caller = { principal, acls: acls.value, defaultUser }
      const refusal = refusalOfCall(desk, caller, call)
      if (refusal !== undefined) tell(err(refusal))
      else carryOut(desk, call, caller, format, tell)
    })
  })
}

/** Logs each change with its caller and its outcome, as the masters do. */
function audited(call: WorkCall, by: string | undefined, tell: Tell, cx: Context): Tell {
  if (call.type.startsWith('GET_') || (call.type === 'APPLY_WORK' && call.apply_work.plan))
    return tell
  return (outcome) => {
    const refused = outcome.ok ? {} : { refused: outcome.error.code }
    const of = namesIn(call).slice(0, 10).join(', ')
    cx.log('info', 'operator call', { call: call.type, ...(by && { by }), of, ...refused })
    tell(outcome)
  }
}

/** The services and jobs that a change is about. */
function namesIn(call: WorkCall): string[] {
  if (call.type === 'APPLY_WORK') {
    const tables = Object.values(call.apply_work.work).filter((each) => typeof each === 'object')
    return tables.flatMap((table) => Object.keys(table ?? {}))
  }
  const fields = call as unknown as Record<string, { readonly name: string }>
  return [fields[call.type.toLowerCase()]!.name]
}

function carryOut(
  desk: Desk,
  call: WorkCall,
  caller: Caller | undefined,
  format: Format,
  tell: Tell,
): void {
  const { cx, lists } = desk
  const { type } = call
  const done = (answer: object) => tell(ok({ repeatable: true, ...answer }))
  const id = 'request_id' in call ? call.request_id : undefined
  // APPLY_WORK looks up each service and job by itself.
  const before = id === undefined || type === 'APPLY_WORK' ? undefined : answerTo(desk, id)
  if (before !== undefined) {
    desk.records.whenWritten(removalsRecord, () =>
      desk.records.whenWritten(before.record, () => done(before.answer)),
    )
    return
  }
  const whole = (body?: object) => (body === undefined ? {} : { type, ...body })
  const answer: Answer = {
    done: (body) => done(whole(body)),
    refused: (error) => tell({ ok: false, error }),
    listed: (body) =>
      answerList(lists, call, { type, repeatable: true, ...body }, format, cx, tell),
    changed(work, body) {
      const answer = () => whole(body?.())
      if (id !== undefined) remember(work.document, { id, at_ms: cx.now(), answer: answer() })
      changed(desk, work, () => done(answer()))
    },
    removing(record, body) {
      const answer = whole(body)
      const noted =
        id === undefined
          ? (then: () => void) => then()
          : rememberRemoval(desk, record, { id, at_ms: cx.now(), answer })
      return { noted, done: () => done(answer) }
    },
  }
  const handle = handlers[type] as (
    desk: Desk,
    call: WorkCall,
    answer: Answer,
    caller?: Caller,
  ) => void
  handle(desk, call, answer, caller)
}

function invalid(problem: string) {
  return fail('INVALID_MESSAGE', { problem })
}
