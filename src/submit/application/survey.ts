/** Finds out what a cluster has of a Compose project, and which agents are on this machine. */
import { createHash } from 'node:crypto'
import { realpathSync, statSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { CompareDirectory } from '../../../protocol/operator/index.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { GetInstances, GetJob, GetService, GetStorage } from '../../../protocol/work/index.ts'
import { qualifyName, shortName } from '../../../protocol/work/names.ts'
import { systemHost } from '../../adapters/system/system-host.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { directoryProof } from '../../base/directory-proof.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { agentIdOf } from '../../cluster/reserved.ts'
import { isTemporaryAgent } from '../../cluster/temporary.ts'
import { type ClusterFacts, namesIn, type Project } from '../../workloads/import/compose/index.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import { isBelow } from '../../workloads/task-files.ts'
import { callScheduler } from '../client.ts'
import { namesInRole } from '../names.ts'
import { visibleAgents } from '../planning.ts'
import { readNamedStorage } from '../storage.ts'

export interface Survey extends Omit<ClusterFacts, 'isMemoryLimited'> {
  /** `meseta up` deletes the data of its agents when it ends. */
  readonly isTemporary: boolean
}

export async function surveyCluster(
  client: ClusterClient,
  project: Project,
  role: string,
): Promise<Survey> {
  const own = namesIn(project)
  const full = (name: string) => qualifyName(name, role)
  const [service, job, { own: named, all: visible }, homes, agents] = await Promise.all([
    storedDocuments(client, 'service', role),
    storedDocuments(client, 'job', role),
    namedStorageIn(client, role),
    Promise.all(own.work.map(async (name) => [name, await homesOf(client, full(name))] as const)),
    visibleAgents(client),
  ])
  const workDirs = await Promise.all(agents.map((each) => workDirOf(client, each, project)))
  const local = agents.filter((_, index) => workDirs[index] !== undefined)
  const running = own.work.filter((name) => service.has(name))
  const instances = await Promise.all(running.map((name) => instancesOf(client, full(name))))
  const places = [
    ...instances.flat(),
    ...homes.flatMap(([, all]) => all),
    ...named.flatMap(
      ({ name, location }) => (own.mountsStorage(shortName(name)) && location) || [],
    ),
  ]
  return {
    ...{ service, job },
    removed: new Map(homes.map(([name, [home]]) => [name, { labels: home?.labels }])),
    hasOwnData(name, path) {
      const { storage = {}, files = {} } = (service.get(name) ?? {}) as Partial<ServiceDocument>
      if (typeof storage[path] === 'number') return true
      if (Object.keys(files).some((each) => each === path || isBelow(each, path))) return false
      const all = new Map(homes).get(name) ?? []
      return all.some(({ volumes }) => Object.keys(volumes).some((id) => isVolumeAt(id, path)))
    },
    storage: new Set(named.map(({ name }) => shortName(name))),
    visibleStorage: visible.map(({ name }) => name),
    hosts: [...new Set(places.map(({ hostname }) => hostname))],
    localHosts: [...new Set(local.map(({ agent_info }) => agent_info.hostname))].sort(),
    hasOtherHosts: local.length < agents.length,
    isTemporary: workDirs.some((path) => path !== undefined && isTemporaryAgent(path)),
  }
}

/** The id of a volume ends with its directory, or with a digest if that is an absolute path. */
export function isVolumeAt(id: string, path: string): boolean {
  const digest = createHash('sha256').update(path).digest('hex').slice(0, 8)
  return id.endsWith(`-${path.startsWith('/') ? digest : path}`)
}

/** By short name. */
export async function storedDocuments(
  client: ClusterClient,
  kind: 'service' | 'job',
  role: string,
) {
  const documentOf = async (name: string) =>
    kind === 'job'
      ? (await callScheduler(client, GetJob, { get_job: { name } })).get_job.document
      : (await callScheduler(client, GetService, { get_service: { name } })).get_service.document
  const entries = (await namesInRole(client, kind, role)).map(async (name) => {
    const document = await unlessMissing(documentOf(qualifyName(name, role)))
    return document === undefined ? [] : [[name, document] as const]
  })
  return new Map((await Promise.all(entries)).flat())
}

export async function namedStorageIn(client: ClusterClient, role: string) {
  const { all, fullName } = await readNamedStorage({ ...client, role: '' } as ClusterClient)
  const own = all.filter(({ name }) => name === fullName(qualifyName(shortName(name), role)))
  return { own, all }
}

export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (codeOf(error) === 'NOT_FOUND') return undefined
    throw error
  }
}

/** The data that the instances of a service have for themselves, even if it was removed. */
export async function homesOf(client: ClusterClient, name: string) {
  const call = callScheduler(client, GetStorage, { get_storage: { name } })
  return (await unlessMissing(call))?.get_storage.homes ?? []
}

export async function instancesOf(client: ClusterClient, name: string) {
  const call = callScheduler(client, GetInstances, { get_instances: { name } })
  return (await unlessMissing(call))?.get_instances.instances ?? []
}

/** Undefined unless the agent sees the project's directory as this command does. */
async function workDirOf(client: ClusterClient, agent: AgentState, project: Project) {
  // An agent on another machine need not be asked, and may be slow to answer.
  if (!agent.active || !mayBeHere(agent)) return undefined
  const directory = realpathSync(project.directory)
  const bootId = await systemHost.bootId()
  const proofNow = () => directoryProof(bootId, statSync(directory).mtimeMs)
  try {
    for (let attempt = 0; attempt < 5; attempt++) {
      const compare_directory = { directory, proof: proofNow() }
      const answer = await client.agent(agentIdOf(agent), CompareDirectory, { compare_directory })
      // A program may have changed the directory meanwhile.
      if (answer.same || proofNow() === compare_directory.proof) return answer.work_dir
    }
  } catch (error) {
    // An agent before 0.4.0 does not know the call.
    if (!(error instanceof CommandError)) throw error
  }
  return undefined
}

function mayBeHere({ agent_info: { hostname, ip } }: AgentState): boolean {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  const [ours, theirs] = [systemHost.hostname, hostname].map((name) => name.split('.')[0])
  return ip === undefined || ours === theirs || addresses.some(({ address }) => address === ip)
}
