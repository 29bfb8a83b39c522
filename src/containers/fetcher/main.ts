/**
 * The program that downloads files into a sandbox before a task starts. It is a separate process,
 * because a download may take long and must end with the task. It uses the rights of the task's
 * user wherever possible, so that a task gets no file that it could not read itself.
 */
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { createReadStream, createWriteStream } from 'node:fs'
import { chmod, type FileHandle, mkdir, open, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { sentFileOf } from '../../../protocol/work-files.ts'
import { cached } from './cache.ts'
import { download, FetchError } from './download.ts'
import { cacheKey, type FetchJob, variable } from './job.ts'
import { type Source, sourceOf, withoutQuery } from './source.ts'

const { directory, user, uris, cache, stallMs, received, role } = JSON.parse(
  process.env[variable] ?? '',
) as FetchJob

try {
  const sources = uris.map((uri) => {
    const source = sourceOf(uri)
    if (!source.ok) throw new FetchError(source.error)
    return source.value
  })
  const opened = new Map<Source, FileHandle>()
  for (const source of sources) {
    if (!source.cache) continue
    const sent = sentFileOf(source.from)
    const load = async (path: string) =>
      sent === undefined
        ? download(source.from, path, stallMs)
        : copy(await openLocal(`${received}/${sent}`), path)
    opened.set(source, await cached(cacheKey(source.from, role), { ...cache, stallMs }, load))
  }
  if (user !== undefined) switchUser(user)
  for (const source of sources) await fetchSource(source, opened.get(source))
} catch (error) {
  process.stdout.write(`${(error as Error).message.replaceAll('\n', ' ')}\n`)
  process.exit(1)
}

function switchUser({ uid, gid, groups }: NonNullable<FetchJob['user']>): void {
  process.setgroups?.([...groups])
  process.setgid?.(gid)
  process.setuid?.(uid)
}

async function fetchSource(source: Source, file: FileHandle | undefined): Promise<void> {
  const { from, isLocal, path, sha256, executable, unpack } = source
  const target = join(directory, path)
  await mkdir(dirname(target), { recursive: true })
  if (file !== undefined) await copy(file, target)
  else if (isLocal) await copy(await openLocal(from), target)
  else await download(from, target, stallMs)
  if (sha256 !== undefined) await compare(target, sha256, from)
  if (executable) await chmod(target, 0o755)
  if (unpack === 'tar') await run('tar', ['-xf', target, '--no-same-owner'], dirname(target))
  else if (unpack === 'zip') await run('unzip', ['-oq', target], dirname(target))
  else if (unpack === 'gz')
    await run('sh', ['-c', 'gzip -dc "$1" > "$2"', 'sh', target, target.slice(0, -3)], directory)
  // Only its contents are the user's.
  if (unpack !== undefined && sentFileOf(from) !== undefined) await rm(target)
}

async function openLocal(path: string): Promise<FileHandle> {
  try {
    const file = await open(path, 'r')
    if ((await file.stat()).isFile()) return file
    throw new Error('it is not a file')
  } catch (error) {
    throw new FetchError(`cannot fetch ${path}: ${(error as Error).message}`)
  }
}

async function copy(file: FileHandle, target: string): Promise<void> {
  await pipeline(file.createReadStream({ start: 0 }), createWriteStream(target))
}

async function compare(path: string, wanted: string, from: string): Promise<void> {
  const hash = createHash('sha256')
  await pipeline(createReadStream(path), hash)
  const found = hash.digest('hex')
  if (found === wanted) return
  await rm(path)
  throw new FetchError(`${withoutQuery(from)} has the SHA-256 ${found}, not ${wanted}`)
}

/** Uses the host's tools, which support all kinds of archives. */
function run(program: string, args: readonly string[], cwd: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const env = { PATH: '/usr/local/bin:/usr/bin:/bin' }
    const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'ignore', 'pipe'] })
    let stderrText = ''
    child.stderr.on('data', (data) => {
      if (stderrText.length < 1000) stderrText += data
    })
    child.on('error', (error: NodeJS.ErrnoException) =>
      reject(
        error.code === 'ENOENT'
          ? new FetchError(`cannot unpack ${args[1]}: ${program} is not installed on this host`)
          : error,
      ),
    )
    child.on('close', (status) => {
      if (status === 0) resolve()
      else reject(new FetchError(`cannot unpack: ${program} says: ${stderrText.trim() || status}`))
    })
  })
}
