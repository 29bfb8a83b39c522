/** What a pull downloads, and which image a digest gives to whom. */
import { readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { systemDisk } from '../../src/adapters/storage/disk.ts'
import { cacheFile } from '../../src/containers/images/index.ts'
import { ownPlatform } from '../../src/containers/images/platform.ts'
import { mediaTypes, StaticRegistry } from '../support/debian-images.ts'
import { archiveOf, digest, folderWith, image, tar, unpacked } from '../support/image-layout.ts'
import { imagesProblem } from '../support/needs.ts'
import { serveRegistry } from '../support/registry.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('pulls of images')
const withImages = test.skipIf(imagesProblem())
const slow = { timeoutMs: 180_000 }

const closers: Array<() => void> = []
test.after(() => {
  for (const close of closers) close()
})

const base = folderWith({ base: 'large' })
const newStore = () => temporaryDirectory('store')

async function start(types = mediaTypes.oci, login?: string) {
  const registry = new StaticRegistry(undefined, types)
  const server = await serveRegistry(registry.folder, login)
  closers.push(server.close)
  const push = (word: string, tag = 'latest') =>
    registry.add(`app:${tag}`, { Cmd: [word] }, [base, folderWith({ word })])
  const manifestOf = (tag: string) =>
    readFileSync(join(registry.folder, 'app/manifests', tag), 'utf8')
  const baseDownloads = () =>
    server.blobs.filter((each) => each === JSON.parse(manifestOf('latest')).layers[0].digest).length
  return {
    ...server,
    registry,
    push,
    manifestOf,
    baseDownloads,
    name: `docker://${server.host}/app`,
  }
}

for (const [format, types] of Object.entries(mediaTypes))
  withImages(
    `${format}: a new tag downloads only the layers that the store lacks`,
    slow,
    async () => {
      const { name, push, baseDownloads } = await start(types)
      const store = newStore()
      const digests = [push('one'), push('two', '2')]
      const images = [await unpacked(name, store), await unpacked(`${name}:2`, store)]
      assert.equal(
        images.map((each) => each.digest ?? each),
        digests,
      )
      assert.is(readFileSync(join(images[1].layers[1], 'word'), 'utf8'), 'two')
      assert.is(baseDownloads(), 1)
    },
  )

withImages(
  'a digest gives its image after the tag has moved, from the store or the registry',
  slow,
  async () => {
    const { name, push, close } = await start()
    const store = newStore()
    const digest = push('good')
    await unpacked(name, store)
    push('broken')
    assert.equal((await unpacked(name, store, { fresh: true, digest })).command, ['broken'])
    assert.equal((await unpacked(name, newStore(), { digest })).command, ['good'])
    close()
    for (const fresh of [false, true])
      assert.equal((await unpacked(name, store, { fresh, digest })).command, ['good'])
  },
)

withImages('an image for several platforms has the digest of its index', slow, async () => {
  const { name, push, registry, manifestOf, manifests: sent } = await start()
  const manifests = ['other', ownPlatform.architecture].map((architecture) => ({
    mediaType: mediaTypes.oci.manifest,
    digest: push(architecture, architecture),
    size: manifestOf(architecture).length,
    platform: { os: 'linux', architecture },
  }))
  const mediaType = 'application/vnd.oci.image.index.v1+json'
  const digest = registry.addManifest('app', 'latest', { schemaVersion: 2, mediaType, manifests })
  const first = await unpacked(name, newStore())
  // One look before the download, and the download.
  assert.equal(sent, ['latest', manifests[1].digest, manifests[1].digest])
  push('moved')
  for (const each of [first, await unpacked(name, newStore(), { digest })])
    assert.equal([each.digest ?? each, each.command], [digest, [ownPlatform.architecture]])
})

withImages(
  'an image that release 0.4.0 has pulled gets its digest without a download',
  slow,
  async () => {
    const { name, push, baseDownloads } = await start()
    const store = newStore()
    const digest = push('old')
    const { digest: _, name: __, diffIds: ___, ...record } = await unpacked(name, store)
    for (const path of [
      join(store, 'known'),
      ...record.layers.map((each: string) => `${each}.pulled`),
    ])
      await systemDisk.removeTree(path)
    folderWith({ [await cacheFile(store, name, systemDisk)]: `${JSON.stringify(record)}\n` }, '/')
    const { digest: content } = await unpacked(name, store)
    assert.match(content, /^content:/)
    // The store takes both layers for its own, and must then fetch the second.
    push('other', '2')
    const { layers } = await unpacked(`${name}:2`, store)
    assert.is(readFileSync(join(layers[1], 'word'), 'utf8'), 'other')
    assert.is((await unpacked(name, store, { fresh: true })).digest, digest)
    assert.is(baseDownloads(), 1)
    push('new')
    await unpacked(name, store, { fresh: true })
    assert.equal((await unpacked(name, store, { digest: content })).command, ['old'])
  },
)

withImages("a team's login gives its images and their layers to no other team", slow, async () => {
  const { name, host, push, baseDownloads } = await start(mediaTypes.oci, 'shop:secret')
  const store = newStore()
  const digest = push('private')
  const loginWith = (password: string) =>
    JSON.stringify({ auths: { [host]: { username: 'shop', password } } })
  const [shop, lab] = ['shop', 'lab'].map((team) => ({ team, hasLogin: true }))
  assert.is((await unpacked(name, store, shop, loginWith('secret'))).digest, digest)
  assert.match(await unpacked(name, store, { team: 'lab', digest }), 'secret set registry-login')
  assert.match(
    await unpacked(name, store, lab, loginWith('guess')),
    'refuses the login in the secret',
  )
  assert.is((await unpacked(name, store, lab, loginWith('secret'))).digest, digest)
  assert.is(baseDownloads(), 2)
})

withImages('with the policy never, only a stored image starts', slow, async () => {
  const { name, push } = await start()
  const store = newStore()
  const digest = push('one')
  assert.match(await unpacked(name, store, { policy: 'never' }), 'its pull_policy is never')
  await unpacked(name, store)
  assert.is((await unpacked(name, store, { policy: 'never' })).digest, digest)
})

test(
  'an archive has the digest of its configuration, and no other archive stands in',
  slow,
  async () => {
    const [one, two] = ['one', 'two'].map((word) => image([tar(folderWith({ word }))]))
    const path = archiveOf(folderWith(one.files))
    assert.is((await unpacked(path, newStore())).digest, digest(one.config))
    renameSync(archiveOf(folderWith(two.files)), path)
    const refusal = await unpacked(path, newStore(), { digest: digest(one.config) })
    assert.match(refusal, `is not the image ${digest(one.config)}`)
  },
)

test.run()
