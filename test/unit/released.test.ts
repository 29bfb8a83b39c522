/** What the last release offers stays, because programs and scripts rely on it. */
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { offered } from '../support/offered.ts'
import { assert, suite } from '../support/suite.ts'
import { lastRelease } from '../upgrade/last-release.ts'

const test = suite('releases')
const tests = resolve(import.meta.dirname, '..')

function lines(path: string): string[] {
  return readFileSync(join(tests, path), 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
}

test('every version that the changelog dates has its stores', () => {
  const changelog = readFileSync(join(tests, '../docs/CHANGELOG.md'), 'utf8')
  const versions = [...changelog.matchAll(/^## (\d+\.\d+\.\d+) \(\d/gm)].map(([, each]) => each)
  assert.ok(versions.includes(lastRelease().version))
  const missing = versions.filter((each) => !existsSync(join(tests, 'data', `release-${each}`)))
  assert.equal(missing, [], 'Run npm run record-release.')
})

test('the upgrade is tested from the last release, whose commit is recorded', () => {
  assert.match(lastRelease().commit, /^[0-9a-f]{8,}$/)
  for (const date of ['not released', '2030-01-01'])
    assert.is(lastRelease(`## 0.10.0 (${date})\n## 0.9.0\n## 0.0.1`).version, '0.9.0')
  assert.throws(() => lastRelease('## 98.1.0\n## 98.0.0'), /Add the commit of 98.0.0/)
})

test('every export, command, flag, subject, message, field and error of the last release still exists', async () => {
  const released = lines('data/released.txt')
  assert.ok(released.includes('export meseta connectScheduler'))
  const kept = new Set([...(await offered()), ...lines('compat-accepted.txt')])
  const gone = released.filter((line) => !kept.has(line))
  assert.equal(gone, [], 'Restore these, or say in test/compat-accepted.txt why they may go.')
})

test.run()
