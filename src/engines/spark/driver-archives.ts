/** Unpacks the archives for a driver before it starts, since its Python may be in one. */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { createReadStream, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, join, resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { promisify } from 'node:util'
import { mebibyte } from '../../base/bytes.ts'
import { CommandError } from '../../base/command-error.ts'
import { fetcherCommand, withoutQuery } from '../../containers/fetcher/index.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { urisOfInputs } from '../../workloads/inputs.ts'
import {
  type Archive,
  archiveAround,
  downloadPath,
  fileNameOf,
  inputsOf,
  isFromAgent,
  isPacked,
  unpackFunction,
} from './archives.ts'
import type { Settings } from './settings.ts'

const CACHE_BYTES = 10_240 * mebibyte
const STALL_MS = 60_000

export interface DriverPlace {
  readonly env: Terminal['env']
  readonly settings: Settings
  /** Its working directory is then a sandbox. Otherwise it is the user's, and stays as it is. */
  readonly isInCluster: boolean
  /** A folder that is removed with the driver, and one that is kept. */
  readonly scratch: string
  readonly cache: string
  readonly signal: AbortSignal
  note(line: string): void
}

export interface DriverArchives {
  /** For the executors. Each URL has the checksum of what the driver got. */
  readonly provided: readonly Archive[]
  /** Where the driver has those, by name. */
  readonly folders: Readonly<Record<string, string>>
  /** In place of the one that the settings name. */
  readonly python?: string
}

/** @throws CommandError START_FAILED */
export async function unpackForDriver(
  archives: readonly Archive[],
  place: DriverPlace,
): Promise<DriverArchives> {
  const { env, settings, isInCluster, note } = place
  const python =
    settings.get('spark.pyspark.driver.python') ??
    settings.get('spark.pyspark.python') ??
    (env.PYSPARK_DRIVER_PYTHON || env.PYSPARK_PYTHON)
  const packed = python && !existsSync(python) ? archiveAround(archives, python) : undefined
  const provided: Archive[] = []
  const folders: Record<string, string> = {}
  let home: string | undefined
  for (const archive of archives) {
    const hasPython = archive === packed?.archive
    const isNeeded = isFromAgent(archive) || hasPython || (isInCluster && archive.kind === 'file')
    if (!isNeeded) continue
    const { folder, source } = await unpack(archive, place)
    if (hasPython) home = folder
    if (!isFromAgent(archive)) continue
    provided.push({ ...archive, source })
    if (folder !== undefined) folders[archive.name] = folder
    else note(`only the executors have ${archive.name}, because the driver runs on this machine`)
  }
  if (packed === undefined) return { provided, folders }
  if (home === undefined) return { provided, folders, python: 'python3' }
  if (existsSync(join(home, packed.rest)))
    return { provided, folders, python: join(home, packed.rest) }
  throw new CommandError(
    'START_FAILED',
    `the archive ${packed.archive.name} has no ${packed.rest}, or that is a link to a file which this host lacks`,
    `Paths in the archive follow ./${packed.archive.name}/. List them with "tar -tvf".`,
  )
}

/** Without a folder if this machine cannot have the archive. */
async function unpack(
  archive: Archive,
  place: DriverPlace,
): Promise<{ readonly folder?: string; readonly source: string }> {
  const { kind, name, source } = archive
  const { isInCluster, scratch, env } = place
  if (kind === 'image') {
    return isInCluster ? { source, folder: resolve(name) } : { source }
  }
  if (kind === 'shared' && !isInCluster && !existsSync(source)) return { source }
  if (kind === 'file' && !isPacked(source)) return { source }
  const own = join(scratch, 'archives', name)
  mkdirSync(own, { recursive: true, mode: 0o700 })
  const folder = isInCluster && !existsSync(name) ? resolve(name) : join(own, 'unpacked')
  const file =
    kind === 'url'
      ? await download(archive, place)
      : kind === 'hadoop'
        ? await copyFromHadoop(source, own, place)
        : source
  const args = ['-c', `${unpackFunction}; unpack "$@"`, 'sh', file, folder]
  await run(`unpack ${fileNameOf(source)}`, 'sh', args, { env, signal: place.signal })
  if (kind !== 'url') return { source, folder }
  const hash = createHash('sha256')
  await pipeline(createReadStream(file), hash)
  rmSync(file)
  return { source: `${source.split('#')[0]}#sha256=${hash.digest('hex')}`, folder }
}

/** The agent of a driver in the cluster has done this already. */
async function download(archive: Archive, place: DriverPlace): Promise<string> {
  const { isInCluster, scratch, cache, env, signal, note } = place
  if (isInCluster && existsSync(downloadPath(archive))) return resolve(downloadPath(archive))
  note(`fetching ${withoutQuery(archive.source)}`)
  const job = {
    directory: scratch,
    uris: urisOfInputs(inputsOf([archive])),
    cache: { directory: cache, bytesMax: CACHE_BYTES },
    stallMs: STALL_MS,
  }
  const { command, args, cwd, env: own } = fetcherCommand(job, env)
  await run(`fetch ${fileNameOf(archive.source)}`, command, args, { cwd, env: own, signal })
  return join(scratch, downloadPath(archive))
}

async function copyFromHadoop(uri: string, folder: string, place: DriverPlace): Promise<string> {
  const { settings, env, signal } = place
  const text = (value: string) => value.replaceAll(/[<>&]/g, (each) => `&#${each.charCodeAt(0)};`)
  const properties = [...settings].flatMap(([key, value]) => {
    const [, name] = /^spark\.hadoop\.(.*)$/.exec(key) ?? []
    return name
      ? `<property><name>${text(name)}</name><value>${text(value)}</value></property>`
      : []
  })
  // They may have keys, which `ps` would show.
  const site = join(folder, 'site.xml')
  writeFileSync(site, `<configuration>${properties.join('')}</configuration>`, { mode: 0o600 })
  const file = join(folder, fileNameOf(uri))
  const shell = [join(env.SPARK_HOME ?? '', 'bin', 'spark-class'), 'org.apache.hadoop.fs.FsShell']
  const args = [...shell, '-conf', site, '-get', uri, encodeURI(file)]
  // Hadoop's shell insists on this file. It comes last, so that a real one counts.
  writeFileSync(join(folder, 'core-site.xml'), '<configuration/>')
  const SPARK_DIST_CLASSPATH = [env.SPARK_DIST_CLASSPATH, folder].filter(Boolean).join(delimiter)
  await run(`fetch ${fileNameOf(uri)}`, 'bash', args, {
    env: { ...env, SPARK_DIST_CLASSPATH },
    signal,
  })
  return file
}

async function run(
  goal: string,
  program: string,
  args: readonly string[],
  options: { readonly env: Terminal['env']; readonly signal: AbortSignal; readonly cwd?: string },
): Promise<void> {
  await promisify(execFile)(program, args, { ...options, maxBuffer: 64 * mebibyte }).catch(
    ({ stdout = '', stderr = '', message }) => {
      // Without the fetcher's progress, and the frames of Java's stack traces.
      const lines = `${stdout}${stderr}`
        .split('\n')
        .filter((line) => !/^(progress |\s+at |$)/.test(line))
      const reason = lines.slice(-3).join('\n  ') || message
      throw new CommandError('START_FAILED', `could not ${goal} for the driver: ${reason}`)
    },
  )
}
