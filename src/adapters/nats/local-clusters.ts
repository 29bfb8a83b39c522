/**
 * Finds the clusters that `meseta up` runs for this user, and their logins. Each has a record that only
 * its owner can read. `src/python/meseta/_local.py` reads the same records.
 */
import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { isAbsolute, join } from 'node:path'
import { defaultCluster } from '../../../protocol/subjects.ts'
import { attempt } from '../../base/attempt.ts'
import { addressProblem, hostAndPortOf, parseAddress, splitAddresses } from './address.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** A process, in a form that no other process has, not even after a reboot. */
export interface ProcessIdentity {
  readonly pid: number
  /** In clock ticks since the boot. Empty without /proc. */
  readonly start: string
  /** The boot and the namespaces in which its id and its addresses are valid. */
  readonly scope: string
}

export interface LocalClusterRecord extends ProcessIdentity {
  readonly cluster: string
  /** Without a login. */
  readonly nats_url: string
  /** Absent if the brokers are open, or need `nats_credentials`. */
  readonly token?: string
  readonly nats_credentials?: string
  /** The file with the logins for HTTP. Absent if the cluster is open. */
  readonly http_credentials?: string
}

/** Names one more record. The nodes of a cluster find theirs that way, whatever their home is. */
export const recordVariable = 'MESETA_UP_RECORD'
/** Root cannot know the state directory of the user who has called sudo, so her record is here. */
export const sudoRecords = '/var/run/meseta-up'

/** Holds the default work directory of each cluster name. */
export function upDirectory({ XDG_STATE_HOME = '', HOME }: Environment): string {
  const isRoot = process.getuid?.() === 0
  const owner = attempt(() => statSync(XDG_STATE_HOME).uid) ?? 0
  // `sudo -E` keeps the caller's variable, and root's files there would be in her way.
  if (isAbsolute(XDG_STATE_HOME) && !(isRoot && owner !== 0))
    return join(XDG_STATE_HOME, 'meseta', 'up')
  // Tasks of other users cannot enter root's home.
  if (isRoot) return '/var/lib/meseta-up'
  return join(HOME || attempt(homedir) || '/nonexistent', '.local', 'state', 'meseta', 'up')
}

/** No cluster's name begins with a dot. */
export function recordsDirectory(env: Environment): string {
  return join(upDirectory(env), '.running')
}

export function ownIdentity(): ProcessIdentity {
  return { pid: process.pid, start: startOf(process.pid) ?? '', scope: ownScope() }
}

/**
 * The cluster for a program that names no broker. The oldest wins, so a second `meseta up` never
 * redirects the commands that are meant for the first.
 * @param name undefined: the default name, or else any
 */
export function findLocalCluster(
  name: string | undefined,
  env: Environment = process.env,
): LocalClusterRecord | undefined {
  // A node of systemd that restarts meanwhile must stay in its own cluster.
  if (env.NOTIFY_SOCKET) return undefined
  const running = localClusters(env)
  const named = running.find(({ cluster }) => cluster === (name ?? defaultCluster))
  return named ?? (name === undefined ? running[0] : undefined)
}

/** The cluster that has a broker at this address. */
export function localClusterAt(
  address: string,
  env: Environment = process.env,
): LocalClusterRecord | undefined {
  const wanted = addressProblem(address) === undefined ? hostAndPortOf(address) : ''
  if (!wanted.startsWith('127.0.0.1:')) return undefined
  return localClusters(env).find(({ nats_url }) =>
    splitAddresses(nats_url).map(hostAndPortOf).includes(wanted),
  )
}

/** The addresses with the token in them, as other NATS clients take it. */
export function withToken(natsUrl: string, token: string): string {
  return splitAddresses(natsUrl)
    .map((each) => parseAddress(each).address.replace(/^(\w+:\/\/)?/, `$1${token}@`))
    .join(',')
}

/** The token of the cluster to which all of these addresses belong. */
export function localTokenFor(natsUrl: string, env: Environment = process.env): string | undefined {
  const tokens = new Set(splitAddresses(natsUrl).map((each) => localClusterAt(each, env)?.token))
  return tokens.size === 1 ? [...tokens][0] : undefined
}

/** Those that run, oldest first. */
function localClusters(env: Environment): LocalClusterRecord[] {
  const paths = [recordsDirectory(env), sudoRecords].flatMap(recordPathsIn)
  return [...paths, env[recordVariable] ?? '']
    .flatMap((path) => readRecord(path) ?? [])
    .filter((record) => record.scope === ownScope() && !hasEnded(record))
    .sort((one, other) => Number(one.start) - Number(other.start))
}

export function recordPathsIn(directory: string): string[] {
  const names = attempt(() => readdirSync(directory)) ?? []
  return names.filter((name) => name.endsWith('.json')).map((name) => join(directory, name))
}

/** Undefined unless it is this user's: another's record would lead her to that user's broker. */
export function readRecord(
  path: string,
  owner = process.getuid?.(),
): LocalClusterRecord | undefined {
  return attempt(() => {
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    try {
      if (fstatSync(file).uid !== owner) return undefined
      const record = JSON.parse(readFileSync(file, 'utf8')) as LocalClusterRecord
      return typeof record.nats_url === 'string' ? record : undefined
    } finally {
      closeSync(file)
    }
  })
}

/** False if that cannot be told from here. */
export function hasEnded({ pid, start, scope }: ProcessIdentity): boolean {
  if (scope !== ownScope()) return false
  const present = startOf(pid)
  if (present !== undefined) return present !== start
  // /proc may be missing, or hide the processes of root.
  try {
    return !process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EPERM'
  }
}

function startOf(pid: number): string | undefined {
  const stat = attempt(() => readFileSync(`/proc/${pid}/stat`, 'utf8'))
  const fields = stat?.slice(stat.lastIndexOf(')') + 2).split(' ')
  return fields?.[0] === 'Z' ? 'zombie' : fields?.[19]
}

function ownScope(): string {
  const boot = () => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  const namespace = (kind: string) => readlinkSync(`/proc/self/ns/${kind}`)
  return attempt(() => `${boot()} ${namespace('net')} ${namespace('pid')}`) ?? ''
}
