/** Checks the release of Node that runs Meseta. */
import type { Finding } from './finding.ts'

const MAJOR_MIN = 20

export function checkNode(version: string, now: Date): Finding {
  const major = Number.parseInt(version, 10)
  const what = `Node ${version}`
  if (major < MAJOR_MIN)
    return { check: 'node', level: 'bad', what, next: `Use Node ${MAJOR_MIN} or later.` }
  const end = endOfLife(major)
  if (now <= new Date(end)) return { check: 'node', level: 'ok', what }
  return {
    check: 'node',
    // Meseta works on it, and a distribution may still patch it.
    level: 'info',
    what: `${what} has had no security fixes from its makers since ${end}`,
    next: "Install a maintained Node, or Meseta's newest package, which contains one.",
  }
}

/** By Node's schedule. From 27 on, there is one major release each year, and each has long-term support. */
function endOfLife(major: number): string {
  if (major >= 27) return `${2003 + major}-04-30`
  return major % 2 === 0 ? `${2016 + major / 2}-04-30` : `${2013 + (major + 1) / 2}-06-01`
}
