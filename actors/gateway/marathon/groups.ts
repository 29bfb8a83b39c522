/** `/v2/groups`: the tree that the paths of apps form. A group exists as long as it has an app. */
import { ScaleService } from '../../../protocol/work.ts'
import { answer, Refused } from './answers.ts'
import { absolute, appOf, idOf, type Service, versionOf } from './app-definition.ts'
import { embedded, lifeOf } from './apps.ts'
import { checked, notValid } from './checked.ts'
import { allServices, deployed, deploymentOf, pathsOf, timeOf, type Ways } from './dependencies.ts'
import { type GroupUpdate, groupFields, planGroup } from './group-plan.ts'
import { applyGroup, removeAll, stepsOf } from './group-work.ts'
import { fullPath, isBelow, parentOf } from './paths.ts'
import type { Asked } from './requests.ts'
import { tasksOf } from './tasks.ts'

export async function showGroup({ parts: [path = '/'], query, ways }: Asked): Promise<Response> {
  const id = absolute(path)
  const services = await allServices(ways)
  if (id !== '/') within(id, services)
  const asked = query.list('embed')
  const embeds = (what: string) =>
    asked.length === 0 || asked.some((each) => each === what || each.startsWith(`${what}.`))
  const inApps = asked.flatMap((each) => /^group\.apps\.(.+)/.exec(each)?.[1] ?? [])
  const { withTasks, headers } = embedded(inApps)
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
        apps: own.map((each) => ({ ...appOf(each, pathOf), ...lifeOf(each, withTasks) })),
      }),
      ...(embeds('group.groups') && { groups: groupsIn(group, all).map(groupOf) }),
      ...(embeds('group.pods') && { pods: [] }),
      // Its apps keep them.
      dependencies: [],
      ...(version !== undefined && { version }),
      enforceRole: false,
    }
  }
  return answer(200, groupOf(id), headers)
}

/** Paths of the groups directly in a group. */
function groupsIn(group: string, services: readonly Service[]): string[] {
  const depth = group === '/' ? 1 : group.split('/').length
  const paths = services.map((service) => idOf(service).split('/'))
  const deeper = paths.filter(({ length }) => length > depth + 1)
  return [...new Set(deeper.map((parts) => parts.slice(0, depth + 1).join('/')))].sort()
}

/** `/v2/groups/ID/apps` */
export async function listGroupApps({ parts: [path = '/'], query, ways }: Asked) {
  const services = await allServices(ways)
  const pathOf = pathsOf(services)
  const { withTasks, headers } = embedded(query.list('embed'))
  const apps = services
    .filter((service) => isBelow(idOf(service), absolute(path)))
    .map((service) => ({ ...appOf(service, pathOf), ...lifeOf(service, withTasks) }))
  return answer(200, apps, headers)
}

/** `/v2/apps/ID/*` */
export async function showAppsBelow({ parts: [path = '/'], ways }: Asked): Promise<Response> {
  const services = await allServices(ways)
  const pathOf = pathsOf(services)
  const apps = within(absolute(path), services).map((service) => ({
    ...appOf(service, pathOf),
    ...lifeOf(service, true),
  }))
  return answer(200, { '*': apps })
}

// The tasks of `/v2/apps/ID/*`.
export async function listTasksBelow({ parts: [path = '/'], ways }: Asked): Promise<Response> {
  const services = within(absolute(path), await allServices(ways))
  return answer(200, { tasks: services.flatMap(tasksOf) })
}

export async function listGroupVersions(): Promise<Response> {
  const instead = 'PUT /v2/apps with a list of {id, version} reverts several apps.'
  throw new Refused(501, `Groups have no versions. Each app has: /v2/apps/ID/versions. ${instead}`)
}

export async function createGroup(asked: Asked): Promise<Response> {
  const { ways } = asked
  const { update, id, headers } = await updateIn(asked)
  const services = await allServices(ways)
  if (id === '/' || services.some((service) => isBelow(idOf(service), id)))
    throw new Refused(409, `Group ${id} is already created. Use PUT to change this group.`)
  if (services.some((service) => idOf(service) === id))
    throw new Refused(409, `An app with the path ${id} already exists.`)
  const plan = planGroup(update, id, services)
  if (plan.apps.length === 0)
    throw notValid([{ path: '/apps', problem: 'a group exists as long as it has apps: give one' }])
  const apps = await applyGroup(plan, services, ways)
  return deployedAll(id, apps, ways, 201, { ...headers, location: id })
}

export async function putGroup(asked: Asked): Promise<Response> {
  const { query, ways } = asked
  const { update, id, headers } = await updateIn(asked)
  const services = await allServices(ways)
  const { scaleBy, ...others } = update
  if (scaleBy !== undefined) {
    if (Object.keys(others).some((field) => field !== 'id'))
      throw notValid([{ path: '/scaleBy', problem: 'changes the group alone: leave out the rest' }])
    if (query.isDryRun()) return answer(200, { steps: scalingSteps(id, scaleBy, services) })
    return scaleGroup(id, scaleBy, services, ways)
  }
  const plan = planGroup(update, id, services)
  if (query.isDryRun()) return answer(200, { steps: await stepsOf(plan, services, ways) }, headers)
  return deployedAll(id, await applyGroup(plan, services, ways), ways, 200, headers)
}

function scalingSteps(id: string, by: number, services: readonly Service[]): object[] {
  return within(id, services)
    .filter(({ state }) => Math.ceil(state.count * by) !== state.count)
    .map((service) => ({ actions: [{ action: 'ScaleApplication', app: idOf(service) }] }))
}

async function scaleGroup(id: string, by: number, services: readonly Service[], ways: Ways) {
  const all = within(id, services)
  for (const { state } of all) {
    const scale_service = { name: state.name, count: Math.ceil(state.count * by) }
    await ways.ask(ScaleService, { scale_service })
  }
  return deployedAll(id, all.map(idOf), ways)
}

export async function removeGroup({ parts: [path = '/'], ways }: Asked): Promise<Response> {
  const id = absolute(path)
  const all = within(id, await allServices(ways))
  await removeAll(all, ways)
  return deployedAll(id, all.map(idOf), ways)
}

/** The services of a group, which must exist. */
function within(id: string, services: readonly Service[]): Service[] {
  const found = services.filter((service) => isBelow(idOf(service), id))
  if (found.length === 0 && id !== '/') throw new Refused(404, `Group '${id}' does not exist`)
  return found
}

async function updateIn({ parts: [path = '/'], body }: Asked) {
  const { fields, headers } = checked(await body(), groupFields)
  const update = fields as GroupUpdate
  return { update, id: fullPath(update.id ?? '', absolute(path)), headers }
}

/** Scripts wait until no deployment has the id of the answer. */
async function deployedAll(
  group: string,
  apps: readonly string[],
  ways: Ways,
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  const version = timeOf(ways)
  const changed = (await allServices(ways)).filter((service) => apps.includes(idOf(service)))
  const id = `${group.slice(1).replaceAll('/', '-') || 'all'}.${version}`
  const parts = new Set(changed.map(({ state }) => deploymentOf(state)))
  ways.joint.add({ id, version, apps, parts })
  return deployed(id, ways, status, headers)
}
