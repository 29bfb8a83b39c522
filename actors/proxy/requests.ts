/**
 * Calls the scheduler. A login of the role `proxy` reaches it only on `workRoutes`. Logins of the
 * role `node` have only `workCall`.
 */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { Context } from '../../src/runtime/index.ts'

const TIMEOUT_MS = 5000

/** `then` gets the answer; undefined if there is none, or it is damaged. */
export type AskScheduler = (call: object, then: (answer: unknown) => void) => void

export function schedulerAsker(cx: Context): AskScheduler {
  const { workRoutes, workCall } = subjects(cx.cluster)
  const all = [workRoutes, workCall]
  /** The broker logs each refusal, so the proxy does not try that subject again. */
  let refused: string | undefined
  const ask = (
    [subject, ...others]: string[],
    data: Uint8Array,
    then: (answer: unknown) => void,
  ) => {
    if (subject === undefined) return then(undefined)
    cx.request(subject, data, { timeoutMs: TIMEOUT_MS }, (outcome) => {
      if (outcome.ok) {
        const decoded = decode(outcome.value)
        return then(decoded.ok ? decoded.value.value : undefined)
      }
      if (outcome.error.code !== 'DENIED') return then(undefined)
      if (refused === undefined && subject === workRoutes)
        cx.log('warn', 'this login can do more than a proxy needs: issue one of the role proxy')
      refused = subject
      ask(others, data, then)
    })
  }
  return (call, then) =>
    ask(
      all.filter((each) => each !== refused),
      encode(call),
      then,
    )
}
