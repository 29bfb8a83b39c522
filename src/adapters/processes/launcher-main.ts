/**
 * The launcher as a Node program, for systems without Perl or `/proc` (`launcher.ts` describes its
 * requests and answers). Like the Perl version, it gets folders of control groups that it may use
 * as arguments. Without any, its owner looks for processes that a command leaves behind.
 */
import {
  closeSync,
  linkSync,
  openSync,
  readFileSync,
  rmdirSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { constants } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { attempt } from '../../base/attempt.ts'
import type { ProcessHandle, SpawnOptions } from '../../runtime/ports.ts'
import { formatIdentity, suffixes } from '../../runtime/process-record.ts'
import { clearGroup, inGroups, makeGroup, setLimits, usableFolder } from './cgroups.ts'
import { decodeLaunch, type Launch, readFrames } from './launch-frame.ts'
import { chownOutputs } from './namespaces.ts'
import { copyOutput, makePipes, removePipes } from './output-pipes.ts'
import { hasProc } from './process-table.ts'
import { hasRemains, remainsPollMs } from './remains.ts'
import { shellStatus, start } from './start-process.ts'
import { usageText } from './usage-counters.ts'
import { asUser } from './user-command.ts'

/** Pause between two checks of groups whose processes are ending, ms. */
const clearingMs = 20

const groups = usableFolder(process.argv.slice(2))
/** Groups to remove that are not empty yet. */
const full = new Set<string>()
let owned = true
let running = 0

/**
 * Starts a command that the kernel kills before any node when memory runs out. The command inherits
 * the score, because it may fork before anybody else could set it.
 */
function startExpendable(command: SpawnOptions): Promise<ProcessHandle> {
  const path = '/proc/self/oom_score_adj'
  const own = attempt(() => readFileSync(path, 'utf8'))
  if (own === undefined) return start(command)
  attempt(() => writeFileSync(path, '1000'))
  const started = start(command)
  attempt(() => writeFileSync(path, own))
  return started
}

function answer(...words: readonly (string | number)[]): void {
  process.stdout.write(`${words.join(' ')}\n`)
}

async function launch({ id, options }: Launch): Promise<void> {
  const { record, measure } = options
  running++
  try {
    const [own] = options.cgroups ?? []
    const group = own ?? (groups && makeGroup(groups, groupName(id, record)))
    const { pid, startTime, exited } = await begin(options, group)
    const startMs = performance.now()
    answer(id, 'started', pid, startTime)
    const status = shellStatus(await exited)
    // Ends what is left of its process group.
    attempt(() => process.kill(-pid, 'SIGKILL'))
    const usage = measure && usageText(measure, group, performance.now() - startMs)
    if (group !== undefined) end(group)
    writeEnd(record, status, usage)
    answer(id, 'ended', status, ...(usage ? [usage] : []))
  } catch (error) {
    const { errno = -constants.errno.EIO, message } = error as NodeJS.ErrnoException
    answer(id, 'failed', -errno, message.replaceAll('\n', ' '))
  }
  running--
  endIfDone()
}

function groupName(id: string, record: string): string {
  const name = record.slice(record.lastIndexOf('/') + 1).replaceAll(/[^\w-]/g, '_')
  return `${name}.${process.pid}.${id}`
}

async function begin(
  options: Launch['options'],
  group: string | undefined,
): Promise<ProcessHandle> {
  const { record, cwd, uid, gid, groups = [], cgroups = [], limits = [], ...rest } = options
  statSync(cwd)
  const shim = `${record}${suffixes.shim}`
  closeSync(openSync(shim, 'wx', 0o644))
  let handle: ProcessHandle
  let stopCopying: (() => void) | undefined
  const endOutput = () => {
    stopCopying?.()
    removePipes(record)
  }
  try {
    setLimits(limits, cgroups)
    let command: SpawnOptions = { ...rest, cwd }
    if (uid !== undefined && gid !== undefined) {
      chownOutputs(command, uid, gid)
      command = await asUser(command, { uid, gid, groups })
    }
    if (group !== undefined)
      command = { ...command, ...inGroups(command, [group, ...cgroups.slice(1)]) }
    // Without /proc, opening /dev/stdout duplicates the descriptor, and erases nothing.
    if (options.pipesOutput && hasProc) {
      command = { ...command, ...makePipes(options, options.outputBytesMax) }
      stopCopying = copyOutput(options)
    }
    handle = await startExpendable(command).catch((error: Error) =>
      start(complaint(command, error)),
    )
  } catch (error) {
    endOutput()
    // Gives the claim back.
    unlinkSync(shim)
    throw error
  }
  writeFileSync(shim, formatIdentity(handle, group))
  linkSync(shim, `${record}${suffixes.pid}`)
  return { ...handle, exited: handle.exited.finally(() => awaitRemains(record)).finally(endOutput) }
}

async function awaitRemains(record: string): Promise<void> {
  while (hasRemains(record)) await pause(remainsPollMs)
}

/**
 * For a program that cannot start, a shell writes the reason to its output, and ends with the usual
 * code.
 */
function complaint(options: SpawnOptions, error: Error): SpawnOptions {
  const status = (error as { code?: string }).code === 'NOT_FOUND' ? '127' : '126'
  const script = 'printf "%s\\n" "$1" >&2; exit "$2"'
  return { ...options, command: '/bin/sh', args: ['-c', script, 'sh', error.message, status] }
}

function end(group: string): void {
  if (clearGroup(group)) full.delete(group)
  else {
    full.add(group)
    setTimeout(() => end(group), clearingMs)
  }
  endIfDone()
}

/** The record's directory may have been removed in the meantime. */
function writeEnd(record: string, status: number, usage: string | undefined): void {
  if (usage !== undefined) attempt(() => symlinkSync(usage, `${record}${suffixes.usage}`))
  attempt(() => writeFileSync(`${record}${suffixes.exit}`, `${status}\n`))
}

function endIfDone(): void {
  if (owned || running > 0 || full.size > 0) return
  // This fails while other launchers use the folder, so the last one removes it.
  if (groups !== undefined) attempt(() => rmdirSync(groups))
  process.exit(0)
}

process.title = 'meseta-launcher'
process.chdir('/')
// The process that started this one may be gone.
process.stdout.on('error', () => undefined)
readFrames(process.stdin, (payload) => void launch(decodeLaunch(payload)))
process.stdin.on('close', () => {
  owned = false
  endIfDone()
})
// Commands do not keep a program alive that has released them, but their ends must still be
// recorded.
setInterval(() => undefined, 2 ** 30)
answer('ready', groups === undefined ? 'loose' : 'contained')
