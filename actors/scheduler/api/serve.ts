/** Handles operators' calls (protocol/work/index.ts). A change is answered once it is written. */

import { isAudited, type Person, personOf } from '../../../protocol/audit.ts'
import { decode, type Format, formatOf } from '../../../protocol/codec.ts'
import { errorReply, type Failure } from '../../../protocol/errors.ts'
import { HELD_OFFER_MS } from '../../../protocol/operator/offers.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { forPrincipalOf } from '../../../protocol/speaker.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { validateWorkCall, type WorkCall } from '../../../protocol/work/index.ts'
import { answerList, continueList, encodeAnswer } from '../../../src/paging/index.ts'
import { type Acls, refusalOfLogin } from '../../../src/security/acl/index.ts'
import { shareOfLogin } from '../../../src/security/acl/owners.ts'
import {
  type Audit,
  auditOfNode,
  detailsOf,
  objectsText,
} from '../../../src/security/audit/index.ts'
import { because, invalid, withRefusals } from '../core/reasons.ts'
import { declareStorage, hasTies, storageRefusals } from '../data/documents.ts'
import { sourceRefusals } from '../files/sent-files.ts'
import { jobRefusals } from '../jobs/changes.ts'
import { loginRefusals } from '../logins/launching.ts'
import type { Wait } from '../placement/waiting.ts'
import { findDependencyCycle } from '../services/dependencies.ts'
import { answerCertificateCall } from '../services/traffic/certificates.ts'
import { serviceRefusals } from '../services/updates/changes.ts'
import { type SchedulerState, saveWorkload, whenSaved } from '../state.ts'
import { transferCalls } from '../transfers/lifecycle.ts'
import { refusalOfCall } from './access.ts'
import { changesOf } from './calls/apply.ts'
import { jobCalls } from './calls/jobs.ts'
import { namedStorageCalls } from './calls/named-storage.ts'
import { queueCalls } from './calls/queue.ts'
import { secretCalls } from './calls/secrets.ts'
import { serviceCalls } from './calls/services.ts'
import { storageCalls } from './calls/storage.ts'
import { trafficCalls } from './calls/traffic.ts'
import { mayMeetTeams, refusalOfCapture } from './captures.ts'
import { addsPorts } from './foreign-hosts.ts'
import type { Answer, Caller, Handlers } from './handlers.ts'
import { answerIn, answerTo, recordAnswer, recordRemoval, removalsRecord } from './idempotency.ts'
import { documentsOf, namespacesFor, resolveNames } from './namespaces.ts'
import { isInTeam, namesIn } from './needs.ts'
import { serveProxies } from './proxies.ts'
import { hasTeamDocuments, refusalOfSettings, withTeamUsers } from './team-documents.ts'

const handlers: Handlers = {
  APPLY_WORK(state, call, answer, caller) {
    const {
      apply_work: { plan = false, unsent, author },
      request_id: id = '',
    } = call
    const documents = documentsOf(call)
    const cycle = findDependencyCycle(state, documents)
    const coming = unsent && new Set(unsent)
    const all = changesOf(state, documents, caller, author)
    const refusals = [
      ...(cycle
        ? [because('DEPENDENCY_CYCLE', `each of these services waits for the next one: ${cycle}`)]
        : []),
      ...sourceRefusals(state, documents, (sha256) => plan && (coming?.has(sha256) ?? true)),
      ...serviceRefusals(state, documents.service),
      ...jobRefusals(state, documents.job),
      ...loginRefusals(state, documents),
      ...storageRefusals(state, documents, all),
    ]
    if (refusals[0] !== undefined)
      return answer.refused(withRefusals(invalid(refusals[0].message), refusals))
    const warnings = all.flatMap(({ summary: { kind, name }, warnings }) =>
      warnings.map((each) => ({ ...each, kind, name })),
    )
    const storage = plan ? [] : declareStorage(state, documents, caller?.principal)
    const changes = all.map((change) => {
      const { summary, workload, document } = change
      const before = answerIn(workload.document, id)
      if (before !== undefined || plan) return before ?? summary
      if (id !== '') recordAnswer(document, { id, at_ms: state.cx.now(), answer: summary })
      if (state.adoption === undefined) change.apply()
      else state.adoption.apply(change)
      return summary
    })
    whenSaved(
      state,
      [...all.map(({ workload }) => workload), ...storage.map((record) => ({ record }))],
      () => answer.done({ apply_work: { changes, warnings } }),
    )
  },
  GET_SCHEDULER(state, { get_scheduler }, answer) {
    const scheduler = state.exclusive.identify(get_scheduler?.asker)
    answer.done({ get_scheduler: { scheduler, framework_ids: state.frameworkIds } })
  },
  ...serviceCalls,
  ...storageCalls,
  ...namedStorageCalls,
  ...transferCalls,
  ...trafficCalls,
  ...jobCalls,
  ...queueCalls,
  ...secretCalls,
}

type Respond = (outcome: Result<object, Failure>) => void

/**
 * Answers operators until the scheduler's actor ends.
 * @param defaultUser the user of tasks that do not name one
 */
export function serveCalls(
  state: SchedulerState,
  defaultUser: string,
  reservedPorts: readonly number[] = [],
): void {
  const { cx, lists, rules } = state
  const audit = auditOfNode(cx)
  serveProxies(state, (call, format, send) => dispatch(state, call, undefined, format, send))
  cx.subscribe(subjects(cx.cluster).workCall, ({ data, reply, caller: login, callerTags }) => {
    const format = formatOf(data)
    const respond: Respond = (outcome) => {
      const body = outcome.ok ? outcome.value : errorReply(outcome.error)
      if (reply !== undefined) cx.publish(reply, encodeAnswer(body, format, cx))
    }
    const decoded = decode(data)
    if (!decoded.ok) return respond(err(invalid(decoded.error)))
    const principal = login ?? forPrincipalOf(decoded.value.value)
    const person = personOf(principal, decoded.value.value)
    const certificate = answerCertificateCall(state, decoded.value.value, principal)
    if (certificate !== undefined) return respond(certificate)
    const checked = validateWorkCall(decoded.value.value)
    if (!checked.ok) return respond(checked)
    const call = checked.value
    if ('page_token' in call) return respond(continueList(lists, call, format, cx))
    const serve = (acls: Acls | undefined) => {
      const { main: defaultRole } = state.roles
      const caller =
        principal === undefined || acls === undefined
          ? undefined
          : { principal, acls, defaultUser, defaultRole, reservedPorts }
      const resolved = resolveNames(call, namespacesFor(state, caller))
      const send = audited(resolved.ok ? resolved.value : call, person, respond, audit)
      if (!resolved.ok) return send(resolved)
      const whole = acls ? withTeamUsers(resolved.value, acls, defaultRole) : resolved.value
      const decide = () => {
        const denial =
          caller &&
          (refusalOfLogin(caller.acls, principal, callerTags) ??
            refusalOfCall(state, caller, whole))
        const refusal =
          denial ??
          (acls &&
            (refusalOfSettings(whole, acls, defaultRole) ??
              refusalOfCapture(state, acls, whole, caller)))
        if (refusal !== undefined) send(err(refusal))
        else withFacts(state, whole, () => dispatch(state, whole, caller, format, send))
      }
      if (caller && isInTeam(caller) && addsPorts(state, whole)) state.surveyor.refresh(decide)
      else decide()
    }
    // Admins and nodes could launch anything without the scheduler, so they need not wait for rules.
    if (principal === undefined && !hasTeamDocuments(state, call) && !mayMeetTeams(state, call))
      return serve(rules.known)
    rules.read((acls) => {
      if (acls.ok) serve(acls.value)
      else if (principal === undefined) serve(undefined)
      else audited(call, person, respond, audit)(acls)
    })
  })
}

/**
 * Answers that say why work waits need to know who holds the offers, once it has waited for long. A
 * plan needs to know the room on the agents for groups that must be on one host.
 */
function withFacts(state: SchedulerState, call: WorkCall, then: () => void): void {
  const { cx, waits, holders, driver, surveyor } = state
  const { type } = call
  const isPlan = type === 'APPLY_WORK' && call.apply_work.plan === true
  if (isPlan && hasTies(documentsOf(call))) {
    surveyor.refresh(then)
    return
  }
  const isExplained = /^GET_(?:QUEUE|JOBS?|RUN|SERVICES?)$/.test(type)
  const isLong = ({ submittedMs }: Wait) => cx.now() - submittedMs >= HELD_OFFER_MS
  if (isExplained && [...waits.values()].some(isLong)) holders.whenFresh(driver.frameworkId, then)
  else then()
}

/** Records each change with its outcome, as the masters do. */
function audited(call: WorkCall, person: Person, send: Respond, audit: Audit): Respond {
  if (
    !isAudited(call.type) ||
    // A file is sent in many calls, and changes nothing until a run uses it.
    call.type === 'SEND_FILE' ||
    (call.type === 'CONTINUE_TRANSFER' && !call.continue_transfer.cancel)
  )
    return send
  const isPlan =
    (call.type === 'APPLY_WORK' && call.apply_work.plan) ||
    (call.type === 'SET_SECRET' && call.set_secret.plan)
  return (outcome) => {
    const refused = outcome.ok ? undefined : outcome.error.code
    const details = isPlan ? 'dry run' : detailsOf(call)
    // Commands begin with a dry run, and go no further if that is denied.
    if (!isPlan || refused === 'DENIED')
      audit({ call: call.type, ...person, of: objectsText(namesIn(call)), details, refused })
    send(outcome)
  }
}

function dispatch(
  state: SchedulerState,
  call: WorkCall,
  caller: Caller | undefined,
  format: Format,
  send: Respond,
): void {
  const { cx, lists } = state
  const { type } = call
  const common = { repeatable: true, ...namespacesFor(state, caller) }
  const done = (answer: object) => send(ok({ repeatable: true, ...answer }))
  const id = 'request_id' in call ? call.request_id : undefined
  // APPLY_WORK looks up each service and job by itself.
  const before = id === undefined || type === 'APPLY_WORK' ? undefined : answerTo(state, id)
  if (before !== undefined) {
    state.records.whenWritten(removalsRecord, () =>
      state.records.whenWritten(before.record, () => done(before.answer)),
    )
    return
  }
  const whole = (body?: object) => (body === undefined ? {} : { type, ...body })
  const share = caller && shareOfLogin(caller.acls, caller.principal)
  const answer: Answer = {
    done: (body) => done(whole(body)),
    refused: (error) => send({ ok: false, error }),
    listed: (body) =>
      answerList(lists, call, { type, ...common, ...body }, format, cx, send, share),
    save(workload, body) {
      const answer = () => whole(body?.())
      if (id !== undefined)
        recordAnswer(workload.document, { id, at_ms: cx.now(), answer: answer() })
      saveWorkload(state, workload, () => done(answer()))
    },
    removing(record, body) {
      const answer = whole(body)
      const whenRecorded =
        id === undefined
          ? (then: () => void) => then()
          : recordRemoval(state, record, { id, at_ms: cx.now(), answer })
      return { whenRecorded, done: () => done(answer) }
    },
  }
  const handle = handlers[type] as (
    state: SchedulerState,
    call: WorkCall,
    answer: Answer,
    caller?: Caller,
  ) => void
  handle(state, call, answer, caller)
}
