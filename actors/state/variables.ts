/**
 * State: named variables in a replicated log, for any actor (protocol/state.ts). Each node of the log has one.
 * The one that receives a request is elected as the writer of the log, so clients are served fastest if they
 * stay with one node, and may switch to another at any time.
 *
 * Supervised beside its log. All its data is in the log. If a write fails for any reason, it forgets
 * everything, refuses the waiting requests, and starts afresh with the next one.
 */
import { failure } from '../../protocol/errors.ts'
import { Demoted } from '../../protocol/log.ts'
import { LocateState, stateMessages, VALUE_BYTES_MAX } from '../../protocol/state.ts'
import {
  type ChildSpec,
  type Context,
  child,
  parsePid,
  pid,
  type ReplyTo,
  table,
} from '../../src/runtime/index.ts'
import { expunge, store } from './changing.ts'
import { compactIfNeeded } from './compaction.ts'
import { whenConfirmed } from './confirming.ts'
import { whenOpen } from './opening.ts'
import { readValue } from './reading.ts'
import {
  close,
  newState,
  type Operation,
  type StateActor,
  type StateArgs,
  type Variable,
} from './state.ts'

export interface StateOptions {
  readonly node: string
  /** Id of a log that only this state writes to, with a replica on the same node. Default `log`. */
  readonly log?: string
  /** Default `state`. */
  readonly id?: string
}

/** The child spec of a state. */
export function state({ node, log = 'log', id = 'state' }: StateOptions): ChildSpec {
  const args: StateArgs = { replica: pid(log, node), writer: pid(`${log}-writer`, node) }
  return child({ id, behaviour, args, restart: 'permanent' })
}

const messages = [...stateMessages, LocateState, Demoted] as const

const behaviour = table<StateActor, typeof messages, StateArgs>({
  label: 'state',
  messages,
  init: newState,
  handlers: {
    FETCH_VARIABLE(state, { name }, cx) {
      const held = cx.hold()
      look(state, name, held, cx, (variable) => {
        if (variable === undefined) {
          whenConfirmed(
            state,
            operation(held, cx, () => cx.answer(held, { version: '' })),
            cx,
          )
          return
        }
        const { version, positions } = variable
        readValue(state, name, [...positions], cx, {
          done: (value) =>
            whenConfirmed(
              state,
              operation(held, cx, () => cx.answer(held, { version, value })),
              cx,
            ),
          fail: (error) => cx.deny(held, error),
        })
      })
    },

    STORE_VARIABLE(state, { name, value, version }, cx) {
      const held = cx.hold()
      const problem = storeProblem(name, value)
      if (problem !== undefined) {
        cx.refuse(failure('INVALID_MESSAGE', { problem: `STORE_VARIABLE.${problem}` }))
        return
      }
      if (value.length > VALUE_BYTES_MAX) {
        cx.refuse(failure('TOO_LARGE', { size: value.length, limit: VALUE_BYTES_MAX }))
        return
      }
      look(state, name, held, cx, (variable) => {
        if (isOther(state, variable, version, held, cx)) return
        store(state, name, value, cx, {
          done(version) {
            cx.answer(held, { changed: true, version })
            compactIfNeeded(state, cx)
          },
          fail: (error) => cx.deny(held, error),
        })
      })
    },

    EXPUNGE_VARIABLE(state, { name, version }, cx) {
      const held = cx.hold()
      look(state, name, held, cx, (variable) => {
        if (isOther(state, variable, version, held, cx)) return
        if (variable === undefined) {
          const answer = () => cx.answer(held, { changed: false, version: '' })
          whenConfirmed(state, operation(held, cx, answer), cx)
        } else {
          expunge(state, name, variable, cx, {
            done() {
              cx.answer(held, { changed: true, version: '' })
              compactIfNeeded(state, cx)
            },
            fail: (error) => cx.deny(held, error),
          })
        }
      })
    },

    LIST_VARIABLES(state, { prefix = '' }, cx) {
      const held = cx.hold()
      const list = () => {
        // A variable that is being created or removed counts as before the change.
        const names = [...state.variables]
          .filter(([name, { positions }]) => positions.length > 0 && name.startsWith(prefix))
          .map(([name]) => name)
          .sort()
        whenConfirmed(
          state,
          operation(held, cx, () => cx.answer(held, { names })),
          cx,
        )
      }
      whenOpen(state, operation(held, cx, list), cx)
    },

    LOCATE_STATE(state, _body, cx) {
      cx.reply({ log: parsePid(state.replica).id })
    },

    DEMOTED(state, { epoch, reason }, cx) {
      if (state.phase !== 'open' || epoch !== state.epoch) return
      close(state, failure('LOG_NOT_WRITER', { log: state.writer, epoch, reason }), cx)
    },
  },
})

/** What the log would not return as it was given. The runtime does not check bodies from this node. */
function storeProblem(name: unknown, value: unknown): string | undefined {
  if (typeof name !== 'string') return 'name: must be string'
  if (/\p{Surrogate}/u.test(name)) return 'name: must be valid Unicode'
  return value instanceof Uint8Array ? undefined : 'value: must be bytes (a Uint8Array)'
}

function operation(held: ReplyTo | undefined, cx: Context, run: () => void): Operation {
  return { run, fail: (error) => cx.deny(held, error) }
}

/** Before a write, reports from replicas are requested again if they are older than this. */
const FRESH_MS = 1_000

/**
 * Calls `then` when the state is open and the variable has no pending change. After a quiet time, another node
 * may be the writer. Checking that before the change avoids an uncertain answer, and the request can start
 * afresh.
 */
function look(
  state: StateActor,
  name: string,
  held: ReplyTo | undefined,
  cx: Context,
  then: (variable: Variable | undefined) => void,
  again = true,
): void {
  const settled = operation(held, cx, () => {
    const variable = state.variables.get(name)
    if (variable?.inFlight) variable.waiting.push(settled)
    else if (cx.monotonic() - state.heardMs <= FRESH_MS) then(variable)
    else {
      const retry: Operation['fail'] = (error) =>
        again ? look(state, name, held, cx, then, false) : cx.deny(held, error)
      whenConfirmed(state, { run: settled.run, fail: retry }, cx)
    }
  })
  whenOpen(state, settled, cx)
}

/** Refuses a change based on an outdated version. */
function isOther(
  state: StateActor,
  variable: Variable | undefined,
  expected: string,
  held: ReplyTo | undefined,
  cx: Context,
): boolean {
  const version = variable?.version ?? ''
  if (version === expected) return false
  const answer = () => cx.answer(held, { changed: false, version })
  whenConfirmed(state, operation(held, cx, answer), cx)
  return true
}
