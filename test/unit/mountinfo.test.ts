import { parseMountinfo } from '../../src/base/mountinfo.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the mounts of a process')

test('paths are unescaped, and optional fields are skipped', () => {
  const line = String.raw`36 35 8:1 /a\134b /my\040disk ro,nosuid shared:1 master:2 - xfs /dev/x\040y rw,prjquota`
  assert.equal(parseMountinfo(`${line}\n`), [
    {
      id: '36',
      parent: '35',
      root: '/a\\b',
      point: '/my disk',
      options: ['ro', 'nosuid'],
      type: 'xfs',
      source: '/dev/x y',
      superOptions: ['rw', 'prjquota'],
    },
  ])
})

test('a source may be empty or a hyphen', () => {
  const mounts = parseMountinfo('1 0 0:1 / /a rw - tmpfs  rw\n2 0 0:2 / /b rw - tmpfs - rw\n')
  assert.equal(
    mounts.map(({ type, source, superOptions }) => [type, source, superOptions]),
    [
      ['tmpfs', '', ['rw']],
      ['tmpfs', '-', ['rw']],
    ],
  )
})

test('a process that has ended has none', () => {
  assert.equal(parseMountinfo(''), [])
})

test.run()
