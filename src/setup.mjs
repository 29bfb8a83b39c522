/**
 * Prepares a fresh clone: dependencies, build, a nats-server, and what containers need, if
 * available. `npm start` and `npm test` run it. Requires only Node and npm, and skips steps that
 * are already done.
 *
 * node src/setup.mjs [--only-dependencies | --no-build] [--all]
 *
 * `--all` also installs programs for individual tests: a browser, databases, launchers of parallel
 * programs, docker, Traefik, a kernel, and the tools for the Python package. It needs root.
 *
 * With `CI=true`, tests are never skipped. So `npm test` implies `--all` there, and a package that
 * cannot be installed is a failure.
 */
import './base/require-node.mjs'
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { downloadBroker } from './adapters/nats/broker-cache.mjs'
import { findBroker } from './packages/broker.mjs'
import {
  find,
  fromConda,
  fromDebian,
  hasPackage,
  inTurn,
  isProgram,
  say,
} from './packages/installers.mjs'

const TRAEFIK = 'traefik==3.7.1'
const root = resolve(import.meta.dirname, '..')
const isCi = process.env.CI === 'true'
const isForTests =
  process.argv.includes('--all') || (isCi && process.env.npm_lifecycle_event === 'pretest')

if (isForTests) checkRoot()
installDependencies()
if (!process.argv.includes('--only-dependencies')) {
  if (!process.argv.includes('--no-build')) build()
  await installBroker()
  installForContainers()
  if (isForTests) installForTests()
}

/** Comes before all else, so that nobody waits for a build that is of no use. */
function checkRoot() {
  if (process.getuid?.() === 0) return
  const script = process.env.npm_lifecycle_event?.replace(/^pre/, '')
  if (script === 'test')
    fail(
      'with CI=true no test may be skipped, and some need root. To skip those, type: CI= npm test',
    )
  const command = script === undefined ? 'node src/setup.mjs --all' : `npm run ${script}`
  // sudo has its own PATH, which may lack the user's Node.
  const withSudo = `sudo env "PATH=$PATH" ${command}`
  // npm does not show the arguments of a script to the one that prepares it.
  const rest = script === undefined ? '' : '\nAdd the same arguments as now, if you gave any.'
  fail(`this needs root, on a machine that you can discard. Type: ${withSudo}${rest}`)
}

function installDependencies() {
  if (isInstalled()) return
  say('installing dependencies')
  npm('ci')
}

function npm(...args) {
  const program = process.env.npm_execpath
  const [command, ...first] = program ? [process.execPath, program] : ['npm']
  run(command, [...first, ...args, '--loglevel=error'], `npm ${args[0]} failed`)
}

/** Whether npm has installed everything in the lock file, except packages for other platforms. */
function isInstalled() {
  const installed = join(root, 'node_modules', '.package-lock.json')
  if (!existsSync(installed)) return false
  const packagesOf = (path) => JSON.parse(readFileSync(path, 'utf8')).packages
  const found = packagesOf(installed)
  return Object.entries(packagesOf(join(root, 'package-lock.json'))).every(
    ([path, { version, optional }]) => path === '' || optional || found[path]?.version === version,
  )
}

function build() {
  run(process.execPath, [join(root, 'src', 'build.mjs')], 'the build failed')
}

async function installBroker() {
  try {
    if (!findBroker() && process.getuid?.() === 0 && find('apt-get')) installPackage('nats-server')
    if (!findBroker()) await downloadBroker(say)
  } catch ({ message }) {
    say(message)
    say(
      'install nats-server yourself, or set NATS_SERVER_BIN to its path. Going on with the in-memory network.',
    )
  }
}

/**
 * An agent that runs as root starts images with crun, fetches them with skopeo, and creates
 * networks with plugins.
 */
function installForContainers() {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return
  const packages = [
    ...(find('crun') ? [] : ['crun']),
    ...(find('skopeo') ? [] : ['skopeo']),
    ...(find('tini-static') ? [] : ['tini']),
    ...(find('zstd') ? [] : ['zstd']),
    ...(find('nft') ? [] : ['nftables']),
    ...(find('conntrack') ? [] : ['conntrack']),
    ...(find('iptables') ? [] : ['iptables']),
    ...(find('ip') ? [] : ['iproute2']),
    ...(isProgram('/usr/lib/cni/bridge') ? [] : ['containernetworking-plugins']),
  ]
  if (packages.length > 0) installPackage(...packages)
}

/** Building and using Meseta does not require these. */
function installForTests() {
  const packages = {
    chromium: 'chromium',
    'redis-server': 'redis-server',
    // `psql` may be there without the server.
    pg_ctlcluster: 'postgresql',
    'mpirun.openmpi': 'openmpi-bin',
    'mpiexec.hydra': 'mpich',
    'dask-scheduler': 'python3-distributed',
    etcd: 'etcd-server',
    erl: 'erlang-base',
    h2load: 'nghttp2-client',
    etcdctl: 'etcd-client',
    'linux.uml': 'user-mode-linux',
    busybox: 'busybox-static',
    xfs_quota: 'xfsprogs',
    dockerd: 'docker.io',
    podman: 'podman',
    wrk: 'wrk',
    ip: 'iproute2',
    openssl: 'openssl',
    perl: 'perl',
    zip: 'zip',
    setcap: 'libcap2-bin',
    nginx: 'nginx',
    systemctl: 'systemd',
    cc: 'gcc',
    'mkfs.ext4': 'e2fsprogs',
    curl: 'curl',
    pgrep: 'procps',
    promtool: 'prometheus',
  }
  const missing = Object.entries(packages).flatMap(([program, name]) => (find(program) ? [] : name))
  missing.push(
    ...['libc6-dev', 'libopenmpi-dev', 'libmpich-dev', 'python3-psycopg2', 'python3-redis'].filter(
      (name) => !hasPackage(name),
    ),
  )
  const hasTraefik = find('traefik') !== undefined
  if (!hasTraefik && !hasPackage('python3-venv')) missing.push('python3-venv')
  if (missing.length > 0) installPackage(...missing)
  if (!hasTraefik) report('traefik', tryToInstallTraefik())
  const install = [process.execPath, '--import', 'tsx', 'test/engines/install.ts', 'python-sdk']
  report('the tools for Python', inTurn([['env', '-C', root, ...install]]))
}

/** Debian has no Traefik. Returns why it failed, if it did. */
function tryToInstallTraefik() {
  say(`installing ${TRAEFIK}`)
  const prefix = mkdtempSync(join(tmpdir(), 'meseta-traefik-'))
  try {
    return (
      fromConda([TRAEFIK], prefix) ??
      inTurn([['install', join(prefix, 'bin', 'traefik'), '/usr/local/bin']])
    )
  } finally {
    rmSync(prefix, { recursive: true, force: true })
  }
}

function installPackage(...names) {
  report(names.join(', '), fromDebian(names))
}

function report(what, problem) {
  if (problem === undefined) return
  const text = `could not install ${what}: ${problem}`
  if (isCi && isForTests) fail(text)
  say(text)
}

function run(command, args, failure) {
  // The tools' output belongs to the set-up, not to the command that follows.
  const { status, error } = spawnSync(command, args, { cwd: root, stdio: ['ignore', 2, 2] })
  if (status !== 0) fail(`${failure}${error ? `: ${error.message}` : ''}`)
}

function fail(text) {
  say(text)
  process.exit(1)
}
