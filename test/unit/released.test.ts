/** What a release has offered stays: programs, scripts and stored commands rely on it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { offered } from '../support/offered.ts'
import { assert, suite } from '../support/suite.ts'
import { lastRelease } from '../upgrade/last-release.ts'

const test = suite('releases')
const tests = resolve(import.meta.dirname, '..')
const releases = readdirSync(join(tests, 'data')).filter((name) => name.startsWith('released-'))

function lines(path: string): string[] {
  return readFileSync(join(tests, path), 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
}

test('every version that the changelog dates has its list and its stores', () => {
  const changelog = readFileSync(join(tests, '../docs/CHANGELOG.md'), 'utf8')
  const versions = [...changelog.matchAll(/^## (\d+\.\d+\.\d+) \(\d/gm)].map(([, each]) => each)
  assert.ok(versions.includes('0.6.0'))
  const records = versions.flatMap((version) => [`released-${version}.txt`, `release-${version}`])
  const missing = records.filter((name) => !existsSync(join(tests, 'data', name)))
  assert.equal(missing, [], 'Run npm run record-release.')
})

test('the upgrade is tested from the last release, whose commit is recorded', () => {
  assert.match(lastRelease().commit, /^[0-9a-f]{8,}$/)
  for (const date of ['not released', '2030-01-01'])
    assert.is(lastRelease(`## 0.7.0 (${date})\n## 0.6.0\n## 0.5.0`).version, '0.6.0')
  assert.throws(() => lastRelease('## 98.1.0\n## 98.0.0'), /Add the commit of 98.0.0/)
})

test('every export, command, flag, subject, message, field and error of a release still exists', async () => {
  assert.ok(releases.length > 0)
  const kept = new Set([...(await offered()), ...lines('compat-accepted.txt')])
  for (const release of releases) {
    const gone = lines(join('data', release)).filter((line) => !kept.has(line))
    assert.equal(
      gone,
      [],
      `${release}: restore these, or say in compat-accepted.txt why they may go`,
    )
  }
})

test.run()
