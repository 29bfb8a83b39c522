/**
 * The responses of the HTTP handler of entities: answers as JSON, and errors as problem details
 * (RFC 9457). A client learns the cause of its own mistakes (4xx). The cause of a failure of the
 * server (5xx) goes only to the application's `onError`.
 */

import { toJson } from '../../../protocol/encoding/json.ts'
import { errors } from '../../../protocol/errors.ts'
import { jsonOf } from '../../../src/base/json-of.ts'
import { CallError } from '../../../src/runtime/index.ts'
import type { EntityHandlerOptions } from './options.ts'

type HeaderFields = Readonly<Record<string, string>>

/** An error with an HTTP status. Its text is meant for the client, and is sent as `detail`. */
export class Problem extends Error {
  readonly status: number
  readonly code: string
  readonly headers: HeaderFields

  constructor(status: number, code: string, detail: string, headers: HeaderFields = {}) {
    super(detail)
    this.status = status
    this.code = code
    this.headers = headers
  }

  get document(): object {
    const { status, code, message: detail } = this
    return { type: 'about:blank', title: titles[status] ?? 'Refused', status, code, detail }
  }

  get response(): Response {
    const headers = { ...this.headers, 'content-type': 'application/problem+json' }
    return jsonResponse(this.status, this.document, headers)
  }
}

/** The header that tells a client to try again after 1 s. */
export const RETRY_SOON = { 'retry-after': '1' }

const titles: Readonly<Record<number, string>> = {
  400: 'Bad Request',
  402: 'Payment Required',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  409: 'Conflict',
  413: 'Content Too Large',
  422: 'Unprocessable Content',
  500: 'Internal Server Error',
  503: 'Service Unavailable',
  504: 'Gateway Timeout',
  507: 'Insufficient Storage',
}

/** The HTTP status for each of Meseta's error codes. Its other codes get 500. */
const statusByCode: Readonly<Record<string, number>> = {
  INVALID_MESSAGE: 400,
  DENIED: 403,
  NOT_FOUND: 404,
  NOT_UNDERSTOOD: 404,
  NOT_ACCEPTED: 409,
  ENTITY_EXISTS: 409,
  ANSWER_NOT_KEPT: 409,
  TOO_LARGE: 413,
  CONFLICT: 422,
  NO_ACTOR: 503,
  CONNECTION_CLOSED: 503,
  MAILBOX_FULL: 503,
  ENTITY_UNAVAILABLE: 503,
  ENTITY_SET_ASIDE: 503,
  TIMEOUT: 504,
  ENTITY_LIMIT: 507,
  STATE_FULL: 507,
}

/** After a 503 or 504, the server does not know whether the entity has taken the request. */
const inDoubt = 'A write may have taken effect: send it again with the same Idempotency-Key.'

/**
 * The texts for 5xx. They replace the real causes, which may quote an exception or a stored state.
 */
const serverDetails: Readonly<Record<number, string>> = {
  503: `The entity is not available now. ${inDoubt}`,
  504: `The entity has not answered in time. ${inDoubt}`,
  507: 'There is no room to store this. Nothing was changed.',
}

/**
 * Turns any error into the `Problem` that the client gets. The status comes from the option
 * `statuses`, or else from `statusByCode`. A code that Meseta does not define is a refusal by the
 * application's entity, and gets 409. Everything else gets 500.
 *
 * Examples: an entity refuses with `NO_FUNDS`, and the client gets 409 with the entity's text. A
 * turn throws (`ENTITY_FAILED`), so the client gets 500 with a general text, and `onError` gets the
 * cause.
 */
export function problemOf(error: unknown, options: EntityHandlerOptions): Problem {
  if (error instanceof Problem) return error
  const { statuses, onError = console.error } = options
  const isRefusal = error instanceof CallError
  const code = isRefusal ? error.code : 'INTERNAL'
  const isApplications = isRefusal && !Object.hasOwn(errors, code)
  const status = statuses?.[code] ?? statusByCode[code] ?? (isApplications ? 409 : 500)
  if (isRefusal && status < 500) return new Problem(status, code, error.message)
  onError(error)
  const detail = serverDetails[status] ?? "The request has failed. The server's log has the cause."
  return new Problem(status, code, detail, status === 503 ? RETRY_SOON : {})
}

/**
 * One line of JSON, also for values that JSON lacks, such as a bigint. `undefined` becomes `null`.
 */
export function jsonText(value: unknown): string {
  return JSON.stringify(toJson(jsonOf(value)) ?? null)
}

/**
 * A response with JSON. Caches must not store it, because it depends on the caller and the moment.
 */
export function jsonResponse(status: number, value: unknown, headers: HeaderFields = {}): Response {
  return new Response(`${jsonText(value)}\n`, {
    status,
    headers: {
      'content-type': 'application/json',
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      ...headers,
    },
  })
}

/**
 * Whether a value is a `Response`. Hono's server for Node replaces the global class, so
 * `instanceof` would miss a response that comes from `fetch`.
 */
export function isResponse(value: unknown): value is Response {
  return Object.prototype.toString.call(value) === '[object Response]'
}
