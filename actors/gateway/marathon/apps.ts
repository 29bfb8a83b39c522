/**
 * `/v2/apps`: reads, creates, changes and removes apps. A change becomes a document for the
 * scheduler.
 */
import { ApplyWork, RemoveService, ScaleService } from '../../../protocol/work.ts'
import { nameOf } from '../../../src/workloads/import/marathon.ts'
import { type App, absoluteId, appOf, idOf, type Service, versionOf } from './app-definition.ts'
import {
  allServices,
  appNamed,
  type Dependencies,
  deploymentResponse,
  pathsOf,
  requireService,
  serviceNamed,
  serviceOf,
} from './dependencies.ts'
import { deploymentOf, isDeploying } from './deployment-state.ts'
import { appFields, newId } from './fields.ts'
import { parseLabelSelector } from './labels.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'
import {
  documentFrom,
  mergedDocument,
  withoutReplacedFields,
  withPort,
  withVersionTime,
} from './service-documents.ts'
import { tasksOf } from './tasks.ts'
import { validateBody, validationError } from './validate-body.ts'
import { revertToVersion } from './versions.ts'

export async function listApps({ query, deps }: RequestContext): Promise<Response> {
  const services = await allServices(deps)
  const path = pathsOf(services)
  const [cmd = '', id = '', label = ''] = ['cmd', 'id', 'label'].map((name) => query.text(name))
  const selected = parseLabelSelector(label)
  const { withTasks, headers } = parseEmbed(query.list('embed'))
  const apps = services
    .map((service) => ({ service, app: appOf(service, path) }))
    .filter(({ app }) => String(app.cmd ?? '').includes(cmd) && app.id.includes(id))
    .filter(({ app }) => selected(app.labels ?? {}))
  const shown = apps.map(({ service, app }) => ({ ...app, ...statusFieldsOf(service, withTasks) }))
  return marathonResponse(200, { apps: shown }, headers)
}

/** Implements `embed`. Counts and deployments are always included. */
export function parseEmbed(query: readonly string[]) {
  const requested = query.map((each) => each.replace(/^apps?\./, ''))
  const missing = requested.filter(
    (each) => !['tasks', 'counts', 'count', 'deployments'].includes(each),
  )
  const ignored = missing.map((each) => `embed=${encodeURIComponent(each)}`).join('; ')
  const headers: Record<string, string> = ignored === '' ? {} : { 'meseta-left-out': ignored }
  return { withTasks: requested.includes('tasks') || requested.includes('failures'), headers }
}

export async function showApp({
  parts: [id = ''],
  query,
  deps,
}: RequestContext): Promise<Response> {
  const service = await requireService(id, deps)
  const app = { ...(await appNamed(service, deps)), ...statusFieldsOf(service, true) }
  return marathonResponse(200, { app }, parseEmbed(query.list('embed')).headers)
}

/** Read-only fields of an app. */
export function statusFieldsOf(service: Service, withTasks: boolean): object {
  const { state, document, instances } = service
  const isChecked = document.health !== undefined
  return {
    tasksStaged: instances.filter((task) => task.state === 'starting').length,
    tasksRunning: state.running,
    tasksHealthy: isChecked ? state.available : 0,
    tasksUnhealthy: isChecked ? Math.max(state.running - state.available, 0) : 0,
    deployments: isDeploying(state) ? [{ id: deploymentOf(state) }] : [],
    ...(withTasks && { tasks: tasksOf(service) }),
  }
}

export async function createApp({ body, deps }: RequestContext): Promise<Response> {
  const { app, headers } = checkedApp(await body())
  if (app.id === undefined)
    throw validationError([{ path: '/id', problem: 'error.path.missing' }], 400)
  const id = absoluteId(app.id)
  if ((await serviceOf(id, deps)) !== undefined) {
    throw new MarathonError(409, `An app with id [${id}] already exists.`)
  }
  await create({ ...app, id }, deps)
  const service = await requireService(id, deps)
  const deployment = { 'marathon-deployment-id': deploymentOf(service.state) }
  const document = { ...(await appNamed(service, deps)), ...statusFieldsOf(service, true) }
  return marathonResponse(201, document, { ...headers, ...deployment, location: id })
}

/** Like PATCH, PUT changes only the given fields, unless it has `partialUpdate=false`. */
export async function putApp(request: RequestContext): Promise<Response> {
  const { body, parts, query, deps } = request
  const { app, headers } = checkedApp(await body(), parts[0])
  const id = parts[0] ?? ''
  const service = await serviceOf(id, deps)
  if (service === undefined) {
    await create({ ...app, id }, deps)
    return changed(id, deps, 201, headers)
  }
  // A version alone is a request to go back to it.
  const { version } = app as { readonly version?: string }
  if (version !== undefined && Object.keys(app).every((each) => ['id', 'version'].includes(each))) {
    await revertToVersion(service, version, deps)
    return changed(id, deps, 200)
  }
  if (query.flag('partialUpdate') === false) {
    await replace(service, documentFrom(withPort({ ...app, id }), versionOf(service)), deps)
  } else await merge(service, app, deps)
  return changed(id, deps, 200, headers)
}

/** Changes several apps at once, as scripts do for whole environments. */
export const putApps = (request: RequestContext): Promise<Response> => changeAll(request, putApp)
export const patchApps = (request: RequestContext): Promise<Response> =>
  changeAll(request, patchApp)

async function changeAll(
  request: RequestContext,
  change: (request: RequestContext) => Promise<Response>,
): Promise<Response> {
  const apps = await request.body()
  if (!Array.isArray(apps))
    throw validationError([{ path: '', problem: 'error.expected.jsarray' }], 400)
  // All are checked before any is changed.
  const ids = apps.map((app, index) => {
    const { id } = checkedApp(app).app
    if (id === undefined)
      throw validationError([{ path: `(${index})/id`, problem: 'error.path.missing' }], 400)
    return absoluteId(id)
  })
  let last: Response | undefined
  for (const [index, app] of apps.entries())
    last = await change({ ...request, parts: [ids[index] as string], body: async () => app })
  return last ?? deploymentResponse('', request.deps)
}

export async function patchApp({
  body,
  parts: [id = ''],
  deps,
}: RequestContext): Promise<Response> {
  const { app, headers } = checkedApp(await body(), id)
  await merge(await requireService(id, deps), app, deps)
  return changed(id, deps, 200, headers)
}

export async function removeApp({ parts: [id = ''], deps }: RequestContext): Promise<Response> {
  const { state } = await requireService(id, deps)
  await deps.ask(RemoveService, { remove_service: { name: state.name } })
  return deploymentResponse(deploymentOf(state), deps)
}

/**
 * Creates a new version with the same content, whose instances replace the others as in an update.
 */
export async function restartApp({ parts: [id = ''], deps }: RequestContext): Promise<Response> {
  const { state, document } = await requireService(id, deps)
  await apply(state.name, withVersionTime(document, deps), deps)
  return changed(id, deps, 200)
}

async function create(app: App, deps: Dependencies): Promise<void> {
  const problems = newId(app.id, '/id')
  if (problems.length > 0) throw validationError(problems)
  const name = nameOf(app.id)
  const other = await serviceNamed(name, deps)
  if (other !== undefined) {
    throw new MarathonError(
      409,
      `The service ${name} is already the app ${idOf(other)}: choose another id.`,
    )
  }
  await apply(name, withVersionTime(documentFrom(withPort(app), undefined), deps), deps)
}

/** Changes the fields in the body. Fields that only services have stay unchanged. */
async function merge(service: Service, change: Partial<App>, deps: Dependencies): Promise<void> {
  const { state } = service
  const { instances, ...others } = change
  if (Object.keys(others).every((field) => field === 'id')) {
    if (instances !== undefined) {
      const scale_service = { name: state.name, count: instances as number }
      await deps.ask(ScaleService, { scale_service })
    }
    return
  }
  const app = await appNamed(service, deps)
  const next = { ...withoutReplacedFields(app, change), ...change, id: app.id }
  await replace(service, mergedDocument(service, app, next, 'upgradeStrategy' in change), deps)
}

/**
 * The time of the version changes only if instances are replaced, because it is one of their
 * variables.
 */
async function replace(
  { state: { name } }: Service,
  document: Record<string, unknown>,
  deps: Dependencies,
): Promise<void> {
  const apply_work = { work: { service: { [name]: document } }, plan: true }
  const { changes } = (await deps.ask(ApplyWork, { apply_work })).apply_work
  const restarts = changes.some(({ change }) => change === 'replace')
  await apply(name, restarts ? withVersionTime(document, deps) : document, deps)
}

async function apply(name: string, document: object, { ask }: Dependencies): Promise<void> {
  await ask(ApplyWork, { apply_work: { work: { service: { [name]: document } } } })
}

async function changed(
  id: string,
  deps: Dependencies,
  status: number,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  const { state } = await requireService(id, deps)
  return deploymentResponse(deploymentOf(state), deps, status, headers)
}

function checkedApp(body: unknown, id?: string) {
  const { fields, headers } = validateBody(body, appFields, id)
  return { app: fields as App, headers }
}
