/**
 * The endpoints of one agent, as Mesos' agents serve them: on a separate port, or below
 * `/agents/ID` of a gateway.
 */

import { LRUCache } from 'lru-cache'
import {
  GetContainers,
  GetFlags,
  GetMetrics,
  GetVersion,
} from '../../../protocol/operator/index.ts'
import type { ContainerState } from '../../../protocol/v1/index.ts'
import { agentCaller } from '../cluster/ask-agent.ts'
import type { GatewayContext } from '../context.ts'
import { entryOf } from '../entry-of.ts'
import { handleFiles } from '../files/handlers.ts'
import { type Route, routeOf } from '../http/paths.ts'
import { Query } from '../http/query.ts'
import { CallRefused, empty, refusal, refused, text } from '../http/responses.ts'
import { agentStatus } from '../http/status-codes.ts'
import { agentFamilies } from '../metrics/agent-families.ts'
import { metricValues } from '../metrics/cluster-families.ts'
import { prometheusResponse } from '../metrics/handlers.ts'
import { withMesosAgentNames } from '../metrics/mesos-names.ts'
import { documentResponse } from '../v0/responses.ts'
import { flagsObject } from '../v0/state.ts'
import { mesosBuild } from '../v1/documents.ts'
import { toggleLogging } from '../v1/logging-level.ts'
import { handleAgentCall } from './calls.ts'
import { Executors } from './executors.ts'
import { agentFiles } from './files.ts'
import { pidOf } from './log.ts'
import { agentStateDocument } from './state.ts'

type Handler = (query: Query) => Promise<unknown>

/** Number of agents whose handlers are cached. */
const agentsMax = 10_000

type AgentHandlers = (path: string, request: Request) => Promise<Response | undefined>

/** As in Mesos, where an id is the name of a folder. A much longer one does not fit into a subject. */
const idLengthMax = 255

/** By gateway. */
const handlersByGateway = new WeakMap<GatewayContext, LRUCache<string, AgentHandlers>>()

/** `/agents/ID/...`: answers the rest of the path like the agent. */
export async function handleAgentRequest(
  request: Request,
  { rest }: Route,
  context: GatewayContext,
): Promise<Response> {
  const [agent = '', ...own] = rest.split('/')
  const unknown = () => refusal(refused('UNKNOWN_AGENT', { agent_id: agent }), 404)
  if (agent.length > idLengthMax) return unknown()
  const { path } = routeOf(own.join('/'))
  const agents = entryOf(handlersByGateway, context, () => new LRUCache({ max: agentsMax }))
  const pages = entryOf(agents, agent, () => handlersOf(agent, context))
  try {
    return (await pages(path, request)) ?? text(404, `The page ${path} does not exist for agents.`)
  } catch (error) {
    if (!(error instanceof CallRefused)) throw error
    if (error.code === 'NO_RESPONDERS' && !(await isKnown(agent, context))) return unknown()
    return refusal(error, agentStatus(error.code))
  }
}

/** Whether the master lists the agent. Also true while no master answers. */
async function isKnown(id: string, { mirror }: GatewayContext): Promise<boolean> {
  const contents = await mirror.read().catch(() => undefined)
  if (contents === undefined || contents.agents.has(id)) return true
  return contents.recoveredAgents.some((info) => info.id?.value === id)
}

function handlersOf(agent: string, context: GatewayContext): AgentHandlers {
  const ask = agentCaller(agent, context)
  const executors = new Executors(agent, context)
  const metrics = async () => metricValues(await ask(GetMetrics, {}))
  const containers = async () => (await ask(GetContainers, {})).get_containers.containers
  const documents: Readonly<Record<string, Handler>> = {
    '/state': () => agentStateDocument(agent, context),
    '/version': async () => mesosBuild((await ask(GetVersion, {})).get_version.version_info),
    '/flags': async () => ({ flags: flagsObject(await ask(GetFlags, {})) }),
    '/metrics/snapshot': async () => withMesosAgentNames(await metrics()),
    async '/monitor/statistics'() {
      return (await containers()).map(({ resource_statistics: statistics = {}, ...container }) => ({
        ...idsOf(container),
        statistics,
      }))
    },
    async '/containers'(query) {
      return (await containers())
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
  return async (path, request) => {
    const query = new Query(request)
    if (path === '/health') return empty(200)
    if (path === '/api/v1') return handleAgentCall(request, agent, context)
    if (path === '/logging/toggle')
      return toggleLogging(request, () => pidOf(agent, context), context)
    if (path === '/metrics')
      return prometheusResponse(agentFamilies(...(await Promise.all([metrics(), containers()]))))
    if (path === '/api/v1/executor') return executors.answer(request)
    const page = documents[path]
    if (page === undefined) return handleFiles(path, request, files, context.cluster.clock)
    return documentResponse(await page(query), request, query, context.cluster.clock)
  }
}

function idsOf({ framework_id, executor_id, executor_name = '' }: Partial<ContainerState>) {
  const framework = framework_id?.value ?? ''
  const executor = executor_id?.value ?? ''
  return { framework_id: framework, executor_id: executor, executor_name, source: executor }
}
