/**
 * The persistent data of operators' containers: one record for each in the agent's store, under
 * `container/NAME`, and their sandboxes. A standalone container uses `containers/ID` in the work
 * directory. A nested one has its sandbox inside its parent's, as in Mesos, unless it belongs to a
 * team: the parent could divert what root does there.
 */

import { createHash } from 'node:crypto'
import { posix } from 'node:path'
import { containerName } from '../../../../protocol/agent/container-names.ts'
import type { FrameworkInfo } from '../../../../protocol/v1/framework.ts'
import type { ContainerId } from '../../../../protocol/v1/ids.ts'
import type { Resource } from '../../../../protocol/v1/resources.ts'
import type { TaskStatus } from '../../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../../protocol/v1/task.ts'
import {
  type Disk,
  recordSuffixes,
  type Store,
  type StoreOperation,
} from '../../../../src/runtime/index.ts'
import { type ContainerPaths, closedMode, type TeamSettings } from '../../../containers/index.ts'
import { put, readAll, remove } from '../../disk/store.ts'

export interface ContainerRecord {
  readonly id: ContainerId
  /** The task that it runs as. */
  readonly task: TaskInfo
  /** Provides its user, if its command names none; without an id. */
  readonly framework: FrameworkInfo
  readonly run: ContainerPaths
  /** The container whose network it shares, if not the host's. */
  readonly network?: ContainerPaths | undefined
  readonly teams?: TeamSettings | undefined
  /** Resources of its parent, whose volumes it can reach. */
  readonly shared?: readonly Resource[] | undefined
  /** Boot id of the host: after a reboot the container has ended. */
  readonly boot: string
  /** Its final status, once it has ended. */
  readonly end?: TaskStatus | undefined
}

const kind = 'container'
/** Leaves room for suffixes in file names. */
const nameBytesMax = 242

export function containersPath(workDir: string): string {
  return `${workDir}/containers`
}

/**
 * The files of a container.
 * @param parent whose sandbox is to contain its own
 */
export function launchedPaths(
  workDir: string,
  id: ContainerId,
  parent: ContainerPaths | undefined,
): ContainerPaths {
  const name = fileNameOf(id)
  const control = `${containersPath(workDir)}/${name}`
  const sandbox = parent === undefined ? control : `${parent.sandbox}/containers/${name}`
  return { control, sandbox }
}

function fileNameOf(id: ContainerId): string {
  const name = containerName(id)
  if (Buffer.byteLength(name) <= nameBytesMax) return name
  return createHash('sha256').update(name).digest('hex')
}

export const putContainerRecord = (record: ContainerRecord): StoreOperation =>
  put(`${kind}/${containerName(record.id)}`, record)

export const deleteContainerRecord = ({ id }: ContainerRecord): StoreOperation =>
  remove(`${kind}/${containerName(id)}`)

export function readContainerRecords(store: Store): Promise<ContainerRecord[]> {
  return readAll(store, kind)
}

export async function makeSandbox(
  { run, id }: ContainerRecord,
  owner: { readonly uid: number; readonly gid: number } | undefined,
  disk: Disk,
): Promise<void> {
  const directory = posix.dirname(run.sandbox)
  await disk.makeDirectory(posix.dirname(run.control), closedMode)
  // Processes in the parent could have put a link there.
  for (const path of [directory, run.sandbox]) {
    const { kind = 'directory' } = (await disk.stat(path)) ?? {}
    if (kind !== 'directory') throw new Error(`${path} is not a directory`)
  }
  await disk.makeDirectory(run.sandbox)
  if (owner !== undefined) await disk.giveTo(run.sandbox, owner)
  if (run.sandbox === run.control) return
  const link = `${directory}/${id.value}`
  if ((await disk.stat(link)) === undefined) await disk.symlink(posix.basename(run.sandbox), link)
}

/** Removes the files of a container that has ended. */
export async function removeFiles({ run, id }: ContainerRecord, hasSandbox: boolean, disk: Disk) {
  for (const suffix of Object.values(recordSuffixes))
    await disk.removeTree(`${run.control}${suffix}`)
  const isInParent = run.sandbox !== run.control
  // Nothing else would remove the sandbox of a nested container that is outside its parent's.
  if (!hasSandbox && (isInParent || id.parent === undefined)) return
  await disk.removeTree(run.sandbox)
  if (isInParent) await disk.removeTree(`${posix.dirname(run.sandbox)}/${id.value}`)
}
