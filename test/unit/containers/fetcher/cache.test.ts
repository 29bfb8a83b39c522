/** The agent's cache of downloads. */
import type { FileHandle } from 'node:fs/promises'
import { cached } from '../../../../src/containers/fetcher/cache.ts'
import { assert, suite } from '../../../support/suite.ts'
import { temporaryDirectory } from '../../../support/temp.ts'

const test = suite('the cache of downloads')

test('a file that is larger than the cache arrives, and pushes out no other', async () => {
  const options = { directory: temporaryDirectory('cache'), bytesMax: 100 }
  const loaded: string[] = []
  for (const [name, size] of [
    ['small', 10],
    ['huge', 101],
    ['small', 10],
  ] as const) {
    const file = await cached(name, options, {
      matches: async () => true,
      load(empty) {
        loaded.push(name)
        return empty.truncate(size)
      },
    })
    assert.is((await file.stat()).size, size)
    await file.close()
  }
  assert.equal(loaded, ['small', 'huge'])
})

test('the downloads of one team leave the files of another', async () => {
  const directory = `${temporaryDirectory('cache')}/fetch`
  const loaded: string[] = []
  for (const use of ['shop a', 'lab b', 'lab c', 'lab d', 'shop a', 'lab b']) {
    const [team = '', name = ''] = use.split(' ')
    const load = (empty: FileHandle) => {
      loaded.push(name)
      return empty.truncate(40)
    }
    const file = await cached(
      name,
      { directory, bytesMax: 100, team },
      { matches: async () => true, load },
    )
    await file.close()
  }
  assert.equal(loaded.slice(0, 4), ['a', 'b', 'c', 'd'])
  assert.not(loaded.includes('a', 1))
})

test.run()
