/**
 * Which sandboxes are due for removal. The fuller the disk, the younger they may be, if their removal
 * gains anything. With teams, each is judged as if no other had larger sandboxes than it has, and keeps its newest ones in any case.
 */
import { basename, dirname } from 'node:path'
import { roleOfTaskId } from '../../../protocol/work/names.ts'
import { type Context, type Disk, recordSuffixes } from '../../../src/runtime/index.ts'
import type { Acls } from '../../../src/security/acl/index.ts'
import { ownerOfRole } from '../../../src/security/acl/owners.ts'
import type { AgentOptions } from '../options.ts'
import type { AgentState } from '../state.ts'
import { bytesOf, type Removable, type Space, worthRemoving } from './gain.ts'
import { GarbageQueue } from './garbage.ts'

/** Maximum number of sandboxes waiting for removal. Beyond it the oldest are due. */
const garbageMax = 100_000
/** The size of a sandbox that cannot be read, so that it cannot hide its files. */
const unreadableBytes = 2 ** 40

/** The used fraction of a disk. A file system that reports no size is not full. */
export function usageOf({ total, free }: Space): number {
  return total > 0 ? 1 - free / total : 0
}

/** Maximum age of sandboxes in ms, for a used fraction of the disk (0 to 1). */
export function maxAgeMs({ gc_delay_ms, gc_disk_headroom }: AgentOptions, usage: number): number {
  return gc_delay_ms * Math.max(0, 1 - gc_disk_headroom - Math.max(0, usage))
}

export function queuesOf({ garbage, garbageByOwner }: AgentState): GarbageQueue[] {
  return [garbage, ...garbageByOwner.values()]
}

export function garbageCount(state: AgentState): number {
  return queuesOf(state).reduce((sum, { size }) => sum + size, 0)
}

export interface Due {
  readonly path: string
  readonly queue: GarbageQueue
}

/** The largest owner's directories come first. */
export function dueOf(state: AgentState, space: Space, nowMs: number): Due[] {
  const { options, access, garbage, garbageByOwner } = state
  const parts = access.acls.teamRoles.size + 1
  const usage = usageOf(space)
  // All owners together keep at most half of the headroom.
  const keptBytes = parts === 1 ? 0 : (space.total * options.gc_disk_headroom) / 2 / parts
  // With teams, the unsorted ones have ended just now.
  const queues = [...garbageByOwner.values(), ...(parts === 1 ? [garbage] : [])]
  let surplus = garbageCount(state) - garbageMax
  return queues
    .toSorted((a, b) => b.bytes - a.bytes)
    .flatMap((queue) => {
      const excess = queues.reduce((sum, { bytes }) => sum + Math.max(0, bytes - queue.bytes), 0)
      const ownUsage = parts === 1 || space.total === 0 ? usage : usage - excess / space.total
      const expired: Due[] = []
      const early: Array<Due & Removable> = []
      let { bytes: bytesLeft, size: left } = queue
      for (const [path, sinceMs, bytes = 0, isJob = false] of queue) {
        const ageMs = nowMs - sinceMs
        const isKept = bytesLeft > 0 && bytesLeft <= keptBytes
        const isSurplus = surplus > 0 && left > garbageMax / queues.length
        if (isSurplus || ageMs >= maxAgeMs(options, 0)) {
          expired.push({ path, queue })
          surplus--
        } else if (!isKept && ageMs >= maxAgeMs(options, ownUsage))
          early.push({ path, queue, bytes, isJob })
        else break
        bytesLeft -= bytes
        left--
      }
      // The results of jobs yield only for the headroom itself.
      const isUrgent = maxAgeMs(options, ownUsage) === 0
      const removable = early.filter(({ isJob }) => isUrgent || !isJob)
      return [...expired, ...worthRemoving(removable, space)]
    })
}

/** Measures the new sandboxes, and gives each to its owner. Without teams, only once their sizes matter. */
export function sortByOwner(state: AgentState, space: Space, cx: Context, then: () => void): void {
  const { garbage, garbageByOwner, access, options } = state
  const [oldest] = garbage
  const hasTeams = access.acls.teamRoles.size > 0
  const youngMs = cx.monotonic() - maxAgeMs(options, usageOf(space))
  if (oldest === undefined || (!hasTeams && oldest[1] > youngMs)) {
    then()
    return
  }
  const unsorted = garbage.shift(garbage.size)
  cx.job(
    async () => {
      const found = []
      for (const [path] of unsorted) found.push(await examine(cx.ports.disk, access.acls, path))
      return found
    },
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      for (const [index, [path, sinceMs]] of unsorted.entries()) {
        const { owner, bytes, isJob } = outcome.value[index]!
        const queue = garbageByOwner.get(owner) ?? new GarbageQueue()
        garbageByOwner.set(owner, queue)
        queue.push([path, sinceMs, bytes, isJob])
      }
      then()
    },
  )
}

/**
 * A sandbox outlives the agent's memory of its task. It belongs to the team whose user has it, or
 * else to the team in the id of its task.
 * @param top a sandbox, or the directory of an executor or of a former agent
 */
async function examine(disk: Disk, acls: Acls, top: string) {
  const teams = [...acls.teamRoles.values()]
  const paths = [top + recordSuffixes.job, top]
  let bytes = 0
  let owner: string | undefined
  let isJob = false
  try {
    for (let path = paths.pop(); path !== undefined; path = paths.pop()) {
      const stat = await disk.stat(path)
      if (stat === undefined) continue
      bytes += bytesOf(stat)
      isJob ||= stat.kind === 'symlink' && path.endsWith(recordSuffixes.job)
      owner ??= teams.find((team) => team?.user.uid === stat.uid)?.name
      if (stat.kind !== 'directory') continue
      for (const name of await disk.list(path)) paths.push(`${path}/${name}`)
    }
  } catch {
    bytes = unreadableBytes
  }
  const executor = basename(dirname(top)) === 'runs' ? dirname(dirname(top)) : top
  return { bytes, isJob, owner: owner ?? ownerOfRole(acls, roleOfTaskId(basename(executor))) }
}
