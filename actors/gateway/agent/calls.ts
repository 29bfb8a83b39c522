/** `POST /api/v1` of an agent: its operator API. Lists are returned whole, however long. */
import {
  type AgentCall,
  agentCalls,
  isList,
  validateAgentCall,
} from '../../../protocol/operator/index.ts'
import { onBehalfOf } from '../../../protocol/speaker.ts'
import type { SessionCall } from '../../../src/client/session.ts'
import { readList } from '../../../src/paging/reading.ts'
import type { GatewayContext } from '../context.ts'
import { fileCall } from '../files/calls.ts'
import { answerOf, CallRefused, empty, json, text } from '../http/responses.ts'
import { operatorDocument } from '../v1/documents.ts'
import { loggingLevel } from '../v1/logging-level.ts'
import { answerWire, readCall } from '../v1/requests.ts'
import { attachInput } from './container-input.ts'
import { isContainerCall, validateContainerCall } from './container-messages.ts'
import { containerCall } from './containers.ts'
import { agentLog, agentLogFiles, pidOf } from './log.ts'
import { watchSession } from './sessions.ts'

const lists: ReadonlySet<string> = new Set(agentCalls.filter(isList).map(({ name }) => name))

/** Rejects with CallRefused. */
export async function handleAgentCall(request: Request, agent: string, context: GatewayContext) {
  const { body_bytes_max: bytesMax } = context.options
  const ask: SessionCall = (message, fields) => {
    const call = { type: message.name, ...fields } as unknown as AgentCall
    return askAgent(agent, call, context) as Promise<never>
  }
  const type = request.headers.get('content-type')
  if (request.method === 'POST' && type === 'application/recordio')
    return attachInput(request, ask, bytesMax)
  const document = await readCall(request, 'agent.Call', bytesMax)
  if (document instanceof Response) return document
  if (isContainerCall(document)) {
    const call = validateContainerCall(document)
    if (!call.ok) throw new CallRefused(call.error)
    return containerCall(call.value, { request, ask, clock: context.cluster.clock })
  }
  const { type: name } = document as { type?: unknown }
  if (/_RESOURCE_PROVIDER_(CONFIG|GONE)$/.test(String(name)))
    return text(
      501,
      `${name}: there are no resource providers. Agents offer the disks named in their --resources.`,
    )
  if (name === 'ATTACH_CONTAINER_INPUT')
    return text(
      415,
      'ATTACH_CONTAINER_INPUT is a stream: its Content-Type is application/recordio.',
    )
  const wire = answerWire(request.headers)
  if (wire instanceof Response) return wire
  const level = await loggingLevel(document, () => pidOf(agent, context), context)
  if (level !== undefined && level.type === undefined) return empty(200)
  const answer = level ?? (await answerTo(document, agent, context))
  // Mesos' messages have no field for its answer.
  if (name === 'GET_SANDBOXES')
    return wire === 'application/json'
      ? json(answer)
      : text(501, `${name} is Meseta's own: accept application/json.`)
  return name === 'PRUNE_IMAGES' ? empty(200) : answerOf('agent.Response', answer, wire)
}

async function answerTo(document: unknown, agent: string, context: GatewayContext) {
  const { type, read_file } = document as { type?: string; read_file?: { path?: unknown } | null }
  if (read_file?.path === agentLog) {
    const answer = await fileCall(document, agentLogFiles(agent, context))
    if (answer !== undefined) return answer
  }
  // Meseta has none, but programs may ask.
  if (type === 'GET_RESOURCE_PROVIDERS') {
    return { type, get_resource_providers: { resource_providers: [] } }
  }
  const call = validateAgentCall(document)
  if (!call.ok) throw new CallRefused(call.error)
  const answer = await askAgent(agent, call.value, context)
  return operatorDocument(answer, context.address())
}

/** The whole answer of an agent. Rejects with CallRefused. */
export async function askAgent(
  agent: string,
  call: AgentCall,
  context: Pick<GatewayContext, 'cluster' | 'subjects' | 'principal' | 'access'>,
): Promise<Record<string, unknown>> {
  const { cluster, subjects, principal } = context
  const send = (document: object) =>
    cluster.call(subjects.agentCall(agent), onBehalfOf(document, principal))
  if (lists.has(call.type)) return readList((paging) => send({ ...call, ...paging }))
  const answer = await send(call)
  watchSession(agent, call, context)
  return answer
}
