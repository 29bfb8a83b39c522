/**
 * Calls that only the pages use, in JSON: about services and jobs, and about shells in the
 * containers of tasks.
 */
import { callLimits, decode } from '../../../protocol/codec.ts'
import type { Failure } from '../../../protocol/errors.ts'
import { validator } from '../../../protocol/family.ts'
import type { Result } from '../../../protocol/result.ts'
import { sessionCalls } from '../../../protocol/sessions.ts'
import { validateWorkCall } from '../../../protocol/work/index.ts'
import { askAgent } from '../agent/calls.ts'
import { sendToScheduler } from '../cluster/ask-scheduler.ts'
import type { GatewayContext } from '../context.ts'
import { CallRefused, empty, json, refusal, text } from '../http/responses.ts'
import { operatorStatus } from '../http/status-codes.ts'
import { readBody } from '../v1/requests.ts'

type UiCall = (request: Request, context: GatewayContext) => Promise<Response>

/** Passes a call on if it is valid. */
function uiCall<Call>(
  validate: (value: unknown) => Result<Call, Failure>,
  pass: (call: Call, query: URLSearchParams, context: GatewayContext) => Promise<Response>,
): UiCall {
  return async (request, context) => {
    const bytesMax = context.options.body_bytes_max
    const body = await readBody(request, bytesMax)
    if (body === undefined) return text(413, `The limit is ${bytesMax} bytes.`)
    const decoded = decode(body, { ...callLimits, bytesMax })
    if (!decoded.ok) return text(400, `The body could not be read: ${decoded.error}.`)
    try {
      const call = validate(decoded.value.value)
      if (!call.ok) throw new CallRefused(call.error)
      return await pass(call.value, new URL(request.url).searchParams, context)
    } catch (error) {
      if (!(error instanceof CallRefused)) throw error
      return refusal(error, operatorStatus(error.code, ''))
    }
  }
}

/** By their names below `/ui/`. All of them are changes, so a read-only login cannot send them. */
export const uiCalls: Readonly<Record<string, UiCall>> = {
  work: uiCall(validateWorkCall, async (call, _, context) => {
    await sendToScheduler(call, context)
    return empty(200)
  }),
  /** `?agent=ID` */
  shell: uiCall(validator(sessionCalls, { noun: 'call' }), async (call, query, context) =>
    json(await askAgent(query.get('agent') ?? '', call, context)),
  ),
}
