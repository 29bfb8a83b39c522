/**
 * Reads processes with `ps`, for systems without `/proc`, such as macOS. Since this starts a
 * program, the result is reused for a moment.
 */
import { spawnSync } from 'node:child_process'
import type { ProcessFacts } from './proc-stat.ts'

/** With `-E` macOS adds the environment after the command. */
const columns = ['-axww', '-E', '-o', 'pid=,ppid=,pgid=,state=,lstart=,command=']

export interface PsEntry extends ProcessFacts {
  /** The command, its arguments, and its variables, separated by spaces. */
  readonly line: string
}

export function readPs(): Map<number, PsEntry> {
  const options = { encoding: 'utf8', env: { PATH: '/usr/bin:/bin', LC_ALL: 'C' } } as const
  const { stdout } = spawnSync('ps', columns, { ...options, maxBuffer: 2 ** 26 })
  return parsePs(stdout ?? '')
}

/** Start times look like `Fri Dec 18 01:40:00 2026`, but records need them without spaces. */
export function parsePs(text: string): Map<number, PsEntry> {
  const found = new Map<number, PsEntry>()
  for (const row of text.split('\n')) {
    const [, pid, parent, group, state = '', started = '', line = ''] =
      /^ *(\d+) +(\d+) +(\d+) +(\S+) +(\S+ +\S+ +\d+ +[\d:]+ +\d+) ?(.*)$/.exec(row) ?? []
    if (pid === undefined) continue
    found.set(Number(pid), {
      state: state.slice(0, 1),
      parent: Number(parent),
      processGroup: Number(group),
      startTime: started.replaceAll(/ +/g, '-'),
      line,
    })
  }
  return found
}
