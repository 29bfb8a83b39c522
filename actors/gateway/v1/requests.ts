/** The checks of every v1 call, in Mesos' order. The first failed one determines the answer. */
import { callLimits, decode, formatOf } from '../../../protocol/codec.ts'
import { dryRunProblem } from '../../../protocol/dry-run.ts'
import { callRefusal } from '../access/index.ts'
import { text } from '../http/responses.ts'
import { fromProtobuf, type TopMessage, type Wire, wires } from './protobuf/index.ts'

/**
 * The document of a call, or the refusal.
 * @param bytesMax maximum size of the body
 */
export async function readCall(
  request: Request,
  message: TopMessage,
  bytesMax: number,
): Promise<unknown | Response> {
  const document = await readDocument(request, message, bytesMax)
  if (document instanceof Response) return document
  // The gateway answers or translates some calls itself, so no master would see the field.
  const problem = ['master.Call', 'agent.Call'].includes(message) && dryRunProblem(document)
  return callRefusal(request, message, document) ?? (problem ? text(400, `${problem}.`) : document)
}

async function readDocument(
  request: Request,
  message: TopMessage,
  bytesMax: number,
): Promise<unknown | Response> {
  if (request.method !== 'POST') {
    return text(405, `${request.method} is not allowed here: use POST.`, {
      allow: 'POST',
    })
  }
  const type = request.headers.get('content-type')
  if (type === null) return text(400, `The header Content-Type is missing: send ${wires[0]}.`)
  if (!wires.some((wire) => wire === type)) {
    const taken = wires.join(' or ')
    return text(415, `Content-Type must be exactly ${taken}, not ${JSON.stringify(type)}.`)
  }
  const body = await readBody(request, bytesMax)
  if (body === undefined) return text(413, `The body is too large: the limit is ${bytesMax} bytes.`)
  if (type === 'application/x-protobuf') {
    const read = fromProtobuf(message, body)
    return read.ok ? read.value : text(400, `The body could not be read: ${read.error}.`)
  }
  if (formatOf(body) !== 'json') return text(400, 'The body must be a JSON object.')
  const decoded = decode(body, { ...callLimits, bytesMax })
  return decoded.ok
    ? decoded.value.value
    : text(400, `The body could not be read: ${decoded.error}.`)
}

/** The answer's format that the client accepts, or the refusal. */
export function answerWire(headers: Headers): Wire | Response {
  const accept = headers.get('accept')
  return (
    wires.find((wire) => accepts(accept, wire)) ??
    text(406, `Accept must allow ${wires.join(' or ')}.`)
  )
}

/** The format of a stream of records, and the headers that describe it. */
export interface StreamWire {
  readonly wire: Wire
  readonly headers: { readonly 'content-type': string; readonly 'message-content-type'?: string }
}

/**
 * Streams have the type of their records, or that of RecordIO for clients that request it, which
 * `Message-Accept` does even if `Accept` has another type.
 */
export function streamWire(headers: Headers): StreamWire | Response {
  const wire = answerWire(headers)
  const takesRecords = accepts(headers.get('accept'), 'application/recordio')
  const asksForRecords = takesRecords && headers.has('message-accept')
  if (!(wire instanceof Response) && !asksForRecords)
    return { wire, headers: { 'content-type': wire } }
  if (wire instanceof Response && !takesRecords) return wire
  const inner = wires.find((each) => accepts(headers.get('message-accept'), each))
  if (inner === undefined) return text(406, `Message-Accept must allow ${wires.join(' or ')}.`)
  return {
    wire: inner,
    headers: { 'content-type': 'application/recordio', 'message-content-type': inner },
  }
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

/** Undefined if it exceeds `bytesMax`. Rejects if the client disconnects. */
export async function readBody(
  request: Request,
  bytesMax: number,
): Promise<Uint8Array | undefined> {
  const length = request.headers.get('content-length')
  if (Number(length) > bytesMax) return undefined
  // The server keeps a body to its declared length, and reads it whole without creating a stream.
  if (length !== null && !request.headers.has('transfer-encoding'))
    return Buffer.from(await request.arrayBuffer())
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of request.body ?? []) {
    size += chunk.length
    if (size > bytesMax) return undefined
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
