/** Tasks of apps: `/v2/apps/ID/tasks` and `/v2/tasks`. */
import { ScaleService, type WorkTask } from '../../../protocol/work.ts'
import type { Query } from '../http/query.ts'
import { idOf, type Service, versionOf } from './app-definition.ts'
import {
  allServices,
  type Dependencies,
  deploymentResponse,
  requireService,
} from './dependencies.ts'
import { deploymentOf } from './deployment-state.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'

const states: Readonly<Record<WorkTask['state'], string>> = {
  starting: 'TASK_STAGING',
  running: 'TASK_RUNNING',
  available: 'TASK_RUNNING',
  unreachable: 'TASK_UNREACHABLE',
  ending: 'TASK_KILLING',
}

export function tasksOf(service: Service): object[] {
  return service.instances.map((task) => taskOf(service, task))
}

function taskOf(service: Service, task: WorkTask): object {
  const version = task.version === service.state.version ? versionOf(service) : undefined
  const isChecked = service.document.health !== undefined && states[task.state] === 'TASK_RUNNING'
  const alive = task.state === 'available'
  return {
    appId: idOf(service),
    host: task.hostname,
    id: task.task_id,
    ports: Object.values(task.ports),
    slaveId: task.agent_id,
    stagedAt: new Date(task.launched * 1000).toISOString(),
    state: states[task.state],
    ...(version !== undefined && { version }),
    ...(isChecked && { healthCheckResults: [{ alive, taskId: task.task_id }] }),
  }
}

export async function listTasks({ query, deps }: RequestContext): Promise<Response> {
  const wanted = query.list('status').map((each) => each.toLowerCase())
  const strange = wanted.find((each) => !['running', 'staging'].includes(each))
  if (strange !== undefined)
    throw new MarathonError(400, `status: ${strange} is not running or staging`)
  const names = wanted.map((each) => `TASK_${each.toUpperCase()}`)
  const tasks = (await allServices(deps)).flatMap((service) =>
    service.instances
      .filter(({ state }) => names.length === 0 || names.includes(states[state]))
      .map((task) => taskOf(service, task)),
  )
  return marathonResponse(200, { tasks })
}

export async function listAppTasks({ parts: [id = ''], deps }: RequestContext): Promise<Response> {
  return marathonResponse(200, { tasks: tasksOf(await requireService(id, deps)) })
}

/** Kills all or some tasks of an app. They are replaced unless `scale=true`. */
export async function killAppTasks({
  parts: [id = ''],
  query,
  deps,
}: RequestContext): Promise<Response> {
  const service = await requireService(id, deps)
  const host = query.text('host')
  const most = query.integer('killCount', 0) ?? Number.POSITIVE_INFINITY
  const there = service.instances.filter(({ hostname }) => host === undefined || hostname === host)
  // The last tasks, which can be removed by scaling down.
  const tasks = there.slice(Math.max(there.length - most, 0))
  return (
    (await killed(service, tasks, query, deps)) ??
    marathonResponse(200, { tasks: taskDocuments(service, tasks) })
  )
}

export async function killAppTask(request: RequestContext): Promise<Response> {
  const { query, deps } = request
  const [id = '', taskId = ''] = request.parts
  const service = await requireService(id, deps)
  const tasks = service.instances.filter(({ task_id }) => task_id === taskId)
  if (tasks.length === 0) throw new MarathonError(404, `Task '${taskId}' does not exist`)
  const [task] = taskDocuments(service, tasks)
  return (await killed(service, tasks, query, deps)) ?? marathonResponse(200, { task })
}

/** Kills tasks of any apps by their ids. Unknown ids have ended. */
export async function killTasks({ body, query, deps }: RequestContext): Promise<Response> {
  const { ids } = ((await body()) ?? {}) as { readonly ids?: unknown }
  if (!Array.isArray(ids) || !ids.every((id) => typeof id === 'string')) {
    const details = [{ path: '/ids', errors: ['error.expected.jsarray'] }]
    throw new MarathonError(400, 'Invalid JSON', details)
  }
  const ended: object[] = []
  let scaled: Response | undefined
  for (const service of await allServices(deps)) {
    const tasks = service.instances.filter(({ task_id }) => ids.includes(task_id))
    if (tasks.length === 0) continue
    scaled = (await killed(service, tasks, query, deps)) ?? scaled
    ended.push(...taskDocuments(service, tasks))
  }
  return scaled ?? marathonResponse(200, { tasks: ended })
}

function taskDocuments(service: Service, tasks: readonly WorkTask[]): object[] {
  return tasks.map((task) => taskOf(service, task))
}

/** The answer if the app was scaled. */
async function killed(
  { state: { name, version, count } }: Service,
  tasks: readonly WorkTask[],
  query: Query,
  deps: Dependencies,
): Promise<Response | undefined> {
  if (query.isDryRun()) return undefined
  if (!query.flag('scale')) {
    const ends = tasks.map(({ task_id }) =>
      deps.kill(task_id).catch((error) => {
        // The task has already ended.
        if (error.code !== 'NOT_FOUND') throw error
      }),
    )
    await Promise.all(ends)
    return undefined
  }
  const left = count - new Set(tasks.map(({ index }) => index)).size
  // Instances are numbered, and a smaller service keeps the lowest numbers.
  if (tasks.some(({ index }) => index < left)) {
    throw new MarathonError(422, 'Object is not valid', [
      {
        path: '/scale',
        errors: [
          `scaling down removes only the last instances: scale to ${left}, or kill without scale`,
        ],
      },
    ])
  }
  await deps.ask(ScaleService, { scale_service: { name, count: Math.max(left, 0) } })
  return deploymentResponse(deploymentOf({ name, version }), deps)
}
