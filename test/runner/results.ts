/** Turns the journal of a test process into results, and results into text. */
import { existsSync, readFileSync } from 'node:fs'
import type { Report } from '../support/report.ts'
import type { Cost } from './times.ts'

export interface Tally {
  readonly passed: number
  /** The reason of each skipped test. */
  readonly skips: readonly string[]
  /** Names of failed tests, and sentences about other failures. */
  readonly failures: readonly string[]
  /** Unknown if the file did not end by itself. */
  readonly cost: Cost | undefined
}

export interface FileResult extends Tally {
  readonly path: string
  readonly output: string
}

/** Up to this number, the output of a failed file is near the end anyway. */
const fewFiles = 50

/** The reports of each file that the process began. There is at least one list. */
export function readJournal(path: string): Report[][] {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []
  const files: Report[][] = [[]]
  // A killed process may leave a partial last line; a complete one ends with a line break.
  for (const line of lines.slice(0, -1)) {
    const report = JSON.parse(line) as Report
    if (report.type === 'next') files.push([])
    else files.at(-1)?.push(report)
  }
  return files
}

/** Combines the file's report with the way its process ended. */
export function tally(reports: readonly Report[], problems: readonly string[]): Tally {
  const failures: string[] = []
  const skips: string[] = []
  const open = new Set<string>()
  let passed = 0
  for (const report of reports) {
    if (report.type === 'started') open.add(report.name)
    else if (report.type === 'passed') passed++
    else if (report.type === 'skipped') skips.push(report.reason)
    else if (report.type === 'failed') failures.push(report.name)
    if (report.type === 'passed' || report.type === 'failed') open.delete(report.name)
  }
  const last = reports.at(-1)
  const ended = last?.type === 'ended'
  for (const name of open) failures.push(`${name}: never ended`)
  if (reports.length === 0) failures.push(['reported no tests', ...problems].join(', '))
  // A non-zero exit code after reported failures is their consequence, not another failure.
  else if (!ended || failures.length === 0) failures.push(...problems)
  if (failures.length === 0 && passed + skips.length === 0) failures.push('ran no tests')
  return { passed, skips, failures, cost: ended ? last : undefined }
}

/** One line, and the whole output if the file failed. */
export function describeFile({ path, passed, skips, failures, output, cost }: FileResult): string {
  const counts = [
    `${passed} passed`,
    failures.length > 0 ? `${failures.length} failed` : '',
    skips.length > 0 ? `${skips.length} skipped` : '',
  ]
  const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`
  const times = cost ? `  ${seconds(cost.wallMs)}, CPU ${seconds(cost.cpuMs)}` : ''
  const line = `${path}  ${counts.filter(Boolean).join(', ')}${times}`
  return failures.length > 0 ? `✘ ${line}\n${output.replace(/^(?=.)/gm, '    ')}` : `✓ ${line}`
}

/** Says why tests were skipped, names the failures again, and ends with the line that counts all tests. */
export function describeRun(results: readonly FileResult[]): string {
  const failed = results.filter(({ failures }) => failures.length > 0)
  // A log that is cut in the middle should still say why a test failed.
  const reasons = results.length > fewFiles ? failed.map(({ output }) => reasonsIn(output)) : []
  const names = failed.flatMap(({ path, failures }) =>
    failures.map((name) => `failed: ${path}: ${name}`),
  )
  const passed = results.reduce((sum, each) => sum + each.passed, 0)
  const skips = results.flatMap((each) => each.skips)
  const skipLines = [...new Set(skips)].map(
    (reason) => `skipped ${skips.filter((each) => each === reason).length}: ${reason}`,
  )
  const counts = `${passed} passed, ${names.length} failed, ${skips.length} skipped`
  return [...skipLines, ...reasons, ...names, counts].join('\n')
}

/** The first lines of what uvu says about each failure. */
function reasonsIn(output: string): string {
  const reasons = output.match(/^.* FAIL .*(\n.*){0,12}/gm) ?? []
  return reasons.slice(0, 3).join('\n').slice(0, 2000)
}
