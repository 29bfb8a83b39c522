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
import {
  answerOf,
  bodyOf,
  checked,
  empty,
  operatorAnswer,
  refusing,
  text,
  withBody,
} from '../http/responses.ts'
import { operatorStatus } from '../http/status-codes.ts'
import { metricsDocument } from '../metrics/handlers.ts'
import { type Document, mapField, operatorDocument } from './documents.ts'
import { withoutLegacyQuota } from './legacy-quota.ts'
import { leadingPid, loggingLevel } from './logging-level.ts'
import { subscribeOperator } from './operator-stream.ts'
import { answerWire, type RawCall, readCall } from './requests.ts'

/** Changes that agents carry out after the answer. */
const carriedOutLater: ReadonlySet<string> = new Set([
  'CREATE_VOLUMES',
  'DESTROY_VOLUMES',
  'GROW_VOLUME',
  'RESERVE_RESOURCES',
  'SHRINK_VOLUME',
  'UNRESERVE_RESOURCES',
])

/** Many of these at once would keep the master from its other work. */
const largeLists: ReadonlySet<string> = new Set([
  'GET_AGENTS',
  'GET_EXECUTORS',
  'GET_FRAMEWORKS',
  'GET_STATE',
  'GET_TASKS',
])

export function handleOperatorCall(request: Request, context: GatewayContext): Promise<Response> {
  return context.cluster.traffic.count('operator', answerCall(request, context))
}

async function answerCall(request: Request, context: GatewayContext): Promise<Response> {
  const document = await readCall(request, 'master.Call', context)
  if (document.type === 'SUBSCRIBE') return subscribeOperator(request.headers, context)
  return forwardCall(document, context, request.headers)
}

/** @param headers none for a call that was translated from another kind of request */
export function forwardCall(
  document: RawCall,
  context: GatewayContext,
  headers = new Headers(),
): Promise<Response> {
  const { type } = document
  const statusOf = (code: string) => operatorStatus(code, typeof type === 'string' ? type : '')
  return answer(document, headers, context).catch(refusing(statusOf))
}

async function answer(document: RawCall, headers: Headers, context: GatewayContext) {
  const own =
    (await fileCall(document, masterFiles(context))) ??
    (await loggingLevel(document, () => leadingPid(context), context))
  if (own !== undefined) {
    const wire = answerWire(headers)
    return own.type === undefined ? empty(200) : answerOf('master.Response', own, wire)
  }
  const current = await withoutLegacyQuota(withGraceSeconds(document), context.reads)
  const call = checked(validateMasterCall(current))
  const { type } = call
  if (type === 'WATCH_OFFERS') return text(501, 'WATCH_OFFERS is not served over HTTP.')
  const wire = answerWire(headers)
  if (largeLists.has(type)) {
    const body = await context.reads.current(`${wire} ${JSON.stringify(call)}`, async () => {
      const list = operatorDocument(await askMaster(call, context), context.address())
      return bodyOf('master.Response', list, wire)
    })
    return withBody(200, body, { 'content-type': wire })
  }
  const answer: Document =
    type === 'GET_METRICS' ? await metricsDocument(call, context) : await askMaster(call, context)
  if (answer.type === undefined) {
    invalidateReads(context)
    return empty(carriedOutLater.has(type) ? 202 : 200)
  }
  return operatorAnswer('master.Response', type, operatorDocument(answer, context.address()), wire)
}

/** Protobuf leaves out the 0 seconds of a duration, which the master requires. */
function withGraceSeconds(call: RawCall): RawCall {
  return mapField(call, 'drain_agent', (body) =>
    mapField(body, 'max_grace_period', (period) => ({ seconds: 0, ...period })),
  )
}

/** The log of the leading master is its only file. */
export function masterFiles(context: GatewayContext): Files {
  return logFiles(masterLog, () => leadingPid(context), context)
}

/** A client that has changed something sees the change in its next read. */
export function invalidateReads({ mirror, reads }: Pick<GatewayContext, 'mirror' | 'reads'>): void {
  mirror.outdated()
  reads.outdated()
}
