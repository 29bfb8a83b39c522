/** `/v2/...` and `/ping`: Marathon's REST API, answered with calls to the scheduler of services. */

import { askMaster } from '../cluster/ask-master.ts'
import { askScheduler } from '../cluster/ask-scheduler.ts'
import type { GatewayContext } from '../context.ts'
import type { Route } from '../http/paths.ts'
import { text } from '../http/responses.ts'
import { invalidateReads } from '../v1/operator.ts'
import { accepts, readBody } from '../v1/requests.ts'
import { type Dependencies, routeRequest } from './index.ts'

export function handleMarathon(
  request: Request,
  { rest }: Route,
  context: GatewayContext,
): Promise<Response> {
  const { cluster, options } = context
  if (rest !== 'events' && !accepts(request.headers.get('accept'), 'application/json')) {
    return Promise.resolve(text(406, 'Accept must allow application/json.'))
  }
  const read = () => readBody(request, options.body_bytes_max)
  return cluster.traffic.count('other', routeRequest(request, rest, read, dependenciesOf(context)))
}

function dependenciesOf(context: GatewayContext): Dependencies {
  const { cluster, mirror } = context
  const { hostname, port } = context.address()
  return {
    ask: (call, fields) => askScheduler(call, fields, context),
    async kill(id) {
      await askMaster({ type: 'KILL_TASK', kill_task: { task_id: { value: id } } }, context)
      invalidateReads(context)
    },
    listen(listener, missed) {
      // Wakes the mirror, which stays awake while anybody listens.
      mirror.read().catch(() => {})
      return mirror.listen(listener, missed)
    },
    clock: cluster.clock,
    groupDeployments: context.groupDeployments,
    address: `${hostname}:${port}`,
  }
}
