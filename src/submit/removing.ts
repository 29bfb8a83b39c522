/** Removes services, jobs and secrets, waits until the instances have ended, and deletes their data. */

import { GetTasks } from '../../protocol/operator/index.ts'
import { RemoveJob, RemoveService } from '../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import { codeOf } from '../base/command-error.ts'
import { poll, realTime } from '../base/time.ts'
import { forEachAtOnce, mapAtOnce, schedulerCallsAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { Terminal } from '../terminal/terminal.ts'
import type { Removal } from '../workloads/import/compose/application/removal.ts'
import { dependencyName } from '../workloads/lifecycle.ts'
import type { ServiceDocument, WorkloadDocuments } from '../workloads/spec.ts'
import { namedStorage } from '../workloads/storage.ts'
import {
  advisedName,
  callScheduler,
  describeService,
  instancesOf,
  unlessMissing,
} from './client.ts'
import { exactName } from './planning.ts'
import { removeSecret } from './secrets.ts'
import { deleteData, deleteNamedStorage, homesOf, readNamedStorage } from './storage.ts'

/** Resolves with the number of things that were there. */
export async function remove(
  client: ClusterClient,
  names: Pick<Removal, 'services' | 'jobs' | 'secrets'>,
  terminal: Terminal,
): Promise<number> {
  let count = 0
  const attempt = async (what: string, call: Promise<unknown>) => {
    if (!(await unlessMissing(call.then(() => true)))) return
    terminal.out(`${what} is removed\n`)
    count++
  }
  await forEachAtOnce(names.jobs, schedulerCallsAtOnce, (name) =>
    attempt(`job ${name}`, callScheduler(client, RemoveJob, { remove_job: { name } })),
  )
  let left = await presentServices(client, names.services)
  while (left.length > 0) {
    // A program should end before its database does.
    const used = new Set(left.flatMap(({ after }) => after))
    const unused = left.filter(({ fullName }) => !used.has(fullName))
    const next = unused.length > 0 ? unused : left
    const tasks = await mapAtOnce(next, schedulerCallsAtOnce, ({ name }) => tasksOf(client, name))
    await forEachAtOnce(next, schedulerCallsAtOnce, ({ name, fullName }) =>
      attempt(
        `service ${fullName}`,
        callScheduler(client, RemoveService, { remove_service: { name } }),
      ),
    )
    await awaitEnd(
      client,
      new Set(tasks.flat()),
      Math.max(...next.map(({ grace }) => grace)),
      terminal,
    )
    left = next === left ? [] : left.filter(({ fullName }) => used.has(fullName))
  }
  for (const name of names.secrets) {
    await attempt(`secret ${name}`, removeSecret(client, name)).catch((error) => {
      if (codeOf(error) !== 'CONFLICT') throw error
      terminal.note(`warning: ${error.message}`)
    })
  }
  return count
}

async function presentServices(client: ClusterClient, names: readonly string[]) {
  const answers = await mapAtOnce(names, schedulerCallsAtOnce, (name) =>
    unlessMissing(describeService(client, name)),
  )
  return answers.flatMap((answer, index) => {
    if (answer === undefined) return []
    const { service, document } = answer
    const { after, kill_grace: grace = 0 } = document as unknown as ServiceDocument
    return [
      { name: names[index]!, fullName: service.name, after: after.map(dependencyName), grace },
    ]
  })
}

async function tasksOf(client: ClusterClient, name: string): Promise<string[]> {
  return (await instancesOf(client, name)).map(({ task_id }) => task_id)
}

const LOOK_MS = 300
/** In seconds, beyond the time that tasks have after their signal. Their host may be down. */
const PATIENCE = 60

async function awaitEnd(
  client: ClusterClient,
  ids: ReadonlySet<string>,
  grace: number,
  terminal: Terminal,
) {
  if (ids.size === 0) return
  const until = (running: readonly string[]) => running.length === 0
  const schedule = { everyMs: LOOK_MS, forMs: (grace + PATIENCE) * 1000, until }
  const id_prefix = ids.values().reduce(commonPrefix)
  const running = await poll(realTime, schedule, async () => {
    const { tasks } = (await client.master(GetTasks, { id_prefix })).get_tasks
    return tasks.map(({ task_id }) => task_id.value).filter((id) => ids.has(id))
  })
  if (running.length > 0) terminal.note(`warning: still running: ${running.join(', ')}`)
}

function commonPrefix(a: string, b: string): string {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return a.slice(0, length)
}

export function removalOfDocuments({ service, job }: WorkloadDocuments): Removal {
  const storage = [...Object.entries(service), ...Object.entries(job)].flatMap(([user, document]) =>
    [...namedStorage(document)].flatMap(([name, size]) =>
      size === undefined ? [] : qualifyName(name, roleOfName(user)),
    ),
  )
  return { services: Object.keys(service), jobs: Object.keys(job), secrets: [], storage }
}

/** The data that a removal keeps, unless it is asked to delete it. */
export async function dataOf(client: ClusterClient, removal: Removal, terminal: Terminal) {
  const services = await servicesToWipe(client, removal, terminal)
  const named = await ownStorageOf(client, removal, terminal)
  return {
    names: [
      ...services,
      ...named.flatMap(({ name, location }) => (location ? `storage ${name}` : [])),
    ],
    async delete() {
      for (const name of services) await deleteData(client, { name }, terminal)
      // Storage that no task has mounted has gone with its services.
      for (const { name } of named)
        await unlessMissing(deleteNamedStorage(client, exactName(client, name), terminal))
    },
  }
}

/** The volumes of an instance can only be deleted together, so one that must stay keeps them all. */
export async function servicesToWipe(
  client: ClusterClient,
  { services, mayWipe = () => true }: Removal,
  terminal: Terminal,
) {
  const homes = await mapAtOnce(services, schedulerCallsAtOnce, (name) => homesOf(client, name))
  return services.filter((name, index) => {
    const own = homes[index]!
    if (own.every((home) => mayWipe(name, home))) return own.length > 0
    terminal.note(
      `The data of ${name} stays, because it has a volume that is external or not in the file. To delete it: meseta service wipe ${advisedName(client, name)}`,
    )
    return false
  })
}

/** The named storage that is not external, and that nothing else mounts. */
async function ownStorageOf(client: ClusterClient, names: Removal, terminal: Terminal) {
  if (names.storage.length === 0) return []
  const { all, fullName } = await readNamedStorage(client)
  const services = names.services.map(fullName)
  const jobs = names.jobs.map(fullName)
  const created = names.storage.map(fullName)
  return all.filter((storage) => {
    if (storage.external || !created.includes(storage.name)) return false
    const others = [
      ...storage.services.filter((name) => !services.includes(name)),
      ...storage.jobs.filter((name) => !jobs.includes(name)),
    ]
    if (others.length > 0)
      terminal.note(`The storage ${storage.name} stays, because of ${others.join(', ')}.`)
    return others.length === 0
  })
}
