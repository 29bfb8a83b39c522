/** `meseta remove`: the opposite of `apply`. */
import { setTimeout as pause } from 'node:timers/promises'
import Type from 'typebox'
import { GetTasks } from '../../../protocol/operator/index.ts'
import {
  GetInstances,
  GetService,
  GetStorage,
  RemoveJob,
  RemoveService,
} from '../../../protocol/work/index.ts'
import { qualifyName } from '../../../protocol/work/names.ts'
import { codeOf, usage } from '../../base/command-error.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { connectionSettings, yesSetting } from '../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../submit/client.ts'
import { removeSecret } from '../../submit/secrets.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { namesIn, type Project } from '../../workloads/import/compose/index.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../workloads/spec.ts'
import { command } from '../options/command.ts'
import { projectRole } from '../workloads/application.ts'
import { projectIn, projectSettings, withUsageErrors } from '../workloads/compose.ts'
import { namesInRole } from '../workloads/names.ts'
import { openFiles, workIn } from '../workloads/reading.ts'
import { fileSetting, filesOf } from './apply.ts'
import { deleteData } from './service/storage.ts'

export const removeCommand = command({
  name: 'remove',
  operands: '[files...]',
  summary: 'Remove the services and jobs of files, but keep their data.',
  about:
    'Waits until the instances have ended. Of a Compose file, it removes the services of all profiles, and the secrets that "apply" has set.',
  examples: [
    ['meseta remove -f compose.yaml', 'the next "apply" finds the data again'],
    ['meseta remove -f shop.toml --volumes --yes', 'also deletes the data'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  own: {
    ...fileSetting,
    ...projectSettings,
    volumes: Type.Boolean({
      description: 'also delete the storage of the services',
      default: false,
      short: 'v',
    }),
    ...yesSetting,
  },
  run: ({ options, operands, terminal }) => {
    const files = openFiles(filesOf(options.file, operands))
    const given = projectIn(files, options, terminal) ?? workIn(files)
    return withCluster(options, async (client) => {
      const names = 'job' in given ? namesOfDocuments(given) : await namesOfProject(client, given)
      const withData = await servicesWithData(client, names.services)
      if (options.volumes && withData.length > 0 && !options.yes)
        throw usage(`this deletes the data of ${withData.join(', ')}`, 'Add --yes to confirm.')
      const removed = await remove(client, names, terminal)
      if (options.volumes) for (const name of withData) await deleteData(client, { name }, terminal)
      else if (withData.length > 0)
        terminal.note(`The data of ${withData.join(', ')} is kept. To delete it, add --volumes.`)
      if (removed === 0 && !(options.volumes && withData.length > 0))
        terminal.note(`Nothing to remove: the cluster has none of ${names.all.join(', ')}.`)
      if (!('job' in given)) await noteOthers(client, given, terminal)
    })
  },
})

/** The cluster need not have them. */
interface Names {
  readonly all: readonly string[]
  readonly services: readonly string[]
  readonly jobs: readonly string[]
  readonly secrets: readonly string[]
}

function namesOfDocuments({ service, job }: WorkloadDocuments): Names {
  const [services, jobs] = [Object.keys(service), Object.keys(job)]
  return { all: [...services, ...jobs], services, jobs, secrets: [] }
}

async function namesOfProject(client: ClusterClient, project: Project): Promise<Names> {
  const role = await projectRole(client, project)
  const { work, secrets } = withUsageErrors(() => namesIn(project))
  const all = work.map((name) => qualifyName(name, role))
  return { all, services: all, jobs: all, secrets: secrets.map((name) => qualifyName(name, role)) }
}

async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (codeOf(error) === 'NOT_FOUND') return undefined
    throw error
  }
}

async function servicesWithData(client: ClusterClient, names: readonly string[]) {
  const found: string[] = []
  for (const name of names) {
    const answer = await unlessMissing(callScheduler(client, GetStorage, { get_storage: { name } }))
    if (answer !== undefined && answer.get_storage.homes.length > 0) found.push(name)
  }
  return found
}

/** Resolves with the number of things that were there. */
async function remove(client: ClusterClient, names: Names, terminal: Terminal): Promise<number> {
  let count = 0
  const attempt = async (what: string, call: Promise<unknown>) => {
    if (!(await unlessMissing(call.then(() => true)))) return
    terminal.out(`${what} is removed\n`)
    count++
  }
  for (const name of names.jobs)
    await attempt(`job ${name}`, callScheduler(client, RemoveJob, { remove_job: { name } }))
  let left = await presentServices(client, names.services)
  while (left.length > 0) {
    // A program should end before its database does.
    const unused = left.filter(
      ({ fullName }) => !left.some(({ after }) => after.includes(fullName)),
    )
    const next = unused.length > 0 ? unused : left
    const tasks = await Promise.all(next.map(({ name }) => tasksOf(client, name)))
    for (const { name } of next)
      await attempt(
        `service ${name}`,
        callScheduler(client, RemoveService, { remove_service: { name } }),
      )
    await awaitEnd(client, tasks.flat(), Math.max(...next.map(({ grace }) => grace)), terminal)
    left = left.filter((each) => !next.includes(each))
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
  const answers = await Promise.all(
    names.map((name) =>
      unlessMissing(callScheduler(client, GetService, { get_service: { name } })),
    ),
  )
  return answers.flatMap((answer, index) => {
    if (answer === undefined) return []
    const { service, document } = answer.get_service
    const { after, kill_grace: grace = 0 } = document as unknown as ServiceDocument
    return [{ name: names[index]!, fullName: service.name, after, grace }]
  })
}

async function tasksOf(client: ClusterClient, name: string): Promise<string[]> {
  const answer = await callScheduler(client, GetInstances, { get_instances: { name } })
  return answer.get_instances.instances.flatMap(({ task_id }) => task_id ?? [])
}

const LOOK_MS = 300
/** In seconds, beyond the time that tasks have after their signal. Their host may be down. */
const PATIENCE = 60

async function awaitEnd(
  client: ClusterClient,
  ids: readonly string[],
  grace: number,
  terminal: Terminal,
) {
  const endMs = performance.now() + (grace + PATIENCE) * 1000
  for (; ids.length > 0; await pause(LOOK_MS)) {
    const { tasks } = (await client.master(GetTasks)).get_tasks
    const running = tasks.map(({ task_id }) => task_id.value).filter((id) => ids.includes(id))
    if (running.length === 0) return
    if (performance.now() > endMs)
      return terminal.note(`warning: still running: ${running.join(', ')}`)
  }
}

/** They may have left the file, or somebody else may use the role. */
async function noteOthers(client: ClusterClient, project: Project, terminal: Terminal) {
  const role = await projectRole(client, project)
  const own = namesIn(project).work
  for (const kind of ['service', 'job'] as const) {
    for (const name of await namesInRole(client, kind, role)) {
      const full = qualifyName(name, role)
      if (!own.includes(name))
        terminal.note(
          `warning: ${kind} ${full} is not in the file, and stays: meseta ${kind} rm ${full}`,
        )
    }
  }
}
