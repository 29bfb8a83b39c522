/**
 * A transfer is a long sequence of requests, so it is written as a generator. Each step yields to
 * the scheduler's actor, and goes on in a later turn.
 */

import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { type Addressee, ask } from '../core/requests.ts'
import { type Core, scheduleEvaluation } from '../core/state.ts'
import type { Surveyed, SurveyedAgent } from '../core/survey.ts'
import { markDirty } from '../core/tables.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { tasksOfHolders, usersOf } from '../data/holders.ts'
import type { DataState } from '../data/state.ts'
import type { Holder } from '../data/subjects.ts'
import { partsOf, type Transfer, type TransferRecord, transferPrefix } from '../data/transfer.ts'
import { isGlobal } from '../services/global.ts'
import { serviceOf } from '../services/workload.ts'

/**
 * Work that spans several turns. It yields a function that starts a wait, and resumes with its
 * result.
 */
export type Steps<T = void> = Generator<(resume: (value: unknown) => void) => void, T, unknown>

const REQUEST_MS = 5000

/** Ends a transfer, with a message for its caller. */
export class TransferFailure extends Error {
  readonly code: string

  constructor(message: string, code = 'CONFLICT') {
    super(message)
    this.code = code
  }
}

/** Runs the steps until their next wait, and again whenever a wait ends. */
export function runSteps(steps: Steps, value?: unknown): void {
  const next = steps.next(value)
  if (!next.done) next.value((result) => runSteps(steps, result))
}

/** Turns a call with a callback into a step. */
export function* waitFor<T = void>(start: (resume: (value: T) => void) => void): Steps<T> {
  return (yield start) as T
}

export function pause(cx: Context, ms: number): Steps {
  return waitFor((resume) => cx.after(`transfer ${cx.newId()}`, ms, resume))
}

/** Calls `then` at the next change of a transfer, or after a time. */
export function onChange(cx: Context, { listeners }: Transfer, ms: number, then: () => void): void {
  const timer = `transfer ${cx.newId()}`
  const listener = () => {
    listeners.delete(listener)
    cx.cancel(timer)
    then()
  }
  listeners.add(listener)
  cx.after(timer, ms, listener)
}

/** Calls an agent, or else the master. Without an answer in 5 s, the code is TIMEOUT. */
export function request<M extends Message>(
  cx: Context,
  to: Addressee,
  message: M,
  payload: Omit<Payload<M>, 'type'>,
): Steps<Result<Reply<M>, Failure>> {
  const names = subjects(cx.cluster)
  const subject = to.agent === undefined ? names.masterCall : names.agentCall(to.agent)
  const silence = fail('TIMEOUT', { subject, timeoutMs: REQUEST_MS })
  return waitFor((resume) =>
    ask(cx, { ...to, timeoutMs: REQUEST_MS }, message, payload, (answer) =>
      resume(answer ?? silence),
    ),
  )
}

/**
 * The registered agents. A transfer acts on the answer, so the survey must begin after this call.
 */
export function* listAgents({
  cx,
  surveyor,
}: Core): Steps<Result<readonly SurveyedAgent[], Failure>> {
  const survey = yield* waitFor<Surveyed>((resume) =>
    surveyor.read({ notBeforeMs: cx.monotonic() }, resume),
  )
  return survey.ok ? ok(survey.value.registered) : survey
}

/** The tasks that must end before the data can change. @throws TransferFailure if one is unreachable */
export function tasksToAwait(state: DataState, holders: readonly Holder[]): TaskRecord[] {
  const tasks = tasksOfHolders(state, holders)
  const lost = tasks.find((task) => task.state === 'unreachable')
  if (lost !== undefined) throw new TransferFailure(`${lost.host} does not answer`)
  return tasks
}

export function* saveRecord(state: DataState, { record }: Transfer): Steps {
  yield* waitFor((resume) => state.records.put(transferPrefix + record.id, record, resume))
}

/** Sets the phase and tells the waiting caller. It does not store the record. */
export function enter(transfer: Transfer, phase: TransferRecord['phase']): void {
  transfer.record.phase = phase
  notify(transfer)
}

/** Stops the tasks that use the transfer's data, or lets them run again. */
export function setHeld(state: DataState, transfer: Transfer, isHeld: boolean): void {
  const { record, heldMs } = transfer
  const nowMs = state.cx.monotonic()
  const workload = serviceOf(state, record.service)
  const isScaledToZero = workload?.document.count === 0 && !isGlobal(workload.document)
  if (!isHeld && heldMs !== undefined && !isScaledToZero)
    record.stopped_seconds = (nowMs - heldMs) / 1000
  transfer.heldMs = isHeld ? (heldMs ?? nowMs) : undefined
  for (const user of usersOf(state, partsOf(record))) markDirty(state, user.record)
  scheduleEvaluation(state)
}

/** Wakes all that wait in `onChange`. */
export function notify({ listeners }: Transfer): void {
  const all = [...listeners]
  listeners.clear()
  for (const listener of all) listener()
}
