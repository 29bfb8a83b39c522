/**
 * Serves the API of one agent at the root of an address, for programs that contact agents directly.
 */
import { inNameOf } from '../access/viewers.ts'
import type { Services } from '../context.ts'
import { type Handler, serving } from '../http/middleware.ts'
import { text } from '../http/responses.ts'
import { v0Page } from '../v0/handlers.ts'

/** @param name host name or id of the agent, which may register later */
export function agentFace(name: string, services: Services): Handler {
  const { agents } = services.cluster
  return serving(
    async (request) => {
      const agent = await agents.find(name, services.reads)
      if (agent === undefined) return absent(name)
      const rest = `${agent}${new URL(request.url).pathname}`
      const answer = await v0Page(request, { path: '/agents', rest }, inNameOf(request, services))
      const isGone = answer.headers.get('meseta-error') === 'UNKNOWN_AGENT'
      if (isGone) agents.forget(agent)
      else if (answer.status === 503) agents.refresh(services.reads)
      // Its clients must try again, because a new agent may take its place.
      return isGone ? absent(name) : answer
    },
    name,
    services,
  )
}

function absent(name: string): Response {
  return text(503, `The agent ${name} is not registered.`, { 'retry-after': '1' })
}
