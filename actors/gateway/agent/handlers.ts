/**
 * The pages of one agent, as Mesos' agents serve them: on a separate port, or below `/agents/ID` of
 * a gateway.
 */

import { LRUCache } from 'lru-cache'
import { failure } from '../../../protocol/errors.ts'
import { GetContainers, GetFlags, GetMetrics, GetVersion } from '../../../protocol/operator.ts'
import type { ContainerState } from '../../../protocol/v1/index.ts'
import type { Services } from '../context.ts'
import { filePage } from '../files/handlers.ts'
import { type Route, routeOf } from '../http/paths.ts'
import { Query } from '../http/query.ts'
import { CallRefused, empty, refusal, text } from '../http/responses.ts'
import { agentStatus } from '../http/status-codes.ts'
import { agentFamilies } from '../metrics/agent-families.ts'
import { exposed } from '../metrics/handlers.ts'
import { withMesosAgentNames } from '../metrics/mesos-names.ts'
import { documentAnswer } from '../v0/answers.ts'
import { mesosBuild } from '../v1/documents.ts'
import { toggleLogging } from '../v1/logging-level.ts'
import { agentCall } from './calls.ts'
import { Executors } from './executors.ts'
import { agentFiles } from './files.ts'
import { pidOf } from './log.ts'
import { reader } from './reads.ts'
import { agentStateDocument } from './state.ts'

type Page = (query: Query) => Promise<unknown>

/** Number of agents whose pages are cached. */
const agentsMax = 10_000

type Pages = ReturnType<typeof pagesOf>

/** By gateway. */
const known = new WeakMap<Services, LRUCache<string, Pages>>()

/** `/agents/ID/...`: answers the rest of the path like the agent. */
export async function answerForAgent(
  request: Request,
  { rest }: Route,
  services: Services,
): Promise<Response> {
  const [agent = '', ...own] = rest.split('/')
  const { path } = routeOf(own.join('/'))
  const agents = known.get(services) ?? new LRUCache({ max: agentsMax })
  known.set(services, agents)
  const pages = agents.get(agent) ?? pagesOf(agent, services)
  agents.set(agent, pages)
  try {
    return (await pages(path, request)) ?? text(404, `The page ${path} does not exist for agents.`)
  } catch (error) {
    if (!(error instanceof CallRefused)) throw error
    if (error.code === 'NO_RESPONDERS' && !(await isKnown(agent, services)))
      return refusal(new CallRefused(failure('UNKNOWN_AGENT', { agent_id: agent })), 404)
    return refusal(error, agentStatus(error.code))
  }
}

/** Whether the master lists the agent. Also true while no master answers. */
async function isKnown(id: string, { mirror }: Services): Promise<boolean> {
  const contents = await mirror.read().catch(() => undefined)
  if (contents === undefined || contents.agents.has(id)) return true
  return contents.recoveredAgents.some((info) => info.id?.value === id)
}

function pagesOf(agent: string, services: Services) {
  const read = reader(agent, services)
  const executors = new Executors(agent, services)
  const metrics = async () => {
    const { get_metrics } = await read(GetMetrics)
    return new Map(get_metrics.metrics.map(({ name, value = 0 }) => [name, value]))
  }
  const documents: Readonly<Record<string, Page>> = {
    '/state': () => agentStateDocument(agent, services),
    '/version': async () => mesosBuild((await read(GetVersion)).get_version.version_info),
    async '/flags'() {
      const { flags = [] } = (await read(GetFlags)).get_flags
      return { flags: Object.fromEntries(flags.map(({ name, value }) => [name, value])) }
    },
    '/metrics/snapshot': async () => withMesosAgentNames(await metrics()),
    async '/monitor/statistics'() {
      const { containers } = (await read(GetContainers)).get_containers
      return containers.map(({ resource_statistics: statistics = {}, ...container }) => ({
        ...idsOf(container),
        statistics,
      }))
    },
    async '/containers'(query) {
      const { containers } = (await read(GetContainers)).get_containers
      return containers
        .map(({ resource_statistics, container_status, ...container }) => ({
          ...idsOf(container),
          container_id: container.container_id.value,
          ...(container_status !== undefined && { status: container_status }),
          ...(resource_statistics !== undefined && { statistics: resource_statistics }),
        }))
        .filter((each) =>
          Object.entries(each).every(([name, value]) => (query.text(name) ?? value) === value),
        )
    },
  }
  const files = agentFiles(agent, services)
  return async (path: string, request: Request): Promise<Response | undefined> => {
    const query = new Query(request)
    if (path === '/health') return empty(200)
    if (path === '/api/v1') return agentCall(request, agent, services)
    if (path === '/logging/toggle')
      return toggleLogging(request, () => pidOf(agent, services), services)
    if (path === '/metrics') {
      const [values, { get_containers }] = await Promise.all([metrics(), read(GetContainers)])
      return exposed(agentFamilies(values, get_containers.containers))
    }
    if (path === '/api/v1/executor') return executors.answer(request)
    const page = documents[path]
    if (page === undefined) return filePage(path, request, files, services.cluster.clock)
    return documentAnswer(
      await page(query),
      { headers: request.headers, query },
      services.cluster.clock,
    )
  }
}

function idsOf({ framework_id, executor_id, executor_name = '' }: Partial<ContainerState>) {
  const [framework, executor] = [framework_id?.value ?? '', executor_id?.value ?? '']
  return { framework_id: framework, executor_id: executor, executor_name, source: executor }
}
