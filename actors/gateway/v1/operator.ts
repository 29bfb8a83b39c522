/**
 * `POST /api/v1`: the operator API of the leading master, in JSON or protobuf. Lists are returned
 * whole, however long.
 */
import { validateMasterCall } from '../../../protocol/operator/index.ts'
import { askMaster } from '../cluster/ask-master.ts'
import type { GatewayContext } from '../context.ts'
import { fileCall } from '../files/calls.ts'
import { type Files, masterLog } from '../files/handlers.ts'
import { logFiles } from '../files/logs.ts'
import { answerOf, CallRefused, empty, json, refusal, text } from '../http/responses.ts'
import { operatorStatus } from '../http/status-codes.ts'
import { metricsDocument } from '../metrics/handlers.ts'
import { type Document, operatorDocument } from './documents.ts'
import { withoutLegacyQuota } from './legacy-quota.ts'
import { leadingPid, loggingLevel } from './logging-level.ts'
import { subscribeOperator } from './operator-stream.ts'
import { messageTypes, type Wire } from './protobuf/index.ts'
import { answerWire, readCall } from './requests.ts'

/** Changes that agents carry out after the answer. */
const carriedOutLater: ReadonlySet<string> = new Set([
  'CREATE_VOLUMES',
  'DESTROY_VOLUMES',
  'GROW_VOLUME',
  'RESERVE_RESOURCES',
  'SHRINK_VOLUME',
  'UNRESERVE_RESOURCES',
])

export function handleOperatorCall(request: Request, context: GatewayContext): Promise<Response> {
  return context.cluster.traffic.count('operator', answerCall(request, context))
}

async function answerCall(request: Request, context: GatewayContext): Promise<Response> {
  const document = await readCall(request, 'master.Call', context.options.body_bytes_max)
  if (document instanceof Response) return document
  const isSubscription = (document as { type?: unknown }).type === 'SUBSCRIBE'
  if (isSubscription) return subscribeOperator(request.headers, context)
  return answer(document, context, () => answerWire(request.headers))
}

/** Answers a call that was translated from another kind of request. */
export function applyChange(document: object, context: GatewayContext): Promise<Response> {
  return answer(document, context, () => 'application/json')
}

async function answer(
  document: unknown,
  context: GatewayContext,
  answerWire: () => Wire | Response,
): Promise<Response> {
  const { type = '' } = (document ?? {}) as { readonly type?: string }
  try {
    const own =
      (await fileCall(document, masterFiles(context))) ??
      (await loggingLevel(document, () => leadingPid(context), context))
    if (own !== undefined) {
      const wire = answerWire()
      if (wire instanceof Response) return wire
      return own.type === undefined ? empty(200) : answerOf('master.Response', own, wire)
    }
    const call = validateMasterCall(await withoutLegacyQuota(document, context.reads))
    if (!call.ok) throw new CallRefused(call.error)
    if (type === 'WATCH_OFFERS') return text(501, 'WATCH_OFFERS is not served over HTTP.')
    const wire = answerWire()
    if (wire instanceof Response) return wire
    const answer: Document =
      call.value.type === 'GET_METRICS'
        ? await metricsDocument(call.value, context)
        : await askMaster(call.value, context)
    if (answer.type === undefined) {
      invalidateReads(context)
      return empty(carriedOutLater.has(type) ? 202 : 200)
    }
    const shown = operatorDocument(answer, context.address())
    if (isOfMesos(type)) return answerOf('master.Response', shown, wire)
    if (wire === 'application/json') return json(shown)
    return text(501, `${type} is Meseta's own: accept application/json.`)
  } catch (error) {
    if (!(error instanceof CallRefused)) throw error
    return refusal(error, operatorStatus(error.code, type))
  }
}

/** The log of the leading master is its only file. */
export function masterFiles(context: GatewayContext): Files {
  return logFiles(masterLog, () => leadingPid(context), context)
}

/** Whether the answer to a call is one of Mesos'. */
function isOfMesos(call: string): boolean {
  return messageTypes().get('master.Response')?.byName.has(call.toLowerCase()) ?? false
}

/** A client that has changed something sees the change in its next read. */
export function invalidateReads({ mirror, reads }: Pick<GatewayContext, 'mirror' | 'reads'>): void {
  mirror.outdated()
  reads.outdated()
}
