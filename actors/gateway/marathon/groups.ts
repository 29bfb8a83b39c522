/** `/v2/groups`: the tree that the paths of apps form. A group exists as long as it has an app. */
import { ScaleService } from '../../../protocol/work.ts'
import { absoluteId, appOf, idOf, type Service, versionOf } from './app-definition.ts'
import { parseEmbed, statusFieldsOf } from './apps.ts'
import {
  allServices,
  currentTime,
  type Dependencies,
  deploymentResponse,
  pathsOf,
} from './dependencies.ts'
import { deploymentOf } from './deployment-state.ts'
import { applyGroup, removeAll, stepsOf } from './group-apply.ts'
import { type GroupUpdate, groupFields, planGroup } from './group-plan.ts'
import { fullPath, isBelow, parentOf } from './paths.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'
import { tasksOf } from './tasks.ts'
import { validateBody, validationError } from './validate-body.ts'

export async function showGroup({
  parts: [path = '/'],
  query,
  deps,
}: RequestContext): Promise<Response> {
  const id = absoluteId(path)
  const services = await allServices(deps)
  if (id !== '/') servicesInGroup(id, services)
  const requested = query.list('embed')
  const embeds = (what: string) =>
    requested.length === 0 || requested.some((each) => each === what || each.startsWith(`${what}.`))
  const inApps = requested.flatMap((each) => /^group\.apps\.(.+)/.exec(each)?.[1] ?? [])
  const { withTasks, headers } = parseEmbed(inApps)
  const pathOf = pathsOf(services)
  const groupOf = (group: string): object => {
    const all = services.filter((service) => isBelow(idOf(service), group))
    const own = all.filter((service) => parentOf(idOf(service)) === group)
    const [version] = all
      .flatMap((service) => versionOf(service) ?? [])
      .sort()
      .reverse()
    return {
      id: group,
      ...(embeds('group.apps') && {
        apps: own.map((each) => ({ ...appOf(each, pathOf), ...statusFieldsOf(each, withTasks) })),
      }),
      ...(embeds('group.groups') && { groups: groupsIn(group, all).map(groupOf) }),
      ...(embeds('group.pods') && { pods: [] }),
      // Its apps keep them.
      dependencies: [],
      ...(version !== undefined && { version }),
      enforceRole: false,
    }
  }
  return marathonResponse(200, groupOf(id), headers)
}

/** Paths of the groups directly in a group. */
function groupsIn(group: string, services: readonly Service[]): string[] {
  const depth = group === '/' ? 1 : group.split('/').length
  const paths = services.map((service) => idOf(service).split('/'))
  const deeper = paths.filter(({ length }) => length > depth + 1)
  return [...new Set(deeper.map((parts) => parts.slice(0, depth + 1).join('/')))].sort()
}

/** `/v2/groups/ID/apps` */
export async function listGroupApps({ parts: [path = '/'], query, deps }: RequestContext) {
  const services = await allServices(deps)
  const pathOf = pathsOf(services)
  const { withTasks, headers } = parseEmbed(query.list('embed'))
  const apps = services
    .filter((service) => isBelow(idOf(service), absoluteId(path)))
    .map((service) => ({ ...appOf(service, pathOf), ...statusFieldsOf(service, withTasks) }))
  return marathonResponse(200, apps, headers)
}

/** `/v2/apps/ID/*` */
export async function showAppsBelow({
  parts: [path = '/'],
  deps,
}: RequestContext): Promise<Response> {
  const services = await allServices(deps)
  const pathOf = pathsOf(services)
  const apps = servicesInGroup(absoluteId(path), services).map((service) => ({
    ...appOf(service, pathOf),
    ...statusFieldsOf(service, true),
  }))
  return marathonResponse(200, { '*': apps })
}

// The tasks of `/v2/apps/ID/*`.
export async function listTasksBelow({
  parts: [path = '/'],
  deps,
}: RequestContext): Promise<Response> {
  const services = servicesInGroup(absoluteId(path), await allServices(deps))
  return marathonResponse(200, { tasks: services.flatMap(tasksOf) })
}

export async function listGroupVersions(): Promise<Response> {
  const instead = 'PUT /v2/apps with a list of {id, version} reverts several apps.'
  throw new MarathonError(
    501,
    `Groups have no versions. Each app has: /v2/apps/ID/versions. ${instead}`,
  )
}

export async function createGroup(request: RequestContext): Promise<Response> {
  const { deps } = request
  const { update, id, headers } = await updateIn(request)
  const services = await allServices(deps)
  if (id === '/' || services.some((service) => isBelow(idOf(service), id)))
    throw new MarathonError(409, `Group ${id} is already created. Use PUT to change this group.`)
  if (services.some((service) => idOf(service) === id))
    throw new MarathonError(409, `An app with the path ${id} already exists.`)
  const plan = planGroup(update, id, services)
  if (plan.apps.length === 0)
    throw validationError([
      { path: '/apps', problem: 'a group exists as long as it has apps: give one' },
    ])
  const apps = await applyGroup(plan, services, deps)
  return groupDeploymentResponse(id, apps, deps, 201, { ...headers, location: id })
}

export async function putGroup(request: RequestContext): Promise<Response> {
  const { query, deps } = request
  const { update, id, headers } = await updateIn(request)
  const services = await allServices(deps)
  const { scaleBy, ...others } = update
  if (scaleBy !== undefined) {
    if (Object.keys(others).some((field) => field !== 'id'))
      throw validationError([
        { path: '/scaleBy', problem: 'changes the group alone: leave out the rest' },
      ])
    if (query.isDryRun())
      return marathonResponse(200, { steps: scalingSteps(id, scaleBy, services) })
    return scaleGroup(id, scaleBy, services, deps)
  }
  const plan = planGroup(update, id, services)
  if (query.isDryRun())
    return marathonResponse(200, { steps: await stepsOf(plan, services, deps) }, headers)
  return groupDeploymentResponse(id, await applyGroup(plan, services, deps), deps, 200, headers)
}

function scalingSteps(id: string, by: number, services: readonly Service[]): object[] {
  return servicesInGroup(id, services)
    .filter(({ state }) => Math.ceil(state.count * by) !== state.count)
    .map((service) => ({ actions: [{ action: 'ScaleApplication', app: idOf(service) }] }))
}

async function scaleGroup(
  id: string,
  by: number,
  services: readonly Service[],
  deps: Dependencies,
) {
  const all = servicesInGroup(id, services)
  for (const { state } of all) {
    const scale_service = { name: state.name, count: Math.ceil(state.count * by) }
    await deps.ask(ScaleService, { scale_service })
  }
  return groupDeploymentResponse(id, all.map(idOf), deps)
}

export async function removeGroup({
  parts: [path = '/'],
  deps,
}: RequestContext): Promise<Response> {
  const id = absoluteId(path)
  const all = servicesInGroup(id, await allServices(deps))
  await removeAll(all, deps)
  return groupDeploymentResponse(id, all.map(idOf), deps)
}

/** The services of a group, which must exist. */
function servicesInGroup(id: string, services: readonly Service[]): Service[] {
  const found = services.filter((service) => isBelow(idOf(service), id))
  if (found.length === 0 && id !== '/') throw new MarathonError(404, `Group '${id}' does not exist`)
  return found
}

async function updateIn({ parts: [path = '/'], body }: RequestContext) {
  const { fields, headers } = validateBody(await body(), groupFields)
  const update = fields as GroupUpdate
  return { update, id: fullPath(update.id ?? '', absoluteId(path)), headers }
}

/** Scripts wait until no deployment has the id of the answer. */
async function groupDeploymentResponse(
  group: string,
  apps: readonly string[],
  deps: Dependencies,
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  const version = currentTime(deps)
  const changed = (await allServices(deps)).filter((service) => apps.includes(idOf(service)))
  const id = `${group.slice(1).replaceAll('/', '-') || 'all'}.${version}`
  const parts = new Set(changed.map(({ state }) => deploymentOf(state)))
  deps.groupDeployments.add({ id, version, apps, parts })
  return deploymentResponse(id, deps, status, headers)
}
