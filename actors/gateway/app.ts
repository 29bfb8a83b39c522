/**
 * The gateway's request handler. http/paths.ts decides what a path means, and http/middleware.ts
 * has what all requests share.
 */

import { GetHealth } from '../../protocol/operator/index.ts'
import type { VersionInfo } from '../../protocol/v1/agent.ts'
import { contextForLogin } from './access/viewers.ts'
import { askMaster } from './cluster/ask-master.ts'
import type { GatewayContext } from './context.ts'
import { type Handler, withMiddleware } from './http/middleware.ts'
import { isKnownPath, type Route, requestRoute } from './http/paths.ts'
import { empty, ignoring, json, refusal, refused, text } from './http/responses.ts'
import { handleMarathon } from './marathon/handler.ts'
import { handleTraefik } from './traefik/index.ts'
import { handleV0, v0Paths } from './v0/handlers.ts'
import { mesosBuild } from './v1/documents.ts'
import { handleOperatorCall } from './v1/operator.ts'
import { handleSchedulerCall } from './v1/scheduler.ts'

type RouteHandler = (request: Request, route: Route) => Response | Promise<Response>
type LoginHandler = (request: Request, route: Route, context: GatewayContext) => Promise<Response>

/** @param webUi serves browsers: `/` and everything below `/ui/` */
export function gatewayApp(context: GatewayContext, webUi: Handler): Handler {
  const handlers = handlersByPath(context)
  const elsewhere: RouteHandler = (request, { path }) =>
    /^\/(?:$|ui$|ui\/)/.test(path) ? webUi(request) : notFound(path)
  const answer = (request: Request) => {
    const route = requestRoute(request)
    return (handlers.get(route.path) ?? elsewhere)(request, route)
  }
  const withoutBody = async (request: Request) => {
    const response = await answer(request)
    // Ends a stream, which nobody will read.
    response.body?.cancel().catch(() => {})
    return new Response(null, response)
  }
  return withMiddleware(
    (request) => (request.method === 'HEAD' ? withoutBody(request) : answer(request)),
    context.hostname,
    context,
  )
}

function handlersByPath(context: GatewayContext): ReadonlyMap<string, RouteHandler> {
  const noLeader = () => refusal(refused('NO_LEADER', { cluster: context.subjects.cluster }), 503)
  const forLogin =
    (handle: LoginHandler): RouteHandler =>
    (request, route) =>
      handle(request, route, contextForLogin(request, context))
  return new Map(
    Object.entries<RouteHandler>({
      ...Object.fromEntries([...v0Paths].map((path) => [path, forLogin(handleV0)])),
      '/livez': () => text(200, 'ok'),
      '/readyz': async () => ((await hasLeader(context)) ? text(200, 'ok') : noLeader()),
      '/health': () => empty(200),
      '/redirect': async () => {
        if (!(await hasLeader(context))) return noLeader()
        const { hostname, port } = context.address()
        const headers = { location: `//${hostname}:${port}`, 'content-length': '0' }
        return new Response(null, { status: 307, headers })
      },
      '/version': async () => {
        const { get_version } = await askMaster({ type: 'GET_VERSION' }, context)
        return json(mesosBuild((get_version as { version_info: VersionInfo }).version_info))
      },
      '/ping': () => text(200, 'pong'),
      '/api/v1': forLogin((request, _, own) => handleOperatorCall(request, own)),
      '/api/v1/scheduler': forLogin((request, _, own) => handleSchedulerCall(request, own)),
      '/v2': forLogin(handleMarathon),
      '/traefik': forLogin((_request, _route, own) => handleTraefik(own)),
    }),
  )
}

function notFound(path: string): Response {
  return isKnownPath(path)
    ? text(404, `The page ${path} exists only for agents: see /agents/ID${path}.`)
    : text(404, `There is no page ${path}.`)
}

/** Asks the leader, because a master that ends does not announce it. */
async function hasLeader({ leader, reads }: GatewayContext): Promise<boolean> {
  return leader() !== undefined && (await reads.read(GetHealth).catch(ignoring())) !== undefined
}
