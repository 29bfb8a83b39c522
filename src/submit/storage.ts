/** Lists named storage, says where data is, and deletes it with its reservations. */

import { posix } from 'node:path'
import {
  DestroyVolumes,
  GetAgents,
  GetFlags,
  GetHealth,
  UnreserveResources,
} from '../../protocol/operator/index.ts'
import type { Resource } from '../../protocol/v1/index.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import {
  ForgetNamedStorage,
  ForgetStorage,
  GetNamedStorage,
  GetStorage,
  homeLabel,
  type WorkHome,
  type WorkStorage,
} from '../../protocol/work/index.ts'
import {
  type Namespaces,
  namespaceOf,
  qualifyName,
  roleOfName,
  shortName,
} from '../../protocol/work/names.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { poll, realTime } from '../base/time.ts'
import { agentsOf, idOf } from '../cluster/agents.ts'
import { forEachAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { partOf, reservationsOf, volumesOf } from '../cluster/reserved.ts'
import { glanceAt } from '../cluster/work-health.ts'
import { volumePath } from '../resources/service-storage.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { advisedName, callScheduler, roleOf, unlessMissing } from './client.ts'

const LOOK_MS = 200
const REQUESTS_AT_ONCE = 16
/** Longer than most tasks take to end after their service was removed. */
const RELEASE_MS = 90_000

/** Volumes with their reservation. */
export type Location = Pick<WorkHome, 'id' | 'agent_id' | 'hostname' | 'volumes'>

export function locationOf({ location, size }: WorkStorage): Location | undefined {
  return location && { ...location, volumes: { [location.volume]: size } }
}

/** With `--role`, only that role's storage. */
export async function listNamedStorage(client: ClusterClient): Promise<WorkStorage[]> {
  return (await readNamedStorage(client)).all
}

/** All that the login may see, and a function that gives the full name for a name as it was typed. */
export async function readNamedStorage(client: ClusterClient) {
  const answer = await callScheduler(client, GetNamedStorage, {})
  const fullName = (given: string) =>
    qualifyName(
      shortName(given),
      namespaceOf(roleOfName(given) ?? roleOf(client), answer as Namespaces),
    )
  const { storage, retained = [] } = answer.get_named_storage
  return { all: [...storage], retained, fullName }
}

/** A warning for each storage whose agent the master has given up. None if no master tells. */
export async function lostStorageWarnings(
  client: ClusterClient,
  all: readonly WorkStorage[],
): Promise<string[]> {
  if (!all.some(({ location }) => location)) return []
  const answer = await glanceAt(client)(GetAgents).catch(ignoreRefusal)
  if (answer === undefined) return []
  const { agents, recovered_agents = [] } = answer.get_agents
  const known = new Set([...agents.map(idOf), ...recovered_agents.map(({ id }) => id?.value)])
  return all.flatMap(({ name, location }) =>
    location && !known.has(location.agent_id)
      ? `warning: the agent on ${location.hostname} that has the data of ${name} is unreachable or gone. If the data is lost, use "meseta backup restore-data", "meseta storage restore" or "meseta storage wipe".`
      : [],
  )
}

/** @throws CommandError NOT_FOUND */
export async function findNamedStorage(client: ClusterClient, given: string): Promise<WorkStorage> {
  const { all, fullName } = await readNamedStorage(client)
  const found = all.find(({ name }) => name === fullName(given))
  if (found !== undefined) return found
  const problem = `there is no storage ${fullName(given)}`
  throw new CommandError('NOT_FOUND', problem, '"meseta storage ls" lists all.')
}

/** Deletes the data of all instances of a service, or of one, but no named storage. They must have ended. */
export async function deleteData(
  client: ClusterClient,
  forget_storage: { readonly name: string; readonly index?: number },
  terminal: Terminal,
): Promise<void> {
  const { name, index } = forget_storage
  const { homes } = (await callScheduler(client, GetStorage, { get_storage: { name } })).get_storage
  const meant = homes.filter((home) => (index ?? home.index) === home.index)
  if (!meant.some(({ used }) => used)) await awaitRelease(client, meant, name)
  const forgotten = await callScheduler(client, ForgetStorage, {
    forget_storage: { ...forget_storage, end_restore: true },
  })
  for (const home of forgotten.forget_storage.homes)
    await destroy(
      client,
      home,
      `the data of instance ${home.index}`,
      terminal,
      `service adopt ${advisedName(client, name)} ${home.index}`,
    )
}

/** @param keep the storage stays, and starts empty. Otherwise no document may mount it. */
export async function deleteNamedStorage(
  client: ClusterClient,
  given: string,
  terminal: Terminal,
  keep = false,
): Promise<void> {
  const present = await findNamedStorage(client, given)
  const what = `the storage ${present.name}`
  const isRefused = keep ? present.used : present.services.length + present.jobs.length > 0
  if (!isRefused) await awaitRelease(client, [locationOf(present) ?? []].flat(), what)
  // Without a role, the name would get the login's role.
  const name = qualifyName(present.name, '*')
  const { storage } = (
    await callScheduler(client, ForgetNamedStorage, {
      forget_named_storage: { name, keep, end_restore: true },
    })
  ).forget_named_storage
  const location = locationOf(storage)
  const adopt = keep ? `storage adopt ${present.name}` : undefined
  if (location !== undefined)
    await destroy(client, location, `the data of ${what}`, terminal, adopt)
  else terminal.out(keep ? `${what} has no data\n` : `removed ${what}, which had no data\n`)
}

function isOf({ id, volumes }: Location, { reservations, disk }: Resource): boolean {
  const labels = reservations?.at(-1)?.labels?.labels ?? []
  return (
    labels.some(({ key, value }) => key === homeLabel && value === id) ||
    Object.hasOwn(volumes, disk?.persistence?.id ?? '')
  )
}

/** The agent may have a new id since a task last had the data. */
function agentWith(agents: readonly AgentState[], location: Location): AgentState | undefined {
  return (
    agents.find((each) => idOf(each) === location.agent_id) ??
    volumesOf(agents).find(({ id }) => Object.hasOwn(location.volumes, id))?.agent
  )
}

/**
 * The scheduler forgets the tasks of a removed service at once. They keep their resources until they
 * have ended, and the executor of a task group keeps its part a little longer. The masters free
 * nothing that is in use, and once the scheduler has forgotten the data, no command would try again.
 */
async function awaitRelease(
  client: ClusterClient,
  locations: readonly Location[],
  what: string,
): Promise<void> {
  const endMs = performance.now() + RELEASE_MS
  for (const location of locations) {
    const schedule = { everyMs: LOOK_MS, forMs: endMs - performance.now() }
    const isReleased = await poll(realTime, schedule, async () => {
      const agent = agentWith(await agentsOf(client), location)
      if (!agent?.allocated_resources?.some((each) => isOf(location, each))) return true
      return !(await isListening(client, idOf(agent)))
    })
    if (isReleased) continue
    const problem = `a task on ${location.hostname} still has the data of ${what}, so nothing was deleted`
    throw new CommandError('CONFLICT', problem, 'Repeat the command when that task has ended.')
  }
}

/**
 * Destroys the volumes, and removes their reservations.
 * @param adopt the command that takes them back, if they are out of reach now
 */
async function destroy(
  client: ClusterClient,
  location: Location,
  what: string,
  terminal: Terminal,
  adopt: string | undefined,
): Promise<void> {
  const agent = agentWith(await agentsOf(client), location)
  if (agent === undefined || !(await isListening(client, idOf(agent)))) {
    const ids = Object.keys(location.volumes)
    const other = adopt ? `, or go on with it by "meseta ${adopt} --volume ${ids[0]}"` : ''
    terminal.note(
      `${location.hostname} is unreachable or gone: if it comes back, delete the data with "meseta volume rm ${ids.join(' ')}"${other}`,
    )
    return
  }
  const agent_id = { value: idOf(agent) }
  const volumes = volumesOf([agent])
    .filter(({ id }) => Object.hasOwn(location.volumes, id))
    .map(({ resource }) => resource)
  if (volumes.length > 0)
    await client.master(DestroyVolumes, { destroy_volumes: { agent_id, volumes } })
  const after = (await agentsOf(client)).filter((each) => idOf(each) === agent_id.value)
  for (const reservation of reservationsOf(after)) {
    const resources = partOf([reservation], []).filter((each) => isOf(location, each))
    if (resources.length > 0)
      await client.master(UnreserveResources, { unreserve_resources: { agent_id, resources } })
  }
  terminal.out(`deleted ${what} on ${agent.agent_info.hostname}\n`)
}

/** The master accepts operations for an agent that does not know its id yet, which drops them. */
export function isListening(client: ClusterClient, agent: string): Promise<boolean> {
  return client.agent(agent, GetHealth).then(
    () => true,
    (error) => !['NO_RESPONDERS', 'TIMEOUT'].includes(codeOf(error) ?? ''),
  )
}

/** Stands for the work directory of an agent that does not tell it. */
const UNKNOWN_WORK_DIR = 'WORK_DIR'

/** The directories on their hosts, by id of the volume. */
export async function pathsOf(
  client: ClusterClient,
  all: ReadonlyArray<Location & { readonly role: string }>,
): Promise<Map<string, string>> {
  const workDirOf = (agent: string) =>
    client.agent(agent, GetFlags).then(
      ({ get_flags }) => get_flags.flags?.find(({ name }) => name === 'work_dir')?.value,
      () => undefined,
    )
  const agents = [...new Set(all.map(({ agent_id }) => agent_id))]
  const workDirs = await Promise.all(agents.map(workDirOf))
  return new Map(
    all.flatMap(({ agent_id, role, volumes }) => {
      const workDir = workDirs[agents.indexOf(agent_id)] ?? UNKNOWN_WORK_DIR
      return Object.keys(volumes).map((id) => [id, posix.join(workDir, volumePath(role, id))])
    }),
  )
}

/** The data that the instances of a service have for themselves, even if it was removed. */
export async function homesOf(client: ClusterClient, name: string) {
  const call = callScheduler(client, GetStorage, { get_storage: { name } })
  return (await unlessMissing(call))?.get_storage.homes ?? []
}

/** Volumes with the data of an instance, or of named storage. */
export interface ServiceVolumes extends Location {
  /** As in `instance 0 of db`. */
  readonly title: string
}

/** Where all services and all named storage have their data, also on agents that do not answer. */
export async function listServiceVolumes(
  client: ClusterClient,
  services: ReadonlyArray<{ readonly name: string }>,
): Promise<ServiceVolumes[]> {
  const all: ServiceVolumes[] = []
  await forEachAtOnce(services, REQUESTS_AT_ONCE, async ({ name }) => {
    for (const home of await homesOf(client, name))
      all.push({ ...home, title: `instance ${home.index} of ${name}` })
  })
  for (const storage of await listNamedStorage(client)) {
    const location = locationOf(storage)
    if (location !== undefined) all.push({ ...location, title: `the storage ${storage.name}` })
  }
  return all.sort((a, b) => (a.id < b.id ? -1 : 1))
}
