/** The input and output of the program that unpacks images. */
import { installedFile } from '../../installed.ts'
import { proxyVariables } from '../fetcher/index.ts'
import type { Accounts } from './accounts.ts'
import { remote } from './source.ts'

export interface UnpackJob {
  /** An archive of `docker save`, a directory in the OCI layout, or `docker://NAME`. */
  readonly path: string
  /** File that records the result (cache.ts). */
  readonly known: string
  /** Ask the registry even if the image is already unpacked. */
  readonly fresh: boolean
  /** Docker's file with logins for registries, or empty. */
  readonly logins: string
  /** A pull fails if nothing arrives for this long. */
  readonly stallMs?: number
  /** Directory of the layers. */
  readonly store: string
  /** Maximum size of the store. Layers in use count, but are never removed. */
  readonly bytesMax: number
  /** Whose share of the store the layers count for. Default: that of the tasks outside teams. */
  readonly team?: string
  /** Id of the container. Its layers stay in the store while its `filesOf` exist. */
  readonly container: string
  /** Of the container. Its user can read an image in it, even if the directories above it are closed. */
  readonly sandbox?: string
  /** The user that must be allowed to read the image, if not the one that starts it. */
  readonly user?: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] }
}

export interface UnpackedImage {
  /** Directories, lowest layer first. */
  readonly layers: readonly string[]
  /** For each layer, the stamp of the file that was found to contain it. */
  readonly sources?: readonly string[]
  readonly entrypoint: readonly string[]
  readonly command: readonly string[]
  /** `NAME=VALUE` */
  readonly env: readonly string[]
  readonly directory: string
  /** `USER` or `USER:GROUP`. */
  readonly user?: string
  readonly stopSignal?: string
  readonly accounts?: Accounts
  /** Digest of the manifest in its registry, if the registry was asked for it before the pull. */
  readonly manifest?: string
  /** For the standard error of this task. */
  readonly warning?: string
}

const program = installedFile('src/containers/images/main')

/**
 * Writes an `UnpackedImage` as one line to standard output, or the reason and fails.
 * @param env the agent's variables, whose proxies apply to images
 */
export function unpackCommand(job: UnpackJob, env: Readonly<Record<string, string | undefined>>) {
  const loader = program.endsWith('.ts') ? process.execArgv : []
  return {
    command: process.execPath,
    // A warning of Node would be read as a part of the result.
    args: [...loader, '--no-warnings', program, JSON.stringify(job)],
    env: proxyVariables(env),
    isDownload: job.path.startsWith(remote),
    cwd: loader.length === 0 ? '/' : process.cwd(),
  }
}
