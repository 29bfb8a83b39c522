/** `meseta usage`: what tasks have held and used in a period. */
import Type from 'typebox'
import {
  GetUsage,
  type UsageGroup,
  type UsageSum,
  usageGroups,
} from '../../../protocol/operator/usage.ts'
import { usage } from '../../base/command-error.ts'
import { counted } from '../../base/counted.ts'
import * as option from '../../settings/option.ts'
import { type Cell, renderCsv } from '../../terminal/csv.ts'
import { renderJson, renderTable } from '../../terminal/listing.ts'
import { type Period, parsePeriod } from '../../usage/period.ts'
import { defaultGroups } from '../../usage/report.ts'
import { clusterCommand } from '../options/cluster-command.ts'

const figures = {
  tasks: 'TASKS',
  cpu_hours: 'CPU-H',
  cpu_used_hours: 'CPU-H-USED',
  mem_gb_hours: 'MEM-GB-H',
  gpu_hours: 'GPU-H',
} as const
const figureNames = Object.keys(figures) as Array<keyof typeof figures>

type Name = UsageGroup | 'kind'

export const usageCommand = clusterCommand({
  name: 'usage',
  summary: 'Sum the hours of CPU, memory and GPUs by role, owner and job.',
  about:
    'It shows what the tasks of all frameworks were allocated, and the CPU time that they used. Running tasks count up to now. ' +
    'Days are in UTC, and the cluster keeps 400 of them.',
  examples: [
    ['meseta usage', 'the last 30 days'],
    ['meseta usage --by owner --role lab --since 7d', 'who in a team has used how much this week'],
    [
      'meseta usage --since 2026-03 --until 2026-03 -o csv >march.csv',
      'a month, for a spreadsheet',
    ],
  ],
  own: {
    since: option.text(
      'first day: 2026-03-31, 2026-03, 2026, today, yesterday, or 7d (default: 30 days in all)',
      'DATE',
    ),
    until: option.text('last day, in the same forms (default: no limit)', 'DATE'),
    by: option.text(`sum by some of ${usageGroups.join(', ')}`, 'NAME,...', {
      default: defaultGroups.join(','),
    }),
    role: option.text('only this role, and those below it', 'ROLE'),
    owner: option.text('only this owner', 'NAME'),
    job: option.text('only the job, service or framework of this name', 'NAME'),
    output: Type.Enum(['table', 'csv', 'json'], {
      description: 'output format: table, csv, json',
      default: 'table',
      short: 'o',
    }),
  },
  async run({ client, options, terminal }) {
    const { role, owner, job, output } = options
    const by = groupsIn(options.by)
    const period = periodOf(options)
    const filters = { ...(role && { role }), ...(owner && { owner }), ...(job && { job }) }
    const { get_usage: report } = await client.master(GetUsage, {
      get_usage: { ...period, by, ...filters },
    })
    const names = by.flatMap((name): Name[] => (name === 'job' ? ['kind', name] : [name]))
    const sums = report.usage.sort(inOrder(by))
    if (output === 'json') terminal.out(renderJson(sums))
    else if (output === 'csv') terminal.out(csvOf(sums, names))
    else {
      const days = `from ${period.since} to ${period.until ?? 'now'} (UTC)`
      if (sums.length > 0) terminal.note(`Usage ${days}`)
      terminal.out(
        sums.length > 0 ? tableOf(sums, names, terminal.color.dim) : `No usage ${days}.\n`,
      )
    }
    if (sums.length === 0 && Object.keys(filters).length > 0)
      terminal.note(
        'Each filter takes one whole name. Without filters, the command lists the names that you may see.',
      )
    const late = report.late_agents
    if (late > 0)
      terminal.note(
        `warning: no answer from ${counted(late, 'agent')}, so recent usage may be missing`,
      )
  },
})

function groupsIn(given: string): UsageGroup[] {
  const groups = given.split(',').map((each) => {
    const group = usageGroups.find((name) => name === each.trim())
    if (group !== undefined) return group
    throw usage(`--by: cannot sum by "${each}"`, `Choose from ${usageGroups.join(', ')}.`)
  })
  return [...new Set(groups)]
}

function periodOf(given: { readonly since: string; readonly until: string }): {
  readonly since: string
  readonly until?: string
} {
  const parse = (flag: string, value: string, nowMs = Date.now()): Period => {
    const period = parsePeriod(value, nowMs)
    if (period.ok) return period.value
    const forms =
      'Write 2026-03-31, 2026-03, 2026, today, yesterday, or a number of days such as 7d.'
    throw usage(`${flag}: ${period.error}`, forms)
  }
  if (given.until === '') return { since: parse('--since', given.since || '30d').first }
  const until = parse('--until', given.until).last
  const { first: since } = given.since
    ? parse('--since', given.since)
    : parse('--since', '30d', Date.parse(until))
  if (since > until) throw usage(`--since (${since}) is after --until (${until})`, '')
  return { since, until }
}

function inOrder(by: readonly UsageGroup[]): (a: UsageSum, b: UsageSum) => number {
  const { compare } = new Intl.Collator('en', { numeric: true })
  return (a, b) => by.reduce((order, name) => order || compare(a[name] ?? '', b[name] ?? ''), 0)
}

/** Merged rows have empty names. */
function nameIn(sum: UsageSum, name: Name): string {
  return sum[name] || '(other)'
}

function csvOf(sums: readonly UsageSum[], names: readonly Name[]): string {
  const cell = (sum: UsageSum, name: Name): Cell =>
    name === 'day' || name === 'month' ? { date: nameIn(sum, name) } : nameIn(sum, name)
  const rows = sums.map((sum) => [
    ...names.map((name) => cell(sum, name)),
    ...figureNames.map((name) => sum[name]),
  ])
  return renderCsv([...names, ...figureNames], rows)
}

function tableOf(
  sums: readonly UsageSum[],
  names: readonly Name[],
  dim: (text: string) => string,
): string {
  const shown = (name: keyof typeof figures, value: number) => {
    if (name === 'tasks' || value === 0) return String(value)
    return value < 0.001 ? '<0.001' : value.toFixed(value < 1 ? 3 : 2)
  }
  const rows = sums.map((sum) => [
    ...names.map((name) => nameIn(sum, name)),
    ...figureNames.map((name) => shown(name, sum[name])),
  ])
  const totalOf = (name: keyof typeof figures) => sums.reduce((all, sum) => all + sum[name], 0)
  const total = [
    ...names.map((_, index) => (index === 0 ? 'TOTAL' : '')),
    ...figureNames.map((name) => shown(name, totalOf(name))),
  ]
  return renderTable(
    [...names.map((name) => name.toUpperCase()), ...Object.values(figures)].map((each) =>
      dim(each),
    ),
    sums.length > 1 ? [...rows, total] : rows,
    [...names.map(() => false), ...figureNames.map(() => true)],
  )
}
