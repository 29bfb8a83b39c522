/** Mesos' older endpoints of a master. Read endpoints accept any method, others only their own. */
import { demandPage } from '../access/viewers.ts'
import { answerForAgent } from '../agent/handlers.ts'
import type { Services } from '../context.ts'
import { filePage } from '../files/handlers.ts'
import type { Route } from '../http/paths.ts'
import { Query } from '../http/query.ts'
import { CallRefused, refusal, text } from '../http/responses.ts'
import { agentStatus } from '../http/status-codes.ts'
import { prometheusPage, snapshotPage } from '../metrics/handlers.ts'
import { leadingPid, toggleLogging } from '../v1/logging-level.ts'
import { change, masterFiles } from '../v1/operator.ts'
import { readBody } from '../v1/requests.ts'
import { documentAnswer } from './answers.ts'
import { reads } from './reads.ts'
import { BadRequest, methodsOf, writes } from './writes.ts'

type Page = (request: Request, route: Route, services: Services) => Promise<Response>

const others: Readonly<Record<string, Page>> = {
  '/files/browse': fileOfMaster,
  '/files/debug': fileOfMaster,
  '/files/download': fileOfMaster,
  '/files/read': fileOfMaster,
  '/logging/toggle': (request, _route, services) =>
    toggleLogging(request, () => leadingPid(services), services),
  '/agents': answerForAgent,
  '/metrics': (_request, _route, services) => prometheusPage(services),
  '/metrics/snapshot': (request, _route, services) => snapshotPage(request, services),
}

/** The paths of all endpoints. */
export const v0Paths: ReadonlySet<string> = new Set([
  ...Object.keys(others),
  ...Object.keys(reads),
  ...Object.keys(writes).map((key) => key.split(' ')[1] ?? ''),
])

export async function v0Page(
  request: Request,
  route: Route,
  services: Services,
): Promise<Response> {
  demandPage(services, route)
  const page = others[route.path] ?? answerForMaster
  const api = route.path.startsWith('/metrics') ? 'metrics' : 'documents'
  return services.cluster.traffic.count(api, page(request, route, services))
}

async function fileOfMaster(request: Request, { path }: Route, services: Services) {
  try {
    const answer = await filePage(path, request, masterFiles(services), services.cluster.clock)
    return answer ?? text(404, `There is no page ${path}.`)
  } catch (error) {
    if (!(error instanceof CallRefused)) throw error
    return refusal(error, agentStatus(error.code))
  }
}

async function answerForMaster(
  request: Request,
  { path, rest }: Route,
  services: Services,
): Promise<Response> {
  const { body_bytes_max: bytesMax } = services.options
  const body = await readBody(request, bytesMax)
  if (body === undefined) return text(413, `The body is too large: the limit is ${bytesMax} bytes.`)
  const said = new TextDecoder().decode(body)
  const query = new Query(request)
  for (const [name, value] of new URLSearchParams(said)) query.append(name, value)
  const write = writes[`${request.method} ${path}`]
  if (write !== undefined) {
    query.refuseDryRun()
    const call = () => write({ form: new URLSearchParams(said), json: () => parsed(said), rest })
    return answered(call, services)
  }
  const read = reads[path]
  const methods = methodsOf(path)
  const isReading = methods.length === 0 || ['GET', 'HEAD'].includes(request.method)
  if (read === undefined || !isReading) {
    const allow = [...(read === undefined ? [] : ['GET']), ...methods].join(', ')
    return text(405, `${request.method} is not allowed here; use ${allow}.`, { allow })
  }
  const document = await read(services, query, rest)
  return documentAnswer(document, { headers: request.headers, query }, services.cluster.clock)
}

async function answered(call: () => object, services: Services): Promise<Response> {
  try {
    return await change(call(), services)
  } catch (error) {
    if (error instanceof BadRequest) return text(400, error.message)
    throw error
  }
}

function parsed(said: string): unknown {
  try {
    return JSON.parse(said)
  } catch (error) {
    throw new BadRequest(`The body must be JSON: ${(error as Error).message}.`)
  }
}
