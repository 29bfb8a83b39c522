/** Which checks a release leaves out, and why. `--all` runs them too. */
import { spawnSync } from 'node:child_process'
import type { Check } from './check.ts'
import { type Group, minutesOf, withOnly } from './plan.ts'

/** For the expected time of a release's checks on two cores. */
export const limitMinutes = 210

export interface Release {
  readonly version: string
  readonly commit: string
}

/** What has changed since the last release. */
export interface Changes {
  readonly since: string
  linesIn(pathspecs: readonly string[]): number
}

/** Returns nothing if the clone lacks the release's commit. */
export function changesSince({ version, commit }: Release, cwd: string): Changes | undefined {
  const git = (...args: string[]) => spawnSync('git', args, { cwd, encoding: 'utf8' })
  if (git('cat-file', '-e', `${commit}^{commit}`).status !== 0) return undefined
  const linesIn = (pathspecs: readonly string[]) => {
    const { status, stdout, stderr } = git('diff', '--numstat', commit, 'HEAD', '--', ...pathspecs)
    if (status !== 0) throw new Error(`git diff failed: ${stderr}`)
    let lines = 0
    // An empty file, a binary one and a changed mode count as one line.
    for (const [, added, removed] of stdout.matchAll(/^(\S+)\t(\S+)\t/gm))
      lines += Number(added) + Number(removed) || 1
    return lines
  }
  return { since: version, linesIn }
}

/** The reason for each check that is left out. Simulations get the time that the others leave. */
export function reasonsToLeaveOut(groups: readonly Group[], changes: Changes): Map<Check, string> {
  const reasons = new Map<Check, string>()
  const simulations: Check[] = []
  for (const check of groups.flatMap((group) => group.checks)) {
    const { repeats, watches, hasBudget } = check
    if (repeats !== undefined) reasons.set(check, `it repeats ${repeats}`)
    else if (watches === undefined) continue
    else if (changes.linesIn(watches) === 0)
      reasons.set(check, `unchanged since ${changes.since}: ${watches.join(' ')}`)
    else if (hasBudget) simulations.push(check)
  }
  const noTime = `it does not fit in ${limitMinutes} minutes; npm run soak runs it`
  for (const check of simulations) reasons.set(check, noTime)
  for (const check of inTurns(simulations, changes)) {
    const withCheck = withOnly(groups, (each) => each === check || !reasons.has(each))
    if (minutesOf(withCheck) <= limitMinutes) reasons.delete(check)
  }
  return reasons
}

/** Checks that watch the same paths form a queue. The queues take turns, the most changed first. */
function inTurns(checks: readonly Check[], changes: Changes): Check[] {
  const ranked = checks.map((check, index) => {
    const { watches = [] } = check
    const ahead = checks.slice(0, index).filter((each) => `${each.watches}` === `${watches}`)
    return { check, turn: ahead.length, lines: changes.linesIn(watches) }
  })
  return ranked.sort((a, b) => a.turn - b.turn || b.lines - a.lines).map(({ check }) => check)
}
