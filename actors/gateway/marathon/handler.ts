/** `/v2/...` and `/ping`: Marathon's REST API, answered with calls to the scheduler of services. */

import { askMaster } from '../cluster/ask-master.ts'
import type { Services } from '../context.ts'
import type { Route } from '../http/paths.ts'
import { text } from '../http/responses.ts'
import { askScheduler } from '../ui/work-calls.ts'
import { outdated } from '../v1/operator.ts'
import { accepts, readBody } from '../v1/requests.ts'
import { marathonPage, type Ways } from './index.ts'

export function marathonAnswer(
  request: Request,
  { rest }: Route,
  services: Services,
): Promise<Response> {
  const { cluster, options } = services
  if (rest !== 'events' && !accepts(request.headers.get('accept'), 'application/json')) {
    return Promise.resolve(text(406, 'Accept must allow application/json.'))
  }
  const read = () => readBody(request, options.body_bytes_max)
  return cluster.traffic.count('other', marathonPage(request, rest, read, waysOf(services)))
}

function waysOf(services: Services): Ways {
  const { cluster, mirror } = services
  const { hostname, port } = services.address()
  return {
    ask: (call, fields) => askScheduler(call, fields, services),
    async kill(id) {
      await askMaster({ type: 'KILL_TASK', kill_task: { task_id: { value: id } } }, services)
      outdated(services)
    },
    listen(listener, missed) {
      // Wakes the mirror, which stays awake while anybody listens.
      mirror.read().catch(() => {})
      return mirror.listen(listener, missed)
    },
    clock: cluster.clock,
    joint: services.joint,
    address: `${hostname}:${port}`,
  }
}
