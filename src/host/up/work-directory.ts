/** The work directory of `meseta up`. It lasts unless the user says otherwise, and serves one cluster at a time. */
import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  realpathSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { upDirectory } from '../../adapters/nats/local-clusters.ts'
import { systemPerl } from '../../adapters/processes/perl-isolation.ts'
import { removeTreeSync } from '../../adapters/storage/remove-tree.ts'
import { usage } from '../../base/command-error.ts'
import type { Environment } from '../../settings/config-file.ts'
import { makeWritable } from '../node/host.ts'
import { killTasksIn } from './leftovers.ts'
import { occupied, refuseOccupied } from './occupied.ts'

export interface WorkDirectory {
  /** Without symbolic links: tasks are recognised by it. */
  readonly path: string
  readonly temporary: boolean
}

export interface WorkDirectoryOptions {
  readonly cluster: string
  /** Empty: the cluster's default. */
  readonly work_dir: string
  readonly temporary: boolean
  readonly once: boolean
  readonly reset: boolean
  /** Lets a reset delete storage and secrets. */
  readonly yes: boolean
}

/** What a cluster stores. A directory that the user has named may hold other files too. */
const stored =
  /^(?:(?:master|agent)-\d+|scheduler|names|logs|security|node-bin|hosts|nats-server(?:-\d+)?\.conf|(?:up|sizes|login|http)\.json)$/

/**
 * This process holds the directory until it ends.
 * @throws CommandError USAGE, or CONFLICT if another cluster uses it
 */
export function takeWorkDirectory(options: WorkDirectoryOptions, env: Environment): WorkDirectory {
  const directory = choose(options, env)
  makeDirectories(join(directory.path, 'logs'), 0o700)
  return directory
}

function choose(options: WorkDirectoryOptions, env: Environment): WorkDirectory {
  const { cluster, work_dir: named, temporary, once, reset, yes } = options
  const lasting = resolve(named || join(upDirectory(env), cluster))
  const isTemporary = (temporary || once) && named === ''
  if (isTemporary && !(reset && existsSync(lasting))) return temporaryDirectory()
  const path = create(lasting, named !== '')
  if (named !== '') refuseForeignFiles(path)
  lock(path)
  refuseOccupied(path)
  if (reset && !yes) refuseLoss(path)
  if (reset) empty(path)
  return isTemporary ? temporaryDirectory() : { path, temporary: false }
}

/** Removes a temporary directory; others stay. */
export function leaveWorkDirectory({ path, temporary }: WorkDirectory): void {
  if (temporary) removeTreeSync(path)
}

/** Root runs tasks as other users, who must be able to enter their sandboxes. */
const enterable = process.getuid?.() === 0 ? 0o711 : 0o700

/** Creates what is missing of the path, whatever the umask is. */
export function makeDirectories(path: string, mode = enterable): void {
  if (existsSync(path)) return
  makeDirectories(dirname(path))
  mkdirSync(path, { recursive: true, mode })
  chmodSync(path, mode)
}

function temporaryDirectory(): WorkDirectory {
  const path = realpathSync(mkdtempSync(join(tmpdir(), 'meseta-up-')))
  chmodSync(path, enterable)
  return { path, temporary: true }
}

function create(path: string, isNamed: boolean): string {
  try {
    if (!isNamed) makeDirectories(path)
    makeWritable(path)
    return realpathSync(path)
  } catch (error) {
    const { message } = error as Error
    if (isNamed) throw usage(`--work-dir: ${message}`, 'Use a writable directory.')
    throw usage(
      `cannot keep the cluster's data in ${path}: ${message}`,
      'Name another directory with --work-dir or XDG_STATE_HOME, or keep nothing with --temporary.',
    )
  }
}

/** A start would write over them, and a later reset would delete them. */
function refuseForeignFiles(directory: string): void {
  const names = readdirSync(directory)
  // The lock is a cluster's first file. COMPAT(0.9.0): its directories have no lock.
  if (names.includes('up.lock') || names.includes('master-1')) return
  const taken = names.filter((name) => stored.test(name)).sort()
  if (taken.length > 0)
    throw usage(
      `--work-dir: ${directory} is not a cluster's directory, and a cluster would write over its ${taken.join(', ')}`,
      'Use a new or empty directory.',
    )
}

/**
 * Node has no flock(2). The lock belongs to the open file, so it outlasts Perl, and the kernel releases it
 * however this process ends. A file with a process id would outlast a reboot.
 */
function lock(directory: string): void {
  const file = openSync(join(directory, 'up.lock'), 'a', 0o600)
  const script = 'flock STDIN, LOCK_EX | LOCK_NB or exit($!{EWOULDBLOCK} ? 75 : 1)'
  const args = ['-MFcntl=:flock', '-e', script]
  const { status } = spawnSync(systemPerl, args, { stdio: [file, 'ignore', 'ignore'], env: {} })
  if (status === 75) throw occupied(directory)
}

/** Only a running scheduler knows the names of the secrets. Their key appears with the first one. */
function refuseLoss(cwd: string): void {
  const volumes = globSync('agent-*/volumes/roles/*/*', { cwd }).sort()
  const hasSecrets = globSync('scheduler/keys/*.key', { cwd }).length > 0
  const lost = [
    ...volumes.map((path) => `the storage ${path}`),
    ...(hasSecrets ? ['all secrets'] : []),
  ]
  if (lost.length > 0)
    throw usage([`--reset deletes from ${cwd}:`, ...lost].join('\n  '), 'Add --yes to confirm.')
}

function empty(directory: string): void {
  const names = readdirSync(directory)
  if (!names.includes('master-1')) return
  killTasksIn(directory)
  // The master's comes last, so that an interrupted reset can be repeated.
  const others = names.filter((name) => stored.test(name) && name !== 'master-1')
  for (const name of [...others, 'master-1']) removeTreeSync(join(directory, name))
}
