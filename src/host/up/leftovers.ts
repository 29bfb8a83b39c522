/**
 * The last resort of `meseta up`. An agent that was killed and had not restarted when everything
 * stopped could not end its tasks. They are found by their working directory, which is a sandbox in
 * the cluster's work directory. Linux only; elsewhere nothing is found.
 */
import { readdirSync, readlinkSync } from 'node:fs'
import { join, sep } from 'node:path'
import { attempt } from '../../base/attempt.ts'

/** Spares other processes in the work directory, such as a shell in its logs. Returns their number. */
export function killTasksIn(workDirectory: string): number {
  const names = attempt(() => readdirSync(workDirectory)) ?? []
  return names
    .filter((name) => /^(?:agent-\d+|names)$/.test(name))
    .reduce((killed, name) => killed + killProcessesIn(join(workDirectory, name)), 0)
}

/**
 * Kills every process whose working directory is in the directory, except this one. Returns their
 * number.
 */
export function killProcessesIn(directory: string): number {
  let killed = 0
  for (const pid of processesIn(directory)) {
    try {
      process.kill(pid, 'SIGKILL')
      killed++
    } catch {
      // It has ended in the meantime.
    }
  }
  return killed
}

/** Ids of the processes whose working directory is the directory or below it. */
export function processesIn(directory: string): number[] {
  let entries: string[]
  try {
    entries = readdirSync('/proc')
  } catch {
    return []
  }
  return entries
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && pid !== process.pid && worksIn(pid, directory))
}

function worksIn(pid: number, directory: string): boolean {
  try {
    const current = readlinkSync(`/proc/${pid}/cwd`)
    return current === directory || current.startsWith(directory + sep)
  } catch {
    // It has ended, or belongs to another user.
    return false
  }
}
