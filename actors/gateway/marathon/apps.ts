/**
 * `/v2/apps`: reads, creates, changes and removes apps. A change becomes a document for the
 * scheduler.
 */
import { ApplyWork, RemoveService, ScaleService } from '../../../protocol/work.ts'
import { nameOf } from '../../../src/workloads/import/marathon.ts'
import { answer, Refused } from './answers.ts'
import { type App, absolute, appOf, idOf, type Service, versionOf } from './app-definition.ts'
import { checked, notValid } from './checked.ts'
import { documentFrom, mergedDocument, stamped, without, withPort } from './definitions.ts'
import {
  allServices,
  appNamed,
  deployed,
  deploymentOf,
  isDeploying,
  pathsOf,
  presentService,
  serviceNamed,
  serviceOf,
  type Ways,
} from './dependencies.ts'
import { appFields, newId } from './fields.ts'
import { selects } from './labels.ts'
import type { Asked } from './requests.ts'
import { tasksOf } from './tasks.ts'
import { goBack } from './versions.ts'

export async function listApps({ query, ways }: Asked): Promise<Response> {
  const services = await allServices(ways)
  const path = pathsOf(services)
  const [cmd = '', id = '', label = ''] = ['cmd', 'id', 'label'].map((name) => query.text(name))
  const selected = selects(label)
  const { withTasks, headers } = embedded(query.list('embed'))
  const apps = services
    .map((service) => ({ service, app: appOf(service, path) }))
    .filter(({ app }) => String(app.cmd ?? '').includes(cmd) && app.id.includes(id))
    .filter(({ app }) => selected(app.labels ?? {}))
  const shown = apps.map(({ service, app }) => ({ ...app, ...lifeOf(service, withTasks) }))
  return answer(200, { apps: shown }, headers)
}

/** Implements `embed`. Counts and deployments are always included. */
export function embedded(query: readonly string[]) {
  const asked = query.map((each) => each.replace(/^apps?\./, ''))
  const missing = asked.filter(
    (each) => !['tasks', 'counts', 'count', 'deployments'].includes(each),
  )
  const told = missing.map((each) => `embed=${encodeURIComponent(each)}`).join('; ')
  const headers: Record<string, string> = told === '' ? {} : { 'meseta-left-out': told }
  return { withTasks: asked.includes('tasks') || asked.includes('failures'), headers }
}

export async function showApp({ parts: [id = ''], query, ways }: Asked): Promise<Response> {
  const service = await presentService(id, ways)
  const app = { ...(await appNamed(service, ways)), ...lifeOf(service, true) }
  return answer(200, { app }, embedded(query.list('embed')).headers)
}

/** Read-only fields of an app. */
export function lifeOf(service: Service, withTasks: boolean): object {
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

export async function createApp({ body, ways }: Asked): Promise<Response> {
  const { app, headers } = checkedApp(await body())
  if (app.id === undefined) throw notValid([{ path: '/id', problem: 'error.path.missing' }], 400)
  const id = absolute(app.id)
  if ((await serviceOf(id, ways)) !== undefined) {
    throw new Refused(409, `An app with id [${id}] already exists.`)
  }
  await create({ ...app, id }, ways)
  const service = await presentService(id, ways)
  const deployment = { 'marathon-deployment-id': deploymentOf(service.state) }
  const document = { ...(await appNamed(service, ways)), ...lifeOf(service, true) }
  return answer(201, document, { ...headers, ...deployment, location: id })
}

/** Like PATCH, PUT changes only the given fields, unless it has `partialUpdate=false`. */
export async function putApp(asked: Asked): Promise<Response> {
  const { body, parts, query, ways } = asked
  const { app, headers } = checkedApp(await body(), parts[0])
  const id = parts[0] ?? ''
  const service = await serviceOf(id, ways)
  if (service === undefined) {
    await create({ ...app, id }, ways)
    return changed(id, ways, 201, headers)
  }
  // A version alone is a request to go back to it.
  const { version } = app as { readonly version?: string }
  if (version !== undefined && Object.keys(app).every((each) => ['id', 'version'].includes(each))) {
    await goBack(service, version, ways)
    return changed(id, ways, 200)
  }
  if (query.flag('partialUpdate') === false) {
    await replace(service, documentFrom(withPort({ ...app, id }), versionOf(service)), ways)
  } else await merge(service, app, ways)
  return changed(id, ways, 200, headers)
}

/** Changes several apps at once, as scripts do for whole environments. */
export const putApps = (asked: Asked): Promise<Response> => changeAll(asked, putApp)
export const patchApps = (asked: Asked): Promise<Response> => changeAll(asked, patchApp)

async function changeAll(
  asked: Asked,
  change: (asked: Asked) => Promise<Response>,
): Promise<Response> {
  const apps = await asked.body()
  if (!Array.isArray(apps)) throw notValid([{ path: '', problem: 'error.expected.jsarray' }], 400)
  // All are checked before any is changed.
  const ids = apps.map((app, index) => {
    const { id } = checkedApp(app).app
    if (id === undefined)
      throw notValid([{ path: `(${index})/id`, problem: 'error.path.missing' }], 400)
    return absolute(id)
  })
  let last: Response | undefined
  for (const [index, app] of apps.entries())
    last = await change({ ...asked, parts: [ids[index] as string], body: async () => app })
  return last ?? deployed('', asked.ways)
}

export async function patchApp({ body, parts: [id = ''], ways }: Asked): Promise<Response> {
  const { app, headers } = checkedApp(await body(), id)
  await merge(await presentService(id, ways), app, ways)
  return changed(id, ways, 200, headers)
}

export async function removeApp({ parts: [id = ''], ways }: Asked): Promise<Response> {
  const { state } = await presentService(id, ways)
  await ways.ask(RemoveService, { remove_service: { name: state.name } })
  return deployed(deploymentOf(state), ways)
}

/**
 * Creates a new version with the same content, whose instances replace the others as in an update.
 */
export async function restartApp({ parts: [id = ''], ways }: Asked): Promise<Response> {
  const { state, document } = await presentService(id, ways)
  await apply(state.name, stamped(document, ways), ways)
  return changed(id, ways, 200)
}

async function create(app: App, ways: Ways): Promise<void> {
  const problems = newId(app.id, '/id')
  if (problems.length > 0) throw notValid(problems)
  const name = nameOf(app.id)
  const other = await serviceNamed(name, ways)
  if (other !== undefined) {
    throw new Refused(
      409,
      `The service ${name} is already the app ${idOf(other)}: choose another id.`,
    )
  }
  await apply(name, stamped(documentFrom(withPort(app), undefined), ways), ways)
}

/** Changes the fields in the body. Fields that only services have stay unchanged. */
async function merge(service: Service, change: Partial<App>, ways: Ways): Promise<void> {
  const { state } = service
  const { instances, ...others } = change
  if (Object.keys(others).every((field) => field === 'id')) {
    if (instances !== undefined) {
      const scale_service = { name: state.name, count: instances as number }
      await ways.ask(ScaleService, { scale_service })
    }
    return
  }
  const app = await appNamed(service, ways)
  const next = { ...without(app, change), ...change, id: app.id }
  await replace(service, mergedDocument(service, app, next, 'upgradeStrategy' in change), ways)
}

/**
 * The time of the version changes only if instances are replaced, because it is one of their
 * variables.
 */
async function replace(
  { state: { name } }: Service,
  document: Record<string, unknown>,
  ways: Ways,
): Promise<void> {
  const apply_work = { work: { service: { [name]: document } }, plan: true }
  const { changes } = (await ways.ask(ApplyWork, { apply_work })).apply_work
  const restarts = changes.some(({ change }) => change === 'replace')
  await apply(name, restarts ? stamped(document, ways) : document, ways)
}

async function apply(name: string, document: object, { ask }: Ways): Promise<void> {
  await ask(ApplyWork, { apply_work: { work: { service: { [name]: document } } } })
}

async function changed(
  id: string,
  ways: Ways,
  status: number,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  const { state } = await presentService(id, ways)
  return deployed(deploymentOf(state), ways, status, headers)
}

function checkedApp(body: unknown, id?: string) {
  const { fields, headers } = checked(body, appFields, id)
  return { app: fields as App, headers }
}
