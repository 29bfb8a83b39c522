/** The real files and their twin behave alike. */
import { join } from 'node:path'
import { MemoryFileSystem } from '../../../src/adapters/memory/memory-sync-files.ts'
import { stream } from '../../../src/adapters/memory/seeded-random.ts'
import { systemFiles } from '../../../src/adapters/storage/sync-files.ts'
import { codeOf } from '../../../src/base/command-error.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('synchronous files')

for (const [name, files] of Object.entries({
  system: systemFiles,
  memory: new MemoryFileSystem().open(),
})) {
  test(`${name}: writes, renames and removes, and fails with Node's codes`, () => {
    const root = temporaryDirectory('files')
    const path = (below: string) => join(root, below)
    const fails = (code: string, run: () => unknown) =>
      assert.throws(run, (error) => codeOf(error) === code)
    files.makeDirectory(path('a/b'))
    files.write(path('a/b/file'), 'one', 0o600)
    files.rewrite(path('a/b/file'), 'two')
    files.rename(path('a'), path('c'))
    assert.is(files.read(path('c/b/file')), 'two')
    assert.equal([files.list(path('a')), files.list(path('c'))], [[], ['b']])
    assert.equal([files.isFile(path('c')), files.isFile(path('c/b/file'))], [false, true])
    fails('ENOENT', () => files.read(path('a/b/file')))
    fails('ENOENT', () => files.write(path('a/file'), '', 0o600))
    fails('ENOTEMPTY', () => files.rename(files.makeTemporary(path('draft-')), path('c')))
    files.remove(path('c'))
    files.remove(path('c'))
    assert.not.ok(files.exists(path('c')))
  })
}

test('a power failure keeps what was written, and the first few of the later changes', () => {
  const outcomes = Array.from({ length: 30 }, (_, seed) => {
    const disk = new MemoryFileSystem()
    const files = disk.open()
    files.write('/a', 'text', 0o600)
    files.rename('/a', '/b')
    files.remove('/b')
    disk.losePower(stream(seed))
    return files.list('/').join()
  })
  assert.equal([...new Set(outcomes)].sort(), ['', 'a', 'b'])
})

test.run()
