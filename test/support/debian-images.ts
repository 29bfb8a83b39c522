/** Images of real servers, made of the programs that Debian has installed on this machine. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { machine } from 'node:os'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { temporaryDirectory } from './temp.ts'

const versions = '/usr/lib/postgresql'
const version = existsSync(versions) ? readdirSync(versions).at(-1) : 'none'

export const postgresql = {
  bin: `${versions}/${version}/bin`,
  programs: [
    'bin/initdb',
    'bin/postgres',
    'bin/pg_isready',
    'lib/plpgsql.so',
    'lib/dict_snowball.so',
  ].map((path) => `${versions}/${version}/${path}`),
  files: [`/usr/share/postgresql/${version}`, '/usr/share/zoneinfo/UTC'],
}

/**
 * A folder with these programs, their libraries and other files, each at its own path.
 * @param texts new files by path; those that begin with `#!` are programs
 */
export function layerOf(
  programs: readonly string[],
  files: readonly string[] = [],
  texts: Readonly<Record<string, string>> = {},
): string {
  const layer = temporaryDirectory('layer')
  chmodSync(layer, 0o755)
  for (const path of new Set([...programs, ...librariesOf(programs), ...files]))
    cpSync(path, join(layer, path), { recursive: true, dereference: true })
  for (const [path, text] of Object.entries(texts))
    write(join(layer, path), text, text.startsWith('#!') ? 0o755 : 0o644)
  return layer
}

/** Debian's, also if the machine prefers those of another compiler, which an image would not find. */
export function librariesOf(programs: readonly string[]): string[] {
  const env = { ...process.env, LD_LIBRARY_PATH: `/lib/${machine()}-linux-gnu` }
  return execFileSync('ldd', programs, { encoding: 'utf8', env }).match(/\/\S+(?= \()/g) ?? []
}

function write(path: string, content: string | Uint8Array, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content, { mode })
}

/** The interpreter, and the files that it loads for these modules. */
export function pythonLayer(modules: readonly string[]): string {
  const script = `import sys, ${modules.join(', ')}
for module in list(sys.modules.values()):
    for name in ('__file__', '__cached__'): print(vars(module).get(name))`
  const printed = execFileSync('/usr/bin/python3', ['-I', '-c', script], { encoding: 'utf8' })
  const files = printed.split('\n').filter((path) => path.startsWith('/usr/') && existsSync(path))
  const extensions = files.filter((path) => path.endsWith('.so'))
  return layerOf(['/usr/bin/python3', '/bin/bash', ...extensions], files)
}

const digestOf = (bytes: string | Uint8Array) =>
  `sha256:${createHash('sha256').update(bytes).digest('hex')}`

export const mediaTypes = {
  oci: {
    manifest: 'application/vnd.oci.image.manifest.v1+json',
    config: 'application/vnd.oci.image.config.v1+json',
    layer: 'application/vnd.oci.image.layer.v1.tar+gzip',
  },
  docker: {
    manifest: 'application/vnd.docker.distribution.manifest.v2+json',
    config: 'application/vnd.docker.container.image.v1+json',
    layer: 'application/vnd.docker.image.rootfs.diff.tar.gzip',
  },
}

/** The files of an image registry, which any web server can serve. */
export class StaticRegistry {
  readonly folder: string
  readonly #types: typeof mediaTypes.oci
  readonly #level: number
  readonly #packed = new Map<string, { readonly diffId: string; readonly bytes: Uint8Array }>()
  static readonly manifestType = mediaTypes.oci.manifest

  /** @param level of gzip. Usually, compression would only cost time */
  constructor(root = temporaryDirectory('registry'), types = mediaTypes.oci, level = 0) {
    this.#level = level
    this.folder = join(root, 'v2')
    this.#types = types
  }

  /**
   * Returns its digest.
   * @param image as in `library/redis:7`
   */
  add(image: string, config: object, folders: readonly string[]): string {
    const [name = '', tag = ''] = image.split(':')
    const blob = (mediaType: string, bytes: string | Uint8Array) => {
      const digest = digestOf(bytes)
      write(join(this.folder, name, 'blobs', digest), bytes)
      return { mediaType, digest, size: Buffer.byteLength(bytes) }
    }
    const layers = folders.map((folder) => this.#pack(folder))
    const rootfs = { type: 'layers', diff_ids: layers.map(({ diffId }) => diffId) }
    const architecture = process.arch === 'x64' ? 'amd64' : process.arch
    const manifest = {
      schemaVersion: 2,
      mediaType: this.#types.manifest,
      config: blob(
        this.#types.config,
        JSON.stringify({ architecture, os: 'linux', config, rootfs }),
      ),
      layers: layers.map(({ bytes }) => blob(this.#types.layer, bytes)),
    }
    return this.addManifest(name, tag, manifest)
  }

  /** Returns its digest. */
  addManifest(name: string, tag: string, manifest: object): string {
    const text = JSON.stringify(manifest)
    for (const each of [tag, digestOf(text)])
      write(join(this.folder, name, 'manifests', each), text)
    write(join(this.folder, 'index.html'), '')
    return digestOf(text)
  }

  #pack(folder: string) {
    if (!this.#packed.has(folder)) {
      const tar = execFileSync('tar', ['-c', '-C', folder, '.'], { maxBuffer: 2 ** 30 })
      this.#packed.set(folder, {
        diffId: digestOf(tar),
        bytes: gzipSync(tar, { level: this.#level }),
      })
    }
    return this.#packed.get(folder)!
  }
}
