/**
 * Calls that only the pages use, in JSON: about services and jobs, and about shells in the
 * containers of tasks.
 */
import { callLimits, decode } from '../../../protocol/codec.ts'
import type { Failure } from '../../../protocol/errors.ts'
import { validator } from '../../../protocol/family.ts'
import type { Result } from '../../../protocol/result.ts'
import { sessionCalls } from '../../../protocol/sessions.ts'
import { validateWorkCall } from '../../../protocol/work.ts'
import { askAgent } from '../agent/calls.ts'
import type { Services } from '../context.ts'
import { CallRefused, empty, json, refusal, text } from '../http/responses.ts'
import { operatorStatus } from '../http/status-codes.ts'
import { readBody } from '../v1/requests.ts'
import { sendToScheduler } from './work-calls.ts'

type PageCall = (request: Request, services: Services) => Promise<Response>

/** Passes a call on if it is valid. */
function pageCall<Call>(
  validate: (value: unknown) => Result<Call, Failure>,
  pass: (call: Call, query: URLSearchParams, services: Services) => Promise<Response>,
): PageCall {
  return async (request, services) => {
    const bytesMax = services.options.body_bytes_max
    const body = await readBody(request, bytesMax)
    if (body === undefined) return text(413, `The limit is ${bytesMax} bytes.`)
    const decoded = decode(body, { ...callLimits, bytesMax })
    if (!decoded.ok) return text(400, `The body could not be read: ${decoded.error}.`)
    try {
      const call = validate(decoded.value.value)
      if (!call.ok) throw new CallRefused(call.error)
      return await pass(call.value, new URL(request.url).searchParams, services)
    } catch (error) {
      if (!(error instanceof CallRefused)) throw error
      return refusal(error, operatorStatus(error.code, ''))
    }
  }
}

/** By their names below `/ui/`. All of them are changes, so a read-only login cannot send them. */
export const pageCalls: Readonly<Record<string, PageCall>> = {
  work: pageCall(validateWorkCall, async (call, _, services) => {
    await sendToScheduler(call, services)
    return empty(200)
  }),
  /** `?agent=ID` */
  shell: pageCall(validator(sessionCalls, { noun: 'call' }), async (call, query, services) =>
    json(await askAgent(query.get('agent') ?? '', call, services)),
  ),
}
