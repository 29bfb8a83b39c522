/**
 * Who may use a gateway. Without `--http-credentials`, everybody who can reach it. The principal of
 * a login is passed on to the masters, whose ACLs decide. Here only read-only logins and tokens for
 * one scope are restricted.
 */

import { type Failure, MesetaError } from '../../../protocol/errors.ts'
import { GetAcls } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { mediaTypeOf } from '../../../src/base/media-type.ts'
import type { Context, Disk } from '../../../src/runtime/index.ts'
import {
  type AclDocument,
  type Acls,
  aclsTimeoutMs,
  MasterAcls,
} from '../../../src/security/acl/index.ts'
import {
  type AccessLevel,
  HttpAccess,
  Logins,
  loginOf,
  parseCredentials,
  type SignInEvent,
  writeRefusal,
} from '../../../src/security/http/index.ts'
import { readJsonSetting } from '../../../src/settings/json-setting.ts'
import type { GatewayAccess, GatewayContext } from '../context.ts'
import { endpointOf, requestRoute } from '../http/paths.ts'
import { Query } from '../http/query.ts'
import { checked, text } from '../http/responses.ts'
import { type TopMessage, wires } from '../v1/protobuf/index.ts'
import { OpenRequests } from './open-requests.ts'

/**
 * Undefined: no login is required.
 * @param rules read before a login is admitted
 */
export function accessOf(
  setting: string,
  rules: MasterAcls,
  cx: Context,
  onSignIn?: (event: SignInEvent) => void,
): GatewayAccess | undefined {
  if (setting.trim() === '') return undefined
  const { clock, random, disk } = cx.ports
  const access = new HttpAccess({
    clock,
    random,
    onSignIn,
    load: () => readLogins(setting, disk),
    warn: (message, fields) => cx.log('warn', message, fields),
  })
  const open = new OpenRequests({
    clock,
    stillAdmits: (request) => access.stillAdmits(request),
    refreshRules: () => rules.read(() => {}),
    onCut: (principal, why) => cx.log('info', `ended a request, because ${why}`, { principal }),
  })
  const readRules = async () => {
    checked(await new Promise<Result<Acls, Failure>>((resolve) => rules.read(resolve)))
  }
  return {
    readRules,
    watch: (request, exchange, context) => open.watch(request, exchange, context),
    watchAlso: (principal, exchangeOf) => open.watchAlso(principal, exchangeOf),
    async admit(request, level, client) {
      const ended = await access.admit(request, level, client)
      if (ended !== undefined || loginOf(request) === undefined) return ended
      // Another page could load it as a script, with a login that the browser remembers.
      if (request.url.includes('?') && new Query(request).list('jsonp').length > 0)
        return text(403, 'JSONP is not available when logins are required.')
      await readRules()
      return undefined
    },
  }
}

/** @param own the gateway's `--acls` */
export function masterAcls(
  { cluster, subjects }: Pick<GatewayContext, 'cluster' | 'subjects'>,
  own?: AclDocument,
) {
  return new MasterAcls(
    (then) =>
      cluster.call(subjects.masterCall, { type: GetAcls.name }, aclsTimeoutMs).then(
        (answer) => then(ok(answer as Reply<typeof GetAcls>)),
        (refusal: Failure) => then(err(refusal)),
      ),
    () => cluster.clock.monotonic(),
    own,
  )
}

/** @throws MesetaError USAGE with the location in the document */
export async function readLogins(setting: string, disk: Pick<Disk, 'readFile'>): Promise<Logins> {
  const document = await readJsonSetting('http-credentials', setting, disk)
  const credentials = parseCredentials(document ?? { credentials: [] })
  if (credentials.ok) return new Logins(credentials.value)
  throw new MesetaError('USAGE', { problem: `http-credentials: ${credentials.error}` })
}

/**
 * Paths that reveal nothing about the cluster: health checks, as in Mesos, and the static files of
 * the web UI.
 */
export const publicPaths: ReadonlySet<string> = new Set([
  '/',
  '/health',
  '/livez',
  '/readyz',
  '/redirect',
  '/ui/app.css',
  '/ui/app.js',
  '/ui/icon.svg',
  '/ui/xterm.css',
  '/ui/xterm.js',
  '/ui/elk-worker.js',
  '/ui/elk.license',
  '/version',
])

/** The level that a request needs at this gateway. Rejects with CallRefused. */
export async function accessLevelAt(
  context: GatewayContext,
  request: Request,
): Promise<AccessLevel> {
  const level = requiredAccessLevel(request)
  const isOfExecutor = () => endpointOf(requestRoute(request)) === executorPath
  return level === 'free' && isOfExecutor() && (await executorsLogIn(context)) ? 'write' : level
}

const executorPath = '/api/v1/executor'

/** Without a login, the tasks of one team could speak for the executors of another. */
async function executorsLogIn(context: GatewayContext): Promise<boolean> {
  const { executor_logins: wanted = 'with-teams' } = context.options
  if (wanted !== 'with-teams') return wanted === 'always'
  await context.access?.readRules()
  return (context.acls?.teamRoles.size ?? 0) > 0
}

export function requiredAccessLevel({ url, method, headers }: Request): AccessLevel {
  const route = requestRoute({ url })
  const { path } = route
  if (path === '/ui/sign-in') return 'sign-in'
  if (path === '/ui/sign-out') return 'sign-out'
  const own = endpointOf(route)
  // Executors have no logins, as in Mesos by default. `accessLevelAt` knows the exceptions.
  if (publicPaths.has(own) || own === executorPath) return 'free'
  // The body of these says later what they want. A stream of input for a container is always a
  // change.
  const isCall = wires.some((wire) => wire === mediaTypeOf(headers.get('content-type')))
  if (own === '/api/v1' && isCall) return 'call'
  if (!['GET', 'HEAD'].includes(method)) return 'write'
  return scopesByPath.get(own) ?? 'read'
}

const scopesByPath: ReadonlyMap<string, AccessLevel> = new Map([
  ['/metrics', 'metrics'],
  ['/metrics/snapshot', 'metrics'],
  ['/prometheus/targets', 'metrics'],
  ['/traefik', 'routes'],
])

/** Not READ_SESSION, which takes the output away from the user of the session. */
const readOnlyCalls =
  /^(?:(?:GET|EXPLAIN|LIST|WATCH)_\w+|(?:READ|FOLLOW)_FILE|COMPARE_DIRECTORY|ATTACH_CONTAINER_OUTPUT|SUBSCRIBE)$/

/** The refusal of a change for a read-only login. */
export function callRefusal(
  request: Request,
  message: TopMessage,
  document: unknown,
): Response | undefined {
  const { type } = document as { readonly type?: unknown }
  const isOfOperator = message === 'master.Call' || message === 'agent.Call'
  return isOfOperator && readOnlyCalls.test(String(type)) ? undefined : writeRefusal(request)
}
