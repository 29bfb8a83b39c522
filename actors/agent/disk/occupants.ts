/** The containers that run when the agent starts, and the closed directories that they must pass. */

import { posix } from 'node:path'
import type { CommandInfo } from '../../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { FrameworkInfo } from '../../../protocol/v1/framework.ts'
import { parseMountinfo } from '../../../src/base/mountinfo.ts'
import { readUtf8OrEmpty } from '../../../src/runtime/disk-text.ts'
import {
  type Disk,
  type Identity,
  type Ports,
  parseIdentity,
  recordSuffixes,
} from '../../../src/runtime/index.ts'
import {
  type ContainerPaths,
  type Passer,
  processesOf,
  type RunsAs,
  runsAs,
  type TeamSettings,
  volumesBelowRoles,
} from '../../containers/index.ts'
import { findTaskRecord, nestedPaths } from '../../executor/index.ts'
import { containersPath, readContainerRecords } from '../operator/launched/records.ts'
import type { AgentState } from '../state.ts'
import { hasImage } from '../tasks/launch-checks.ts'
import type { Checkpoints } from './checkpoints.ts'
import { executorPath, runPaths } from './paths.ts'

interface Recorded {
  readonly run: ContainerPaths
  readonly command?: CommandInfo | undefined
  readonly container?: ContainerInfo | undefined
  readonly framework: FrameworkInfo
  readonly teams?: TeamSettings | undefined
  /** The closed directories above its files. */
  readonly above: readonly string[]
  readonly volumes: readonly string[]
}

export interface Occupant extends Pick<Recorded, 'run' | 'volumes'> {
  readonly first: Identity
  /** Undefined: root, or a user of its image. */
  readonly ids: RunsAs['ids']
  /** Besides root, those that its processes may be. */
  readonly passers: readonly Passer[]
  /** The closed directories that no mount leads it past. */
  readonly passes: readonly string[]
  /** Whether a mount leads it to its sandbox. */
  readonly hasMounts: boolean
}

export async function findOccupants(
  state: AgentState,
  found: Checkpoints,
  ports: Ports,
): Promise<Occupant[]> {
  const all: Occupant[] = []
  for (const each of await recordedContainers(state, found, ports)) {
    const first = parseIdentity(
      await readUtf8OrEmpty(each.run.control + recordSuffixes.pid, ports.disk),
    )
    if (first !== undefined && (await isRunning(first, ports.disk)))
      all.push(await occupantOf(each, first, state, ports))
  }
  return all
}

export async function isRunning({ pid, startTime }: Identity, disk: Disk): Promise<boolean> {
  return parseIdentity(await readUtf8OrEmpty(`/proc/${pid}/stat`, disk))?.startTime === startTime
}

async function recordedContainers(
  state: AgentState,
  found: Checkpoints,
  ports: Ports,
): Promise<Recorded[]> {
  const { work_dir } = state.options
  const frameworks = new Map(found.frameworks.map((info) => [info.id?.value, info]))
  const agent = found.info?.id?.value ?? ''
  const commands = found.tasks.flatMap(({ container_id, executor_id, ...record }) =>
    container_id === undefined
      ? []
      : { ...record, container_id, executor: executor_id, isGroup: false },
  )
  const others = found.executors.map((record) => {
    const { executor_id, type } = record.info
    return { ...record, executor: executor_id.value, isGroup: type === 'DEFAULT' }
  })
  const members = found.tasks.filter(({ container_id }) => container_id === undefined)
  const all: Recorded[] = []
  for (const { framework_id, executor, container_id, info, teams, isGroup } of [
    ...commands,
    ...others,
  ]) {
    const framework = frameworks.get(framework_id)
    if (framework === undefined) continue
    const ids = { agent, framework: framework_id, executor, container: container_id }
    const run = runPaths(work_dir, ids)
    const tasks = members
      .filter((task) => task.framework_id === framework_id && task.executor_id === executor)
      .map((task) => task.info)
    const volumes = volumesBelowRoles(
      work_dir,
      [info, ...tasks].flatMap(({ resources = [] }) => resources),
    )
    const shared = { framework, teams, above: [executorPath(work_dir, ids)], volumes }
    if (!isGroup) all.push({ ...info, ...shared, run })
    for (const task of isGroup ? tasks : []) {
      const { id } = await findTaskRecord(run, task, ports)
      all.push({ ...task, ...shared, run: nestedPaths(run, id) })
    }
  }
  for (const { task, end, ...record } of await readContainerRecords(state.store)) {
    const ofTask = /^.*\/executors\/[^/]+(?=\/runs\/)/.exec(record.run.sandbox) ?? []
    const above = [...ofTask, containersPath(work_dir)]
    if (end === undefined) all.push({ ...task, ...record, above, volumes: [] })
  }
  return all
}

async function occupantOf(
  recorded: Recorded,
  first: Identity,
  { options, support }: AgentState,
  ports: Ports,
): Promise<Occupant> {
  const { run, command, container, above, volumes } = recorded
  const known = { run, volumes, first }
  if (hasImage(container))
    return { ...known, ids: undefined, passers: ['everybody'], passes: [], hasMounts: true }
  const mounts = parseMountinfo(await readUtf8OrEmpty(`/proc/${first.pid}/mountinfo`, ports.disk))
  const covers = mounts.filter(({ options }) => options.join().startsWith('rw,nosuid,nodev,noexec'))
  // The start of a path may differ there, because of links.
  const isCovered = (path: string) =>
    covers.some(({ point }) => posix.basename(point) === posix.basename(path))
  const passes = [...above, ...volumes.map((path) => posix.dirname(path))].filter(
    (path) => !isCovered(path),
  )
  const hasMounts = above.some(isCovered)
  const user = await runsAs({ ...recorded, command, switchUser: options.switch_user }, ports.host)
  const ids = user.ok ? user.value.ids : undefined
  const own = { ...known, ids, passes, hasMounts }
  if (ids !== undefined) return { ...own, passers: [ids.gid] }
  // It was started with the right to become anybody.
  if (hasMounts || support.missing.mounts !== undefined) return { ...own, passers: ['everybody'] }
  // It cannot get mounts any more, so it keeps the access that its processes have now.
  const groups = (await processesOf([first], ports)).map(({ gid }) => gid)
  return { ...own, passers: [...new Set(groups)].filter((gid) => gid > 0) }
}
