/**
 * Marathon's REST API, version 2, as scripts use it. Each route is translated into calls to the
 * scheduler of services.
 */
import { GetServices } from '../../../protocol/work.ts'
import { version } from '../../../src/version.ts'
import { BadQuery, Query } from '../http/query.ts'
import { answer, Refused, refusal } from './answers.ts'
import {
  createApp,
  listApps,
  patchApp,
  patchApps,
  putApp,
  putApps,
  removeApp,
  restartApp,
  showApp,
} from './apps.ts'
import type { Ways } from './dependencies.ts'
import { endDelay, listDeployments, revertDeployment, showQueue } from './deployments.ts'
import { streamEvents } from './events.ts'
import {
  createGroup,
  listGroupApps,
  listGroupVersions,
  listTasksBelow,
  putGroup,
  removeGroup,
  showAppsBelow,
  showGroup,
} from './groups.ts'
import type { Asked } from './requests.ts'
import { killAppTask, killAppTasks, killTasks, listAppTasks, listTasks } from './tasks.ts'
import { listVersions, showVersion } from './versions.ts'

export type { Ways } from './dependencies.ts'

type Page = (asked: Asked) => Promise<Response>

/** The first matching path is used. */
export const routes: ReadonlyArray<
  readonly [path: RegExp, methods: Readonly<Record<string, Page>>]
> = [
  [/^apps$/, { GET: listApps, POST: createApp, PUT: putApps, PATCH: patchApps }],
  [/^apps(\/.+)?\/\*$/, { GET: showAppsBelow }],
  [/^apps(\/.+)?\/\*\/tasks$/, { GET: listTasksBelow }],
  [/^apps(\/.+)\/restart$/, { POST: restartApp }],
  [/^apps(\/.+)\/tasks$/, { GET: listAppTasks, DELETE: killAppTasks }],
  [/^apps(\/.+)\/tasks\/([^/]+)$/, { DELETE: killAppTask }],
  [/^apps(\/.+)\/versions$/, { GET: listVersions }],
  [/^apps(\/.+)\/versions\/([^/]+)$/, { GET: showVersion }],
  [/^apps(\/.+)$/, { GET: showApp, PUT: putApp, PATCH: patchApp, DELETE: removeApp }],
  [/^groups(?:(\/.+))?\/apps$/, { GET: listGroupApps }],
  [/^groups(?:\/.+)?\/versions(?:\/[^/]+)?$/, { GET: listGroupVersions }],
  [/^groups(\/.*)?$/, { GET: showGroup, POST: createGroup, PUT: putGroup, DELETE: removeGroup }],
  [/^tasks$/, { GET: listTasks }],
  [/^tasks\/delete$/, { POST: killTasks }],
  [/^deployments$/, { GET: listDeployments }],
  [/^deployments\/([^/]+)$/, { DELETE: revertDeployment }],
  [/^events$/, { GET: streamEvents }],
  [/^queue$/, { GET: showQueue }],
  [/^queue(\/.+)\/delay$/, { DELETE: endDelay }],
  [/^info$/, { GET: showInfo }],
  [/^leader$/, { GET: showLeader }],
]

/**
 * @param rest the path after `/v2/`, decoded
 * @param read returns the body; undefined if it is too long
 */
export async function marathonPage(
  { method, url }: Pick<Request, 'method' | 'url'>,
  rest: string,
  read: () => Promise<Uint8Array | undefined>,
  ways: Ways,
): Promise<Response> {
  const route = routes.find(([path]) => path.test(rest))
  if (route === undefined) return refusal(new Refused(404, `There is no page /v2/${rest}`))
  const [path, methods] = route
  const page = methods[method === 'HEAD' ? 'GET' : method]
  if (page === undefined) {
    const allow = Object.keys(methods).join(', ')
    return answer(405, { message: `${method} is not allowed here; use ${allow}` }, { allow })
  }
  const parts = path.exec(rest)?.slice(1) ?? []
  try {
    const query = new Query({ method, url })
    checkFlags(query, page)
    return await page({ ways, query, parts, body: () => parsed(read) })
  } catch (error) {
    return refusal(error instanceof Refused ? error : refusedBy(error))
  }
}

const withDryRun: ReadonlySet<Page> = new Set([putGroup, killAppTask, killAppTasks, killTasks])

/** Before the page runs, because it may change one app before it needs a flag for the next. */
function checkFlags(query: Query, page: Page): void {
  if (!withDryRun.has(page)) query.refuseDryRun()
  for (const name of ['dryRun', 'noOp', 'partialUpdate', 'scale']) query.flag(name)
  // Most routes ignore these, but a mistake may hide another flag: `force=true;dryRun=true`.
  for (const name of ['force', 'wipe']) if (query.text(name)) query.flag(name)
}

async function parsed(read: () => Promise<Uint8Array | undefined>): Promise<unknown> {
  const body = await read()
  if (body === undefined) throw new Refused(413, 'The body is too large')
  try {
    return JSON.parse(new TextDecoder().decode(body))
  } catch (error) {
    throw new Refused(400, 'Invalid JSON', [{ path: '/', errors: [(error as Error).message] }])
  }
}

const statuses: Readonly<Record<string, number>> = {
  DENIED: 403,
  INVALID_MESSAGE: 422,
  NOT_FOUND: 404,
  RATE_LIMITED: 429,
  TOO_LARGE: 413,
}

/** Refusals by the cluster have a code. Anything else is a bug, which the caller reports. */
function refusedBy(error: unknown): Refused {
  if (error instanceof BadQuery) return new Refused(400, error.message)
  const { code, message } = error as { code?: unknown; message: string }
  if (typeof code !== 'string') throw error
  if (code === 'NO_RESPONDERS') {
    return new Refused(
      503,
      'There is no leading scheduler of services. Start one with: meseta start scheduler',
    )
  }
  return new Refused(statuses[code] ?? 503, message)
}

/** Clients decide by the version how they describe apps. */
const marathonVersion = '1.11.0'

async function showInfo({ ways }: Asked): Promise<Response> {
  const leads = await isLed(ways)
  const [hostname, port] = ways.address.split(/:(?=\d+$)/)
  return answer(200, {
    name: 'meseta',
    version: marathonVersion,
    buildref: `meseta-${version}`,
    elected: leads,
    ...(leads && { leader: ways.address }),
    // Clients look for all three parts.
    marathon_config: { features: [], hostname },
    zookeeper_config: {},
    http_config: { http_port: Number(port) },
  })
}

/** Any gateway reaches the leading scheduler, so this is the gateway's own address. */
async function showLeader({ ways }: Asked): Promise<Response> {
  if (!(await isLed(ways))) throw new Refused(404, 'There is no leader')
  return answer(200, { leader: ways.address })
}

async function isLed({ ask }: Ways): Promise<boolean> {
  try {
    await ask(GetServices, {})
    return true
  } catch (error) {
    if ((error as { code?: unknown }).code === 'NO_RESPONDERS') return false
    throw error
  }
}
