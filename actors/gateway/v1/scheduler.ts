/** `POST /api/v1/scheduler`: SUBSCRIBE opens a stream of events, all other calls are answered at once. */

import { onBehalfOf } from '../../../protocol/access/speaker.ts'
import { shortenIds } from '../../../protocol/scheduler/compact-offers.ts'
import { type Call, type CallOf, validateCall } from '../../../protocol/scheduler/index.ts'
import { isTaskFileCall } from '../../../protocol/scheduler/task-files.ts'
import { frameworkIdProblem } from '../../../protocol/v1/ids.ts'
import type { GatewayContext } from '../context.ts'
import { encodeRecord } from '../http/recordio.ts'
import { ResponseStream } from '../http/response-stream.ts'
import {
  CallRefused,
  checked,
  empty,
  json,
  refusal,
  streamResponse,
  text,
} from '../http/responses.ts'
import { schedulerStatus } from '../http/status-codes.ts'
import type { Wire } from './protobuf/index.ts'
import { answerWire, readCall } from './requests.ts'
import { schedulerStream } from './scheduler-stream.ts'
import { fromUuid, toUuid } from './stream-id.ts'

const streamHeader = 'mesos-stream-id'
/** The master never gives this id to a stream. */
const noStream = '0-0'

export function handleSchedulerCall(request: Request, context: GatewayContext): Promise<Response> {
  return context.cluster.traffic.count('scheduler', answerCall(request, context))
}

async function answerCall(request: Request, context: GatewayContext): Promise<Response> {
  const document = await readCall(request, 'scheduler.Call', context)
  const idProblem = subscriberIdProblem(document)
  const withValidId = idProblem === undefined ? withoutEmptyId(document) : withId(document, 'x')
  const call = onBehalfOf(checked(validateCall(withValidId)), context.principal)
  const uuid = request.headers.get(streamHeader)
  if (call.type === 'SUBSCRIBE') {
    const wire = answerWire(request.headers)
    if (uuid !== null) return text(400, 'SUBSCRIBE starts a new stream: omit Mesos-Stream-Id.')
    return idProblem === undefined ? subscribe(call, wire, context) : errorStream(idProblem, wire)
  }
  // Mesos checks the header, although its answer has no body.
  if (call.type === 'RECONCILE_OPERATIONS') answerWire(request.headers)
  // Also without a valid header, because the master first checks whether the framework is subscribed.
  const stream_id = fromUuid(uuid ?? '') ?? noStream
  try {
    const subject = context.subjects.frameworkCall(call.framework_id.value)
    const sent = { ...shortened(call, context), stream_id }
    const send = () => context.cluster.call(subject, sent)
    if (isTaskFileCall(call)) return json(await send())
    const isRetried = call.type === 'RECONCILE' || call.type === 'RECONCILE_OPERATIONS'
    await (isRetried ? context.cluster.retries.send(send) : send())
  } catch (error) {
    if (!(error instanceof CallRefused)) throw error
    if (uuid === null && error.code === 'FRAMEWORK_FAILED_OVER')
      return text(400, 'The header Mesos-Stream-Id is missing.')
    const status = schedulerStatus(error.code, call.type)
    if (status !== 202) return refusal(error, status)
  }
  return empty(call.type === 'UPDATE_FRAMEWORK' ? 200 : 202)
}

function shortened(call: Call, { cluster }: GatewayContext): Call {
  if (call.type !== 'DECLINE' || call.decline.offer_ranges !== undefined) return call
  const { offer_ids = [], ...rest } = call.decline
  return { ...call, decline: { ...rest, ...shortenIds(offer_ids, cluster.offerIds.prefix) } }
}

async function subscribe(
  call: CallOf<'SUBSCRIBE'>,
  wire: Wire,
  context: GatewayContext,
): Promise<Response> {
  const { agents, offerIds, traffic } = context.cluster
  const output = traffic.stream('scheduler')
  try {
    await agents.load(context.reads)
    const streamId = await context.cluster.stream<string>(output, (id, begun, refused) => {
      const { call_timeout_ms: timeoutMs } = context.options
      const master = context.address()
      const args = { call, wire, timeoutMs, output, master, agents, offerIds, begun, refused }
      return schedulerStream(id, args)
    })
    return streamResponse(output.body, { 'content-type': wire, [streamHeader]: toUuid(streamId) })
  } catch (error) {
    output.end()
    if (!(error instanceof CallRefused)) throw error
    if (['INVALID_FRAMEWORK', 'FRAMEWORK_REMOVED'].includes(error.code))
      return errorStream(error.message, wire)
    return refusal(error, schedulerStatus(error.code, 'SUBSCRIBE'))
  }
}

/** Mesos reports an invalid framework in a stream that opens successfully. */
function errorStream(message: string, wire: Wire): Response {
  const output = new ResponseStream()
  output.write(encodeRecord(wire, 'scheduler.Event', { type: 'ERROR', error: { message } }))
  output.end()
  return streamResponse(output.body, { 'content-type': wire })
}

interface Subscribing {
  readonly type?: unknown
  readonly framework_id?: { readonly value?: unknown } | null
  readonly subscribe?: { readonly framework_info?: Readonly<Record<string, unknown>> | null } | null
}

/** Why the framework cannot have the id in its SUBSCRIBE. */
function subscriberIdProblem(document: unknown): string | undefined {
  const { type, framework_id } = document as Subscribing
  const id = framework_id?.value
  if (type !== 'SUBSCRIBE' || typeof id !== 'string' || id === '') return undefined
  const problem = frameworkIdProblem(id)
  return problem && `framework_id.value: ${problem}`
}

/** An empty id means a new framework. */
function withoutEmptyId(document: unknown): unknown {
  const { type, framework_id } = document as Subscribing
  return type === 'SUBSCRIBE' && framework_id?.value === '' ? withId(document, undefined) : document
}

function withId(document: unknown, value: string | undefined): unknown {
  const { subscribe, ...rest } = document as Subscribing
  const id = value === undefined ? undefined : { value }
  const framework_info = { ...subscribe?.framework_info, id }
  return { ...rest, framework_id: id, subscribe: { ...subscribe, framework_info } }
}
