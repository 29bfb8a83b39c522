/** The results of a commit as text: a row for each check, and one for each group. */
import Table from 'cli-table3'
import type { Check } from './check.ts'
import { type Group, minutesOf, withOnly } from './plan.ts'
import type { Results } from './results.ts'

const style = { head: [], border: [], compact: true }

export function renderChecks(checks: readonly Check[], results: Results): string {
  const table = new Table({
    head: ['check', 'result', 'minutes', 'details'],
    colAligns: ['left', 'left', 'right', 'left'],
    style,
  })
  for (const { name } of checks) {
    const attempts = results.attempts(name)
    const repeats = attempts.length > 1 ? ` on attempt ${attempts.length}` : ''
    const minutes = results.minutes(name)?.toFixed(1) ?? ''
    table.push([name, results.status(name) + repeats, minutes, attempts.at(-1)?.summary ?? ''])
  }
  return table.toString()
}

export function renderLeftOut(reasons: ReadonlyMap<Check, string>): string {
  const lines = [...reasons].map(([{ name }, reason]) => `  ${name}: ${reason}`)
  return ['Left out. To run these too, add --all:', ...lines].join('\n')
}

export function renderGroups(groups: readonly Group[], results: Results): string {
  const table = new Table({
    head: ['group', 'passed', 'at a time', 'expected', 'measured', 'left'],
    colAligns: ['left', 'right', 'right', 'right', 'right', 'right'],
    style,
  })
  const hasPassed = ({ name }: Check) => results.status(name) === 'passed'
  const addRow = (name: string, jobs: number | '', some: readonly Group[]) => {
    const checks = some.flatMap((group) => group.checks)
    table.push([
      name,
      `${checks.filter(hasPassed).length} of ${checks.length}`,
      jobs,
      formatMinutes(minutesOf(some)),
      formatMinutes(minutesOf(some, (check) => results.minutes(check.name) ?? 0)),
      formatMinutes(minutesOf(dueOf(some, results))),
    ])
  }
  for (const group of groups) addRow(group.name, group.jobs, [group])
  addRow('all', '', groups)
  return table.toString()
}

/** Failed checks come last, so that they do not hold up every resumed run, and alone, in case load was the cause. */
export function dueOf(groups: readonly Group[], results: Results): Group[] {
  const failed = withOnly(groups, ({ name }) => results.status(name) === 'failed')
  return [
    ...withOnly(groups, ({ name }) => results.status(name) === 'not run'),
    ...failed.map((group) => ({ ...group, jobs: 1 })),
  ]
}

export function formatMinutes(minutes: number): string {
  const whole = Math.ceil(minutes)
  return whole < 60 ? `${whole} min` : `${Math.floor(whole / 60)} h ${whole % 60} min`
}
