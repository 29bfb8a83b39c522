/** Which images leave an agent's store when an operator prunes it. */

import { virtualClock } from '../../../../src/adapters/index.ts'
import { memoryDisk } from '../../../../src/adapters/memory/memory-disk.ts'
import { shareRefusal, sharesOf } from '../../../../src/containers/images/eviction.ts'
import { cacheFile, filesOf, pruneImages } from '../../../../src/containers/images/index.ts'
import { canonicalName } from '../../../../src/containers/images/source.ts'
import { assert, suite } from '../../../support/suite.ts'

const test = suite('pruning of images')

const store = '/images'
const layerOf = (letter: string) => letter.repeat(64)

/** A store with these images; each letter is a layer of 10 bytes. */
async function storeWith(images: Readonly<Record<string, string>>) {
  const disk = memoryDisk({ clock: virtualClock() })
  const write = (path: string, text: string) => disk.writeFile(path, new TextEncoder().encode(text))
  for (const folder of ['known', 'users']) await disk.makeDirectory(`${store}/${folder}`)
  for (const [path, letters] of Object.entries(images)) {
    const layers = [...letters].map((letter) => `${store}/${layerOf(letter)}`)
    for (const layer of layers) {
      await disk.makeDirectory(layer)
      await write(`${layer}.size`, '10')
    }
    await write(await cacheFile(store, path, disk), `${JSON.stringify({ layers })}\n`)
  }
  const left = async () =>
    (await disk.list(store)).flatMap((name) => (name.length === 64 ? name[0]! : [])).join('')
  return { disk, write, left }
}

test('images that nothing uses are removed', async () => {
  const { disk, write, left } = await storeWith({ 'docker://a': 'ab', 'docker://c': 'bc' })
  const [user = ''] = filesOf(store, 'container')
  await write(user, [layerOf('a'), layerOf('b')].join('\n'))
  assert.equal(await pruneImages(store, [], disk), { ok: true, value: 10 })
  assert.is(await left(), 'ab')
  await disk.removeTree(user)
  assert.equal(await pruneImages(store, [], disk), { ok: true, value: 20 })
  assert.is(await left(), '')
  assert.equal(await pruneImages('/none', [], disk), { ok: true, value: 0 })
})

test('excluded images stay, whatever their name is', async () => {
  const images = { 'docker://alpine': 'a', 'docker://host:5000/app:2': 'b', 'docker://old': 'c' }
  const { disk, left } = await storeWith(images)
  const excluded = ['docker.io/library/alpine:latest', 'docker://host:5000/app:2', 'unknown']
  assert.equal(await pruneImages(store, excluded, disk), { ok: true, value: 10 })
  assert.is(await left(), 'ab')
  const refused = await pruneImages(store, ['--all'], disk)
  assert.not(refused.ok)
  assert.is(await left(), 'ab')
})

test('a team beyond its share is refused only if the disk lacks room for the others', async () => {
  const { disk } = await storeWith({ 'docker://shop': 'a', 'docker://lab': 'bcde' })
  for (const letter of 'abcde')
    await sharesOf(store, disk).recordUse(layerOf(letter), letter === 'a' ? 'shop' : 'lab')
  const refusal = (team: string, free: number) => {
    const space = async () => ({ total: 100, free })
    return shareRefusal(store, 40, team, Object.assign(disk, { space }))
  }
  assert.match((await refusal('lab', 9)) ?? '', 'the rest of the disk is kept for other teams')
  assert.equal([await refusal('lab', 10), await refusal('shop', 0)], [undefined, undefined])
})

test('one image has many names', () => {
  const names = {
    'localhost/app:latest': 'localhost/app',
    'host:5000/app:1': 'host:5000/app:1',
    'host:5000/app:1@sha256:ab': 'host:5000/app@sha256:ab',
    'index.docker.io/org/app@sha256:ab': 'org/app@sha256:ab',
    'docker.io/library/alpine:latest': 'alpine',
    'host/library/alpine': 'host/library/alpine',
  }
  for (const [name, one] of Object.entries(names))
    assert.is(canonicalName(`docker://${name}`), `docker://${one}`)
})

test.run()
