/** Takes the calls of operators and proxies (protocol/work/index.ts). A change is answered once it is written. */

import { isAudited, type Person, personOf } from '../../../protocol/access/audit.ts'
import { forPrincipalOf } from '../../../protocol/access/speaker.ts'
import type { Format } from '../../../protocol/encoding/codec.ts'
import { fail } from '../../../protocol/errors.ts'
import { HELD_OFFER_MS } from '../../../protocol/operator/offers.ts'
import { err, ok } from '../../../protocol/result.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { validateWorkCall, type WorkCall } from '../../../protocol/work/index.ts'
import {
  answerList,
  continueList,
  noLists,
  type OpenLists,
} from '../../../src/runtime/paging/index.ts'
import { type Acls, refusalOfLogin } from '../../../src/security/acl/index.ts'
import { shareOfLogin } from '../../../src/security/acl/owners.ts'
import {
  type Audit,
  auditOfNode,
  detailsOf,
  objectsText,
} from '../../../src/security/audit/index.ts'
import { Counts } from '../core/counts.ts'
import { type Incoming, type Respond, serve } from '../core/requests.ts'
import { saveWorkload } from '../core/state.ts'
import { type StoredRecord, storedAs } from '../core/store.ts'
import { KEPT_AFTER_MS } from '../placement/explain/kept-rooms.ts'
import { whenSurveyed } from '../placement/explain/trial.ts'
import type { PlacementState } from '../placement/state.ts'
import { answerCertificateCall } from '../services/traffic/certificates.ts'
import type { SchedulerState } from '../state.ts'
import { refusalOfCall } from './access.ts'
import { applyCalls } from './calls/apply.ts'
import { jobCalls } from './calls/jobs.ts'
import { leaseCalls } from './calls/logins.ts'
import { queueCalls } from './calls/queue.ts'
import { removalCalls } from './calls/removal.ts'
import { restoreCalls } from './calls/restores.ts'
import { secretCalls } from './calls/secrets.ts'
import { serviceCalls } from './calls/services.ts'
import { storageCalls } from './calls/storage.ts'
import { submissionCalls } from './calls/submissions.ts'
import { transferCalls } from './calls/transfers.ts'
import { mayMeetTeams, refusalOfCapture } from './captures.ts'
import { withDefaults } from './defaults.ts'
import { addsPorts } from './foreign-hosts.ts'
import { checkFormerDefaults } from './former-defaults.ts'
import type { Answer, Caller, Handlers } from './handlers.ts'
import {
  answerTo,
  type IdempotencyState,
  type Removal,
  recordAnswer,
  recordRemoval,
  removalsRecord,
} from './idempotency.ts'
import { namespacesFor, resolveNames } from './namespaces.ts'
import { isInTeam, namesIn } from './needs.ts'
import { asApplication, fromApplication } from './submitting.ts'
import { hasTeamDocuments, refusalOfSettings } from './team-documents.ts'

interface ApiState extends SchedulerState, IdempotencyState {
  readonly handlers: Record<WorkCall['type'], Handler>
  readonly lists: OpenLists
  readonly audit: Audit
  /**
   * The attempts of changes that still wait for their answer, by `request_id`. A large one can take long
   * to store on a busy disk, and its sender then asks whether to keep waiting (src/cluster/scheduler-calls.ts).
   */
  readonly unanswered: Counts
  /** Ports that no team may route. */
  readonly reservedPorts: readonly number[]
}

/** A valid call, and the login that has sent it. */
interface Request extends Incoming {
  readonly call: WorkCall
  readonly principal: string | undefined
}

type Handler = (call: WorkCall, answer: Answer, caller?: Caller) => void

/** Gives each table the state of its part. The build fails if a call has no handler. */
function handlersOf(state: SchedulerState, unanswered: Counts): Record<WorkCall['type'], Handler> {
  return {
    ...bound(state, { ...applyCalls, ...removalCalls, ...schedulerCalls(unanswered) }),
    ...bound(state.services, { ...serviceCalls, ...secretCalls }),
    ...bound(state.jobs, { ...jobCalls, ...submissionCalls }),
    ...bound(state, leaseCalls),
    ...bound(state.placement, queueCalls),
    ...bound(state.data, { ...storageCalls, ...transferCalls, ...restoreCalls }),
  }
}

function bound<State, Type extends string>(
  state: State,
  table: Record<Type, (state: State, call: never, answer: Answer, caller?: Caller) => void>,
) {
  const all = Object.keys(table).map((type) => [type, table[type as Type].bind(undefined, state)])
  return Object.fromEntries(all) as Record<Type, Handler>
}

function schedulerCalls(unanswered: Counts): Handlers<SchedulerState, 'GET_SCHEDULER'> {
  return {
    GET_SCHEDULER(state, { get_scheduler: { asker, request_id = '' } = {} }, answer) {
      const scheduler = state.exclusive.identify(asker)
      const progress = unanswered.has(request_id) && { progress: state.records.writes }
      answer.done({ get_scheduler: { scheduler, framework_ids: state.frameworkIds, ...progress } })
    },
  }
}

/** Answers until the scheduler's actor ends. */
export function serveCalls(
  scheduler: SchedulerState,
  loaded: readonly StoredRecord[],
  reservedPorts: readonly number[] = [],
): void {
  const { cx } = scheduler
  const { removals = [] } = storedAs<{ removals: Removal[] }>(loaded, removalsRecord) ?? {}
  const unanswered = new Counts()
  const own = { removals, reservedPorts, unanswered, lists: noLists(), audit: auditOfNode(cx) }
  const state: ApiState = { ...scheduler, ...own, handlers: handlersOf(scheduler, unanswered) }
  serve(cx, subjects(cx.cluster).workRoutes, (request) => answerProxy(state, request))
  serve(cx, subjects(cx.cluster).workCall, (request) => answerOperator(state, request))
}

/**
 * Proxies have a subject of their own, so the broker keeps a login of the role `proxy` away from all
 * other calls.
 */
function answerProxy(state: ApiState, { value, format, respond, message }: Incoming): void {
  const certificate = answerCertificateCall(state.services, value, undefined)
  if (certificate !== undefined) return void respond(certificate)
  const call = validateWorkCall(value)
  const { caller: principal = 'a proxy' } = message
  if (!call.ok) respond(call)
  else if (call.value.type !== 'GET_ROUTES')
    respond(fail('DENIED', { principal, action: `send ${call.value.type}` }))
  else if ('page_token' in call.value)
    respond(continueList(state.lists, call.value, format, state.cx))
  else dispatch(state, { ...call.value, for_proxy: true }, undefined, format, respond)
}

function answerOperator(state: ApiState, request: Incoming): void {
  const { value, format, respond, message } = request
  const principal = message.caller ?? forPrincipalOf(value)
  const certificate = answerCertificateCall(state.services, value, principal)
  if (certificate !== undefined) return void respond(certificate)
  const checked = validateWorkCall(value)
  if (!checked.ok) return void respond(checked)
  const call = checked.value
  if ('page_token' in call) return void respond(continueList(state.lists, call, format, state.cx))
  const check = () => checkWithRules(state, { ...request, call, principal })
  // The warnings need a survey. The wait comes first, because the checks must hold at the change.
  const isPlan = call.type === 'APPLY_WORK' && call.apply_work.plan === true
  const isWarned = /^(?:APPLY_WORK|(?:RESTART|REVERT)_SERVICE)$/.test(call.type)
  if (isWarned || (call.type === 'SUBMIT_RUN' && call.submit_run.owner === undefined))
    whenSurveyed(state, isPlan, check)
  else check()
}

function checkWithRules(state: ApiState, request: Request): void {
  const { value, respond, call, principal } = request
  const application = asApplication(call)
  const lease = call.type === 'LEASE_LOGIN' ? call.lease_login : undefined
  // A team's documents and frameworks keep the user that they get now, and the team may be new.
  const choosesUser =
    hasTeamDocuments(state, application) || (lease?.framework !== undefined && !lease.renew)
  // Admins and nodes could launch anything without the scheduler, so they need not wait for rules.
  if (
    principal === undefined &&
    !choosesUser &&
    lease === undefined &&
    // A backup or a restore must know who has left a team.
    !(call.type === 'START_TRANSFER' && call.start_transfer.unattended) &&
    call.type !== 'START_RESTORE' &&
    !mayMeetTeams(state.services, application)
  )
    return void checkAndDispatch(state, request, state.rules.known)
  state.rules[choosesUser ? 'readCurrent' : 'read']((acls) => {
    if (acls.ok) checkAndDispatch(state, request, acls.value)
    else if (principal === undefined && !choosesUser) checkAndDispatch(state, request, undefined)
    else audited(call, personOf(principal, value), respond, state.audit)(acls)
  })
}

function checkAndDispatch(state: ApiState, request: Request, acls: Acls | undefined): void {
  const { value, format, respond, message, call: given, principal } = request
  const { services, placement, defaultUser, reservedPorts } = state
  const { main: defaultRole } = state.roles
  const caller =
    principal === undefined || acls === undefined
      ? undefined
      : { principal, acls, defaultUser, defaultRole, reservedPorts }
  const resolved = resolveNames(asApplication(given), namespacesFor(state, caller))
  const person = personOf(principal, value)
  const named = resolved.ok ? fromApplication(given, resolved.value) : given
  const send = audited(named, person, respond, state.audit)
  if (!resolved.ok) return void send(resolved)
  const former = checkFormerDefaults(state, resolved.value)
  const call = withDefaults(state, former.call, acls, principal)
  const complete = fromApplication(given, call)
  const decide = () => {
    const denial =
      caller &&
      (refusalOfLogin(caller.acls, principal, message.callerTags) ??
        refusalOfCall(state, caller, call, complete))
    const refusal =
      denial ??
      former.refusal ??
      (acls &&
        (refusalOfSettings(call, acls, defaultRole) ??
          refusalOfCapture(services, acls, call, caller)))
    if (refusal !== undefined) send(err(refusal))
    else withFacts(placement, complete, () => dispatch(state, complete, caller, format, send))
  }
  if (caller && isInTeam(caller) && addsPorts(services, call))
    placement.surveyor.read({ notBeforeMs: state.cx.monotonic() }, decide)
  else decide()
}

/**
 * Answers that say why work waits need to know the room on the agents, where room is kept for it, and
 * who holds the offers once it has waited for long.
 */
function withFacts(state: PlacementState, { type }: WorkCall, then: () => void): void {
  const { cx, waits, heldOffers, keptRooms, driver } = state
  const isExplained = /^GET_(?:QUEUE|JOBS?|RUN|SERVICES?)$/.test(type)
  const waitedMs = isExplained ? [...waits.values()].map((each) => cx.now() - each.submittedMs) : []
  const afterKeptRooms = () => {
    if (waitedMs.some((ms) => ms >= HELD_OFFER_MS)) heldOffers.whenFresh(driver.frameworkId, then)
    else then()
  }
  if (waitedMs.some((ms) => ms >= KEPT_AFTER_MS))
    whenSurveyed(state, false, () => keptRooms.whenFresh(driver.frameworkId, afterKeptRooms))
  else then()
}

/** Records each change with its outcome, as the masters do. */
function audited(call: WorkCall, person: Person, send: Respond, audit: Audit): Respond {
  if (
    !isAudited(call.type) ||
    // A file is sent in many calls, and changes nothing until a run uses it.
    call.type === 'SEND_FILE' ||
    (call.type === 'LEASE_LOGIN' && call.lease_login.renew) ||
    (call.type === 'CONTINUE_RESTORE' && call.continue_restore.step === undefined) ||
    (call.type === 'CONTINUE_PROVISIONAL_VOLUMES' && !call.continue_provisional_volumes.revert) ||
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
  state: ApiState,
  call: WorkCall,
  caller: Caller | undefined,
  format: Format,
  respond: Respond,
): void {
  const { cx, lists, unanswered } = state
  const { type } = call
  const id = 'request_id' in call ? call.request_id : undefined
  if (id !== undefined) unanswered.add(id, 1)
  const send: Respond = (outcome) => {
    if (id !== undefined && unanswered.has(id)) unanswered.add(id, -1)
    respond(outcome)
  }
  // COMPAT(0.9.0): its command and gateway repeat a change only after an answer with `repeatable`.
  const common = { repeatable: true, ...namespacesFor(state, caller) }
  const done = (answer: object) => send(ok({ repeatable: true, ...answer }))
  // APPLY_WORK looks up each service and job by itself.
  const before =
    id === undefined || type === 'APPLY_WORK' ? undefined : answerTo(state, id, namesIn(call)[0])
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
  if (type === 'GET_ROUTES' && caller === undefined)
    state.names.hosts.heardProxy(call.addresses ?? [])
  state.handlers[type](call, answer, caller)
}
