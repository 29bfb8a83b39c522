/**
 * The calls of a host to the scheduler of jobs (protocol/work/submissions.ts). Each call here may
 * be repeated.
 *
 * A call has one of three ends. It is answered. Or it is refused for what it asks, which fails the
 * attempt of a job. Or it meets an *obstacle*, such as a failover or a missing login, which says
 * nothing about the job. The call then waits and is repeated, because compensating for a job that
 * may be running would be wrong.
 */
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { advice, type Failure } from '../../../protocol/errors.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { backoff, sleepUnless } from '../../../src/base/time.ts'
import { CallError, type Context } from '../../../src/runtime/index.ts'

export const ANSWER_MS = 3_000
/** The first and the longest pause before a call is repeated. */
const PAUSE_MS = 100
const PAUSE_MS_MAX = 3_000

/** The codes of calls that were lost, or that came while no scheduler or master was ready. */
const UNANSWERED = new Set([
  'NO_RESPONDERS',
  'TIMEOUT',
  'SEND_FAILED',
  'CONNECTION_CLOSED',
  'NO_LEADER',
  'NOT_LEADING',
  'RATE_LIMITED',
  'STORAGE_FAILED',
])

/** Its message says what is missing, and what to do. */
export class Obstacle extends Error {
  /** It will not pass by itself. */
  readonly isLasting: boolean

  constructor(message: string, isLasting = false) {
    super(message)
    this.isLasting = isLasting
  }
}

export type Fields<M extends Message> = Omit<Payload<M>, 'type'>

export class Scheduler {
  readonly #cx: Context

  constructor(cx: Context) {
    this.#cx = cx
  }

  /**
   * Sends a call once.
   * @throws Obstacle, or CallError if the scheduler refuses the call
   */
  async once<M extends Message>(
    message: M,
    fields: Fields<M>,
    timeoutMs = ANSWER_MS,
  ): Promise<Reply<M>> {
    const cx = this.#cx
    const { MESETA_NATS_CREDENTIALS: credentials, MESETA_LOGIN: kinds } = cx.host.env()
    // The broker would refuse each call, and log that.
    if (credentials && kinds !== undefined && !kinds.split(',').includes('jobs'))
      throw new Obstacle(
        'its service may not submit jobs. Add login = "jobs" to the service, and apply it',
        true,
      )
    const answer = await request(cx, subjects(cx.cluster).workCall, message, fields, timeoutMs)
    if (answer.ok) return answer.value
    throw obstacleOf(answer.error, answer.isFromBroker) ?? errorOf(answer.error)
  }

  /** Waits for a random time that grows with the failures, so that nodes do not return together. */
  async pause(failures: number, signal: AbortSignal): Promise<void> {
    const { ports, random } = this.#cx
    const pauseMs = backoff(PAUSE_MS, PAUSE_MS_MAX, failures) * (1 - random.next() / 2)
    await sleepUnless(signal, ports.clock, Math.ceil(pauseMs))
  }

  /** Sends a call to an agent, once. @throws CallError */
  async askAgent<M extends Message>(id: string, message: M, fields: Fields<M>): Promise<Reply<M>> {
    const subject = subjects(this.#cx.cluster).agentCall(id)
    const answer = await request(this.#cx, subject, message, fields, ANSWER_MS)
    if (!answer.ok) throw errorOf(answer.error)
    return answer.value
  }
}

type Refusal = Pick<Failure, 'message' | 'details'> & { readonly code: string }
type Answer<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: Refusal; readonly isFromBroker: boolean }

function request<M extends Message>(
  cx: Context,
  subject: string,
  message: M,
  fields: Fields<M>,
  timeoutMs: number,
): Promise<Answer<Reply<M>>> {
  return new Promise((resolve) =>
    cx.request(subject, encode({ type: message.name, ...fields }), { timeoutMs }, (outcome) => {
      if (!outcome.ok)
        return resolve({ ok: false, error: outcome.error as Refusal, isFromBroker: true })
      // A copy, because bytes in the answer would be views into a buffer of the connection.
      const decoded = decode(new Uint8Array(outcome.value))
      const damaged = { error: { code: 'TIMEOUT', message: 'the answer was damaged' } }
      const value = (decoded.ok ? decoded.value.value : damaged) as { readonly error?: Refusal }
      if (value.error === undefined) resolve({ ok: true, value: value as Reply<M> })
      else resolve({ ok: false, error: value.error, isFromBroker: false })
    }),
  )
}

function obstacleOf(
  { code, message, details }: Refusal,
  isFromBroker: boolean,
): Obstacle | undefined {
  if (code === 'DENIED' && isFromBroker)
    return new Obstacle(
      'the login of its node may not reach the scheduler. Run the node as a service with login = "jobs"',
      true,
    )
  if (code === 'NO_RESPONDERS' || code === 'TIMEOUT')
    return new Obstacle(
      'no scheduler of jobs answers. Check "meseta status". A test needs the scheduler() of its world',
    )
  // COMPAT(0.9.0): its schedulers refuse the calls about keys as unknown.
  if (code === 'INVALID_MESSAGE' && details?.field === 'type')
    return new Obstacle(
      'the leading scheduler is too old for fromJob. Finish the upgrade of the servers',
      true,
    )
  return UNANSWERED.has(code) ? new Obstacle(`the scheduler is not ready: ${message}`) : undefined
}

function errorOf({ code, message, details }: Refusal): CallError {
  return new CallError(code, message, advice(code, details), details)
}
