import manifest from '../package.json' with { type: 'json' }
import type { VersionInfo } from '../protocol/v1/agent.ts'

/** Of this package: `1.2.3`. */
export const version: string = manifest.version

/** The oldest release whose nodes may run in one cluster with this one: the previous release. */
export const oldestNeighbour = '0.9.0'

/** @param release absent if its node is too old to tell it */
export function isOlder(release: string | undefined, than: string): boolean {
  if (release === undefined) return true
  const theirs = release.split('.').map((part) => Number.parseInt(part, 10))
  const differences = than.split('.').map((part, at) => theirs[at]! - Number.parseInt(part, 10))
  // A text that is not a release, as that of a simulated agent, gives NaN.
  return (differences.find((each) => each !== 0) ?? 0) < 0
}

export function isTooOld(release: string | undefined): boolean {
  return isOlder(release, oldestNeighbour)
}

/** Why a cluster of this release does not admit a node; undefined if it does. */
export function releaseProblem(node: string, release: string | undefined): string | undefined {
  if (!isTooOld(release)) return undefined
  const theirs = release === undefined ? 'an old Meseta' : `Meseta ${release}`
  return `${node} runs ${theirs}, but Meseta ${version} works only with ${oldestNeighbour} and later: upgrade it first`
}

/** src/build.mjs puts it in; a program that runs from its sources lacks it. */
declare const BUILD_TIME: number

/** What GET_VERSION answers. The time is the commit time, so that everybody who builds it gets the same files. */
export const versionInfo: VersionInfo = {
  version,
  ...(typeof BUILD_TIME === 'number' && {
    build_date: new Date(BUILD_TIME * 1000).toISOString().slice(0, 19).replace('T', ' '),
    build_time: BUILD_TIME,
  }),
}

/** What `meseta version` prints. */
export const versionLine = `meseta ${version} (node ${process.version})`
