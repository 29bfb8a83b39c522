/** HTTP answers exactly as Mesos clients expect them. */

import { encode } from '../../../protocol/encoding/codec.ts'
import {
  advice,
  type Details,
  type ErrorCode,
  type Failure,
  failure,
} from '../../../protocol/errors.ts'
import type { Result } from '../../../protocol/result.ts'
import { type TopMessage, toProtobuf, typeOf, type Wire } from '../v1/protobuf/index.ts'
import { toMesosJson } from '../v1/protobuf/json.ts'

/** A refusal of the cluster, or of the gateway itself. */
export class CallRefused extends Error {
  readonly code: string
  readonly details: Details | undefined
  constructor({ code, message, details }: { code: string; message: string; details?: unknown }) {
    super(message)
    this.name = 'CallRefused'
    this.code = code
    this.details = details as Details | undefined
  }
}

/** Ends a request with this answer. */
export class BadRequest extends Error {
  readonly response: Response
  constructor(response: Response) {
    super(`refused with status ${response.status}`)
    this.response = response
  }
}

export function badRequest(...answer: Parameters<typeof text>): BadRequest {
  return new BadRequest(text(...answer))
}

export function refused(code: ErrorCode, details?: Details): CallRefused {
  return new CallRefused(failure(code, details))
}

export function invalid(problem: string): CallRefused {
  return refused('INVALID_MESSAGE', { problem })
}

/** @throws CallRefused for a failure */
export function checked<T>(result: Result<T, Failure>): T {
  if (result.ok) return result.value
  throw new CallRefused(result.error)
}

/** For `catch`: turns a refusal into undefined. With codes, it throws those that have another. */
export function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof CallRefused)) throw error
    if (codes.length > 0 && !codes.some((code) => code === error.code)) throw error
  }
}

/** For `catch`: answers a refusal with the status for its code. */
export function refusing(statusOf: (code: string) => number): (error: unknown) => Response {
  return (error) => {
    if (error instanceof BadRequest) return error.response
    if (error instanceof CallRefused) return refusal(error, statusOf(error.code))
    throw error
  }
}

/** A document in the format that the client accepts. */
export function answerOf(message: TopMessage, document: object, wire: Wire): Response {
  return withBody(200, bodyOf(message, document, wire), { 'content-type': wire })
}

export function bodyOf(message: TopMessage, document: object, wire: Wire): Uint8Array {
  return wire === 'application/json'
    ? new TextEncoder().encode(toMesosJson(message, document))
    : toProtobuf(message, document)
}

/** The answer to an operator's call. Mesos' messages have no field for those to Meseta's own. */
export function operatorAnswer(
  message: TopMessage,
  call: string,
  answer: object,
  wire: Wire,
): Response {
  if (typeOf(message).byName.has(call.toLowerCase())) return answerOf(message, answer, wire)
  if (wire === 'application/json') return json(answer)
  return text(501, `${call} is Meseta's own: accept application/json.`)
}

export function json(document: unknown): Response {
  const bytes = encode(document, 'json')
  return withBody(200, bytes, { 'content-type': 'application/json' })
}

/** Plain text. */
export function text(
  status: number,
  lines: string,
  headers: Record<string, string> = {},
): Response {
  const type = { 'content-type': 'text/plain; charset=utf-8' }
  return withBody(status, new TextEncoder().encode(`${lines}\n`), { ...type, ...headers })
}

/** Records as they arrive. */
export function streamResponse(
  body: ReadableStream<Uint8Array>,
  headers: { readonly 'content-type': string } & Readonly<Record<string, string>>,
): Response {
  return new Response(body, {
    headers: {
      'transfer-encoding': 'chunked',
      // Tells proxies not to buffer.
      'cache-control': 'no-cache',
      'x-accel-buffering': 'no',
      ...headers,
    },
  })
}

/** Without an explicit length the answer would be chunked, which looks like a stream. */
export function empty(status: number): Response {
  return new Response(null, { status, headers: { 'content-length': '0' } })
}

/** The error, advice, and the code for programs. Only 503 means "try again". */
export function refusal(error: CallRefused, status: number): Response {
  const hint = advice(error.code, error.details)
  return text(status, hint === '' ? error.message : `${error.message}\n${hint}`, {
    'meseta-error': error.code,
    ...([429, 503].includes(status) && { 'retry-after': '1' }),
  })
}

/** An answer with a length. Without one it would look like a stream of events. */
export function withBody(
  status: number,
  body: Uint8Array,
  headers: Record<string, string>,
): Response {
  const length = { 'content-length': String(body.length) }
  return new Response(body as Uint8Array<ArrayBuffer>, {
    status,
    headers: { ...headers, ...length },
  })
}
