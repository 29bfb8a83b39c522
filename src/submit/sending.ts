/** Sends local files to the scheduler, from where the agents get them (protocol/work/files.ts). */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  type Stats,
  statSync,
  utimesSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path'
import {
  CHUNK_BYTES,
  SENT_FILE_BYTES_MAX,
  SendFile,
  sentFileAddress,
} from '../../protocol/work/files.ts'
import { mebibyte } from '../base/bytes.ts'
import { CommandError, usage } from '../base/command-error.ts'
import { warnOnce } from '../base/input/warn-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { JobDocument } from '../workloads/spec.ts'
import { callScheduler } from './client.ts'
import { gzipQuickly } from './gzip.ts'

/** Before compression. */
const PLAIN_BYTES_MAX = 1024 * mebibyte
/** ZIP files and wheels cannot hold a time before 1980. */
const FIXED_TIME = new Date('2000-01-01T00:00:00Z')
const WITHOUT_OWNERS = ['--owner=0', '--group=0', '--numeric-owner']

function tooLarge(problem: string): CommandError {
  return new CommandError(
    'USAGE',
    problem,
    'Let each agent get large files once: from a URL (--fetch URL#sha256=HASH), in an image (--image), or from a shared folder (--workdir, --volume).',
    { details: { limit_bytes: SENT_FILE_BYTES_MAX } },
  )
}

export interface FileToSend {
  readonly address: string
  readonly sha256: string
  readonly data: Uint8Array
}

/** @throws CommandError USAGE if it is too large */
export function fileToSend(data: Uint8Array, fileName: string, option: string): FileToSend {
  if (data.length > SENT_FILE_BYTES_MAX) {
    const [size, limit] = [data.length, SENT_FILE_BYTES_MAX].map((each) =>
      Math.ceil(each / mebibyte),
    )
    throw tooLarge(`${option}: ${size} MiB to send; the limit is ${limit} MiB`)
  }
  const sha256 = createHash('sha256').update(data).digest('hex')
  return { address: sentFileAddress(sha256, fileName), sha256, data }
}

/** Sends what the scheduler does not have of a file. */
export async function sendFile(
  client: ClusterClient,
  name: string,
  { sha256, data }: FileToSend,
): Promise<void> {
  for (let offset = 0; offset < data.length;) {
    const chunk = data.subarray(offset, offset + CHUNK_BYTES)
    const send_file = { name, sha256, size: data.length, offset, data: chunk }
    offset = (await callScheduler(client, SendFile, { send_file })).send_file.received
  }
}

interface Entry {
  readonly source: string
  readonly stats: Stats
}

/**
 * An archive of files and directories. Those below the current directory keep their paths, and the
 * others their names. Links are followed, because their targets are not on the agents.
 * @param excluded a directory to leave out
 * @param isReproducible it has no times and owners, so that a fresh copy of the files has the same address
 * @param option begins each error
 * @throws CommandError USAGE
 */
export function archiveOf(
  paths: readonly string[],
  excluded: string,
  { isReproducible = false, option = '--send' } = {},
): FileToSend {
  const stage = mkdtempSync(join(tmpdir(), 'meseta-send-'))
  try {
    const entries = entriesOf(paths, excluded === '' ? [stage] : [stage, resolve(excluded)], option)
    const names = [...entries.keys()].sort()
    for (const name of names) {
      const { source, stats } = entries.get(name) as Entry
      const copy = join(stage, name)
      mkdirSync(stats.isDirectory() ? copy : dirname(copy), { recursive: true })
      if (stats.isFile()) copyFileSync(source, copy)
      if (isScriptWithCrlf(source, stats))
        warnOnce(
          `${source} has Windows line ends (CRLF), so it cannot be run as a command. Save it with LF`,
        )
      chmodSync(copy, stats.isDirectory() || stats.mode & 0o100 ? 0o755 : 0o644)
    }
    // By these times, make and Python tell whether what they have built is current.
    for (const [name, { stats }] of entries) {
      const time = isReproducible ? FIXED_TIME : new Date(Math.floor(stats.mtimeMs / 1000) * 1000)
      utimesSync(join(stage, name), time, time)
    }
    return fileToSend(
      gzipQuickly(tar(stage, names, isReproducible ? WITHOUT_OWNERS : []), SENT_FILE_BYTES_MAX),
      'meseta-files.tar.gz',
      option,
    )
  } catch (error) {
    throw error instanceof CommandError ? error : usage(`${option}: ${(error as Error).message}`)
  } finally {
    rmSync(stage, { recursive: true, force: true })
  }
}

/** The kernel takes the CR for a part of the interpreter's name, and reports a missing program. */
function isScriptWithCrlf(path: string, stats: Stats): boolean {
  const mayBeScript = stats.isFile() && (stats.mode & 0o100) !== 0 && stats.size < mebibyte
  return mayBeScript && /^#![^\n]*\r\n/.test(readFileSync(path, 'latin1'))
}

/** The document with the files of an archive. They come last, so that they replace others of the same name. */
export function withArchive(document: JobDocument, archive: FileToSend | undefined): JobDocument {
  if (archive === undefined) return document
  const others = (document.fetch ?? []).filter((each) => each !== archive.address)
  return { ...document, fetch: [...others, archive.address] }
}

/** By their paths in the sandbox. */
function entriesOf(
  paths: readonly string[],
  excluded: readonly string[],
  option: string,
): Map<string, Entry> {
  const entries = new Map<string, Entry>()
  let bytes = 0
  const add = (source: string, name: string, above: readonly string[]) => {
    const stats = statSync(source, { throwIfNoEntry: false })
    if (stats === undefined) throw usage(`${option}: ${source} does not exist`)
    if (!stats.isFile() && !stats.isDirectory())
      throw usage(`${option}: ${source} is not a file or a directory`)
    if (name === 'stdout' || name === 'stderr')
      throw usage(`${option}: ${source} would replace the output of the tasks; rename it`)
    const other = entries.get(name)?.source
    if (other !== undefined && resolve(other) !== resolve(source))
      throw usage(`${option}: ${other} and ${source} would both be ${name} in the sandbox`)
    if (other === undefined) bytes += stats.size
    if (bytes > PLAIN_BYTES_MAX)
      throw tooLarge(
        `${option}: with what their links lead to, the files have more than ${PLAIN_BYTES_MAX / mebibyte} MiB; the limit is ${SENT_FILE_BYTES_MAX / mebibyte} MiB after compression`,
      )
    if (name !== '') entries.set(name, { source, stats })
    if (!stats.isDirectory()) return
    const real = realpathSync(source)
    if (above.includes(real)) throw usage(`${option}: ${source} is a link to a directory above it`)
    for (const child of readdirSync(source)) {
      if (!excluded.includes(resolve(source, child)))
        add(join(source, child), join(name, child), [...above, real])
    }
  }
  for (const path of paths) {
    if (path === '') throw usage(`${option}: the path is empty`)
    const inside = relative('.', path)
    const isOutside = isAbsolute(path) || inside.split('/')[0] === '..'
    add(path, isOutside ? basename(resolve(path)) : inside, [])
  }
  if (entries.size === 0) throw usage(`${option}: there are no files to send`)
  return entries
}

/** With options that Linux tar and macOS tar share. */
function tar(directory: string, names: readonly string[], options: readonly string[]): Uint8Array {
  const { error, status, stdout, stderr } = spawnSync(
    'tar',
    ['-cf', '-', ...options, '--no-recursion', '--null', '-T', '-'],
    {
      cwd: directory,
      input: names.map((name) => `./${name}\0`).join(''),
      maxBuffer: 2 * PLAIN_BYTES_MAX,
      env: { PATH: process.env.PATH, COPYFILE_DISABLE: '1' },
    },
  )
  if (error !== undefined) throw new Error(`could not run tar: ${error.message}`)
  if (status !== 0) throw new Error(stderr.toString().trim())
  return stdout
}
