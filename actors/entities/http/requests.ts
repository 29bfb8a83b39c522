/** Reads the parts of a request. Each function throws a Problem that names what is wrong. */

import { BODY_BYTES_MAX } from '../define/turn.ts'
import { encodeBody, UnstorableError } from '../store/data.ts'
import { idProblem } from '../store/record.ts'
import { Problem } from './responses.ts'

export const KEY_LENGTH_MAX = 255
/** A body that is too large is read up to this size, so that its connection can carry the next request. */
const DISCARDED_BYTES_MAX = 64 * BODY_BYTES_MAX

export const invalid = (detail: string): Problem => new Problem(400, 'INVALID_MESSAGE', detail)

/** Splits the path before it decodes, because an id may contain `/`. Empty for a path outside the base. */
export function segmentsOf(path: string, basePath: string): string[] {
  if (!path.startsWith(`${basePath}/`)) return []
  return path
    .slice(basePath.length + 1)
    .split('/')
    .map(decodeSegment)
}

function decodeSegment(segment: string): string {
  // URLs drop the segments `.` and `..` even if they are encoded, so these two ids need a prefix.
  if (segment === '=.' || segment === '=..') return segment.slice(1)
  try {
    return decodeURIComponent(segment)
  } catch {
    throw invalid('the path is not valid percent-encoded UTF-8')
  }
}

export function checkedId(id: string): string {
  const problem = idProblem(id)
  if (problem !== undefined) throw invalid(problem)
  return id
}

/** The IETF draft quotes the key, but most clients do not. Both forms mean the same key. */
export function keyOf({ headers }: Request, isRequired: boolean): string | undefined {
  const value = headers.get('idempotency-key')
  if (value === null) {
    if (isRequired) throw invalid('this request needs the header Idempotency-Key, such as a UUID')
    return undefined
  }
  const key = value.startsWith('"')
    ? /^"((?:[^"\\]|\\["\\])*)"$/.exec(value)?.[1]?.replaceAll(/\\(.)/g, '$1')
    : value
  if (key && key.length <= KEY_LENGTH_MAX) return key
  throw invalid(`Idempotency-Key must be one string of 1 to ${KEY_LENGTH_MAX} characters`)
}

/** An empty body counts as `{}`. */
export async function bodyOf(request: Request): Promise<unknown> {
  const bytes = await bytesOf(request)
  if (bytes.length === 0) return {}
  try {
    const body = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
    // JSON can nest deeper than an entity can store, which is the client's fault.
    encodeBody(body)
    return body
  } catch (error) {
    const { message } = error as Error
    throw invalid(error instanceof UnstorableError ? message : `the body is not JSON: ${message}`)
  }
}

async function bytesOf(request: Request): Promise<Uint8Array> {
  if (request.bodyUsed) throw alreadyRead()
  const chunks: Uint8Array[] = []
  let bytes = 0
  // Cancelling the rest would close the connection before the client has its answer.
  for await (const chunk of request.body?.values({ preventCancel: true }) ?? []) {
    bytes += chunk.length
    if (bytes <= BODY_BYTES_MAX) chunks.push(chunk)
    else if (bytes > DISCARDED_BYTES_MAX) throw tooLarge({ connection: 'close' })
  }
  if (bytes > BODY_BYTES_MAX) throw tooLarge()
  // An adapter makes an empty body of a stream that has ended.
  if (bytes === 0 && Number(request.headers.get('content-length')) > 0) throw alreadyRead()
  return Buffer.concat(chunks)
}

function tooLarge(headers: Record<string, string> = {}): Problem {
  return new Problem(413, 'TOO_LARGE', `the body has more than ${BODY_BYTES_MAX} bytes`, headers)
}

function alreadyRead(): TypeError {
  return new TypeError(
    'the body of the request was read before entityHandler got it. Put the handler before any parser of bodies, such as express.json()',
  )
}
