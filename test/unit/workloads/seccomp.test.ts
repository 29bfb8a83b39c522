import { linuxFields } from '../../../src/workloads/linux-spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the field seccomp')

test('it takes two words, the file name of a profile, or a profile', () => {
  for (const value of ['default', 'unconfined', 'strict.json', '{"defaultAction":"SCMP_ACT_LOG"}'])
    assert.equal(linuxFields.seccomp.read(value), { ok: true, value })
})

test('a mistyped word or a path is refused with the valid values', () => {
  for (const value of ['defualt', 'unconfind', 'none', 'strict.jsno', './strict.json'])
    assert.match(
      JSON.stringify(linuxFields.seccomp.read(value)),
      new RegExp(`must be default, unconfined, .*strict.json.*, not .*${value}`),
    )
})

test.run()
