/** Creates a small image as `docker save` writes it, from programs of the host. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { librariesOf } from './debian-images.ts'
import { temporaryDirectory } from './temp.ts'

const programs = [
  ...['sh', 'cat', 'echo', 'env', 'id', 'ls', 'pwd', 'sleep', 'stty', 'tail', 'touch', 'test'],
]

/** Whether this host can create, fetch and run an image. */
export const hasImages =
  process.getuid?.() === 0 && ['/usr/bin/crun', '/usr/bin/skopeo'].every((path) => existsSync(path))

/** Copies programs to `bin` below a folder, with their libraries. */
export function copyPrograms(names: readonly string[], folder: string): void {
  mkdirSync(join(folder, 'bin'), { recursive: true })
  for (const name of names) copyFileSync(join('/bin', name), join(folder, 'bin', name))
  for (const library of new Set(librariesOf(names.map((name) => join('/bin', name))))) {
    mkdirSync(join(folder, library, '..'), { recursive: true })
    copyFileSync(library, join(folder, library))
  }
}

/**
 * Returns the path of the archive.
 * @param layers above the programs: each a folder, or files by path, where `.wh.` hides one
 */
export function dockerArchive(
  config: object,
  ...layers: ReadonlyArray<string | Record<string, string>>
): string {
  const folder = temporaryDirectory('image')
  chmodSync(folder, 0o755)
  const base = join(folder, 'base')
  for (const name of ['bin', 'etc', 'tmp', 'proc', 'dev', 'sys'])
    mkdirSync(join(base, name), { recursive: true })
  copyPrograms(programs, base)
  const folders = [base]
  for (const [index, files] of layers.entries()) {
    if (typeof files === 'string') {
      folders.push(files)
      continue
    }
    const layer = join(folder, `layer-${index}`)
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(join(layer, path, '..'), { recursive: true })
      writeFileSync(join(layer, path), text)
    }
    folders.push(layer)
  }
  const save = join(folder, 'save')
  mkdirSync(save)
  const hashes = folders.map((each, index) => {
    const tar = join(save, `${index}.tar`)
    execFileSync('tar', ['--xattrs', '-cf', tar, '-C', each, '.'])
    return `sha256:${createHash('sha256').update(readFileSync(tar)).digest('hex')}`
  })
  writeFileSync(join(save, 'config.json'), JSON.stringify({ config, rootfs: { diff_ids: hashes } }))
  const Layers = hashes.map((_, index) => `${index}.tar`)
  const manifest = [{ Config: 'config.json', RepoTags: ['meseta/test:1'], Layers }]
  writeFileSync(join(save, 'manifest.json'), JSON.stringify(manifest))
  const archive = join(folder, 'image.tar')
  const members = ['manifest.json', 'config.json', ...Layers]
  execFileSync('tar', ['-cf', archive, '-C', save, ...members])
  return archive
}
