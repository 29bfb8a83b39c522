/** `/v2/groups`: the tree that the paths of apps form. A group exists as long as it has an app. */
import { ScaleService } from '../../../protocol/work/index.ts'
import { fullPath, isBelow, parentOf } from '../../../src/workloads/import/marathon/paths.ts'
import { absoluteId, appOf, idOf, type Service } from './app-definition.ts'
import { applyApps, plannedActions, removeAll } from './apply.ts'
import { changeResponse } from './changes.ts'
import { allServices, type Dependencies, pathsOf } from './dependencies.ts'
import { type Action, timeOf } from './deployment-state.ts'
import { type GroupUpdate, groupFields, planGroup } from './group-plan.ts'
import { isForPython } from './python-client.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'
import { parseEmbed, statusFieldsOf, tasksOf } from './status.ts'
import { validateBody, validationError } from './validate-body.ts'
import { normalTime, revertTo, timeOfVersion, versionsOf } from './versions.ts'

export async function showGroup(request: RequestContext): Promise<Response> {
  const { id, services, members } = await groupIn(request)
  return groupResponse(id, members, services, request, true)
}

function groupResponse(
  id: string,
  members: readonly Service[],
  services: readonly Service[],
  { query, deps }: RequestContext,
  withStatus: boolean,
): Response {
  const requested = query.list('embed')
  const embeds = (what: string) =>
    requested.length === 0 || requested.some((each) => each === what || each.startsWith(`${what}.`))
  const { embed, headers } = parseEmbed(requested.filter((each) => each.startsWith('group.apps.')))
  const pathOf = pathsOf(services)
  const describe = (each: Service) => ({
    ...appOf(each, pathOf),
    ...(withStatus && statusFieldsOf(each, embed, deps)),
  })
  const groupOf = (group: string): object => {
    const all = members.filter((service) => isBelow(idOf(service), group))
    const own = all.filter((service) => parentOf(idOf(service)) === group)
    const version = all.map(timeOfVersion).sort().at(-1)
    return {
      id: group,
      ...(embeds('group.apps') && { apps: own.map(describe) }),
      ...(embeds('group.groups') && { groups: groupsIn(group, all).map(groupOf) }),
      ...(embeds('group.pods') && { pods: [] }),
      // Its apps keep them.
      dependencies: [],
      ...(version !== undefined && { version }),
      ...(!isForPython(query) && { enforceRole: false }),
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
export async function listGroupApps({ id: path, query, deps }: RequestContext) {
  const services = await allServices(deps)
  const pathOf = pathsOf(services)
  const { embed, headers } = parseEmbed(query.list('embed'))
  const apps = services
    .filter((service) => isBelow(idOf(service), absoluteId(path)))
    .map((service) => ({ ...appOf(service, pathOf), ...statusFieldsOf(service, embed, deps) }))
  return marathonResponse(200, apps, headers)
}

/** `/v2/apps/ID/*` */
export async function showAppsBelow(request: RequestContext): Promise<Response> {
  const { services, members } = await groupIn(request)
  const pathOf = pathsOf(services)
  const { embed, headers } = parseEmbed(request.query.list('embed'))
  const apps = members.map((service) => ({
    ...appOf(service, pathOf),
    ...statusFieldsOf(service, ['failures', ...embed], request.deps),
  }))
  return marathonResponse(200, { '*': apps }, headers)
}

// The tasks of `/v2/apps/ID/*`.
export async function listTasksBelow(request: RequestContext): Promise<Response> {
  const { members } = await groupIn(request)
  return marathonResponse(200, { tasks: members.flatMap((each) => tasksOf(each)) })
}

/** A group's versions are the versions of its current apps. Newest first. */
export async function listGroupVersions(request: RequestContext): Promise<Response> {
  const { members } = await groupIn(request)
  const times = new Set<string>()
  for (const service of members)
    for (const each of await versionsOf(service, request.deps)) times.add(timeOfVersion(each))
  return marathonResponse(200, [...times].sort().reverse())
}

export async function showGroupVersion(request: RequestContext): Promise<Response> {
  const { id, services, members } = await groupIn(request)
  const then = await membersAt(id, members, request.item, request.deps)
  return groupResponse(id, [...then.values()], services, request, false)
}

/** Not a route of Marathon, but marathon-python uses it. */
export async function revertGroup(request: RequestContext): Promise<Response> {
  const { id, members } = await groupIn(request)
  return revert(id, members, request.item, request)
}

/** For each app that existed at that time, what it was like. */
async function membersAt(
  id: string,
  members: readonly Service[],
  text: string,
  deps: Dependencies,
) {
  const time = normalTime(text)
  const then = new Map<Service, Service>()
  let isComplete = true
  for (const service of members) {
    const found = (await versionsOf(service, deps)).findLast((each) => timeOfVersion(each) <= time)
    if (found !== undefined) then.set(service, found)
    else isComplete &&= timeOf(service.created) > time
  }
  if (isComplete && [...then.values()].some((each) => timeOfVersion(each) === time)) return then
  throw new MarathonError(404, `Group '${id}' does not exist in version ${text}`)
}

async function revert(
  group: string,
  members: readonly Service[],
  time: string,
  { query, deps }: RequestContext,
): Promise<Response> {
  const then = await membersAt(group, members, time, deps)
  const removed = members.filter((each) => !then.has(each))
  if (query.isDryRun()) {
    const changed = [...then].flatMap(([now, { state }]): Action[] => {
      if (state.version !== now.state.version)
        return [{ action: 'RestartApplication', app: idOf(now) }]
      return state.count === now.state.count ? [] : [{ action: 'ScaleApplication', app: idOf(now) }]
    })
    const stopped = removed.map((each): Action => ({ action: 'StopApplication', app: idOf(each) }))
    return stepsResponse([...changed, ...stopped])
  }
  for (const [service, earlier] of then) await revertTo(service, earlier, deps)
  await removeAll(removed, deps)
  const headers = { 'meseta-left-out': 'apps that were deleted since that version do not return' }
  return changeResponse({ before: [...then.keys()], removed, group }, deps, 200, headers)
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
  const change = await applyApps({ ...plan, mode: 'group' }, services, deps)
  return changeResponse({ ...change, group: id }, deps, 201, { ...headers, location: id })
}

export async function putGroup(request: RequestContext): Promise<Response> {
  const { query, deps } = request
  const { update, id, headers } = await updateIn(request)
  const services = await allServices(deps)
  const { scaleBy, version } = update
  if (scaleBy !== undefined || version !== undefined) {
    const path = scaleBy === undefined ? '/version' : '/scaleBy'
    if (Object.keys(update).filter((field) => field !== 'id').length > 1)
      throw validationError([{ path, problem: 'changes the group alone: leave out the rest' }])
    const members = servicesInGroup(id, services)
    if (scaleBy !== undefined) return scaleGroup(id, members, scaleBy, request)
    return revert(id, members, version as string, request)
  }
  const definitions = { ...planGroup(update, id, services), mode: 'group' as const }
  if (query.isDryRun())
    return stepsResponse(await plannedActions(definitions, services, deps), headers)
  const change = await applyApps(definitions, services, deps)
  return changeResponse({ ...change, group: id }, deps, 200, headers)
}

function stepsResponse(actions: readonly Action[], headers = {}): Response {
  return marathonResponse(200, { steps: actions.map((each) => ({ actions: [each] })) }, headers)
}

async function scaleGroup(
  group: string,
  members: readonly Service[],
  by: number,
  { query, deps }: RequestContext,
) {
  const countOf = ({ state }: Service) => Math.ceil(state.count * by)
  const changed = members.filter((each) => countOf(each) !== each.state.count)
  if (query.isDryRun())
    return stepsResponse(changed.map((each) => ({ action: 'ScaleApplication', app: idOf(each) })))
  for (const each of changed)
    await deps.ask(ScaleService, { scale_service: { name: each.state.name, count: countOf(each) } })
  return changeResponse({ before: members, group }, deps)
}

export async function removeGroup(request: RequestContext): Promise<Response> {
  const { id, members } = await groupIn(request)
  await removeAll(members, request.deps)
  return changeResponse({ removed: members, group: id }, request.deps)
}

/** The group that the address names, which must exist. */
async function groupIn({ id: path, deps }: RequestContext) {
  const id = absoluteId(path)
  const services = await allServices(deps)
  return { id, services, members: servicesInGroup(id, services) }
}

function servicesInGroup(id: string, services: readonly Service[]): Service[] {
  const found = services.filter((service) => isBelow(idOf(service), id))
  if (found.length === 0 && id !== '/') throw new MarathonError(404, `Group '${id}' does not exist`)
  return found
}

async function updateIn({ id: path, body }: RequestContext) {
  const { fields, headers } = validateBody(await body(), groupFields)
  const update = fields as GroupUpdate
  return { update, id: fullPath(update.id ?? '', absoluteId(path)), headers }
}
