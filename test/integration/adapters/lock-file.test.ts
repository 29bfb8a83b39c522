import { readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { lock } from '../../../src/adapters/storage/lock-file.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('lock files')

test('an empty lock that a power loss has left is taken over', () => {
  const path = join(temporaryDirectory('lock'), 'lock')
  writeFileSync(path, '')
  utimesSync(path, 1, 1)
  const unlock = lock(path)
  assert.is(readFileSync(path, 'utf8'), `${process.pid}\n`)
  unlock()
})

test.run()
