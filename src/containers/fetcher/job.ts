/** The input of a fetcher, and how it is started. */
import { createHash } from 'node:crypto'
import type { CommandUri } from '../../../protocol/v1/command.ts'
import { sentFileOf } from '../../../protocol/work/files.ts'
import { installedFile } from '../../installed.ts'
import { proxyVariables } from './proxy.ts'

export interface CacheOptions {
  readonly directory: string
  readonly bytesMax: number
  /** Whose share the file counts for. Absent for a cache that has only one user. */
  readonly team?: string
}

export interface FetchJob {
  /** The sandbox. */
  readonly directory: string
  /** The user that writes there, if different from the user that starts the fetcher. */
  readonly user?: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] }
  /** Other processes of that user must not reach the sandbox through /proc, while root still works in it. */
  readonly isApart?: boolean
  readonly uris: readonly CommandUri[]
  readonly cache: CacheOptions
  /** Where the agent has put files from the scheduler that are not in the cache, by their SHA-256. */
  readonly received?: string
  /** Of the task. */
  readonly role?: string | undefined
  /** How long a download may stay below one byte a second, ms. */
  readonly stallMs: number
}

/** Files that were sent with a job are cached for each role, because only their own may have them. */
export function cacheKey(address: string, role = ''): string {
  return sentFileOf(address) === undefined ? address : `${role} ${address}`
}

/** The path that a file has in the cache. */
export function cacheEntry(directory: string, address: string): string {
  return `${directory}/${createHash('sha256').update(address).digest('hex')}`
}

/**
 * Contains the job, because all users of the host could see arguments, and addresses may contain
 * secrets.
 */
export const variable = 'MESETA_FETCH'

const program = installedFile('src/containers/fetcher/main')

/**
 * Writes the reason to standard output if it fails.
 * @param env the agent's variables, whose settings for connections apply
 */
export function fetcherCommand(
  job: FetchJob,
  env: Readonly<Record<string, string | undefined>> = {},
) {
  // This program needs the module loader, too.
  const loader = program.endsWith('.ts') ? process.execArgv : []
  const { NODE_EXTRA_CA_CERTS } = env
  return {
    isDownload: true,
    command: process.execPath,
    args: [...loader, program],
    // Loaders are resolved from there.
    cwd: loader.length === 0 ? '/' : process.cwd(),
    env: {
      ...proxyVariables(env),
      ...(NODE_EXTRA_CA_CERTS !== undefined && { NODE_EXTRA_CA_CERTS }),
      [variable]: JSON.stringify(job),
    },
  }
}
