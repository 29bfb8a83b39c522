/** Where `backup save`, `registry save` and `storage save` write. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { outputFile } from '../../../src/cli/options/output-file.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('the file that a command saves to')

test('a link leads to its file, also before that exists', () => {
  const directory = temporaryDirectory('output')
  const link = join(directory, 'db.tar')
  const file = join(directory, 'nas/db.tar')
  symlinkSync('nas/db.tar', link)
  assert.throws(() => outputFile(link), /there is no directory .*nas/)
  mkdirSync(join(directory, 'nas'))
  assert.is(outputFile(link), file)
  writeFileSync(file, '')
  assert.equal([outputFile(link), outputFile(file)], [file, file])
})

test('a device or a directory is refused', () => {
  for (const path of ['/dev/null', '/']) assert.throws(() => outputFile(path), /not a regular file/)
})

test.run()
