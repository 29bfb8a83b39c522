import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { entriesBelow } from '../../../src/adapters/storage/tree.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('the entries below a directory')

test('include hidden files and links, but nothing behind a link', () => {
  const inside = temporaryDirectory('inside')
  const outside = temporaryDirectory('outside')
  mkdirSync(join(inside, 'folder'))
  writeFileSync(join(inside, 'folder', '.hidden'), '')
  writeFileSync(join(outside, 'other'), '')
  symlinkSync(outside, join(inside, 'link'))
  assert.equal(
    entriesBelow(inside)
      .map(({ name }) => name)
      .sort(),
    ['.hidden', 'folder', 'link'],
  )
})

test.run()
