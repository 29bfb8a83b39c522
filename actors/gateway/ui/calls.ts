/**
 * Calls that only the pages use, in JSON: about services and jobs, and about shells in the
 * containers of tasks.
 */

import { sessionCalls } from '../../../protocol/agent/sessions.ts'
import { callLimits, decode } from '../../../protocol/encoding/codec.ts'
import type { Failure } from '../../../protocol/errors.ts'
import type { Result } from '../../../protocol/result.ts'
import { validator } from '../../../protocol/schemas/family.ts'
import { validateWorkCall } from '../../../protocol/work/index.ts'
import { askAgent } from '../cluster/ask-agent.ts'
import { sendToScheduler } from '../cluster/ask-scheduler.ts'
import type { GatewayContext } from '../context.ts'
import { checked, empty, json } from '../http/responses.ts'
import { readable, requireBody } from '../v1/requests.ts'

type UiCall = (request: Request, context: GatewayContext) => Promise<Response>

/** Passes a call on if it is valid. */
function uiCall<Call>(
  validate: (value: unknown) => Result<Call, Failure>,
  pass: (call: Call, query: URLSearchParams, context: GatewayContext) => Promise<Response>,
): UiCall {
  return async (request, context) => {
    const bytesMax = context.options.body_bytes_max
    const body = await requireBody(request, bytesMax)
    const { value } = readable(decode(body, { ...callLimits, bytesMax }))
    return pass(checked(validate(value)), new URL(request.url).searchParams, context)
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
