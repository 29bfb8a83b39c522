/**
 * The gateway's request handler. routes.ts decides what a path means, and serving.ts has what all
 * requests share.
 */
import { Hono } from 'hono'
import { failure } from '../../protocol/errors.ts'
import { GetHealth } from '../../protocol/operator.ts'
import type { VersionInfo } from '../../protocol/v1/agent.ts'
import { inNameOf } from './access/viewers.ts'
import { askMaster } from './cluster/ask-master.ts'
import type { Services } from './context.ts'
import { type Handler, serving } from './http/middleware.ts'
import { isKnown, routeOf } from './http/paths.ts'
import { CallRefused, empty, json, refusal, text } from './http/responses.ts'
import { marathonAnswer } from './marathon/handler.ts'
import { v0Page, v0Paths } from './v0/handlers.ts'
import { mesosBuild } from './v1/documents.ts'
import { operatorCall } from './v1/operator.ts'
import { schedulerCall } from './v1/scheduler.ts'

/** @param pages serves browsers: `/` and everything below `/ui/` */
export function gatewayApp(services: Services, pages: Handler): Handler {
  const { subjects } = services
  const app = new Hono({ getPath: ({ url }) => routeOf(new URL(url).pathname).path })

  app.all('/livez', () => text(200, 'ok'))
  app.all('/readyz', async () => ((await isLed(services)) ? text(200, 'ok') : noLeader()))
  app.all('/health', () => empty(200))
  app.all('/redirect', async () => {
    if (!(await isLed(services))) return noLeader()
    const { hostname, port } = services.address()
    const headers = { location: `//${hostname}:${port}`, 'content-length': '0' }
    return new Response(null, { status: 307, headers })
  })
  app.all('/version', async () => {
    const { get_version } = await askMaster({ type: 'GET_VERSION' }, services)
    return json(mesosBuild((get_version as { version_info: VersionInfo }).version_info))
  })
  app.all('/api/v1', ({ req }) => operatorCall(req.raw, inNameOf(req.raw, services)))
  app.all('/api/v1/scheduler', ({ req }) => schedulerCall(req.raw, inNameOf(req.raw, services)))
  for (const path of v0Paths) {
    app.all(path, ({ req }) =>
      v0Page(req.raw, routeOf(new URL(req.url).pathname), inNameOf(req.raw, services)),
    )
  }

  app.all('/ping', () => text(200, 'pong'))
  app.all('/v2', ({ req }) =>
    marathonAnswer(req.raw, routeOf(new URL(req.url).pathname), inNameOf(req.raw, services)),
  )

  app.all('/', ({ req }) => pages(req.raw))
  app.all('/ui/*', ({ req }) => pages(req.raw))

  app.notFound(({ req }) =>
    isKnown(req.path)
      ? text(404, `The page ${req.path} exists only for agents: see /agents/ID${req.path}.`)
      : text(404, `There is no page ${req.path}.`),
  )
  app.onError((error) => {
    throw error
  })

  const noLeader = () =>
    refusal(new CallRefused(failure('NO_LEADER', { cluster: subjects.cluster })), 503)

  return serving(async (request) => app.fetch(request), services.hostname, services)
}

/** Asks the leader, because a master that ends does not announce it. */
async function isLed({ leader, reads }: Services): Promise<boolean> {
  if (leader() === undefined) return false
  try {
    await reads.read(GetHealth)
    return true
  } catch (error) {
    if (error instanceof CallRefused) return false
    throw error
  }
}
