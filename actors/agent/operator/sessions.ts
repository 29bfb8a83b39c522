/**
 * Calls about sessions: commands that users run in containers, and their input (see
 * actors/containers/exec).
 */

import { containerPath } from '../../../protocol/agent/container-names.ts'
import type {
  OpenSession,
  ReadSession,
  sessionCalls,
  WriteSession,
} from '../../../protocol/agent/sessions.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { AnyOf } from '../../../protocol/schemas/family.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import { type ContainerId, idProblem } from '../../../protocol/v1/ids.ts'
import { Slots } from '../../../src/base/fair.ts'
import { backoff } from '../../../src/base/time.ts'
import { windowOf } from '../../../src/containers/exec/input.ts'
import { type Context, DiskError, type ProcessSignal } from '../../../src/runtime/index.ts'
import { noRoom, shareOfLogin } from '../../../src/security/acl/owners.ts'
import {
  exitCodeOf,
  findInput,
  findSession,
  forgetSession,
  type InputChunk,
  openSession,
  readSession,
  type Session,
  type StdinPipe,
  wakeReader,
  writeSession,
} from '../../containers/index.ts'
import type { AgentState, Executor } from '../state.ts'
import { containerOf, parentOf, programIn } from './find-container.ts'

/** Maximum number of sessions; further ones are refused. */
const openMax = 200
/** Pause before unchanged outputs are checked again, ms; doubles up to the second number. */
const pauseMsMin = 10
const pauseMsMax = 100
/** How long an ended session can still be read. */
const keptMs = 60_000
/** How long the command of a login that has lost its access may take to end. */
const hangUpMs = 2000
/**
 * The size of an answer without its outputs, and the maximum for each output, which is a third
 * longer in JSON.
 */
const frameBytes = 1024
const share = 0.37

export interface TrackedSession {
  readonly session: Session
  exitCode: number | undefined
  /** Checks the outputs at once if a reader is waiting, because the user has typed something. */
  wake: () => void
  readonly forget: () => void
  /** The logins that have used it since the agent started, and how they have named it. */
  readonly users: Map<string, ContainerId>
}

export interface Sessions {
  /** The sessions known since the agent started, by id. */
  readonly open: Map<string, TrackedSession>
  /** Those being opened, with the callers that wait for it. */
  readonly opening: Map<string, Respond[]>
  /** One for each session that was opened since the agent started, and is still known. */
  readonly slots: Slots
  /** Number of the last piece of input. */
  written: number
  /** Input for the command of a task. */
  readonly typed: (executor: Executor) => void
}

export function noSessions(typed: Sessions['typed']): Sessions {
  return { open: new Map(), opening: new Map(), slots: new Slots(openMax), written: 0, typed }
}

export type Respond = (outcome: Result<object, Failure>) => void

type Id = { readonly container_id: ContainerId }

export function callSession(
  state: AgentState,
  sessions: Sessions,
  call: AnyOf<typeof sessionCalls>,
  caller: string | undefined,
  cx: Context,
  respond: Respond,
) {
  const noteUser = (id: Id) => {
    if (caller !== undefined) sessions.open.get(keyOf(id))?.users.set(caller, id.container_id)
  }
  if (call.type === 'OPEN_SESSION')
    return open(state, sessions, call.open_session, caller, cx, (outcome) => {
      noteUser(call.open_session)
      respond(outcome)
    })
  const id = call.type === 'READ_SESSION' ? call.read_session : call.write_session
  const use = (found: TrackedSession) => {
    noteUser(id)
    if (call.type === 'READ_SESSION') read(found, call.read_session, cx, respond)
    // It has lost its reader.
    else if (found.exitCode !== undefined) respond(writeResponse(true))
    else write(sessions, found.session, call.write_session, cx, respond, () => found.wake())
  }
  const own = call.type === 'WRITE_SESSION' ? containerOf(state, id.container_id) : undefined
  if (own !== undefined && call.type === 'WRITE_SESSION')
    return cx.job(
      () => findInput(own.run, cx.ports),
      (outcome) => {
        if (!outcome.ok) respond(fail('INTERNAL', { reason: outcome.error.message }))
        else if (outcome.value === undefined) respond(fail('INPUT_CLOSED', {}))
        else
          write(sessions, outcome.value, call.write_session, cx, respond, () => {
            if (own.executor !== undefined) sessions.typed(own.executor)
          })
      },
    )
  findOpen(state, sessions, id, cx, (found) => {
    if (found.ok) use(found.value)
    else respond(found)
  })
}

/** Ends the sessions of some logins, as a terminal does that hangs up. */
export function endSessions(
  sessions: Sessions,
  cx: Context,
  isEnded: (login: string, id: ContainerId) => boolean,
): void {
  for (const [key, found] of sessions.open) {
    const [login, container_id] = [...found.users].find((user) => isEnded(...user)) ?? []
    if (container_id === undefined || found.exitCode !== undefined) continue
    cx.log('info', 'ended the session of a login that has lost its access', { login, session: key })
    write(sessions, found.session, { container_id, end: true }, cx, () => undefined, found.wake)
    // The command may ignore the signals, or leave processes behind.
    cx.after(`hang up ${key}`, hangUpMs, found.forget)
  }
}

/** A running session, or one that ended recently, also from before the agent restarted. */
export function findOpen(
  state: AgentState,
  sessions: Sessions,
  id: Id,
  cx: Context,
  then: (found: Result<TrackedSession, Failure>) => void,
) {
  const known = sessions.open.get(keyOf(id))
  if (known !== undefined) return then(ok(known))
  const { value } = id.container_id
  const parent = parentOf(state, id.container_id)
  if (!parent.ok) return then(parent)
  cx.job(
    () => findSession(parent.value.run, value, cx.ports),
    (outcome) => {
      if (!outcome.ok) then(fail('INTERNAL', { reason: outcome.error.message }))
      else if (outcome.value !== undefined)
        then(ok(trackSession(sessions, keyOf(id), outcome.value, cx)))
      else then(fail('NOT_FOUND', { kind: 'session', id: value }))
    },
  )
}

function keyOf({ container_id }: Id): string {
  return containerPath(container_id).join('/')
}

function open(
  state: AgentState,
  sessions: Sessions,
  request: Payload<typeof OpenSession>['open_session'],
  caller: string | undefined,
  cx: Context,
  respond: Respond,
) {
  const { container_id, command, tty_info } = request
  const key = keyOf(request)
  const problem = idProblem(container_id.value)
  if (problem !== undefined)
    return respond(fail('INVALID_MESSAGE', { problem: `container_id.value: ${problem}` }))
  // Repeated because the answer was lost.
  if (sessions.open.has(key)) return respond(ok({}))
  const callers = sessions.opening.get(key)
  if (callers !== undefined) {
    callers.push(respond)
    return
  }
  const parent = parentOf(state, container_id)
  if (!parent.ok) return respond(parent)
  const { run } = parent.value
  const program = programIn(parent.value, command)
  if (!program.ok) return respond(fail('INVALID_MESSAGE', { problem: program.error }))
  const share = shareOfLogin(state.access.acls, caller)
  const free = sessions.slots.take(share)
  if (free === undefined) return respond(err(noRoom(openMax, share)))
  const window = tty_info && windowOf(tty_info)
  const waiting = [respond]
  sessions.opening.set(key, waiting)
  cx.job(
    () => openSession(run, container_id.value, program.value, window, cx.ports),
    (outcome) => {
      sessions.opening.delete(key)
      if (outcome.ok) trackSession(sessions, key, outcome.value, cx, free)
      else free()
      const answer = outcome.ok ? ok({}) : fail('SESSION_FAILED', { reason: outcome.error.message })
      for (const each of waiting) each(answer)
    },
  )
}

function trackSession(
  sessions: Sessions,
  key: string,
  session: Session,
  cx: Context,
  free?: () => void,
): TrackedSession {
  const forget = () => {
    free?.()
    cx.cancel(`session ${key}`)
    if (sessions.open.delete(key)) cx.job(() => forgetSession(session, cx.ports))
  }
  const entered: TrackedSession = {
    session,
    exitCode: undefined,
    wake: () => undefined,
    forget,
    users: new Map(),
  }
  sessions.open.set(key, entered)
  cx.job(
    () => exitCodeOf(session, cx.ports),
    (outcome) => {
      entered.exitCode = outcome.ok ? outcome.value : -1
      entered.wake()
      cx.after(`session ${key}`, keptMs, forget)
    },
  )
  return entered
}

function read(
  found: TrackedSession,
  request: Payload<typeof ReadSession>['read_session'],
  cx: Context,
  respond: Respond,
) {
  const { session } = found
  const deadlineMs = cx.monotonic() + (request.wait_ms ?? 0)
  const timer = `session ${cx.newId()}`
  const bytesMax = Math.floor((cx.maxPayload - frameBytes) * share)
  if (found.exitCode === undefined) wakeReader(session, cx.ports)
  const poll = (pauseMs: number) => {
    // Checked before the outputs are read, so that the last output is included.
    const exit_code = found.exitCode
    found.wake = () => undefined
    cx.job(
      () => readSession(session, request, bytesMax, cx.ports),
      (outcome) => {
        if (!outcome.ok) return respond(fail('INTERNAL', { reason: outcome.error.message }))
        const { stdout, stderr } = outcome.value
        const isEmpty = stdout.length + stderr.length === 0
        if (isEmpty && exit_code === undefined && cx.monotonic() < deadlineMs) {
          const again = (nextMs: number) => () => poll(nextMs)
          cx.after(timer, pauseMs, again(backoff(pauseMs, pauseMsMax)))
          found.wake = () => cx.after(timer, 0, again(pauseMsMin))
          return
        }
        const end = isEmpty && exit_code !== undefined && { exit_code }
        const read_session = { stdout, stderr, ...end }
        respond(ok({ type: 'READ_SESSION', read_session }))
        if (end && request.forget) found.forget()
      },
    )
  }
  poll(pauseMsMin)
}

function write(
  sessions: Sessions,
  stdin: StdinPipe,
  request: Payload<typeof WriteSession>['write_session'],
  cx: Context,
  respond: Respond,
  wake: () => void,
) {
  const chunk = chunkOf(request)
  if (chunk === undefined)
    return respond(fail('INVALID_MESSAGE', { problem: 'write_session: needs one kind of input' }))
  // Larger than all numbers from before the restart.
  sessions.written = Math.max(sessions.written + 1, Math.round(cx.now() * 1000))
  const number = sessions.written
  cx.job(
    () => writeSession(stdin, chunk, number, cx.ports, request.piece),
    (outcome) => {
      if (!outcome.ok) {
        const { error } = outcome
        const isFull = error instanceof DiskError && error.code === 'NO_SPACE'
        if (isFull)
          return respond(fail('SESSION_FAILED', { reason: 'the disk of its host is full' }))
        return respond(fail('INTERNAL', { reason: error.message }))
      }
      respond(writeResponse(outcome.value))
      wake()
    },
  )
}

/** Repeats the input, like a client, until the command has accepted it. */
export function signalSession(
  sessions: Sessions,
  found: TrackedSession,
  signal: ProcessSignal,
  cx: Context,
  respond: Respond,
) {
  const name = sessionSignals.find((each) => `SIG${each}` === signal)
  if (name === undefined) {
    const problem = `signal: commands beside tasks take ${sessionSignals.join(', ')}, not ${signal}`
    return respond(fail('INVALID_MESSAGE', { problem }))
  }
  if (found.exitCode !== undefined) return respond(ok({}))
  const again = (outcome: Result<object, Failure>) => {
    if (!outcome.ok) return respond(outcome)
    const { write_session } = outcome.value as Reply<typeof WriteSession>
    if (write_session.taken) respond(ok({}))
    else
      cx.after(`signal ${cx.newId()}`, pauseMsMin, () =>
        signalSession(sessions, found, signal, cx, respond),
      )
  }
  const request = { container_id: { value: found.session.name }, signal: name }
  write(sessions, found.session, request, cx, again, () => found.wake())
}

const sessionSignals = ['HUP', 'INT', 'QUIT', 'KILL', 'TERM'] as const

function writeResponse(is: boolean) {
  return ok({ type: 'WRITE_SESSION', write_session: { taken: is, repeatable: true } })
}

/** The value of the only field that is set. */
function chunkOf(request: Payload<typeof WriteSession>['write_session']): InputChunk | undefined {
  const { data, close, tty_info, signal, end } = request
  const chunks: InputChunk[] = []
  if (data !== undefined) chunks.push({ type: 'data', data })
  if (close) chunks.push({ type: 'close' })
  if (tty_info?.window_size) chunks.push({ type: 'window', ...tty_info.window_size })
  if (signal !== undefined) chunks.push({ type: 'signal', name: signal })
  if (end) chunks.push({ type: 'end' })
  return chunks.length === 1 ? chunks[0] : undefined
}
