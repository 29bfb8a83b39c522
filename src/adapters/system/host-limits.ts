/**
 * What this process may use of its machine. In a container, or in a unit of systemd with limits, that
 * is less than the machine has.
 */
import { readFileSync } from 'node:fs'
import { availableParallelism, freemem, totalmem } from 'node:os'
import { dirname } from 'node:path'
import { getHeapStatistics } from 'node:v8'
import { attempt } from '../../base/attempt.ts'
import { ownCgroups } from '../../runtime/cgroup-folders.ts'

/** Bytes. */
export function usableMemory(): number {
  const limit = process.constrainedMemory()
  return limit > 0 ? Math.min(limit, totalmem()) : totalmem()
}

/** On Linux without /proc, only the peak is known. */
export function residentBytes(): number {
  return attempt(() => process.memoryUsage.rss()) ?? process.resourceUsage().maxRSS * 1024
}

/** The share of a limit that the process may fill. Garbage needs the rest until it is collected. */
const SAFE_SHARE = 0.75
/** What the machine's other processes keep, bytes. */
const MACHINE_RESERVE = 256 * 2 ** 20

/** Bytes until the process comes near its own limit, that of V8's heap, or the end of the machine's memory. */
export function spareMemory(): number {
  const heap = getHeapStatistics()
  return Math.min(
    SAFE_SHARE * usableMemory() - residentBytes(),
    SAFE_SHARE * heap.heap_size_limit - heap.used_heap_size,
    // Only Linux counts caches as free.
    process.platform === 'linux' ? freemem() - MACHINE_RESERVE : Number.POSITIVE_INFINITY,
  )
}

/** Number of processors; a limit of CPU time may make it a fraction. */
export function usableCpus(read: (path: string) => string = readText): number {
  const groups = ownCgroups(read('/proc/self/mountinfo'), read('/proc/self/cgroup'))
  const limits = [groups.get(''), groups.get('cpu')].flatMap((folder) =>
    folder === undefined ? [] : limitsAround(folder, read),
  )
  return Math.min(availableParallelism(), ...limits)
}

/** The limits of a control group and those above it. The topmost one has no such files. */
function limitsAround(folder: string, read: (path: string) => string): number[] {
  const [quota, period] =
    read(`${folder}/cpu.max`) === ''
      ? ['cpu.cfs_quota_us', 'cpu.cfs_period_us'].map((name) => Number(read(`${folder}/${name}`)))
      : read(`${folder}/cpu.max`).split(' ').map(Number)
  const own = quota && period && quota > 0 ? [quota / period] : []
  const above = dirname(folder)
  return above === folder ? own : [...own, ...limitsAround(above, read)]
}

function readText(path: string): string {
  return attempt(() => readFileSync(path, 'utf8')) ?? ''
}
