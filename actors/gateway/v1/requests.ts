/** The checks of every v1 call, in Mesos' order. The first failed one determines the answer. */

import { callLimits, decode, formatOf } from '../../../protocol/encoding/codec.ts'
import type { Result } from '../../../protocol/result.ts'
import { dryRunProblem } from '../../../protocol/schemas/dry-run.ts'
import { mediaTypeOf } from '../../../src/base/media-type.ts'
import { takeBytes } from '../../../src/base/request-with-bytes.ts'
import { callRefusal } from '../access/index.ts'
import type { GatewayContext } from '../context.ts'
import { BadRequest, badRequest } from '../http/responses.ts'
import { fromProtobuf, type TopMessage, type Wire, wires } from './protobuf/index.ts'

/** A call that has not been validated yet. */
export type RawCall = Readonly<Record<string, unknown>>

/** Rejects with BadRequest. */
export async function readCall(
  request: Request,
  message: TopMessage,
  { options }: Pick<GatewayContext, 'options'>,
): Promise<RawCall> {
  const bytesMax = options.body_bytes_max
  const wire = callWire(request)
  const body = await readBody(request, bytesMax)
  if (body === undefined) throw tooLarge(bytesMax)
  const document = decodeCall(wire, message, body, bytesMax)
  const denial = callRefusal(request, message, document)
  if (denial !== undefined) throw new BadRequest(denial)
  // The gateway answers or translates some calls itself, so no master would see the field.
  const problem = ['master.Call', 'agent.Call'].includes(message) && dryRunProblem(document)
  if (problem) throw badRequest(400, `${problem}.`)
  return document
}

/** The format of a call's body. Mesos refuses a `charset`, which many clients add. @throws BadRequest */
function callWire({ method, headers }: Request): Wire {
  if (method !== 'POST')
    throw badRequest(405, `${method} is not allowed here: use POST.`, { allow: 'POST' })
  const type = headers.get('content-type')
  if (type === null) throw badRequest(400, `The header Content-Type is missing: send ${wires[0]}.`)
  const wire = wires.find((each) => each === mediaTypeOf(type))
  if (wire !== undefined) return wire
  const taken = wires.join(' or ')
  throw badRequest(415, `Content-Type must be ${taken}, not ${JSON.stringify(type)}.`)
}

/** @throws BadRequest */
function decodeCall(wire: Wire, message: TopMessage, body: Uint8Array, bytesMax: number): RawCall {
  if (wire === 'application/x-protobuf') return readable(fromProtobuf(message, body))
  if (formatOf(body) !== 'json') throw badRequest(400, 'The body must be a JSON object.')
  return readable(decode(body, { ...callLimits, bytesMax })).value as RawCall
}

/** @throws BadRequest if a body could not be decoded */
export function readable<T>(decoded: Result<T>): T {
  if (decoded.ok) return decoded.value
  throw badRequest(400, `The body could not be read: ${decoded.error}.`)
}

/** The answer's format that the client accepts. @throws BadRequest */
export function answerWire(headers: Headers, header = 'Accept'): Wire {
  const wire = wires.find((each) => accepts(headers.get(header), each))
  if (wire !== undefined) return wire
  throw badRequest(406, `${header} must allow ${wires.join(' or ')}.`)
}

/** The format of a stream of records, and the headers that describe it. */
export interface StreamWire {
  readonly wire: Wire
  readonly headers: { readonly 'content-type': string; readonly 'message-content-type'?: string }
}

/**
 * Streams have the type of their records, or the RecordIO type for clients that request it, which
 * `Message-Accept` does even if `Accept` has another type.
 */
export function streamWire(headers: Headers): StreamWire {
  const takes = (type: string) => accepts(headers.get('accept'), type)
  if (takes('application/recordio') && (headers.has('message-accept') || !wires.some(takes))) {
    const wire = answerWire(headers, 'Message-Accept')
    return {
      wire,
      headers: { 'content-type': 'application/recordio', 'message-content-type': wire },
    }
  }
  const wire = answerWire(headers)
  return { wire, headers: { 'content-type': wire } }
}

/** Whether an `Accept` header allows a type. Without the header everything is allowed. */
export function accepts(header: string | null, type: string): boolean {
  if (header === null || header.trim() === '') return true
  const [family] = type.split('/')
  // The most specific entry decides, wherever it is.
  const ranks = [type, `${family}/*`, '*/*']
  const entries = header.split(',').map((entry) => {
    const [name = '', ...parameters] = entry.split(';').map((part) => part.trim().toLowerCase())
    const quality = parameters.find((parameter) => /^q\s*=/.test(parameter))?.split('=')[1]
    return { name, allowed: quality === undefined || Number(quality) > 0 }
  })
  for (const rank of ranks) {
    const matching = entries.filter(({ name }) => name === rank)
    if (matching.length > 0) return matching.some(({ allowed }) => allowed)
  }
  return false
}

/** Rejects with BadRequest if it exceeds `bytesMax`. */
export async function requireBody(request: Request, bytesMax: number): Promise<Uint8Array> {
  const body = await readBody(request, bytesMax)
  if (body !== undefined) return body
  throw tooLarge(bytesMax)
}

function tooLarge(bytesMax: number): BadRequest {
  return badRequest(413, `The body is too large: the limit is ${bytesMax} bytes.`)
}

/** Undefined if it exceeds `bytesMax`. Rejects if the client disconnects. */
export function readBody(request: Request, bytesMax: number): Promise<Uint8Array | undefined> {
  const length = request.headers.get('content-length')
  if (Number(length) > bytesMax) return Promise.resolve(undefined)
  // The server keeps a body to its declared length, and reads it whole without creating a stream.
  const hasLength = length !== null && !request.headers.has('transfer-encoding')
  return hasLength ? takeBytes(request) : readChunks(request, bytesMax)
}

async function readChunks({ body }: Request, bytesMax: number): Promise<Uint8Array | undefined> {
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of body ?? []) {
    size += chunk.length
    if (size > bytesMax) return undefined
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
