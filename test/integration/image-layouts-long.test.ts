/** Images in every form that tools write and registries serve. The real program unpacks them. */
import { execFileSync } from 'node:child_process'
import { chmodSync, chownSync, linkSync, lstatSync, readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { ownPlatform } from '../../src/containers/images/platform.ts'
import { dockerArchive } from '../support/image.ts'
import {
  archiveOf,
  blobName,
  configOf,
  digest,
  folderWith,
  image,
  tar,
  unpack,
  unpacked,
} from '../support/image-layout.ts'
import { imagesProblem } from '../support/needs.ts'
import { registryWith } from '../support/registry.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('layouts of images')
const slow = { timeoutMs: 180_000 }
/** Needs root and skopeo. */
const withImages = test.skipIf(imagesProblem())

const layer = tar(folderWith({ word: 'true' }))
const fileWith = (data) => join(folderWith({ image: data }), 'image')

async function layersOf(path) {
  const layers = await unpack(path, temporaryDirectory('store'))
  assert.ok(Array.isArray(layers), layers)
  return layers
}
const wordsIn = async (path) =>
  (await layersOf(path)).map((folder) => readFileSync(join(folder, 'word'), 'utf8'))

test('an archive may be compressed, and its names may begin with ./', slow, async () => {
  const archive = tar(folderWith(image([layer]).files), ['.'])
  assert.equal(await wordsIn(fileWith(gzipSync(archive))), ['true'])
  assert.match(
    await unpack(fileWith(archive.subarray(0, 6000)), temporaryDirectory('store')),
    /is damaged|is not an archive/,
  )
})

test('an index may lead to another, with other platforms and attestations', slow, async () => {
  const { files, manifest } = image([gzipSync(layer)], [layer])
  const inner = JSON.stringify({
    manifests: [
      { digest: digest('absent'), platform: { os: 'unknown', architecture: 'unknown' } },
      { digest: digest('absent'), platform: { os: 'linux', architecture: 'other' } },
      { digest: digest(manifest), platform: ownPlatform },
    ],
  })
  const { 'manifest.json': _, ...blobs } = files
  const index = JSON.stringify({ manifests: [{ digest: digest(inner) }] })
  const folder = folderWith({ ...blobs, [blobName(inner)]: inner, 'index.json': index })
  for (const path of [folder, archiveOf(folder)]) assert.equal(await wordsIn(path), ['true'])
})

test("docker's old layout may be a folder, or an archive with hard links", slow, async () => {
  const folder = folderWith({
    'a/layer.tar': layer,
    'b/VERSION': '1.0',
    'config.json': configOf([layer, layer]),
    'manifest.json': '[{"Config": "config.json", "Layers": ["a/layer.tar", "b/layer.tar"]}]',
  })
  linkSync(join(folder, 'a/layer.tar'), join(folder, 'b/layer.tar'))
  for (const path of [folder, archiveOf(folder)])
    assert.equal(await wordsIn(path), ['true', 'true'])
})

withImages('layers may be empty, repeated or compressed with zstd', slow, async () => {
  const empty = [Buffer.alloc(0), Buffer.alloc(1024)]
  const zstd = execFileSync('zstd', ['-c'], { input: layer })
  const { files } = image([layer, ...empty, zstd], [layer, ...empty, layer])
  const layers = await layersOf(archiveOf(folderWith(files)))
  assert.equal(
    layers.map((folder) => readdirSync(folder)),
    [['word'], [], [], ['word']],
  )
})

withImages(
  'a layer removes only what is below it, and keeps parents as they are',
  slow,
  async () => {
    const lower = folderWith({ 'für alle/a': '', 'folder/old': '', file: 'old', gone: '' })
    chownSync(join(lower, 'für alle'), 7, 8)
    chmodSync(join(lower, 'für alle'), 0o1777)
    const marks = { '.wh.folder': '', '.wh.file': '', '.wh.gone': '', '.wh.never': '' }
    const files = { ...marks, 'für alle/b': '', 'folder/new': '', file: 'new' }
    const upper = tar(folderWith(files), Object.keys(files))
    const [, top] = await layersOf(folderWith(image([tar(lower), upper]).files))
    const stat = (name) => lstatSync(join(top, name))
    const names = readdirSync(top, { recursive: true }).sort()
    assert.equal(
      names.filter((name) => stat(name).isCharacterDevice()),
      ['folder/old', 'gone'],
    )
    assert.is(readFileSync(join(top, 'file'), 'utf8'), 'new')
    const { uid, gid, mode } = stat('für alle')
    assert.equal([uid, gid, mode], [7, 8, 0o41777])
  },
)

withImages(
  'the digest decides, and the store serves while the registry is down',
  slow,
  async () => {
    const store = temporaryDirectory('store')
    const registry = await registryWith(dockerArchive({ Cmd: ['pulled'] }))
    const pinned = `${registry.name.replace(/:1$/, ':other')}@${registry.digest}`
    try {
      for (const name of [pinned, registry.name])
        assert.equal((await unpacked(name, store)).command, ['pulled'])
      registry.fail()
      const { command, warning } = await unpacked(registry.name, store, { fresh: true })
      assert.equal(command, ['pulled'])
      assert.match(warning, /^using the stored image: cannot fetch the image docker:/)
    } finally {
      registry.close()
    }
  },
)

withImages('a pull ends when its registry stalls', slow, async () => {
  const server = createServer((socket) => socket.on('error', () => {}).resume())
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve))
  const name = `docker://127.0.0.1:${server.address().port}/app`
  const reason = await unpacked(name, temporaryDirectory('store'), { stallMs: 200 }).finally(() =>
    server.close(),
  )
  assert.is(reason, `cannot fetch the image ${name}: nothing arrived for 0.2 s`)
})

test.run()
