/**
 * Installs other projects' programs, for `setup.mjs` and the engine tests. Each `from…` function returns why it failed,
 * if it did.
 */
import { spawnSync } from 'node:child_process'
import { accessSync, constants, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, delimiter, join } from 'node:path'

const RATTLER = 'py-rattler==0.30.2'

export function fromDebian(names) {
  const apt = find('apt-get')
  if (!apt || process.getuid?.() !== 0) return 'that needs root on Debian or Ubuntu'
  say(`installing ${names.join(', ')}`)
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  const aptGet = (...args) => inTurn([[apt, '-o', 'DPkg::Lock::Timeout=300', ...args]], env)
  const install = () => aptGet('install', '-y', '--no-install-recommends', ...names)
  if (install() === undefined) return undefined
  // The lists of packages may be missing or old.
  aptGet('update')
  return install()
}

/** Creates a virtual environment, by default of Debian's Python, and passes `args` to its `pip install`. */
export function fromPyPI(args, prefix, python = '/usr/bin/python3') {
  const pip = [join(prefix, 'bin', 'python'), '-m', 'pip', '--disable-pip-version-check']
  return inTurn([
    [python, '-m', 'venv', prefix],
    [...pip, 'install', ...args],
  ])
}

/**
 * The conda project's own library fetches the packages from conda-forge, and needs only Python.
 * @param options.builtInPrefix the path that is written into the programs, if they will run elsewhere
 * @param options.licenses a folder that gets the licences of the packages
 */
export function fromConda(specs, prefix, { builtInPrefix = '', licenses = '' } = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'meseta-conda-'))
  const program = `
import asyncio, os, shutil, sys, rattler
async def main(prefix, built_in, licenses, *specs):
    system = rattler.VirtualPackage.detect()
    records = await rattler.solve(['conda-forge'], specs, virtual_packages=system)
    await rattler.install(records, prefix, show_progress=False, alternative_target_prefix=built_in or None)
    for record in records if licenses else []:
        name = record.name.normalized
        texts = f"{os.environ['RATTLER_CACHE_DIR']}/pkgs/{name}-{record.version}-{record.build}/info/licenses"
        if os.path.isdir(texts):
            shutil.copytree(texts, f'{licenses}/{name}')
asyncio.run(main(*sys.argv[1:]))
# A thread of rattler that still runs can abort an interpreter that shuts down.
os._exit(0)`
  const env = { ...process.env, RATTLER_CACHE_DIR: join(directory, 'cache') }
  try {
    return (
      fromPyPI(['--only-binary=:all:', RATTLER], directory) ??
      inTurn(
        [
          [
            join(directory, 'bin', 'python'),
            '-c',
            program,
            prefix,
            builtInPrefix,
            licenses,
            ...specs,
          ],
        ],
        env,
      )
    )
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Copies the jars that a POM depends on, and theirs, into a folder. */
export function fromMaven(pom, folder) {
  const goal = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies'
  const settings = [`-DoutputDirectory=${folder}`, '-DincludeScope=runtime']
  return inTurn([['mvn', '--batch-mode', '--quiet', '--file', pom, goal, ...settings]])
}

/** Runs commands until one fails, and returns why it did. */
export function inTurn(commands, env = process.env) {
  for (const [command, ...args] of commands) {
    const options = { encoding: 'utf8', env, stdio: ['ignore', 'pipe', 'pipe'], maxBuffer: 2 ** 26 }
    const { status, stdout, stderr, error } = spawnSync(command, args, options)
    if (status === 0) continue
    // Maven reports its errors on the standard output, and prints only colour codes on the other.
    const output = command === 'mvn' ? `${stdout}${stderr}` : stderr
    return error?.message ?? (output.trim() || stdout.trim())
  }
  return undefined
}

/** For Debian's packages without a program. */
export function hasPackage(name) {
  const status = spawnSync('dpkg-query', ['--status', name], { encoding: 'utf8' })
  return /^Status: install ok installed$/m.test(status.stdout ?? '')
}

export function find(name) {
  // npm puts the commands of packages on the PATH, and one of them is called `nft`.
  const own = (process.env.PATH ?? '').split(delimiter).filter((each) => basename(each) !== '.bin')
  const folders = [...own, '/usr/sbin', '/usr/bin']
  return folders.map((folder) => join(folder, name)).find(isProgram)
}

export function isProgram(path) {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

export function say(text) {
  process.stderr.write(`meseta: ${text}\n`)
}
