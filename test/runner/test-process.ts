/** Runs test files in a process group of their own, and removes all that they leave behind. */
import { type ChildProcess, spawn } from 'node:child_process'
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fairTimeout } from '../support/fair-time.ts'
import { fileSeparator, partialVariable, reportVariable } from '../support/report.ts'
import { type FileResult, readJournal, tally } from './results.ts'
import { project } from './selection.ts'

/** How much of the end of a process's output is kept, in bytes. */
const outputKept = 1_000_000

/** Tests in memory make much garbage, and no core is free for a collector's threads. This saves a tenth of their CPU time. */
const heapFlags = ['--min-semi-space-size=32', '--max-semi-space-size=32', '--single-threaded-gc']
const isInMemory = (path: string): boolean => /^test\/(unit|actors|simulation)\//.test(path)

const scratch = mkdtempSync(join(tmpdir(), 'meseta-tests-'))
// Tasks that run as other users must be able to reach their sandboxes.
chmodSync(scratch, 0o711)
const running = new Set<ChildProcess>()
let started = 0

process.on('exit', () => {
  for (const child of running) killGroup(child)
  rmSync(scratch, { recursive: true, force: true, maxRetries: 3 })
})

/**
 * Runs files in one process, until one of them fails. Resolves with the results of those that began.
 * @param paths relative to the project
 */
export async function runInProcess(
  paths: readonly string[],
  { timeoutMs, isPartial }: { readonly timeoutMs: number; readonly isPartial: boolean },
): Promise<FileResult[]> {
  const directory = join(scratch, String(started++))
  // Holds the files' temporary directories, because a killed process cannot remove its own.
  const temporary = join(directory, 't')
  const journal = join(directory, 'report')
  const outputPath = join(directory, 'output')
  mkdirSync(temporary, { recursive: true })
  const outputFd = openSync(outputPath, 'a')
  const flags = ['--conditions=development', ...(paths.every(isInMemory) ? heapFlags : [])]
  const child = spawn(process.execPath, [...flags, ...argumentsFor(paths)], {
    cwd: project,
    detached: true,
    env: {
      ...process.env,
      TMPDIR: temporary,
      [reportVariable]: journal,
      [partialVariable]: isPartial ? 'true' : undefined,
    },
    stdio: ['ignore', outputFd, outputFd],
  })
  closeSync(outputFd)
  const problems = await supervise(child, timeoutMs)

  const begun = readJournal(journal)
  const output = readFileSync(outputPath).subarray(-outputKept).toString()
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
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

/** Waits for the end of a process, and kills its group. Resolves with what went wrong. */
async function supervise(child: ChildProcess, timeoutMs: number): Promise<string[]> {
  running.add(child)
  const problems: string[] = []
  let timedOut = false
  const disarm = fairTimeout(timeoutMs, () => {
    timedOut = true
    killGroup(child)
  })
  await new Promise<void>((resolve) => {
    child.once('exit', (code, signal) => {
      if (timedOut) problems.push(`killed after its limit of ${timeoutMs / 1000} s`)
      else if (code !== 0) problems.push(`ended with ${signal ?? `exit code ${code}`}`)
      resolve()
    })
    child.once('error', (error) => {
      problems.push(`could not be started: ${error.message}`)
      resolve()
    })
  })
  disarm()
  killGroup(child)
  running.delete(child)
  return problems
}

function killGroup(child: ChildProcess): void {
  if (child.pid === undefined) return
  try {
    process.kill(-child.pid, 'SIGKILL')
  } catch {
    // The group is empty.
  }
}
