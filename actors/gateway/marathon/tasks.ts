/** Tasks of apps: `/v2/apps/ID/tasks` and `/v2/tasks`. */

import { ScaleService, type WorkTask } from '../../../protocol/work/index.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { Query } from '../http/query.ts'
import { ignoring } from '../http/responses.ts'
import { type Service, stampOf } from './app-definition.ts'
import { changeResponse } from './changes.ts'
import { allServices, type Dependencies, requireService } from './dependencies.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'
import { taskStates, tasksOf } from './status.ts'
import { validationError } from './validate-body.ts'

export async function listTasks({ query, deps }: RequestContext): Promise<Response> {
  const wanted = query.list('status').map((each) => each.toLowerCase())
  const strange = wanted.find((each) => !['running', 'staging'].includes(each))
  if (strange !== undefined)
    throw new MarathonError(400, `status: ${strange} is not running or staging`)
  const names = wanted.map((each) => `TASK_${each.toUpperCase()}`)
  const isWanted = ({ state }: WorkTask) => names.length === 0 || names.includes(taskStates[state])
  const services = await allServices(deps)
  const tasks = services.flatMap((each) => tasksOf(each, each.instances.filter(isWanted)))
  return marathonResponse(200, { tasks })
}

export async function listAppTasks({ id, deps }: RequestContext): Promise<Response> {
  return marathonResponse(200, { tasks: tasksOf(await requireService(id, deps)) })
}

/** Kills all or some tasks of an app. They are replaced unless `scale=true`. */
export async function killAppTasks({ id, query, deps }: RequestContext): Promise<Response> {
  const service = await requireService(id, deps)
  const host = query.text('host') ?? '*'
  const most = query.integer('killCount', 0) ?? Number.POSITIVE_INFINITY
  const there = service.instances.filter(({ hostname }) => host === '*' || hostname === host)
  // The last tasks, which can be removed by scaling down.
  const tasks = there.slice(Math.max(there.length - most, 0))
  return kill([[service, tasks]], query, deps, { tasks: tasksOf(service, tasks) })
}

export async function killAppTask({ id, item, query, deps }: RequestContext): Promise<Response> {
  const service = await requireService(id, deps)
  const tasks = service.instances.filter(({ task_id }) => task_id === item)
  if (tasks.length === 0) throw new MarathonError(404, `Task '${item}' does not exist`)
  return kill([[service, tasks]], query, deps, { task: tasksOf(service, tasks)[0] })
}

/** Kills tasks of any apps by their ids. Unknown ids have ended. */
export async function killTasks({ body, query, deps }: RequestContext): Promise<Response> {
  const { ids } = ((await body()) ?? {}) as { readonly ids?: unknown }
  if (!Array.isArray(ids) || !ids.every((id) => typeof id === 'string'))
    throw validationError([{ path: '/ids', problem: 'error.expected.jsarray' }], 400)
  const chosen = (await allServices(deps))
    .map((each): Chosen => [each, each.instances.filter(({ task_id }) => ids.includes(task_id))])
    .filter(([, tasks]) => tasks.length > 0)
  return kill(chosen, query, deps, { tasks: chosen.flatMap((each) => tasksOf(...each)) })
}

type Chosen = readonly [service: Service, tasks: readonly WorkTask[]]

/** @param answer for a request that does not scale */
async function kill(
  chosen: readonly Chosen[],
  query: Query,
  deps: Dependencies,
  answer: object,
): Promise<Response> {
  if (query.isDryRun()) return marathonResponse(200, answer)
  if (query.flag('scale')) {
    // All are checked before any is changed.
    for (const scale_service of chosen.map(scalingOf))
      await deps.ask(ScaleService, { scale_service })
    return changeResponse({ before: chosen.map(([service]) => service) }, deps)
  }
  const ids = chosen.flatMap(([, tasks]) => tasks.map(({ task_id }) => task_id))
  // A task may have ended already.
  await Promise.all(ids.map((id) => deps.kill(id).catch(ignoring('NOT_FOUND'))))
  const keepsData =
    query.text('wipe') &&
    query.flag('wipe') &&
    chosen.some(([{ document }]) => ownStorage(document))
  const leftOut = { 'meseta-left-out': 'wipe: delete the data with "meseta service wipe"' }
  return marathonResponse(200, answer, keepsData ? leftOut : {})
}

function scalingOf([{ state, document }, tasks]: Chosen) {
  if (document.scale?.demand !== undefined) {
    const problem = 'this service is scaled by demand: kill without scale'
    throw validationError([{ path: '/scale', problem }])
  }
  // Those that are about to end have already been counted, as when a request is repeated.
  const alive = tasks.filter((task) => task.state !== 'ending' && task.index < state.count)
  const count = state.count - new Set(alive.map(({ index }) => index)).size
  // Other instances would take the numbers of these. Only apps do not depend on their numbers.
  const mayRenumber = stampOf(document) !== undefined && ownStorage(document) === undefined
  if (mayRenumber) return { name: state.name, count, remove: alive.map(({ task_id }) => task_id) }
  if (alive.every(({ index }) => index >= count)) return { name: state.name, count }
  const problem = `the instances of this service keep their numbers, so only the last ones can be removed: scale to ${count}, or kill without scale`
  throw validationError([{ path: '/scale', problem }])
}
