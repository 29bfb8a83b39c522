/** The recorded cost of each test file. It decides the file's tier, and when it starts. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { isEngine, isIntegration, isLong } from './kinds.ts'

export interface Cost {
  readonly wallMs: number
  /** Includes the processes that the file started and waited for. */
  readonly cpuMs: number
}

export type Times = ReadonlyMap<string, Cost>

const heading = '# Seconds of wall time and of CPU time. `npm test -- --record` writes this file.\n'

export function readTimes(path: string): Times {
  const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
  const times = new Map<string, Cost>()
  for (const [, wall, cpu, file = ''] of text.matchAll(/^ *([\d.]+) +([\d.]+) +(.+)$/gm)) {
    times.set(file, { wallMs: Number(wall) * 1000, cpuMs: Number(cpu) * 1000 })
  }
  return times
}

export function costOf(file: string, times: Times): Cost {
  const ms = guessMs(file)
  return times.get(file) ?? { wallMs: ms, cpuMs: ms }
}

function guessMs(file: string): number {
  if (isLong(file) || isEngine(file)) return 60_000
  return isIntegration(file) ? 5000 : 1000
}

/** Updates the measured files, and forgets those that are not among `existing`. */
export function recordTimes(path: string, measured: Times, existing: readonly string[]): void {
  const recorded = readTimes(path)
  const column = (ms: number) => (ms / 1000).toFixed(1).padStart(6)
  const lines = existing.flatMap((file) => {
    const cost = measured.get(file) ?? recorded.get(file)
    return cost ? `${column(cost.wallMs)} ${column(cost.cpuMs)}  ${file}\n` : []
  })
  writeFileSync(path, heading + lines.join(''))
}
