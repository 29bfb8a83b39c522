/** Writes images file by file, and has the real program unpack them. */
import { execFile, execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { systemDisk } from '../../src/adapters/storage/disk.ts'
import { cacheFile, scopesOf, unpackCommand } from '../../src/containers/images/index.ts'
import { temporaryDirectory } from './temp.ts'

type Data = string | Uint8Array

export const hex = (data: Data) => createHash('sha256').update(data).digest('hex')
export const digest = (data: Data) => `sha256:${hex(data)}`
export const blobName = (data: Data) => `blobs/sha256/${hex(data)}`

export function folderWith(files: Record<string, Data>, folder = temporaryDirectory('image')) {
  for (const [name, data] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), data)
  }
  return folder
}

export const tar = (folder: string, names = readdirSync(folder)) =>
  execFileSync('tar', ['-cf', '-', '-C', folder, ...names])
export const archiveOf = (folder: string) =>
  join(folderWith({ 'image.tar': tar(folder) }), 'image.tar')
export const configOf = (contents: readonly Data[]) =>
  JSON.stringify({ rootfs: { diff_ids: contents.map(digest) } })

/**
 * The files of an image in both formats, as docker 25 saves it.
 * @param contents what its configuration says that the layers contain
 */
export function image(layers: readonly Data[], contents = layers) {
  const config = configOf(contents)
  const manifest = JSON.stringify({
    config: { digest: digest(config) },
    layers: layers.map((layer) => ({ digest: digest(layer) })),
  })
  const files = {
    ...Object.fromEntries([config, manifest, ...layers].map((data) => [blobName(data), data])),
    'index.json': JSON.stringify({ manifests: [{ digest: digest(manifest) }] }),
    'manifest.json': JSON.stringify([{ Config: blobName(config), Layers: layers.map(blobName) }]),
  }
  return { files, config, manifest }
}

/** The unpacked image, or the reason for a refusal. */
export async function unpacked(path: string, store: string, more: object = {}, login?: string) {
  const [scope] = scopesOf({ path, store, ...more })
  const known = await cacheFile(store, path, systemDisk, scope)
  const job = { path, known, store, fresh: false, logins: '', bytesMax: 1e9, container: 'new' }
  const { command, args, ...options } = unpackCommand({ ...job, ...more }, {}, login)
  const [isFailed, output] = await new Promise<[boolean, string]>((resolve) =>
    execFile(command, args, options, (error, stdout) => resolve([error !== null, stdout])),
  )
  const last = output.trim().split('\n').at(-1) ?? ''
  return isFailed ? last : JSON.parse(last)
}

/** The directories of the layers, or the reason for a refusal. */
export async function unpack(path: string, store: string) {
  const result = await unpacked(path, store)
  return result.layers ?? result
}
