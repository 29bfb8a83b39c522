/**
 * The Node of the packages: conda-forge's build, with its libraries. `pinned-node.json` has the exact builds for each
 * platform, and one checksum of all files that go into a package.
 */
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { fromConda, say } from './installers.mjs'
import { librariesOf } from './node.mjs'

const pins = JSON.parse(readFileSync(join(import.meta.dirname, 'pinned-node.json'), 'utf8'))

/** Undefined on a platform without one. */
export const pin = pins[`${process.platform}-${process.arch}`]

/** Writes `node` into the directory, and its libraries and their licences into `lib` below that. */
export function copyPinnedNode(directory) {
  const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'meseta')
  const folder = join(cache, `node-${sha256(JSON.stringify(pin)).slice(0, 16)}`)
  if (!existsSync(folder)) download(folder)
  const found = checksumOf(folder)
  if (found !== pin.sha256) {
    rmSync(folder, { recursive: true })
    throw new Error(
      `the downloaded Node has the checksum ${found}, but pinned-node.json expects ${pin.sha256}`,
    )
  }
  cpSync(folder, directory, { recursive: true })
}

function download(folder) {
  say('downloading Node from conda-forge')
  mkdirSync(dirname(folder), { recursive: true })
  const work = realpathSync(mkdtempSync(`${folder}-`))
  const prefix = join(work, 'conda')
  const result = join(work, 'result')
  try {
    // OpenSSL reads `PREFIX/ssl/openssl.cnf`, which can load code. On every host, that path must belong to root.
    const options = { builtInPrefix: '/etc', licenses: join(result, 'lib', 'licenses') }
    const problem = fromConda(pin.packages, prefix, options)
    if (problem !== undefined)
      throw new Error(`cannot download Node, which needs the network and python3-venv: ${problem}`)
    const node = join(prefix, 'bin', 'node')
    cpSync(node, join(result, 'node'))
    // The program looks for libraries in `lib` beside it.
    for (const { name, path } of librariesOf(node).filter((each) => each.path.startsWith(prefix)))
      cpSync(path, join(result, 'lib', name), { dereference: true })
    // Another build may have been faster.
    if (!existsSync(folder)) renameSync(result, folder)
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

function checksumOf(folder) {
  const lines = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort()
    .map((path) => `${sha256(readFileSync(path))}  ${relative(folder, path)}\n`)
  return sha256(lines.join(''))
}

function sha256(data) {
  return createHash('sha256').update(data).digest('hex')
}
