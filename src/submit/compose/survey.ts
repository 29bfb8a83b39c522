import type { Team } from '../../../protocol/access/teams.ts'
import { GetTeams } from '../../../protocol/operator/index.ts'
import { err, ok } from '../../../protocol/result.ts'
import { GetServices } from '../../../protocol/work/index.ts'
import {
  type Namespaces,
  namespaceOf,
  qualifyName,
  roleOfName,
  shortName,
} from '../../../protocol/work/names.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { teamOfRole } from '../../security/acl/index.ts'
import type { Target } from '../../workloads/import/compose/application/index.ts'
import type { LiveWrite } from '../../workloads/import/compose/application/writers.ts'
import { roleOfProject } from '../../workloads/import/compose/checking.ts'
import { namesIn, type Project } from '../../workloads/import/compose/index.ts'
import { isVolumeAt } from '../../workloads/import/compose/own-data.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { isBelow } from '../../workloads/task-files.ts'
import { writesOf } from '../../workloads/writes.ts'
import { dryRun } from '../applying.ts'
import {
  callScheduler,
  describeJob,
  describeService,
  inAllRoles,
  instancesOf,
  roleOf,
  unlessMissing,
} from '../client.ts'
import { packFiles } from '../local-files.ts'
import { namesInRole } from '../names.ts'
import { homesOf, readNamedStorage } from '../storage.ts'
import { findLocalAgents } from './local-agents.ts'

/** What the cluster has in the project's role. */
export async function contentsOf(client: ClusterClient, project: Project) {
  const ofLogin = async () =>
    ((await callScheduler(client, GetServices, {})) as Namespaces).login_role
  const role = roleOfProject(project, roleOf(client) ?? (await ofLogin()))
  const [services, jobs, { all, retained, fullName }] = await Promise.all([
    storedWork(client, 'service', role),
    storedWork(client, 'job', role),
    readNamedStorage(inAllRoles(client)),
  ])
  const isInRole = (name: string) => name === fullName(qualifyName(shortName(name), role))
  const storage = all.filter(({ name }) => isInRole(name))
  const keptData = [
    ...retained
      .filter(({ service }) => isInRole(service))
      .map((each) => ({ ...each, name: shortName(each.service) })),
    ...storage
      .filter((each) => !each.external && each.services.length + each.jobs.length === 0)
      .map((each) => ({ ...each, name: `@${shortName(each.name)}` })),
  ]
  const digests = [...keptData, ...services, ...jobs].flatMap(({ name, folder_digest }) =>
    folder_digest === undefined ? [] : [[name, folder_digest] as const],
  )
  return {
    role,
    service: new Map(services.map(({ name, document }) => [name, document])),
    job: new Map(jobs.map(({ name, document }) => [name, document])),
    folderDigests: new Map(digests),
    storage,
    visibleStorage: all.map(({ name }) => name),
  }
}

export async function targetOf(client: ClusterClient, project: Project): Promise<Target> {
  const contents = await contentsOf(client, project)
  const { role, service, storage: named } = contents
  const own = namesIn(project)
  const full = (name: string) => qualifyName(name, role)
  const { localHosts, hasOtherHosts } = await findLocalAgents(client, project, contents)
  const [homes, team, { get_services }] = await Promise.all([
    Promise.all(own.work.map(async (name) => [name, await homesOf(client, full(name))] as const)),
    teamOf(client, role),
    callScheduler(client, GetServices, {}),
  ])
  const running = own.work.filter((name) => service.has(name))
  const instances = await Promise.all(running.map((name) => instancesOf(client, full(name))))
  const noted = running.map(async (name) => {
    const found = await unlessMissing(describeService(client, full(name)))
    return [name, found?.service.former_defaults ?? []] as const
  })
  const formerDefaults = new Map(await Promise.all(noted))
  const places = [
    ...instances.flat(),
    ...homes.flatMap(([, all]) => all),
    ...named.flatMap(
      ({ name, location }) => (own.mountsStorage(shortName(name)) && location) || [],
    ),
  ]
  return {
    ...contents,
    team,
    formerDefaults,
    lacksNetworks: get_services.has_networks !== true,
    isMemoryLimited: team?.memory_limit ?? false,
    removed: new Map(homes.map(([name, [home]]) => [name, { labels: home?.labels }])),
    hasOwnData(name, path) {
      const { storage = {}, files = {} } = (service.get(name) ?? {}) as Partial<ServiceDocument>
      if (typeof storage[path] === 'number') return true
      if (Object.keys(files).some((each) => each === path || isBelow(each, path))) return false
      const all = new Map(homes).get(name) ?? []
      return all.some(({ volumes }) => Object.keys(volumes).some((id) => isVolumeAt(id, path)))
    },
    storage: new Set(named.map(({ name }) => shortName(name))),
    hosts: [...new Set(places.map(({ hostname }) => hostname))],
    localHosts,
    hasOtherHosts,
    dryRun: async (documents) =>
      dryRun(client, await packFiles(documents)).then(ok, (error) => {
        if (error instanceof CommandError) return err(error)
        throw error
      }),
    findWrites: (isWanted) => liveWrites(client, role, isWanted),
  }
}

/** The writes of the services that run or may start again. Names in `role` always have that prefix. */
export async function liveWrites(
  client: ClusterClient,
  role: string,
  isWanted: (name: string) => boolean,
): Promise<LiveWrite[]> {
  const answer = await callScheduler(inAllRoles(client), GetServices, {})
  const all = answer.get_services.services.map(async ({ name: listed, count, completed = 0 }) => {
    const isInRole = roleOfName(listed) === namespaceOf(role, answer as Namespaces)
    const name = isInRole ? qualifyName(listed, role) : listed
    const exact = qualifyName(listed, '*')
    if (!isWanted(name) || count <= completed) return []
    const found = await unlessMissing(describeService(client, exact))
    if (found === undefined) return []
    const writes = writesOf(name, { ...found.document, count } as unknown as ServiceDocument)
    const hasPaths = writes.some(({ kind }) => kind === 'path')
    const instances = hasPaths ? await instancesOf(client, exact) : []
    return writes.map((write) => ({ ...write, instances: write.kind === 'path' ? instances : [] }))
  })
  return (await Promise.all(all)).flat()
}

/** The services or jobs of a role, with their short names. */
async function storedWork(client: ClusterClient, kind: 'service' | 'job', role: string) {
  const describe = kind === 'job' ? describeJob : describeService
  const entries = (await namesInRole(client, kind, role)).map(async (name) => {
    const found = await unlessMissing<{
      document: Record<string, unknown>
      folder_digest?: string
    }>(describe(client, qualifyName(name, role)))
    return found === undefined ? [] : [{ ...found, name }]
  })
  return (await Promise.all(entries)).flat()
}

/** Undefined also if the login may not list teams. */
async function teamOf(client: ClusterClient, role: string): Promise<Team | undefined> {
  const answer = await client.master(GetTeams).catch(() => undefined)
  const teamRoles = new Map(answer?.get_teams.teams.map(({ name, settings }) => [name, settings]))
  return teamOfRole({ teamRoles }, role)
}
