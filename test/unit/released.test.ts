/** What the last release offers stays, because programs and scripts rely on it. */
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { isOlder, oldestNeighbour, version } from '../../src/version.ts'
import { offered } from '../support/offered.ts'
import { assert, suite } from '../support/suite.ts'
import { lastRelease } from '../upgrade/last-release.ts'

const test = suite('releases')
const tests = resolve(import.meta.dirname, '..')
const changelog = readFileSync(join(tests, '../docs/CHANGELOG.md'), 'utf8')

function lines(path: string): string[] {
  return readFileSync(join(tests, path), 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
}

test('every version that the changelog dates has its stores', () => {
  const versions = [...changelog.matchAll(/^## (\d+\.\d+\.\d+) \(\d/gm)].map(([, each]) => each)
  assert.ok(versions.includes(lastRelease().version))
  const missing = versions.filter((each) => !existsSync(join(tests, 'data', `release-${each}`)))
  assert.equal(missing, [], 'Run npm run record-release.')
})

test('the upgrade is tested from the last release, whose commit is recorded', () => {
  assert.match(lastRelease().commit, /^[0-9a-f]{8,}$/)
  // The first section describes this tree, unless no change has followed that release yet.
  const latest = changelog.match(/(?<=^## )\S+/gm)?.slice(0, 2) ?? []
  assert.ok(latest.includes(lastRelease().version), 'Update test/upgrade/releases.txt.')
})

test('only the last release may run beside this one', () => {
  const series = lastRelease().version.replace(/\d+$/, '0')
  assert.is(oldestNeighbour, series, 'Raise oldestNeighbour, and delete the code marked COMPAT.')
  const [major, minor] = oldestNeighbour.split('.').map(Number)
  const mayFollow =
    isOlder(version, `${major}.${minor + 2}.0`) || version.startsWith(`${major + 1}.0.`)
  assert.ok(mayFollow, `${oldestNeighbour} is not the release before ${version}.`)
})

test('every export, command, flag, subject, message, field and error of the last release still exists', async () => {
  const released = lines('data/released.txt')
  assert.ok(released.includes('export meseta connectScheduler'))
  const kept = new Set([...(await offered()), ...lines('compat-accepted.txt')])
  const gone = released.filter((line) => !kept.has(line))
  assert.equal(gone, [], 'Restore these, or say in test/compat-accepted.txt why they may go.')
})

test.run()
