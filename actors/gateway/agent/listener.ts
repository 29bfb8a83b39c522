/**
 * Serves the API of one agent at the root of an address, for programs that contact agents directly.
 */
import { contextForLogin } from '../access/viewers.ts'
import type { GatewayContext } from '../context.ts'
import { type Handler, withMiddleware } from '../http/middleware.ts'
import { text } from '../http/responses.ts'
import { handleV0 } from '../v0/handlers.ts'

/** @param name host name or id of the agent, which may register later */
export function agentListener(name: string, context: GatewayContext): Handler {
  const { agents } = context.cluster
  return withMiddleware(
    async (request) => {
      const agent = await agents.find(name, context.reads)
      if (agent === undefined) return notRegistered(name)
      const rest = `${agent}${new URL(request.url).pathname}`
      const answer = await handleV0(
        request,
        { path: '/agents', rest },
        contextForLogin(request, context),
      )
      const isGone = answer.headers.get('meseta-error') === 'UNKNOWN_AGENT'
      if (isGone) agents.forget(agent)
      else if (answer.status === 503) agents.refresh(context.reads)
      // Its clients must try again, because a new agent may take its place.
      return isGone ? notRegistered(name) : answer
    },
    name,
    context,
  )
}

function notRegistered(name: string): Response {
  return text(503, `The agent ${name} is not registered.`, { 'retry-after': '1' })
}
