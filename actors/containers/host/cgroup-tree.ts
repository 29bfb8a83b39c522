/** Finds out where an agent may create control groups with limits, and whether it may at all. */
import { dirname } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { type Disk, DiskError, ownCgroups, type Ports } from '../../../src/runtime/index.ts'
import { readText } from '../record.ts'

export type Controller = 'cpu' | 'memory' | 'pids'

export interface CgroupTree {
  readonly version: 1 | 2
  /**
   * Parent folders for the groups of containers: one for each controller in version 1, a single one
   * in version 2.
   */
  readonly folders: Readonly<Partial<Record<Controller | 'freezer' | 'unified', string>>>
  /** Whether the kernel counts the swap of each group, and can limit it. */
  readonly countsSwap?: boolean
}

/** In version 2 one tree has all requested controllers. */
export function hasController({ version, folders }: CgroupTree, controller: Controller): boolean {
  return version === 2 || folders[controller] !== undefined
}

/** The place for agents that may only create groups below their own. */
const name = 'meseta-limits'

/**
 * The tree, ready for use, or the reason why there is none.
 * @param mayMove whether processes next to the agent may be moved to another group if necessary
 */
export async function openTree(
  controllers: readonly Controller[],
  ports: Ports,
  mayMove: boolean,
): Promise<Result<CgroupTree>> {
  const { disk } = ports
  const [mounts, own] = await Promise.all(
    ['/proc/self/mountinfo', '/proc/self/cgroup'].map((path) => readText(path, { disk })),
  )
  const groups = ownCgroups(mounts ?? '', own ?? '')
  try {
    const unified = groups.get('')
    const isNew = controllers.every((each) => !groups.has(each))
    if (isNew && unified !== undefined)
      return await openBesideOrBelow(unified, controllers, ports, mayMove)
    const folders: Record<string, string> = {}
    for (const each of ['freezer', ...controllers]) {
      const folder = groups.get(each)
      if (folder === undefined) return err(`this host has no control groups for ${each}`)
      folders[each] = `${folder}/${name}`
      await tryGroup(folders[each], ports)
    }
    if (folders.cpu !== undefined)
      await setWeight(`${folders.cpu}/cpu.shares`, 1024, 262_144, ports)
    const countsSwap = await hasFile(folders.memory, 'memory.memsw.limit_in_bytes', disk)
    return ok({ version: 1, folders, countsSwap })
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    // Without the path, which differs each time.
    const why = error.code === 'DENIED' ? '' : ` (${error.code})`
    return err(
      `it may not make control groups${why}; run it as root, or under systemd with Delegate=yes`,
    )
  }
}

/**
 * A group with limited groups below it cannot contain processes itself. systemd could then not
 * restart an agent while limited tasks run. So for a systemd unit these groups are next to the
 * unit, where only root may create them.
 */
async function openBesideOrBelow(
  own: string,
  controllers: readonly Controller[],
  ports: Ports,
  mayMove: boolean,
): Promise<Result<CgroupTree>> {
  if (/\.(service|scope)$/.test(own)) {
    const beside = await openUnified(dirname(own), controllers, ports, false).catch(
      (error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        return err(error.message)
      },
    )
    if (beside.ok) return beside
  }
  return openUnified(own, controllers, ports, mayMove)
}

async function openUnified(
  own: string,
  controllers: readonly Controller[],
  ports: Ports,
  mayMove: boolean,
): Promise<Result<CgroupTree>> {
  const { disk } = ports
  // An earlier agent, or the service manager, has already moved the agent, for the same reason as
  // below.
  const base = own.endsWith(agentGroup) ? dirname(own) : own
  const offered = (await readText(`${base}/cgroup.controllers`, { disk })).trim().split(' ')
  const missing = controllers.find((each) => !offered.includes(each))
  if (missing !== undefined) {
    return err(
      `the control group ${base} does not have the controller ${missing}; under systemd, set Delegate=yes for the agent`,
    )
  }
  const folder = `${base}/${name}`
  const wanted = controllers.map((each) => `+${each}`).join(' ')
  // Checked before anything else is changed.
  await tryGroup(folder, ports)
  try {
    await enable(base, wanted, disk)
  } catch (error) {
    // A group with processes of its own cannot limit groups below it.
    if (!mayMove)
      return err(
        'it shares its control group with other processes; start it with --isolation cgroups/mem, which moves them to one beside it',
      )
    if (!(error instanceof DiskError)) throw error
    await moveInto(`${base}${agentGroup}`, base, disk)
    await enable(base, wanted, disk)
  }
  await enable(folder, wanted, disk)
  if (controllers.includes('cpu')) await setWeight(`${folder}/cpu.weight`, 100, 10_000, ports)
  const countsSwap = await hasFile(folder, 'memory.swap.max', disk)
  return ok({ version: 2, folders: { unified: folder }, countsSwap })
}

async function hasFile(group: string | undefined, name: string, disk: Disk): Promise<boolean> {
  return group !== undefined && (await disk.stat(`${group}/${name}`)) !== undefined
}

/**
 * The folder may already exist, and belong to another user.
 * @throws DiskError if no group can be created in it
 */
async function tryGroup(folder: string, { disk, processes, random }: Ports): Promise<void> {
  const group = `${folder}/try-${random.uuid()}`
  await disk.makeDirectory(group)
  processes.clearGroup(group)
}

/** Otherwise all limited tasks together would get no more cpu than one process next to them. */
function setWeight(
  path: string,
  perCpu: number,
  max: number,
  { disk, host }: Ports,
): Promise<void> {
  return writeText(disk, path, String(Math.min(max, perCpu * host.cpus())))
}

const agentGroup = '/agent'

function enable(folder: string, wanted: string, disk: Disk): Promise<void> {
  return writeText(disk, `${folder}/cgroup.subtree_control`, wanted)
}

async function moveInto(target: string, from: string, disk: Disk): Promise<void> {
  await disk.makeDirectory(target)
  const pids = (await readText(`${from}/cgroup.procs`, { disk })).split('\n').filter(Boolean)
  // A process that has ended cannot be moved, and need not be.
  for (const pid of pids)
    await writeText(disk, `${target}/cgroup.procs`, pid).catch(() => undefined)
}

export function writeText(disk: Disk, path: string, text: string): Promise<void> {
  return disk.writeFile(path, new TextEncoder().encode(text))
}
