/** Which images leave an agent's store when an operator prunes it. */

import { virtualClock } from '../../../../src/adapters/index.ts'
import { memoryDisk } from '../../../../src/adapters/memory/memory-disk.ts'
import { shareRefusal, sharesOf } from '../../../../src/containers/images/eviction.ts'
import { cacheFile, filesOf, pruneImages } from '../../../../src/containers/images/index.ts'
import {
  limitStore,
  makeRoom,
  retain,
  retentionFile,
} from '../../../../src/containers/images/retention.ts'
import { canonicalName } from '../../../../src/containers/images/source.ts'
import { assert, suite } from '../../../support/suite.ts'

const test = suite('pruning of images')

const store = '/images'
const layerOf = (letter: string) => letter.repeat(64)

/** A store with these images; each letter is a layer of 10 bytes. */
async function storeWith(images: Readonly<Record<string, string>>) {
  const clock = virtualClock()
  const disk = memoryDisk({ clock })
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
  return { disk, write, left, nowMs: clock.now() }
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

/** A service on `c`, which is between two attempts, would revert to `a`. The disk has 100 bytes. */
async function storeOfService() {
  const made = await storeWith({
    'docker://1': 'a',
    'docker://2': 'b',
    'docker://3': 'c',
    'docker://job': 'd',
  })
  const { disk, left } = made
  for (const letter of 'cabd') await sharesOf(store, disk).recordUse(layerOf(letter), '')
  await retain(
    retentionFile(store, '', 'web'),
    { current: [layerOf('c')], former: [layerOf('a')] },
    disk,
  )
  Object.assign(disk, {
    space: async () => ({ total: 100, free: 50 - 10 * (await left()).length }),
  })
  return made
}

test('unused images make room first, then that to revert to, then that of the service', async () => {
  const { disk, left, nowMs } = await storeOfService()
  const after = async (...wanted: number[]) => makeRoom(store, wanted, disk, nowMs).then(left)
  assert.is(await after(10, 10, 10), 'abcd')
  assert.is(await after(100), 'ac')
  assert.is(await after(100, 100), 'c')
  assert.is((await disk.list(`${store}/known`)).length, 1)
  assert.is(await after(50, 50, 50), '')
})

test('the size of the store evicts in the same order', async () => {
  const { disk, left, nowMs } = await storeOfService()
  await limitStore(store, 20, disk, nowMs)
  assert.is(await left(), 'ac')
})

test('a service that has left the agent retains nothing', async () => {
  const { disk, left, nowMs } = await storeOfService()
  await makeRoom(store, [100], disk, nowMs + 3_600_000)
  assert.is(await left(), '')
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
