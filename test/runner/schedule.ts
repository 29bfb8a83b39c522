/** Decides which test files share a process, and when each process starts. */
import { isLong } from './kinds.ts'
import { type Cost, costOf, type Times } from './times.ts'

/** The files of one process, and their expected cost. */
export interface Job extends Cost {
  readonly files: readonly string[]
}

const filesPerProcess = 30
/** A job that uses less than this part of a core mostly waits, for leases and time-outs. */
const waitingLoad = 0.15

const canShare = (file: string): boolean => /^(unit|actors)\//.test(file) && !isLong(file)

/** Groups depend only on the files' names, so recording new times cannot change a result of CI. */
export function planJobs(files: readonly string[], times: Times, isolate: boolean): Job[] {
  const sharing = isolate ? [] : files.filter(canShare)
  const groups = files.filter((file) => !sharing.includes(file)).map((file) => [file])
  while (sharing.length > 0) groups.push(sharing.splice(0, filesPerProcess))
  return groups.map((group) => {
    const costs = group.map((file) => costOf(file, times))
    return {
      files: group,
      wallMs: costs.reduce((sum, cost) => sum + cost.wallMs, 0),
      cpuMs: costs.reduce((sum, cost) => sum + cost.cpuMs, 0),
    }
  })
}

/**
 * Runs the longest jobs first, so that none runs alone at the end. A job takes one slot, or half a
 * slot if it mostly waits. With a single slot, jobs never overlap.
 */
export async function runJobs(
  jobs: readonly Job[],
  slots: number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const running = new Set<Promise<void>>()
  let used = 0
  for (const job of jobs.toSorted((a, b) => b.wallMs - a.wallMs)) {
    const size = slots > 1 && job.cpuMs < waitingLoad * job.wallMs ? 0.5 : 1
    while (used >= slots) await Promise.race(running)
    used += size
    const ended = run(job).then(() => {
      used -= size
      running.delete(ended)
    })
    running.add(ended)
  }
  await Promise.all(running)
}
