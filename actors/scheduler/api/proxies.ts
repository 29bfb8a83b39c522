/**
 * Answers proxies. They have a subject of their own, so the broker keeps a login of the role `proxy`
 * away from all other calls, even while an older scheduler leads.
 */
import { decode, type Format, formatOf } from '../../../protocol/codec.ts'
import { errorReply, type Failure, fail } from '../../../protocol/errors.ts'
import type { Result } from '../../../protocol/result.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { validateWorkCall, type WorkCall } from '../../../protocol/work/index.ts'
import { continueList, encodeAnswer } from '../../../src/paging/index.ts'
import { answerCertificateCall } from '../services/traffic/certificates.ts'
import type { SchedulerState } from '../state.ts'

type Respond = (outcome: Result<object, Failure>) => void

/** @param dispatch carries out a call without applying any rules */
export function serveProxies(
  state: SchedulerState,
  dispatch: (call: WorkCall, format: Format, respond: Respond) => void,
): void {
  const { cx, lists } = state
  cx.subscribe(subjects(cx.cluster).workRoutes, ({ data, reply, caller = 'a proxy' }) => {
    if (reply === undefined) return
    const format = formatOf(data)
    const respond: Respond = (outcome) => {
      const body = outcome.ok ? outcome.value : errorReply(outcome.error)
      cx.publish(reply, encodeAnswer(body, format, cx))
    }
    const decoded = decode(data)
    if (!decoded.ok) return respond(fail('INVALID_MESSAGE', { problem: decoded.error }))
    const certificate = answerCertificateCall(state, decoded.value.value, undefined)
    if (certificate !== undefined) return respond(certificate)
    const checked = validateWorkCall(decoded.value.value)
    if (!checked.ok) return respond(checked)
    const call = checked.value
    if (call.type !== 'GET_ROUTES')
      return respond(fail('DENIED', { principal: caller, action: `send ${call.type}` }))
    if ('page_token' in call) respond(continueList(lists, call, format, cx))
    else dispatch(call, format, respond)
  })
}
