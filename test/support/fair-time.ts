/**
 * Time as it would pass on an idle machine: while five processes want to run on two processors, a
 * second counts as two fifths. Time limits of tests are for hanging tests, and use this clock, so
 * that a busy machine makes tests slower but does not fail them.
 */
import { readFileSync } from 'node:fs'
import { availableParallelism, loadavg } from 'node:os'

// Saved, because simulations may replace the globals.
const { setTimeout, clearTimeout, performance } = globalThis

const lookMs = 100
/**
 * Longer times between two samples are not counted, because the machine or the process was stopped.
 */
const gapMs = 1_000

/** For a virtual machine, which cannot see the load of its host: how much slower it may be. */
const slowdown = Number(process.env.MESETA_TEST_SLOWDOWN ?? 1)

/** The fraction of its demand that each process gets from the processors. */
function share(): number {
  return Math.min(1, availableParallelism() / Math.max(1, wanting())) / slowdown
}

/** Number of threads that run or want to. */
function wanting(): number {
  try {
    // As in `0.20 0.18 0.12 5/80 11206`, see proc_loadavg(5).
    return Number(/ (\d+)\//.exec(readFileSync('/proc/loadavg', 'utf8'))?.[1])
  } catch {
    return loadavg()[0] ?? 0
  }
}

/** Starts a stopwatch. Read it often, because it samples the load only then. */
export function fairWatch(): () => number {
  let spentMs = 0
  let lookedMs = performance.now()
  return () => {
    const elapsedMs = performance.now() - lookedMs
    if (elapsedMs >= lookMs) {
      spentMs += Math.min(elapsedMs, gapMs) * share()
      lookedMs += elapsedMs
    }
    return spentMs
  }
}

/** Calls `end` after this much fair time. Returns a function that cancels it. */
export function fairTimeout(ms: number, end: () => void): () => void {
  const spent = fairWatch()
  const look = () => {
    const leftMs = ms - spent()
    if (leftMs <= 0) end()
    else timer = setTimeout(look, Math.max(lookMs, Math.min(leftMs, gapMs / 2)))
  }
  let timer = setTimeout(look, Math.max(lookMs, Math.min(ms, gapMs / 2)))
  return () => clearTimeout(timer)
}
