/** `npm run release-checks`, and with `--soak` first, `npm run soak`. See docs/CONTRIBUTING.md. */
import { spawnSync } from 'node:child_process'
import { find, fromDebian } from '../../src/packages/installers.mjs'
import { interruption } from '../runner/reaper.ts'
import { project } from '../runner/selection.ts'
import { lastRelease } from '../upgrade/last-release.ts'
import type { Check } from './check.ts'
import { releaseGroups, releaseTimes, soakGroups, soakTimes } from './checks.ts'
import { releaseChecks } from './command.ts'

const isSoak = process.argv[2] === '--soak'

process.exitCode = await releaseChecks(process.argv.slice(isSoak ? 3 : 2), {
  name: isSoak ? 'soak' : 'release-checks',
  groups: isSoak ? soakGroups : releaseGroups,
  repository: project,
  timesPath: isSoak ? soakTimes : releaseTimes,
  lastRelease,
  signal: interruption(),
  prepare,
  print: (text) => process.stdout.write(`${text}\n`),
  note: (text) => process.stderr.write(`${text}\n`),
})

/** Installs and builds first, because checks that run side by side would do it at the same time. */
function prepare(due: readonly Check[]): void {
  // Simulations need neither root nor a build.
  if (due.every(({ hasBudget }) => hasBudget)) return
  const env = { ...process.env, CI: 'true' }
  for (const args of [
    ['src/setup.mjs', '--all'],
    ['src/build.mjs', '--development'],
  ]) {
    const { status } = spawnSync(process.execPath, args, { cwd: project, env, stdio: 'inherit' })
    if (status !== 0) throw new Error(`${args.join(' ')} failed`)
  }
  // Only a benchmark needs it, so CI does not wait for it.
  const problem = find('haproxy') === undefined ? fromDebian(['haproxy']) : undefined
  if (problem !== undefined) throw new Error(`could not install haproxy: ${problem}`)
}
