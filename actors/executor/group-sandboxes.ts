/**
 * Files of a default executor's tasks: sandboxes inside the executor's, at `containers/ID`, with
 * links `tasks/TASK` as in Mesos. The assignment of containers to tasks is recorded where tasks
 * cannot change it.
 */
import { posix } from 'node:path'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { isPersistentVolume } from '../../src/resources/index.ts'
import {
  isLinkedVolume,
  isStorageInImage,
  linkOfVolume,
} from '../../src/resources/service-storage.ts'
import { readUtf8 } from '../../src/runtime/disk-text.ts'
import { type Disk, DiskError, type Ports, recordSuffixes } from '../../src/runtime/index.ts'
import {
  type ContainerPaths,
  destroy as destroyContainer,
  makeInSandbox,
  networkOwner,
  runsAs,
} from '../containers/index.ts'
import { type ExecutorContext, userRequestOf } from './environment.ts'

export interface TaskSandbox {
  /** Id of its container. */
  readonly id: string
  readonly run: ContainerPaths
  /** Includes the executor's directories that it can see. */
  readonly task: TaskInfo
}

export interface TaskRecord {
  readonly id: string
  readonly group: readonly string[]
  /** Set in a group with an order (group-order.ts). */
  readonly order?: {
    /** It has not been started. */
    readonly waits: boolean
    /** The tasks without which the group cannot go on. */
    readonly needed: readonly string[]
  }
}

interface Parent {
  readonly run: ContainerPaths
  readonly context: ExecutorContext
  /** Paths in its sandbox of the volumes that it and its tasks have. */
  readonly volumes: readonly string[]
}

/**
 * Prepares the sandbox of an executor for a group with an order. Its first tasks run before the others
 * have their sandboxes and volumes, so they must not be able to put links in their place.
 */
export async function prepareOrderedGroup(
  { run, context }: Omit<Parent, 'volumes'>,
  records: ReadonlyMap<TaskInfo, TaskRecord>,
  { disk, host }: Ports,
): Promise<void> {
  const agent = await host.user()
  if (agent?.uid === 0) await disk.giveTo(run.sandbox, agent)
  for (const folder of ['tasks', 'containers'])
    await disk.makeDirectory(`${run.sandbox}/${folder}`, 0o755)
  const main = [...records.keys()].find(({ lifecycle }) => lifecycle === undefined) as TaskInfo
  const ids = await ownerOf(main, context, host)
  for (const volume of (main.resources ?? []).filter(isPersistentVolume)) {
    if (ids !== undefined && volume.shared === undefined && !isStorageInImage(volume))
      await disk.giveTo(inside(run, linkOfVolume(volume)), ids)
  }
  for (const [task, record] of records) await writeTaskRecord(disk, run, task, record)
}

/** An init task or sidecar sees the volumes of the main task, but does not become their owner. */
export function withVolumesOf({ resources = [] }: TaskInfo, part: TaskInfo): TaskInfo {
  const volumes = resources.filter(isPersistentVolume).map((volume) => ({ ...volume, shared: {} }))
  return { ...part, resources: [...(part.resources ?? []), ...volumes] }
}

/** Creates the sandbox of a new task. */
export async function makeTaskSandbox(
  { run, context, volumes }: Parent,
  task: TaskInfo,
  record: TaskRecord,
  { disk, host }: Ports,
): Promise<TaskSandbox> {
  const own = nestedPaths(run, record.id)
  const ids = await ownerOf(task, context, host)
  const hasImage = task.container?.mesos?.image !== undefined
  const persistent = (task.resources ?? []).filter(isLinkedVolume)
  // The agent fills it as root, through links that only a group with an order protects.
  if (record.order === undefined && persistent.some(isStorageInImage))
    throw new Error('only a group with a lifecycle can use the storage of a service in an image')
  await disk.makeDirectory(posix.dirname(own.control), 0o755)
  await writeTaskRecord(disk, run, task, record)
  if ((await disk.stat(own.sandbox)) === undefined) {
    await disk.makeDirectory(own.sandbox, 0o755)
    if (ids !== undefined) await disk.giveTo(own.sandbox, ids)
  }
  await disk.makeDirectory(`${run.sandbox}/tasks`, 0o755)
  await disk.symlink(`../containers/${record.id}`, `${run.sandbox}/tasks/${task.task_id.value}`)
  const links = volumes.map((path) => posix.join(run.sandbox, path))
  const folders = { disk, sandbox: run.sandbox, owner: ids, links }
  for (const path of sharedPaths(task.container).map((each) => inside(run, each))) {
    await makeInSandbox(folders, posix.dirname(path))
    // The other tasks may have other users.
    const isOpen = hasImage || record.order !== undefined
    if (isOpen && (await disk.stat(path)) === undefined) await disk.makeDirectory(path, 0o777)
    await makeInSandbox(folders, path)
  }
  for (const path of persistent.map(linkOfVolume)) {
    const link = inside(own, path)
    const target = inside(run, path)
    await makeInSandbox({ disk, sandbox: own.sandbox, owner: ids }, posix.dirname(link))
    // The user may have no access to the directories above the work directory.
    await disk.symlink(hasImage ? target : posix.relative(posix.dirname(link), target), link)
  }
  return taskSandboxOf(run, task, record)
}

export function taskSandboxOf(
  run: ContainerPaths,
  task: TaskInfo,
  { id }: TaskRecord,
): TaskSandbox {
  return { id, run: nestedPaths(run, id), task: withShared(task, run) }
}

async function ownerOf(task: TaskInfo, context: ExecutorContext, host: Ports['host']) {
  const user = await runsAs(userRequestOf(task, context), host)
  return user.ok && user.value.inImage === undefined ? user.value.ids : undefined
}

/** The record of a task from before the agent restarted. A task without one never started. */
export function findTaskRecord(
  run: ContainerPaths,
  task: TaskInfo,
  { disk }: Ports,
): Promise<TaskRecord> {
  return readTaskRecord(disk, recordPath(run, task))
}

async function writeTaskRecord(
  disk: Disk,
  run: ContainerPaths,
  task: TaskInfo,
  record: TaskRecord,
): Promise<void> {
  await disk.makeDirectory(recordsPath(run), 0o755)
  await disk.writeFile(recordPath(run, task), new TextEncoder().encode(JSON.stringify(record)))
}

async function readTaskRecord(disk: Disk, path: string): Promise<TaskRecord> {
  try {
    return JSON.parse(await readUtf8(path, disk)) as TaskRecord
  } catch (error) {
    // The agent died before the sandbox was complete, and thus before the task started.
    if (error instanceof SyntaxError || (error instanceof DiskError && error.code === 'NOT_FOUND'))
      return { id: 'none', group: [] }
    throw error
  }
}

/** Ensures that nothing of an executor and its tasks is alive. */
export async function destroy(run: ContainerPaths, ports: Ports): Promise<void> {
  const records = recordsPath(run)
  const names = (await ports.disk.stat(records)) === undefined ? [] : await ports.disk.list(records)
  for (const name of names) {
    const { id } = await readTaskRecord(ports.disk, `${records}/${name}`)
    await destroyContainer(nestedPaths(run, id), ports)
  }
  await destroyContainer(networkOwner(run), ports)
  await destroyContainer(run, ports)
}

/** The directory of a task in an executor's container. */
export function nestedPaths({ sandbox, control }: ContainerPaths, id: string): ContainerPaths {
  return {
    sandbox: `${sandbox}/containers/${id}`,
    control: `${control}${recordSuffixes.setup}/containers/${id}`,
  }
}

function recordsPath({ control }: ContainerPaths): string {
  return `${control}${recordSuffixes.setup}/tasks`
}

function recordPath(run: ContainerPaths, { task_id }: TaskInfo): string {
  return `${recordsPath(run)}/${task_id.value}`
}

/** The parts of the executor's sandbox that a task wants to see. */
function sharedPaths(container: ContainerInfo | undefined): string[] {
  return (container?.volumes ?? []).flatMap(({ source }) =>
    source?.sandbox_path?.type === 'PARENT' ? [source.sandbox_path.path] : [],
  )
}

/** @throws for a path outside of it */
function inside({ sandbox }: ContainerPaths, path: string): string {
  const whole = posix.join(sandbox, posix.normalize(path))
  if (!whole.startsWith(`${sandbox}/`)) throw new Error(`${path} is not in the sandbox`)
  return whole
}

/** For the task, a directory of the executor is one of the host. */
function withShared(task: TaskInfo, run: ContainerPaths): TaskInfo {
  const { container } = task
  if (container === undefined || sharedPaths(container).length === 0) return task
  const volumes = (container.volumes ?? []).map((volume) => {
    const { type, path } = volume.source?.sandbox_path ?? {}
    if (type !== 'PARENT' || path === undefined) return volume
    const host_path = { path: inside(run, path) }
    return { ...volume, source: { type: 'HOST_PATH' as const, host_path } }
  })
  return { ...task, container: { ...container, volumes } }
}
