/** Only layers that match their digests enter an agent's store. The real program unpacks them. */
import {
  existsSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { systemDisk } from '../../src/adapters/storage/disk.ts'
import {
  cacheFile,
  filesOf,
  findCachedImage,
  pruneImages,
} from '../../src/containers/images/index.ts'
import {
  archiveOf,
  blobName,
  configOf,
  digest,
  folderWith,
  hex,
  image,
  tar,
  unpack,
  unpacked,
} from '../support/image-layout.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('digests of images')
const slow = { timeoutMs: 120_000 }

const [good, forged] = ['true', 'forged'].map((word) => tar(folderWith({ word })))
const wordIn = (layer) => readFileSync(join(layer, 'word'), 'utf8')

const formats = { "OCI's layout": folderWith, 'an archive': (all) => archiveOf(folderWith(all)) }

for (const [format, write] of Object.entries(formats)) {
  test(`${format}: a false layer is refused, and does not replace the true one`, slow, async () => {
    const store = temporaryDirectory('store')
    const packed = gzipSync(good)
    const { files } = image([packed], [good])
    const damaged = [
      [{ ...files, [blobName(packed)]: gzipSync(forged) }, `layer 1 should have the digest`],
      [image([gzipSync(forged)], [good]).files, `layer 1 should have the digest ${digest(good)}`],
      [image([forged], [good]).files, `layer 1 should have the digest ${digest(good)}`],
    ]
    for (const [all, reason] of damaged) assert.match(await unpack(write(all), store), reason)
    assert.equal(readdirSync(store).sort(), ['known', 'staging', 'users'])
    assert.equal(readdirSync(join(store, 'staging/new')), [])
    assert.equal((await unpack(write(files), store)).map(wordIn), ['true'])
  })

  test(`${format}: the digest of a stored layer gives no access to it`, slow, async () => {
    const store = temporaryDirectory('store')
    const { files } = image([good])
    await unpack(write(files), store)
    const { [blobName(good)]: _, ...without } = files
    assert.match(String(await unpack(write(without), store)), 'lacks the file')
    const hollow = write(image([forged], [good]).files)
    assert.match(String(await unpack(hollow, store)), 'layer 1 should have the digest')
  })

  test(`${format}: an unchanged image is not checked again`, slow, async () => {
    const store = temporaryDirectory('store')
    const path = write(image([good]).files)
    const layers = await unpack(path, store)
    folderWith({ 'staging/new/layer.tar/blocks-the-copy': '' }, store)
    assert.equal(await unpack(path, store), layers)
  })

  test(`${format}: a missing layer is named`, slow, async () => {
    const { [blobName(good)]: _, ...files } = image([good]).files
    const reason = await unpack(write(files), temporaryDirectory('store'))
    assert.match(reason, `lacks the file ${blobName(good)}; build or copy the image again`)
  })

  test(`${format}: a changed configuration is refused`, slow, async () => {
    const { files, config } = image([good])
    const path = write({ ...files, [blobName(config)]: `${config} ` })
    assert.match(await unpack(path, temporaryDirectory('store')), 'the configuration should have')
  })
}

test('a file with the path, size and time of a stored image does not get it', slow, async () => {
  const store = temporaryDirectory('store')
  const path = archiveOf(folderWith(image([good]).files))
  utimesSync(path, 1, 1)
  await unpack(path, store)
  writeFileSync(path, readFileSync(path).fill(0))
  utimesSync(path, 1, 1)
  assert.match(String(await unpack(path, store)), 'is not an archive')
})

test('the images of one team do not push out those of another', slow, async () => {
  const store = temporaryDirectory('store')
  const layerOf = async (team: string, word: string) => {
    const path = folderWith(image([tar(folderWith({ word: word.repeat(100_000) }))]).files)
    // The same container, so only the last image is in use.
    return (await unpacked(path, store, { team, bytesMax: 280_000 })).layers[0]
  }
  const layers = [await layerOf('shop', 'a'), await layerOf('lab', 'b'), await layerOf('lab', 'c')]
  assert.equal(layers.map(existsSync), [true, false, true])
})

test('a changed manifest is refused', slow, async () => {
  const { files, manifest } = image([good])
  const other = image([forged])
  const path = folderWith({ ...other.files, ...files, [blobName(manifest)]: other.manifest })
  assert.match(await unpack(path, temporaryDirectory('store')), 'the manifest should have')
})

test('an archive may have a repeated layer as a link', slow, async () => {
  const folder = folderWith({
    'a/layer.tar': good,
    'b/VERSION': '1.0',
    'config.json': configOf([good, good]),
    'manifest.json': '[{"Config": "config.json", "Layers": ["a/layer.tar", "b/layer.tar"]}]',
  })
  symlinkSync('../a/layer.tar', join(folder, 'b/layer.tar'))
  const layers = await unpack(archiveOf(folder), temporaryDirectory('store'))
  assert.equal(layers.map(wordIn), ['true', 'true'])
})

test('images share a layer only if they share those below it', slow, async () => {
  const store = temporaryDirectory('store')
  const top = tar(folderWith({ top: '' }))
  const [, first] = await unpack(folderWith(image([good, top]).files), store)
  const [, same] = await unpack(folderWith(image([good, top, forged]).files), store)
  const [, other] = await unpack(folderWith(image([forged, top]).files), store)
  assert.equal([same === first, other === first], [true, false])
})

test(
  'an unchecked layer of 0.2.0 stays for its container, and no other gets it',
  slow,
  async () => {
    const store = temporaryDirectory('store')
    const path = folderWith(image([good]).files)
    const known = await cacheFile(store, path, systemDisk)
    const old = join(store, hex(good))
    const [user] = filesOf(store, 'old')
    const files = { [`${old}/word`]: 'forged', [`${old}.size`]: '10', [user]: hex(good) }
    folderWith({ ...files, [known]: `${JSON.stringify({ layers: [old] })}\n` }, '/')

    assert.is(await findCachedImage({ known, store, container: 'new' }, systemDisk), undefined)
    assert.equal((await unpack(path, store)).map(wordIn), ['true'])
    const recalled = await findCachedImage({ known, store, container: 'new' }, systemDisk)
    assert.equal(recalled?.layers.map(wordIn), ['true'])
    await pruneImages(store, [], systemDisk)
    assert.is(wordIn(old), 'forged')
    await systemDisk.removeTree(user)
    await pruneImages(store, [], systemDisk)
    assert.not(existsSync(old))
  },
)

test('a layer may end with the last byte of its last file', slow, async () => {
  const cut = good.subarray(0, good.lastIndexOf('true') + 'true'.length)
  const layers = await unpack(folderWith(image([cut]).files), temporaryDirectory('store'))
  assert.equal(layers.map(wordIn), ['true'])
})

test.run()
