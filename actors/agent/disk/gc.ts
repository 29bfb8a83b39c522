/**
 * Removes the sandboxes of ended executors after `gc_delay`, or earlier if the disk fills up. Also
 * removes the directories of executors and frameworks when nothing in them is used or kept any
 * more. Never touches directories of live or pending executors.
 */
import { basename, dirname } from 'node:path'
import { type Context, type Disk, recordSuffixes } from '../../../src/runtime/index.ts'
import { closedMode } from '../../containers/index.ts'
import { type AgentState, agentId, type Executor } from '../state.ts'
import { agentPath, executorPath, frameworkPath, type RunIds, runPaths } from './paths.ts'

/** Maximum number of sandboxes waiting for removal. Beyond it the oldest is removed at once. */
const garbageMax = 100_000

/** Maximum age of sandboxes in ms, for a used fraction of the disk (0 to 1). */
function maxAgeMs(delayMs: number, headroom: number, usage: number): number {
  return delayMs * Math.max(0, 1 - headroom - usage)
}

/** An executor has ended, and all of its statuses are acknowledged. */
export function discard(state: AgentState, executor: Executor, cx: Context): void {
  const ids = {
    agent: agentId(state),
    framework: executor.framework.id,
    executor: executor.info.executor_id.value,
    container: executor.container,
  }
  schedule(state, runPaths(state.options.work_dir, ids).sandbox, cx.monotonic())
}

/** A directory is about to be used (again), so its contents stay. */
export function keep(state: AgentState, ids: RunIds): void {
  state.garbage.delete(executorPath(state.options.work_dir, ids))
}

function schedule(state: AgentState, path: string, sinceMs: number): void {
  state.garbage.delete(path)
  state.garbage.set(path, sinceMs)
  if (state.garbage.size <= garbageMax) return
  const [oldest] = state.garbage.keys()
  if (oldest !== undefined) state.garbage.set(oldest, Number.NEGATIVE_INFINITY)
}

/** Starts to watch the disk, and finds directories from before the agent restarted. */
export function watchDisk(state: AgentState, cx: Context): void {
  cx.after('disk', state.options.disk_watch_interval_ms, () => prune(state, cx))
  const own = state.info.id?.value
  cx.job(
    () => leftovers(cx.ports.disk, state.options.work_dir, own),
    (outcome) => {
      if (!outcome.ok) {
        cx.log('warn', 'could not list old sandboxes', { error: outcome.error.message })
        return
      }
      const needed = own === undefined ? new Set() : inUse(state)
      for (const { path, mtimeMs } of outcome.value) {
        if (needed.has(path)) continue
        schedule(state, path, cx.monotonic() - Math.max(0, cx.now() - mtimeMs))
      }
    },
  )
}

interface Leftover {
  readonly path: string
  readonly mtimeMs: number
}

/** The directories of executors, and those of earlier agents. Closes them to other users on its way. */
async function leftovers(
  disk: Disk,
  workDir: string,
  own: string | undefined,
): Promise<Leftover[]> {
  const found: Leftover[] = []
  const add = async (path: string) => {
    const stat = await disk.stat(path)
    if (stat === undefined) return
    found.push({ path, mtimeMs: stat.mtimeMs })
    // Earlier releases left it open. Those of running tasks are no longer listable (close.ts).
    if (stat.kind === 'directory' && stat.mode & 0o004) await disk.setMode?.(path, closedMode)
  }
  const list = async (path: string) =>
    (await disk.stat(path))?.kind === 'directory' ? disk.list(path) : []
  for (const agent of await list(dirname(agentPath(workDir, 'any')))) {
    const root = agentPath(workDir, agent)
    if (agent !== own) {
      await add(root)
      continue
    }
    for (const framework of await list(`${root}/frameworks`)) {
      const executors = `${root}/frameworks/${framework}/executors`
      for (const executor of await list(executors)) await add(`${executors}/${executor}`)
    }
  }
  return found
}

/** One round: removes everything that is due, one after the other, despite errors. */
function prune(state: AgentState, cx: Context): void {
  const { options } = state
  const { disk } = cx.ports
  const again = () => cx.after('disk', options.disk_watch_interval_ms, () => prune(state, cx))
  cx.job(
    () => disk.space(options.work_dir),
    (space) => {
      const usage = space.ok ? 1 - space.value.free / Math.max(1, space.value.total) : 0
      state.sandboxAgeMaxMs = maxAgeMs(options.gc_delay_ms, options.gc_disk_headroom, usage)
      const due = takeDue(state, cx.monotonic() - state.sandboxAgeMaxMs)
      if (due.length > 0) cx.log('info', `removing ${due.length} directories`, { usage })
      cx.job(
        () => removeAll(disk, due),
        (outcome) => {
          const failed = outcome.ok ? outcome.value : due.length
          state.counts['slave/gc/path_removals_failed'] += failed
          state.counts['slave/gc/path_removals_succeeded'] += due.length - failed
          state.removing.clear()
          again()
        },
      )
    },
  )
}

/**
 * The directories to remove now: for each due sandbox the largest one around it that contains
 * nothing else.
 */
function takeDue(state: AgentState, limitMs: number): string[] {
  const due = [...state.garbage].filter(([, sinceMs]) => sinceMs <= limitMs).map(([path]) => path)
  for (const path of due) state.garbage.delete(path)
  const needed = inUse(state)
  // A kept directory also keeps all directories around it.
  for (const path of state.garbage.keys()) for (const each of around(path)) needed.add(each)
  for (const path of due) {
    const largest = around(path).find((each) => !needed.has(each))
    if (largest !== undefined) state.removing.add(largest)
  }
  return [...state.removing]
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
 * The directory of a framework, of an executor in it, or of a sandbox in that; or that of a whole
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
