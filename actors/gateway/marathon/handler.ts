/** `/v2/...` and `/ping`: Marathon's REST API, answered with calls to the scheduler of services. */

import { ROLE, ROLE_TAKES } from '../../../src/workloads/task-spec.ts'
import { askMaster } from '../cluster/ask-master.ts'
import { askScheduler } from '../cluster/ask-scheduler.ts'
import type { GatewayContext } from '../context.ts'
import type { Route } from '../http/paths.ts'
import { text } from '../http/responses.ts'
import { invalidateReads } from '../v1/operator.ts'
import { accepts, readBody } from '../v1/requests.ts'
import { type Dependencies, routeRequest } from './index.ts'
import { errorResponse, MarathonError } from './responses.ts'
import { askInRole } from './role.ts'

export function handleMarathon(
  request: Request,
  { rest }: Route,
  context: GatewayContext,
): Promise<Response> {
  const { cluster, options } = context
  if (rest !== 'events' && !accepts(request.headers.get('accept'), 'application/json')) {
    return Promise.resolve(text(406, 'Accept must allow application/json.'))
  }
  const role = new URL(request.url).searchParams.get('role') ?? undefined
  if (role !== undefined && !ROLE.test(role)) {
    return Promise.resolve(errorResponse(new MarathonError(400, `role: must be ${ROLE_TAKES}`)))
  }
  const read = () => readBody(request, options.body_bytes_max)
  return cluster.traffic.count(
    'other',
    routeRequest(request, rest, read, dependenciesOf(context, role)),
  )
}

function dependenciesOf(context: GatewayContext, role: string | undefined): Dependencies {
  const { cluster, mirror } = context
  const { hostname, port } = context.address()
  return {
    ask: askInRole((call, fields) => askScheduler(call, fields, context), role),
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
    groupDeployments:
      role === undefined ? context.groupDeployments : context.groupDeployments.ofRole(role),
    address: `${hostname}:${port}`,
  }
}
