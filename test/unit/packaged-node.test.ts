import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { checkNode } from '../../src/host/doctor/node.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the release of Node')

test('doctor mentions a release once it is no longer maintained, and does not fail for it', () => {
  const ends = { '26.1.0': '2029-04-30', '27.0.0': '2030-04-30' }
  for (const [version, end] of Object.entries(ends)) {
    assert.is(checkNode(version, new Date(Date.parse(end) - 1)).level, 'ok')
    const { level, what } = checkNode(version, new Date(Date.parse(end) + 1))
    assert.is(level, 'info')
    assert.match(what, `since ${end}`)
  }
})

test('the setup, the build and the command refuse an older one, and say what to install', () => {
  const pretend = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '24.1.0' })`
  for (const program of ['src/setup.mjs', 'src/build.mjs', 'dist/src/cli/main.js']) {
    const args = ['--import', pretend, resolve(import.meta.dirname, '../..', program)]
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    assert.match(stderr, /needs Node 26 or later, but \S+ is Node 24\.1\.0/, program)
    assert.is(status, 1)
  }
})

test.run()
