/** Checks the release of Node that runs Meseta. */
import type { Finding } from './finding.ts'

export function checkNode(version: string, now: Date): Finding {
  const major = Number.parseInt(version, 10)
  const what = `Node ${version}`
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

/** By Node's schedule: there is one major release each year, and each has long-term support. */
function endOfLife(major: number): string {
  return `${2003 + major}-04-30`
}
