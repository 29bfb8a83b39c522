/** The parts that all requests share: access checks, and how an answer is sent. */

import type { HttpExchange } from '../../../src/runtime/ports.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import { principalHeader } from '../../../src/security/http/session-key.ts'
import { auditRefusal } from '../access/audit.ts'
import { accessLevelAt } from '../access/index.ts'
import type { GatewayContext } from '../context.ts'
import { compressed, isCompressible } from './compression.ts'
import {
  embeddingProblem,
  isFromTrustedPage,
  type OriginCheckOptions,
  originProblem,
} from './origin-check.ts'
import { requestRoute } from './paths.ts'
import { Query } from './query.ts'
import { BadRequest, CallRefused, refusal, text } from './responses.ts'
import { operatorStatus } from './status-codes.ts'

/** @param client the client's address */
export type Handler = (
  request: Request,
  client?: string,
  exchange?: HttpExchange,
) => Promise<Response>

/** Answers a request that has passed the checks. It may throw BadRequest or CallRefused. */
export type Endpoint = (request: Request) => Response | Promise<Response>

/** @param name host name that clients may use, besides those in the options */
export function withMiddleware(answer: Endpoint, name: string, context: GatewayContext): Handler {
  const { allowed_hosts, allowed_origins: origins } = context.options
  const { access } = context
  const allowed = { hosts: [name, ...allowed_hosts], origins, hasLogins: access !== undefined }
  return async (request, client = '', exchange) => {
    let response = answerToBrowser(request, allowed)
    try {
      if (response === undefined && access !== undefined) {
        response = await access.admit(request, await accessLevelAt(context, request), client)
        if (response === undefined && exchange !== undefined)
          access.watch(request, exchange, context)
      }
      response ??= await answer(withoutDryRun(request))
    } catch (error) {
      response = answerToError(error, request, context)
    }
    if (isCompressible(response, request.headers)) response = await compressed(response)
    addBrowserHeaders(request.headers, response.headers, allowed)
    addPrincipal(request, response.headers)
    if (response.status === 403) auditRefusal(request, context)
    return response
  }
}

/** Refuses other websites, and answers preflights. Undefined: the request may continue. */
function answerToBrowser(request: Request, allowed: OriginCheckOptions): Response | undefined {
  const problem = originProblem(request.headers, allowed) ?? embeddingProblem(request, allowed)
  if (problem !== undefined) return text(403, problem)
  return request.method === 'OPTIONS' ? new Response(null, { status: 204 }) : undefined
}

/** Only Marathon's API has dry runs. @throws BadQuery */
function withoutDryRun(request: Request): Request {
  if (request.url.includes('?') && requestRoute(request).path !== '/v2')
    new Query(request).refuseDryRun()
  return request
}

function answerToError(error: unknown, request: Request, context: GatewayContext): Response {
  if (error instanceof BadRequest) return error.response
  if (error instanceof CallRefused) return refusal(error, operatorStatus(error.code))
  // Nobody is left to read an answer.
  if (!request.signal.aborted) context.fault(error)
  return text(500, 'Internal error; see the log of the gateway.')
}

/** A page learns its user from every answer, so it cannot show one name with another's rights. */
function addPrincipal(request: Request, headers: Headers): void {
  const principal = request.url.includes('/ui/') ? loginOf(request)?.principal : undefined
  if (principal !== undefined)
    headers.set(principalHeader, encodeURIComponent(principal.toWellFormed()))
}

function addBrowserHeaders(
  requested: Headers,
  headers: Headers,
  allowed: OriginCheckOptions,
): void {
  headers.set('x-content-type-options', 'nosniff')
  // Makes the browser withhold what the guard cannot tell from a followed link, such as an image.
  if (!isFromTrustedPage(requested, allowed)) {
    headers.set('cross-origin-resource-policy', 'same-origin')
    if (allowed.hasLogins) headers.set('x-frame-options', 'DENY')
  }
  const origin = requested.get('origin')
  if (origin !== null && allowed.origins.includes(origin)) addCorsHeaders(origin, headers)
}

/**
 * Without these headers the browser hides the answer from the page, even if its origin is allowed.
 */
function addCorsHeaders(origin: string, headers: Headers): void {
  headers.set('access-control-allow-origin', origin)
  headers.set('access-control-allow-methods', 'GET, POST, PUT, DELETE')
  headers.set(
    'access-control-allow-headers',
    'accept, authorization, content-type, mesos-stream-id',
  )
  headers.set('access-control-expose-headers', 'mesos-stream-id, meseta-error, retry-after')
  headers.append('vary', 'origin')
}
