/**
 * Files of a default executor's tasks: sandboxes inside the executor's, at `containers/ID`, with
 * links `tasks/TASK` as in Mesos. The assignment of containers to tasks is recorded where tasks
 * cannot change it.
 */
import { posix } from 'node:path'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { isPersistentVolume } from '../../src/resources/index.ts'
import { type Disk, DiskError, type Ports, recordSuffixes } from '../../src/runtime/index.ts'
import {
  type ContainerPaths,
  destroy as destroyContainer,
  makeInSandbox,
  networkOwner,
  runsAs,
} from '../containers/index.ts'
import type { ExecutorContext } from './environment.ts'

export interface TaskSandbox {
  /** Id of its container. */
  readonly id: string
  readonly run: ContainerPaths
  /** Includes the executor's directories that it can see. */
  readonly task: TaskInfo
}

interface TaskRecord {
  readonly id: string
  readonly group: readonly string[]
}

interface Parent {
  readonly run: ContainerPaths
  readonly context: ExecutorContext
  /** Paths in its sandbox of the volumes that it and its tasks have. */
  readonly volumes: readonly string[]
}

/** Creates the sandbox of a new task. */
export async function makeTaskSandbox(
  { run, context, volumes }: Parent,
  task: TaskInfo,
  record: TaskRecord,
  { disk, host }: Ports,
): Promise<TaskSandbox> {
  const own = nestedPaths(run, record.id)
  const { framework, switchUser } = context
  const user = await runsAs({ command: task.command, framework, switchUser }, host)
  const ids = user.ok ? user.value.ids : undefined
  const make = async (path: string) => {
    if ((await disk.stat(path)) !== undefined) return
    await disk.makeDirectory(path)
    if (ids !== undefined) await disk.giveTo(path, ids)
  }
  await disk.makeDirectory(posix.dirname(own.control))
  await disk.makeDirectory(recordsPath(run))
  await disk.writeFile(recordPath(run, task), new TextEncoder().encode(JSON.stringify(record)))
  await make(own.sandbox)
  await disk.makeDirectory(`${run.sandbox}/tasks`)
  await disk.symlink(`../containers/${record.id}`, `${run.sandbox}/tasks/${task.task_id.value}`)
  const links = volumes.map((path) => posix.join(run.sandbox, path))
  for (const path of sharedPaths(task.container))
    await makeInSandbox({ disk, sandbox: run.sandbox, owner: ids, links }, inside(run, path))
  for (const { disk: volume } of (task.resources ?? []).filter(isPersistentVolume)) {
    const path = volume?.volume?.container_path ?? ''
    const link = inside(own, path)
    await makeInSandbox({ disk, sandbox: own.sandbox, owner: ids }, posix.dirname(link))
    await disk.symlink(inside(run, path), link)
  }
  return { id: record.id, run: own, task: withShared(task, run) }
}

/**
 * Finds the sandbox of a task from before the agent restarted. A task without one never started.
 */
export async function findTaskSandbox(
  { run }: Pick<Parent, 'run'>,
  task: TaskInfo,
  { disk }: Ports,
): Promise<{ readonly taskSandbox: TaskSandbox; readonly group: readonly string[] }> {
  const { id, group } = await readTaskRecord(disk, recordPath(run, task))
  return { taskSandbox: { id, run: nestedPaths(run, id), task: withShared(task, run) }, group }
}

async function readTaskRecord(disk: Disk, path: string): Promise<TaskRecord> {
  try {
    return JSON.parse(new TextDecoder().decode(await disk.readFile(path))) as TaskRecord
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
