/**
 * The endpoints of one agent, as Mesos' agents serve them: on a separate port, or below
 * `/agents/ID` of a gateway.
 */

import { LRUCache } from 'lru-cache'
import { failure } from '../../../protocol/errors.ts'
import {
  GetContainers,
  GetFlags,
  GetMetrics,
  GetVersion,
} from '../../../protocol/operator/index.ts'
import type { ContainerState } from '../../../protocol/v1/index.ts'
import type { GatewayContext } from '../context.ts'
import { handleFiles } from '../files/handlers.ts'
import { type Route, routeOf } from '../http/paths.ts'
import { Query } from '../http/query.ts'
import { CallRefused, empty, refusal, text } from '../http/responses.ts'
import { agentStatus } from '../http/status-codes.ts'
import { agentFamilies } from '../metrics/agent-families.ts'
import { prometheusResponse } from '../metrics/handlers.ts'
import { withMesosAgentNames } from '../metrics/mesos-names.ts'
import { documentResponse } from '../v0/responses.ts'
import { mesosBuild } from '../v1/documents.ts'
import { toggleLogging } from '../v1/logging-level.ts'
import { handleAgentCall } from './calls.ts'
import { Executors } from './executors.ts'
import { agentFiles } from './files.ts'
import { pidOf } from './log.ts'
import { agentReader } from './reads.ts'
import { agentStateDocument } from './state.ts'

type Handler = (query: Query) => Promise<unknown>

/** Number of agents whose handlers are cached. */
const agentsMax = 10_000

type AgentHandlers = ReturnType<typeof handlersOf>

/** By gateway. */
const handlersByGateway = new WeakMap<GatewayContext, LRUCache<string, AgentHandlers>>()

/** `/agents/ID/...`: answers the rest of the path like the agent. */
export async function handleAgentRequest(
  request: Request,
  { rest }: Route,
  context: GatewayContext,
): Promise<Response> {
  const [agent = '', ...own] = rest.split('/')
  const { path } = routeOf(own.join('/'))
  const agents = handlersByGateway.get(context) ?? new LRUCache({ max: agentsMax })
  handlersByGateway.set(context, agents)
  const pages = agents.get(agent) ?? handlersOf(agent, context)
  agents.set(agent, pages)
  try {
    return (await pages(path, request)) ?? text(404, `The page ${path} does not exist for agents.`)
  } catch (error) {
    if (!(error instanceof CallRefused)) throw error
    if (error.code === 'NO_RESPONDERS' && !(await isKnown(agent, context)))
      return refusal(new CallRefused(failure('UNKNOWN_AGENT', { agent_id: agent })), 404)
    return refusal(error, agentStatus(error.code))
  }
}

/** Whether the master lists the agent. Also true while no master answers. */
async function isKnown(id: string, { mirror }: GatewayContext): Promise<boolean> {
  const contents = await mirror.read().catch(() => undefined)
  if (contents === undefined || contents.agents.has(id)) return true
  return contents.recoveredAgents.some((info) => info.id?.value === id)
}

function handlersOf(agent: string, context: GatewayContext) {
  const read = agentReader(agent, context)
  const executors = new Executors(agent, context)
  const metrics = async () => {
    const { get_metrics } = await read(GetMetrics)
    return new Map(get_metrics.metrics.map(({ name, value = 0 }) => [name, value]))
  }
  const documents: Readonly<Record<string, Handler>> = {
    '/state': () => agentStateDocument(agent, context),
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
  const files = agentFiles(agent, context)
  return async (path: string, request: Request): Promise<Response | undefined> => {
    const query = new Query(request)
    if (path === '/health') return empty(200)
    if (path === '/api/v1') return handleAgentCall(request, agent, context)
    if (path === '/logging/toggle')
      return toggleLogging(request, () => pidOf(agent, context), context)
    if (path === '/metrics') {
      const [values, { get_containers }] = await Promise.all([metrics(), read(GetContainers)])
      return prometheusResponse(agentFamilies(values, get_containers.containers))
    }
    if (path === '/api/v1/executor') return executors.answer(request)
    const page = documents[path]
    if (page === undefined) return handleFiles(path, request, files, context.cluster.clock)
    return documentResponse(
      await page(query),
      { headers: request.headers, query },
      context.cluster.clock,
    )
  }
}

function idsOf({ framework_id, executor_id, executor_name = '' }: Partial<ContainerState>) {
  const [framework, executor] = [framework_id?.value ?? '', executor_id?.value ?? '']
  return { framework_id: framework, executor_id: executor, executor_name, source: executor }
}
