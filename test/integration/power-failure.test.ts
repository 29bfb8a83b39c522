/** What an agent has stored for later tasks is whole after a power failure, on a real ext4. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cached } from '../../src/containers/fetcher/cache.ts'
import { hostsProblem } from '../support/hosts/index.ts'
import { folderWith, image, tar, unpack } from '../support/image-layout.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('a power failure')
const asRoot = test.skipIf(hostsProblem())
const slow = { timeoutMs: 120_000 }

/** Calls `use` before and after the failure, and returns the second result. */
async function acrossFailure(use) {
  const folder = temporaryDirectory('disk')
  const [before, after, at] = ['before', 'after', 'at'].map((name) => join(folder, name))
  const mounted = (disk, action) => {
    execFileSync('mount', ['-o', 'loop', disk, at])
    return action(at).finally(() => execFileSync('umount', ['-l', at]))
  }
  mkdirSync(at)
  execFileSync('mkfs.ext4', ['-q', before, '8M'])
  await mounted(before, async () => {
    await use(at)
    // This commits the journal: the names of all files, but not their content.
    writeFileSync(join(at, 'checkpoint'), Buffer.from('x'), { flush: true })
    copyFileSync(before, after)
  })
  return mounted(after, use)
}

asRoot('keeps the files of a layer', slow, async () => {
  const path = folderWith(image([tar(folderWith({ word: 'whole' }))]).files)
  const read = async (store) => readFileSync(join((await unpack(path, store))[0], 'word'), 'utf8')
  assert.is(await acrossFailure(read), 'whole')
})

asRoot('keeps a cached download', slow, async () => {
  const content = { matches: async () => true, load: (file) => file.write('whole', 0) }
  const read = async (directory) => {
    const file = await cached('address', { directory, bytesMax: 1e6 }, content)
    return file.readFile('utf8').finally(() => file.close())
  }
  assert.is(await acrossFailure(read), 'whole')
})

test.run()
