/**
 * Builds packages for hosts without Node: an archive, and where there is `dpkg-deb` a Debian package.
 *
 *     node src/packages/build.mjs [--only-deb] [--own-node] [DIRECTORY]     default: the current one
 *
 * They are for this machine's system and processor. Both contain the pinned Node, or with `--own-node` the one
 * that runs this program.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { copyBroker } from './broker.mjs'
import { writeCaches } from './bundle.mjs'
import { say } from './installers.mjs'
import { copyNode, nodeProblem } from './node.mjs'
import { copyPinnedNode, pin } from './pinned-node.mjs'

const root = resolve(import.meta.dirname, '..', '..')
const files = join(import.meta.dirname, 'files')
const { values: options, positionals } = parseArgs({
  options: { 'only-deb': { type: 'boolean' }, 'own-node': { type: 'boolean' } },
  allowPositionals: true,
})
const target = resolve(positionals[0] ?? '.')
const { version, description } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const units = ['meseta.service', 'meseta-master.service', 'meseta-agent.service', 'meseta@.service']
const architectures = { x64: 'amd64', arm64: 'arm64' }

const hasOwnNode = options['own-node'] || pin === undefined
if (hasOwnNode) {
  const problem = nodeProblem(process.execPath)
  say(
    problem ??
      `warning: the packages get this machine's Node ${process.versions.node}, not a pinned one. Check that it gets security fixes.`,
  )
  if (problem !== undefined) process.exit(1)
}

execFileSync(process.execPath, [join(root, 'src', 'build.mjs')], { stdio: 'inherit' })
mkdirSync(target, { recursive: true })
const work = mkdtempSync(join(tmpdir(), 'meseta-package-'))
try {
  const name = `meseta-${version}-${process.platform}-${process.arch}`
  const built = []
  await program(join(work, name))
  if (options['only-deb'] || spawnSync('dpkg-deb', ['--version']).status === 0)
    built.push(debian(join(work, name)))
  if (!options['only-deb']) built.unshift(await archive(name))
  process.stdout.write(`${built.join('\n')}\n`)
} catch (error) {
  say(error.message)
  process.exitCode = 1
} finally {
  rmSync(work, { recursive: true, force: true })
}

/**
 * A folder that runs anywhere: `bin/meseta`, and below `lib` Node, the code and the required
 * packages.
 */
async function program(directory) {
  const lib = join(directory, 'lib')
  mkdirSync(join(directory, 'bin'), { recursive: true })
  // Other shells drop the functions that --inherit-env passes on. With -p, bash runs neither them nor BASH_ENV.
  const launcher = '#!/bin/bash -p\nlib=$(dirname "$(readlink -f "$0")")/../lib\n'
  const start = 'exec "$lib/node" -- "$lib/dist/src/cli/main.js" "$@"\n'
  writeFileSync(join(directory, 'bin', 'meseta'), launcher + start, { mode: 0o755 })
  const manual = ['README.md', 'benchmarks/README.md', 'docs']
  for (const path of ['dist', 'examples', 'package.json', 'LICENSE', ...manual])
    cpSync(join(root, path), join(lib, path), {
      recursive: true,
      filter: (from) => !from.endsWith('.cache'),
    })
  rmSync(join(lib, 'docs', 'generate'), { recursive: true })
  const listed = execFileSync('npm', ['ls', '--omit=dev', '--all', '--parseable'], {
    cwd: root,
    encoding: 'utf8',
  })
  const packages = listed.split('\n').filter((path) => path.startsWith(join(root, 'node_modules')))
  for (const path of packages) {
    // Packages inside this one are listed separately if they are needed.
    const filter = (from) => !relative(path, from).startsWith('node_modules')
    cpSync(path, join(lib, relative(root, path)), { recursive: true, filter })
  }
  if (hasOwnNode) copyNode(process.execPath, lib)
  else copyPinnedNode(lib)
  await writeCaches(join(lib, 'dist/src/cli/bundles'), join(lib, 'node'))
  const systemd = join(directory, 'share', 'systemd')
  mkdirSync(systemd, { recursive: true })
  for (const name of [...units, 'meseta.sysusers'])
    copyFileSync(join(files, name), join(systemd, name))
}

/** It also gets a broker, for which the Debian package relies on apt. */
async function archive(name) {
  await copyBroker(join(work, name, 'lib'))
  const file = join(target, `${name}.tar.gz`)
  execFileSync('tar', ['czf', file, '-C', work, name])
  return file
}

/** Installs without starting anything: an upgrade must not restart the masters of several hosts at once. */
function debian(directory) {
  const architecture = architectures[process.arch] ?? process.arch
  const tree = join(work, 'deb')
  const place = (from, to, mode = 0o644) => {
    mkdirSync(join(tree, to, '..'), { recursive: true })
    copyFileSync(from, join(tree, to))
    chmodSync(join(tree, to), mode)
  }
  cpSync(directory, join(tree, 'usr/lib/meseta'), { recursive: true })
  rmSync(join(tree, 'usr/lib/meseta/share'), { recursive: true })
  mkdirSync(join(tree, 'usr/bin'), { recursive: true })
  symlinkSync('../lib/meseta/bin/meseta', join(tree, 'usr/bin/meseta'))
  mkdirSync(join(tree, 'usr/share/meseta'), { recursive: true })
  for (const name of ['examples', 'docs'])
    symlinkSync(`../../lib/meseta/lib/${name}`, join(tree, 'usr/share/meseta', name))
  for (const unit of units) place(join(files, unit), `lib/systemd/system/${unit}`)
  place(join(files, 'meseta.sysusers'), 'usr/lib/sysusers.d/meseta.conf')
  place(join(files, 'config.toml'), 'etc/meseta/config.toml')
  const completions = join(tree, 'usr/share/bash-completion/completions')
  mkdirSync(completions, { recursive: true })
  const command = [join(root, 'dist/src/cli/main.js'), 'completion', 'bash']
  writeFileSync(join(completions, 'meseta'), execFileSync(process.execPath, command))
  mkdirSync(join(tree, 'DEBIAN'), { recursive: true })
  const control = [
    'Package: meseta',
    `Version: ${version}`,
    `Architecture: ${architecture}`,
    'Maintainer: The Meseta maintainers <meseta@localhost>',
    'Depends: libc6 (>= 2.28), libstdc++6, nftables, iptables, iproute2, conntrack',
    'Recommends: nats-server (>= 2.9), crun, tini, skopeo, zstd, xz-utils, bzip2, containernetworking-plugins, kmod',
    'Section: admin',
    'Priority: optional',
    `Description: ${description}`,
  ]
  writeFileSync(join(tree, 'DEBIAN/control'), `${control.join('\n')}\n`)
  writeFileSync(join(tree, 'DEBIAN/conffiles'), '/etc/meseta/config.toml\n')
  for (const name of ['postinst', 'prerm', 'postrm'])
    place(join(files, name), `DEBIAN/${name}`, 0o755)
  const file = join(target, `meseta_${version}_${architecture}.deb`)
  execFileSync('dpkg-deb', ['--root-owner-group', '-Zgzip', '--build', tree, file], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  return file
}
