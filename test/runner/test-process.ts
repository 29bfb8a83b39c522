/** Runs test files in a process of their own, and removes all that they leave behind. */
import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fairTimeout } from '../support/fair-time.ts'
import { fileSeparator, partialVariable, reportVariable } from '../support/report.ts'
import { runReaped } from './reaper.ts'
import { type FileResult, readJournal, tally } from './results.ts'
import { project } from './selection.ts'

/** How much of the end of a process's output is kept, in bytes. */
const outputKept = 1_000_000
/** Enough for test hosts to thaw their disks and remove their control groups. */
const graceSeconds = 10
const mountTable = '/proc/self/mountinfo'

/** Tests in memory make much garbage, and no core is free for a collector's threads. This saves a tenth of their CPU time. */
const heapFlags = ['--min-semi-space-size=32', '--max-semi-space-size=32', '--single-threaded-gc']
const isInMemory = (path: string): boolean => /^test\/(unit|actors|simulation)\//.test(path)

const scratch = mkdtempSync(join(realpathSync(tmpdir()), 'meseta-tests-'))
// Tasks that run as other users must be able to reach their sandboxes.
chmodSync(scratch, 0o711)
let started = 0

process.on('exit', () => remove(scratch))

export interface ProcessOptions {
  readonly timeoutMs: number
  readonly isPartial: boolean
  readonly signal: AbortSignal
}

/**
 * Runs files in one process, until one of them fails. Resolves with the results of those that began.
 * @param paths relative to the project
 */
export async function runInProcess(
  paths: readonly string[],
  { timeoutMs, isPartial, signal }: ProcessOptions,
): Promise<FileResult[]> {
  const directory = join(scratch, String(started++))
  // Holds the files' temporary directories, because a killed process cannot remove its own.
  const temporary = join(directory, 't')
  const journal = join(directory, 'report')
  const outputPath = join(directory, 'output')
  mkdirSync(temporary, { recursive: true })
  const flags = ['--conditions=development', ...(paths.every(isInMemory) ? heapFlags : [])]
  const limit = new AbortController()
  const disarm = fairTimeout(timeoutMs, () => limit.abort())
  const failure = await runReaped([process.execPath, ...flags, ...argumentsFor(paths)], {
    cwd: project,
    env: {
      ...process.env,
      TMPDIR: temporary,
      [reportVariable]: journal,
      [partialVariable]: isPartial ? 'true' : undefined,
    },
    log: outputPath,
    graceSeconds,
    signal: AbortSignal.any([signal, limit.signal]),
  })
  disarm()
  const problems: string[] = []
  if (limit.signal.aborted) problems.push(`killed after its limit of ${timeoutMs / 1000} s`)
  else if (failure !== undefined) problems.push(`ended with ${failure}`)

  const begun = readJournal(journal)
  const output = readFileSync(outputPath).subarray(-outputKept).toString()
  remove(directory)
  return begun.map((reports, index) => {
    const isLast = index === begun.length - 1
    return {
      path: paths[index]!,
      ...tally(reports, isLast ? problems : []),
      output: isLast ? output.split(fileSeparator).at(-1)! : '',
    }
  })
}

/** Files below `test` are compiled. Others run from their sources. */
function argumentsFor(paths: readonly string[]): readonly string[] {
  const sources = paths.length > 1 ? ['test/runner/shared-process.ts', ...paths] : paths
  const compiled = sources.map((path) => join('build', path.replace(/\.ts$/, '.js')))
  return compiled.every((path) => existsSync(join(project, path)))
    ? ['--enable-source-maps', ...compiled]
    : ['--import', 'tsx', ...sources]
}

/** Detaches mounts first: a killed daemon leaves its own, and they may show folders of the machine. */
function remove(directory: string): void {
  const table = existsSync(mountTable) ? readFileSync(mountTable, 'utf8') : ''
  const mounts = [...table.matchAll(/^(?:\S+ ){4}(\S+)/gm)].map(([, path = '']) =>
    path.replace(/\\(\d{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8))),
  )
  for (const path of mounts.filter((each) => each.startsWith(`${directory}/`)).reverse())
    spawnSync('umount', ['--lazy', path])
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
}
