/** `POST /api/v1` of an agent: its operator API. */

import { validateAgentCall } from '../../../protocol/operator/index.ts'
import { mediaTypeOf } from '../../../src/base/media-type.ts'
import { agentCaller, askAgent } from '../cluster/ask-agent.ts'
import type { GatewayContext } from '../context.ts'
import { fileCall } from '../files/calls.ts'
import { answerOf, checked, empty, operatorAnswer, text } from '../http/responses.ts'
import { operatorDocument } from '../v1/documents.ts'
import { loggingLevel } from '../v1/logging-level.ts'
import { answerWire, type RawCall, readCall } from '../v1/requests.ts'
import { attachInput } from './container-input.ts'
import { containerCallNames, validateContainerCall } from './container-messages.ts'
import { containerCall } from './containers.ts'
import { agentLog, agentLogFiles, pidOf } from './log.ts'

/** Rejects with CallRefused. */
export async function handleAgentCall(request: Request, agent: string, context: GatewayContext) {
  const ask = agentCaller(agent, context)
  const type = mediaTypeOf(request.headers.get('content-type'))
  if (request.method === 'POST' && type === 'application/recordio')
    return attachInput(request, ask, context.options.body_bytes_max)
  const document = await readCall(request, 'agent.Call', context)
  const { type: name } = document
  if (containerCallNames.has(name)) {
    const call = checked(validateContainerCall(document))
    return containerCall(call, { request, ask, clock: context.cluster.clock })
  }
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
  const level = await loggingLevel(document, () => pidOf(agent, context), context)
  if (level !== undefined && level.type === undefined) return empty(200)
  const answer = level ?? (await answerTo(document, agent, context))
  if (name === 'PRUNE_IMAGES') return empty(200)
  if (Object.keys(answer).length === 0) return answerOf('agent.Response', answer, wire)
  return operatorAnswer('agent.Response', String(name), answer, wire)
}

async function answerTo(document: RawCall, agent: string, context: GatewayContext) {
  const { type, read_file } = document as { type?: string; read_file?: { path?: unknown } | null }
  if (read_file?.path === agentLog) {
    const answer = await fileCall(document, agentLogFiles(agent, context))
    if (answer !== undefined) return answer
  }
  // Meseta has none, but programs may ask.
  if (type === 'GET_RESOURCE_PROVIDERS') {
    return { type, get_resource_providers: { resource_providers: [] } }
  }
  const answer = await askAgent(agent, checked(validateAgentCall(document)), context)
  return operatorDocument(answer, context.address())
}
