/**
 * Installs the pinned programs of the engine tests: `node --import tsx test/engines/install.ts NAME...`.
 *
 * The files in `programs/` say what a name consists of, and each is optional:
 *
 * | file | lists | goes to |
 * | --- | --- | --- |
 * | `NAME.debian.txt` | Debian's packages | the machine |
 * | `NAME.unpacked.txt` | Debian's packages, without their dependencies | `root/` in the prefix. Their scripts do not run, so they set nothing up |
 * | `NAME.conda.txt` | packages of conda-forge | the prefix, as an environment |
 * | `NAME.requirements.txt` | packages of PyPI | a virtual environment in the prefix; or that of conda if it has pip, then without dependencies |
 * | `NAME.pom.xml` | jars of Maven Central | `jars/` in the prefix |
 *
 * Meseta's own programs in Python get the version in `.python-version`. Engines get Debian's.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  find,
  fromConda,
  fromDebian,
  fromMaven,
  fromPyPI,
  hasPackage,
  inTurn,
  say,
} from '../../src/packages/installers.mjs'
import { prefixOf } from './programs.ts'

const lists = join(import.meta.dirname, 'programs')
const ownInPython = ['python-sdk', 'nats-py', 'languages']
const pythonVersion = readFileSync(
  join(import.meta.dirname, '../../.python-version'),
  'utf8',
).trim()
const linesOf = (path: string) => readFileSync(path, 'utf8').match(/^[^#\n].*/gm) ?? []

const sources = {
  'debian.txt': (path: string) => packages(linesOf(path)),
  'unpacked.txt': (path: string, prefix: string) => unpack(linesOf(path), prefix),
  'conda.txt': (path: string, prefix: string) =>
    packages(['python3-venv']) ?? fromConda(linesOf(path), prefix),
  'requirements.txt': requirements,
  'pom.xml': (path: string, prefix: string) => fromMaven(path, join(prefix, 'jars')),
}

for (const name of process.argv.slice(2)) {
  const problem = install(name)
  if (problem === undefined) continue
  say(`could not install ${name}: ${problem}`)
  process.exit(1)
}

/** Returns why it failed, if it did. */
function install(name: string): string | undefined {
  const steps = Object.entries(sources)
    .map(([ending, step]) => ({ path: join(lists, `${name}.${ending}`), step }))
    .filter(({ path }) => existsSync(path))
  if (steps.length === 0) {
    const names = new Set(readdirSync(lists).map((file) => file.split('.')[0]))
    return `the programs are ${[...names].join(', ')}`
  }
  const prefix = prefixOf(name)
  const stamp = join(prefix, '.installed')
  const hash = createHash('sha256')
  for (const { path } of steps) hash.update(readFileSync(path))
  if (ownInPython.includes(name)) hash.update(pythonVersion)
  const digest = hash.digest('hex')
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === digest) return undefined

  if (process.getuid?.() !== 0) return 'that needs root on Debian or Ubuntu'
  say(`installing ${name} into ${prefix}`)
  rmSync(prefix, { recursive: true, force: true })
  mkdirSync(prefix, { recursive: true })
  for (const { path, step } of steps) {
    const problem = step(path, prefix, name)
    if (problem !== undefined) return problem
  }
  writeFileSync(stamp, digest)
  return undefined
}

function requirements(path: string, prefix: string, name: string): string | undefined {
  const pip = join(prefix, 'bin', 'pip')
  const args = ['--requirement', path]
  if (existsSync(pip)) return inTurn([[pip, 'install', '--no-deps', ...args]])
  if (!ownInPython.includes(name)) return packages(['python3-venv']) ?? fromPyPI(args, prefix)
  const python = find(`python${pythonVersion}`)
  if (python === undefined) return `put python${pythonVersion} on the PATH`
  // pyenv reaches it through the user's home, which neither test hosts nor tasks can read.
  const script = 'import os, sys; print(os.path.realpath(sys.executable))'
  return fromPyPI(args, prefix, execFileSync(python, ['-c', script], { encoding: 'utf8' }).trim())
}

function packages(names: readonly string[]): string | undefined {
  const missing = names.filter((name) => !hasPackage(name))
  return missing.length > 0 ? fromDebian(missing) : undefined
}

function unpack(names: readonly string[], prefix: string): string | undefined {
  const download = ['env', '-C', prefix, 'apt-get', 'download', ...names]
  const extract = 'for file in "$0"/*.deb; do dpkg-deb -x "$file" "$0/root"; rm "$file"; done'
  // The lists of packages may be missing or old.
  const problem = inTurn([download]) && inTurn([['apt-get', 'update'], download])
  return problem ?? inTurn([['sh', '-ec', extract, prefix]])
}
