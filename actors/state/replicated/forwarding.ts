/** Passes a request on to the replica that serves all nodes, and tries again while that changes. */
import { failure } from '../../../protocol/errors.ts'
import type { stateMessages } from '../../../protocol/state/index.ts'
import {
  type AskError,
  type Context,
  type Outcome,
  type Pid,
  pid,
} from '../../../src/runtime/index.ts'

/** The actor that serves requests from the replica on its node. */
export const SERVER_ID = 'state-server'

const ATTEMPT_MS = 10_000
/** No question to a server waits for less, so the last answer of a dead one does not count. */
const SERVING_MS = 750
const PAUSE_MS = 200
const GIVE_UP_MS = 30_000

/** After these, a change was certainly not made. */
const notServed = new Set([
  'NO_ACTOR',
  'LOG_NOT_ELECTED',
  'LOG_LEASED',
  'LOG_BUSY',
  'MAILBOX_FULL',
  'NOT_UNDERSTOOD',
])
/** Another attempt would end in the same way. */
const lasting = new Set([
  'TOO_LARGE',
  'INVALID_MESSAGE',
  'LOG_POSITION',
  'DENIED',
  'STATE_FULL',
  'CONFLICT',
  'PAGE_EXPIRED',
])

/** What only the requests have that change variables. */
interface Change {
  readonly version?: string
  readonly store?: readonly unknown[]
  readonly expunge?: readonly unknown[]
}

export interface Route {
  /** The same for all nodes, because replicas that both get requests depose each other as the writer. Or a relay to it. */
  server: Pid | undefined
  /** For each attempt that waits for a server, a function that ends it unless that is this server. */
  readonly attempts: Set<(server: Pid) => void>
  /** The server that has last answered a request, and the monotonic time of that. */
  answered: { readonly server: Pid; readonly atMs: number } | undefined
  /** Why there is none. */
  readonly why: string
}

/** Whether the server on a node is answering requests. It is then only busy if it misses a question, and keeps its role. */
export function isServing({ answered }: Route, node: string, cx: Context): boolean {
  return answered?.server === pid(SERVER_ID, node) && cx.monotonic() - answered.atMs < SERVING_MS
}

/** Requests do not wait for a former server, which may never answer. */
export function switchTo(route: Route, server: Pid | undefined): void {
  const isOther = server !== undefined && server !== route.server
  route.server = server
  if (isOther) for (const abandon of [...route.attempts]) abandon(server)
}

/** Answers the current request. */
export function forward(
  route: Route,
  message: (typeof stateMessages)[number],
  body: object,
  cx: Context,
): void {
  const held = cx.hold()
  const untilMs = cx.monotonic() + GIVE_UP_MS
  const { version, store, expunge } = body as Change
  const isCommit = Boolean(store?.length || expunge?.length)
  /** Set once an attempt may have made the change. */
  let doubt: AskError | undefined
  const again = (reason: string) => {
    if (cx.monotonic() < untilMs) cx.after(`forward ${cx.newId()}`, PAUSE_MS, attempt)
    else cx.deny(held, doubt ?? failure('LOG_NOT_ELECTED', { log: cx.id, reason }))
  }
  const conclude = (outcome: Outcome<object>) => {
    if (outcome.ok) {
      // The other version may come from the earlier attempt.
      const isOther = 'changed' in outcome.value && !outcome.value.changed
      return doubt !== undefined && isOther ? cx.deny(held, doubt) : cx.answer(held, outcome.value)
    }
    const { code, message: reason } = outcome.error
    if ((version !== undefined || isCommit) && !notServed.has(code) && !lasting.has(code))
      doubt = uncertain(outcome.error, cx)
    // A version is replaced only once, so a second attempt is harmless. But a variable can be absent twice,
    // and a commit need not expect any version.
    if (lasting.has(code) || (doubt !== undefined && !version))
      cx.deny(held, doubt ?? outcome.error)
    else again(reason)
  }
  function attempt(): void {
    const { server, attempts } = route
    if (server === undefined) {
      again(route.why)
      return
    }
    const end = (outcome: Outcome<object>) => attempts.delete(abandon) && conclude(outcome)
    const abandon = (next: Pid) =>
      next === server ||
      end({
        ok: false,
        error: { code: 'TIMEOUT', message: `${next} serves in place of ${server}` },
      })
    attempts.add(abandon)
    cx.ask(server, message, body as never, { timeoutMs: ATTEMPT_MS }, (outcome) => {
      if (outcome.ok) route.answered = { server, atMs: cx.monotonic() }
      end(outcome)
    })
  }
  attempt()
}

/** Callers know two codes for a change whose result is unknown. */
function uncertain(error: AskError, cx: Context): AskError {
  if (error.code === 'LOG_NOT_WRITER') return error
  return { code: 'TIMEOUT', message: `${cx.id} lost contact with its replica: ${error.message}` }
}
