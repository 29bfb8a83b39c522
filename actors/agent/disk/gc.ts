/**
 * Removes the sandboxes of ended executors after `gc_delay`, or earlier if the disk fills up: first
 * unused images, then their downloads, then the largest sandboxes until there is room. Then it turns to running tasks (eviction.ts). Also removes the directories of
 * executors and frameworks when nothing in them is used or kept any more. Never touches directories
 * of live or pending executors.
 */
import { basename, dirname } from 'node:path'
import { type DiskSpace, isNearlyFull } from '../../../protocol/agent/disk-space.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { evictableBytes, makeRoom, steps } from '../../../src/containers/images/index.ts'
import { type Context, type Disk, recordSuffixes } from '../../../src/runtime/index.ts'
import { closedMode, unlistedMode } from '../../containers/index.ts'
import { isLive } from '../phases.ts'
import { type AgentState, agentId, type Executor } from '../state.ts'
import { removeDownloads } from './downloads.ts'
import { type Due, dueOf, maxAgeMs, queuesOf, sortByOwner, usageOf } from './due.ts'
import { relieveDisk, spaceOf } from './eviction.ts'
import { agentPath, executorPath, frameworkPath, runOf } from './paths.ts'

/** The fastest writing that the watch of the disk keeps up with, bytes per ms. */
const writeRate = 1e6
const lookMinMs = 500

/** An executor has ended, and all of its statuses are acknowledged. */
export function discard(state: AgentState, executor: Executor, cx: Context): void {
  invariant(
    !isLive(executor) && executor.tasks.size === 0,
    'only the sandbox of a terminated executor without tasks is garbage',
  )
  state.garbage.push([runOf(state, executor).sandbox, cx.monotonic()])
}

/** Starts to watch the disk, and finds directories from before the agent restarted. */
export function watchDisk(state: AgentState, cx: Context): void {
  awaitRound(state, cx, undefined)
  const own = state.info.id?.value
  cx.job(
    () => leftovers(cx.ports.disk, state.options.work_dir, own),
    (outcome) => {
      if (!outcome.ok) {
        cx.log('warn', 'could not list old sandboxes', { error: outcome.error.message })
        return
      }
      const needed = own === undefined ? new Set() : inUse(state)
      state.garbage.merge(
        outcome.value
          .filter(({ path }) => !needed.has(path))
          .map(({ path, mtimeMs }) => [path, cx.monotonic() - Math.max(0, cx.now() - mtimeMs)]),
      )
    },
  )
}

/**
 * A round begins at each interval, and as soon as space runs short or a shortage gets worse.
 * @param shortage the free bytes, if the last round has left too few
 */
function awaitRound(state: AgentState, cx: Context, shortage: number | undefined): void {
  const dueMs = cx.monotonic() + state.options.disk_watch_interval_ms
  const look = () =>
    withSpace(state, cx, (space) => {
      const isShort = isNearlyFull(space)
      if (!isShort) shortage = undefined
      const isWorse = isShort && (shortage === undefined || space.free < 0.75 * shortage)
      const leftMs = dueMs - cx.monotonic()
      if (isWorse || leftMs <= 0) return round(state, space, cx)
      const fullMs = space.total === 0 ? leftMs : Math.max(lookMinMs, space.free / writeRate)
      cx.after('disk', Math.ceil(Math.min(leftMs, fullMs)), look)
    })
  cx.after('disk', Math.min(lookMinMs, state.options.disk_watch_interval_ms), look)
}

function round(state: AgentState, space: DiskSpace, cx: Context): void {
  const rest = (left: DiskSpace) =>
    awaitRound(state, cx, isNearlyFull(left) ? left.free : undefined)
  const relieve = (left: DiskSpace) => {
    if (isNearlyFull(left)) relieveDisk(state, cx, () => withSpace(state, cx, rest))
    else rest(left)
  }
  sortByOwner(state, space, cx, () => prune(state, cx, () => withSpace(state, cx, relieve)))
}

/** A disk that does not answer counts as one without a size. */
function withSpace({ options }: AgentState, cx: Context, use: (space: DiskSpace) => void): void {
  const path = options.work_dir
  cx.job(
    () => spaceOf(cx.ports.disk, path),
    (space) => use(space.ok ? space.value : { path, total: 0, free: 0 }),
  )
}

interface Leftover {
  readonly path: string
  readonly mtimeMs: number
}

/** The directories of executors, and of earlier agents. Closes them to other users on its way. */
async function leftovers(
  disk: Disk,
  workDir: string,
  own: string | undefined,
): Promise<Leftover[]> {
  const found: Leftover[] = []
  const add = async (path: string, openBits = 0o004) => {
    const stat = await disk.stat(path)
    if (stat === undefined) return
    // An executor's directory is as old as its start. Its end leaves a record among its runs.
    const runs = stat.kind === 'directory' ? await disk.stat(`${path}/runs`) : undefined
    found.push({ path, mtimeMs: Math.max(stat.mtimeMs, runs?.mtimeMs ?? 0) })
    // An old work directory has it open. Running tasks' directories are now unlistable (close.ts).
    if (stat.kind === 'directory' && stat.mode & openBits) await disk.setMode?.(path, closedMode)
  }
  const list = async (path: string) => {
    const stat = await disk.stat(path)
    if (stat?.kind !== 'directory') return []
    if (stat.mode & 0o044) await disk.setMode?.(path, stat.mode & unlistedMode)
    return disk.list(path)
  }
  for (const agent of await list(dirname(agentPath(workDir, 'any')))) {
    const root = agentPath(workDir, agent)
    if (agent !== own) {
      await add(root, 0o005)
      continue
    }
    for (const framework of await list(`${root}/frameworks`)) {
      const executors = `${root}/frameworks/${framework}/executors`
      for (const executor of await list(executors)) await add(`${executors}/${executor}`)
    }
  }
  return found
}

/**
 * A step of a round. Each step frees space, which may let the other sandboxes stay.
 * @param most how many sandboxes it may remove; 0: only their downloads
 */
function prune(state: AgentState, cx: Context, rest: () => void, most = 0): void {
  const { options } = state
  const { disk } = cx.ports
  const next = () => prune(state, cx, rest, Math.max(1, 2 * most))
  cx.job(
    () => spaceWithoutImages(state, disk, cx.ports.clock.now()),
    (outcome) => {
      const space = outcome.ok ? outcome.value : { total: 0, free: 0 }
      const usage = usageOf(space)
      state.sandboxAgeMaxMs = maxAgeMs(options, usage)
      const due = dueOf(state, space, cx.monotonic())
      if (due.length === 0) return rest()
      if (most === 0) return removeAllDownloads(state, due, cx, next)
      // Otherwise a round would not end while tasks keep ending on a full disk.
      remove(state, due.slice(0, most), { usage }, cx, due.length > most ? next : rest)
    },
  )
}

/** For an operator: removes all sandboxes of ended executors. Calls `then` with the bytes that came free. */
export function pruneSandboxes(
  state: AgentState,
  cx: Context,
  then: (bytes: number) => void,
): void {
  withSpace(state, cx, (before) => {
    const all = queuesOf(state).flatMap((queue) => Array.from(queue, ([path]) => ({ path, queue })))
    const done = () => withSpace(state, cx, ({ free }) => then(Math.max(0, free - before.free)))
    remove(state, all, { reason: 'an operator has asked for it' }, cx, done)
  })
}

function remove(
  state: AgentState,
  due: readonly Due[],
  why: Record<string, string | number>,
  cx: Context,
  then: () => void,
): void {
  const taken = take(state, due)
  if (taken.length > 0) cx.log('info', `removing ${taken.length} directories`, why)
  cx.job(
    () => removeAll(cx.ports.disk, taken),
    (outcome) => {
      const failed = outcome.ok ? outcome.value : taken.length
      state.counts['slave/gc/path_removals_failed'] += failed
      state.counts['slave/gc/path_removals_succeeded'] += taken.length - failed
      for (const path of taken) state.removing.delete(path)
      then()
    },
  )
}

/** Removes unused images before the headroom is reached. Those that stay count as free space. */
async function spaceWithoutImages({ options, support }: AgentState, disk: Disk, nowMs: number) {
  const { store } = support.images
  const space = await spaceOf(disk, options.work_dir)
  if ((await disk.stat(store)) === undefined) return space
  const headroom = space.total * options.gc_disk_headroom
  try {
    await makeRoom(store, [1.5 * headroom, headroom], disk, nowMs)
    const { total, free } = await spaceOf(disk, options.work_dir)
    return { total, free: free + (await evictableBytes(store, steps.former, disk, nowMs)) }
  } catch {
    // The sandboxes can still make room.
    return space
  }
}

function removeAllDownloads(
  state: AgentState,
  due: readonly Due[],
  cx: Context,
  then: () => void,
): void {
  const freed = new Map<string, number>()
  cx.job(
    async () => {
      for (const { path } of due) {
        // What stays goes with its sandbox.
        const bytes = await removeDownloads(cx.ports.disk, path).catch(() => 0)
        if (bytes > 0) freed.set(path, bytes)
      }
    },
    () => {
      if (freed.size > 0) for (const queue of queuesOf(state)) queue.shrink(freed)
      then()
    },
  )
}

/**
 * The directories to remove now: for each of these sandboxes the largest one around it that
 * contains nothing else.
 */
function take(state: AgentState, chosen: readonly Due[]): string[] {
  for (const [queue, own] of Map.groupBy(chosen, ({ queue }) => queue))
    queue.delete(new Set(own.map(({ path }) => path)))
  const due = chosen.map(({ path }) => around(path))
  const unneeded = new Set(due.flat())
  for (const path of inUse(state)) unneeded.delete(path)
  // A kept directory also keeps all directories around it.
  for (const queue of queuesOf(state))
    for (const [path] of queue) for (const each of around(path)) unneeded.delete(each)
  const largest = due.flatMap((paths) => paths.find((each) => unneeded.has(each)) ?? [])
  const taken = [...new Set(largest)].filter((path) => !state.removing.has(path))
  for (const path of taken) state.removing.add(path)
  return taken
}

/** The directories of live and pending frameworks and executors. */
function inUse(state: AgentState): Set<string> {
  const paths = new Set<string>()
  for (const { id, executors } of state.frameworks.values()) {
    for (const executor of executors.keys()) {
      const ids = { agent: agentId(state), framework: id, executor, container: '' }
      paths.add(frameworkPath(state.options.work_dir, ids))
      paths.add(executorPath(state.options.work_dir, ids))
    }
  }
  return paths
}

/**
 * The directory of a framework, of an executor in it, or of a sandbox in that; or of a whole
 * agent.
 */
function around(path: string): string[] {
  switch (basename(dirname(path))) {
    case 'runs':
      return [...around(dirname(dirname(path))), path]
    case 'executors':
      return [dirname(dirname(path)), path]
    default:
      return [path]
  }
}

/** Returns the number of failed removals. */
async function removeAll(disk: Disk, paths: readonly string[]): Promise<number> {
  let failed = 0
  for (const path of paths) {
    let isGone = true
    for (const each of [path, ...Object.values(recordSuffixes).map((suffix) => path + suffix)]) {
      await disk.removeTree(each).catch(() => {
        isGone = false
      })
    }
    if (!isGone) failed++
  }
  return failed
}
