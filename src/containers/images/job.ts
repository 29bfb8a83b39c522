/** The input and output of the program that unpacks images. */
import { installedFile } from '../../installed.ts'
import { proxyVariables } from '../fetcher/index.ts'
import type { Accounts } from './accounts.ts'
import { remote } from './source.ts'

/** Which image is wanted, and by whom. */
export interface ImageRequest {
  /** An archive of `docker save`, a directory in the OCI layout, or `docker://NAME`. */
  readonly path: string
  /** The same, but an archive that the task downloads has its path in the sandbox. Default: `path`. */
  readonly name?: string | undefined
  /** The image must have it, whatever its name stands for now. */
  readonly digest?: string | undefined
  /** Directory of the layers. */
  readonly store: string
  /** Whose share of the store the layers count for. Default: the share of tasks outside teams. */
  readonly team?: string
  /** The user that must be allowed to read the image, if not the one that starts it. */
  readonly user?: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] }
  /** The task brings its own logins for registries. */
  readonly hasLogin?: boolean
}

export interface UnpackJob extends ImageRequest {
  /** File that records the image of the name (cache.ts). */
  readonly known: string
  /** Ask the registry even if the image is already unpacked. `digest` then counts only while it is down. */
  readonly fresh: boolean
  /** `newer`: the stored image also serves if the registry refuses. */
  readonly policy?: 'never' | 'newer' | undefined
  /** Only describe the image that the name stands for. */
  readonly onlyInspects?: boolean
  /** Docker's file with logins for registries, or empty. */
  readonly logins: string
  /** A pull fails if nothing arrives for this long. */
  readonly stallMs?: number
  /** Maximum size of the store. Layers in use count, but are never removed. */
  readonly bytesMax: number
  /** Id of the container. Its layers stay in the store while its `filesOf` exist. */
  readonly container: string
  /** Of the container. Its user can read an image in it, even if the directories above it are closed. */
  readonly sandbox?: string
}

/** What must not be among the arguments of the program, which all users of the host can read. */
export interface Confidential {
  /** The task's own `config.json`. */
  readonly login?: string | undefined
  /** The agent's variables, for credential helpers. */
  readonly env: Readonly<Record<string, string | undefined>>
}

const confidentialVariable = 'MESETA_IMAGE_LOGINS'

/** Removes it from the variables, so that other programs do not inherit it. */
export function takeConfidential(variables: Record<string, string | undefined>): Confidential {
  const text = variables[confidentialVariable]
  delete variables[confidentialVariable]
  return text === undefined ? { env: {} } : (JSON.parse(text) as Confidential)
}

export interface UnpackedImage {
  /** The `name` of the request that has unpacked it. The oldest records lack it. */
  readonly name?: string
  /** See `Layout.digest`, and `contentDigest` for an image that has none. */
  readonly digest: string
  /** Directories, lowest layer first. */
  readonly layers: readonly string[]
  /** For each layer, the stamp of the file that was found to contain it. */
  readonly sources?: readonly string[] | undefined
  /** From a layer's digest in the registry to the digest of its content. The oldest records lack it. */
  readonly diffIds?: Readonly<Record<string, string>>
  readonly entrypoint: readonly string[]
  readonly command: readonly string[]
  /** `NAME=VALUE` */
  readonly env: readonly string[]
  readonly directory: string
  /** `USER` or `USER:GROUP`. */
  readonly user?: string
  readonly stopSignal?: string
  readonly accounts?: Accounts
  /** Only from an inspection: what Compose needs of the configuration, as Docker wrote it. */
  readonly config?: Record<string, unknown>
  /** For the standard error of this task. */
  readonly warning?: string
}

const program = installedFile('src/containers/images/main')

/**
 * Writes an `UnpackedImage` as one line to standard output, or the reason and fails.
 * @param env the agent's variables, whose proxies apply to images
 * @param login the task's own `config.json`
 */
export function unpackCommand(job: UnpackJob, env: Confidential['env'], login?: string) {
  const isDownload = job.path.startsWith(remote)
  const confidential: Confidential = isDownload
    ? { env: job.logins ? env : {}, login }
    : { env: {} }
  const loader = program.endsWith('.ts') ? process.execArgv : []
  return {
    command: process.execPath,
    // A warning of Node would be read as a part of the result.
    args: [...loader, '--no-warnings', program, JSON.stringify(job)],
    env: { ...proxyVariables(env), [confidentialVariable]: JSON.stringify(confidential) },
    isDownload,
    cwd: loader.length === 0 ? '/' : process.cwd(),
  }
}
