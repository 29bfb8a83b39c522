/**
 * The files through which agents and the resolver of their host work together. Several agents of one
 * cluster may share them.
 */
import type { Disk } from '../runtime/ports.ts'
import { parseIdentity } from '../runtime/process-record.ts'

export function namesFiles(directory: string) {
  return {
    /** The last `NameTable`. Absent if it is empty. */
    table: `${directory}/table.json`,
    /** The `ResolverStatus`. */
    status: `${directory}/status.json`,
    /** Held by the running resolver. */
    lock: `${directory}/lock`,
    log: `${directory}/resolver.log`,
    /** For each agent and task, a file or link with the line of /proc/PID/stat that identifies its process. */
    users: `${directory}/users`,
    /** A `Resident` for each container behind the bridge. */
    residents: `${directory}/residents`,
    /** A `LocalTask` for each task that the network policy may concern. */
    tasks: `${directory}/tasks`,
    /** The files that tasks see in /etc. */
    configs: `${directory}/configs`,
  }
}

/** The argument of the resolver's program. */
export interface ResolverJob {
  readonly directory: string
  /** Empty: the first free one of the defaults. */
  readonly range: string
  /** Other hosts reach this one at this address, which it may not have itself. */
  readonly address: string
  /** The release of the agent. */
  readonly version: string
  /** See `RESOLVER_FORMAT`. COMPAT(0.9.0): its agents give none. */
  readonly format?: number
}

/** Raise it when agents need more of the resolver. They then replace one of their own release, too. */
export const RESOLVER_FORMAT = 2

export interface ResolverStatus {
  readonly pid: number
  readonly bootId: string
  readonly job: ResolverJob
  /** The range that it has, or had last. */
  readonly range?: string
  /** Whether the range is still on the host. */
  readonly holdsRange: boolean
  /** Tasks can use it, or will again when it has restarted. */
  readonly isServing: boolean
  /** Of the table in the kernel. */
  readonly revision?: string
  readonly problem?: string | undefined
  readonly policy?: PolicyStatus
}

/** What the agents of the host report about the network policy. */
export interface PolicyStatus {
  /** Of the table from which the rules were made. */
  readonly revision?: string
  /** Why the rules are incomplete. */
  readonly problem?: string | undefined
  /** The newest first. */
  readonly refusals: readonly RecentRefusal[]
  /** The address at which the table lists ports of this host, and then its others. Empty if it lists none. */
  readonly addresses: readonly string[]
}

export interface RecentRefusal {
  readonly service: string
  /** The role of a project, or a team. */
  readonly from: string
  /** Of the last one, by the wall clock. */
  readonly atMs: number
}

type Files = Pick<Disk, 'readFile' | 'list'>

/** Empty if the file cannot be read. */
export function textOf(path: string, disk: Pick<Disk, 'readFile'>): Promise<string> {
  return disk.readFile(path).then(
    (data) => new TextDecoder().decode(data),
    () => '',
  )
}

/** Undefined if the file is missing or damaged. */
export async function documentOf<T>(path: string, disk: Pick<Disk, 'readFile'>) {
  try {
    return JSON.parse(await textOf(path, disk)) as T
  } catch {
    return undefined
  }
}

/** The process behind a link in `users`; undefined if it has ended. */
export async function processOfUser(link: string, disk: Files): Promise<number | undefined> {
  const identity = parseIdentity(await textOf(link, disk))
  const present = identity && parseIdentity(await textOf(`/proc/${identity.pid}/stat`, disk))
  return present?.startTime === identity?.startTime ? present?.pid : undefined
}

/** Whether an agent or a task still needs the names. */
export async function isUsed(directory: string, disk: Files): Promise<boolean> {
  const { users } = namesFiles(directory)
  for (const name of await disk.list(users).catch(() => []))
    if ((await processOfUser(`${users}/${name}`, disk)) !== undefined) return true
  return false
}
