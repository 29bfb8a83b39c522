/** `meseta status`: the cluster on one screen. */

import { GetFrameworks, GetMaster } from '../../../../protocol/operator/index.ts'
import { needsAttention } from '../../../../protocol/work/index.ts'
import { reservingAgents } from '../../../cluster/agents.ts'
import { type ClusterClient, connectCluster } from '../../../cluster/connection.ts'
import { readSummary } from '../../../cluster/summary.ts'
import { readWork, type Work } from '../../../cluster/work-health.ts'
import { backupFacts } from '../../../health/backups.ts'
import { judge, readFacts } from '../../../health/index.ts'
import { lacksInstances } from '../../../health/service-state.ts'
import {
  connectionSettings,
  outputSettings,
  watchSettings,
} from '../../../settings/shared-settings.ts'
import { findOrphanedVolumes, hasIdleVolumes } from '../../../submit/unused-volumes.ts'
import { number } from '../../../terminal/amounts.ts'
import { printOrWatch, renderFacts, renderJson, renderTable } from '../../../terminal/listing.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { age } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'

export const statusCommand = command({
  name: 'status',
  summary: 'Show an overview of the cluster.',
  about:
    'Shows the leader, agents, frameworks, tasks, services, jobs and resource usage, and each problem with its next step. A cluster is healthy if it works, and survives as many failures as its size promises. Exits with 4 if there is no leader.',
  examples: [
    ['meseta status', 'on one screen'],
    ['meseta status --watch', 'refreshed every two seconds'],
    ['meseta status -o json', 'as JSON'],
  ],
  shared: { ...connectionSettings, ...outputSettings, ...watchSettings },
  async run({ options, terminal }) {
    // Not `withCluster`, which would end if the broker does not let this login ask the scheduler.
    const client = await connectCluster(options)
    try {
      return await printOrWatch(options, terminal, async () => {
        if (options.output === 'name')
          return `${(await client.master(GetMaster)).get_master.master_info?.id ?? ''}\n`
        const summary = await summarise(client, options.cluster)
        return options.output === 'json' ? renderJson(summary) : render(summary, terminal)
      })
    } catch (error) {
      // Loaded late, because a cluster that answers needs none of the servers' code.
      const { explainSilence } = await import('./silent-leader.ts')
      throw await explainSilence(error, client, options)
    } finally {
      await client.close()
    }
  },
})

type Summary = Awaited<ReturnType<typeof summarise>>

/** The output of `-o json`. */
async function summarise(client: ClusterClient, cluster: string) {
  const listed = client.master(GetFrameworks).then(({ get_frameworks }) => get_frameworks)
  const [{ get_master }, totals, { frameworks, completed_frameworks }, agents, facts, work] =
    await Promise.all([
      client.master(GetMaster),
      readSummary(client),
      listed,
      reservingAgents(client),
      readFacts(client.master),
      listed.then(({ frameworks }) => readWork(client, frameworks, { notable: true })),
    ])
  const { master_info, elected_time } = get_master
  // Only the list of all services tells which of these volumes belong to removed ones.
  const all =
    work.scheduler === 'up' && hasIdleVolumes(agents) && (await readWork(client, frameworks))
  const orphaned_volumes =
    all && all.scheduler === 'up' ? await findOrphanedVolumes(client, agents, all.services) : []
  const health = judge({ ...facts, ...work, orphaned_volumes })
  const { healthy, problems, notices, logs, backups } = health
  const unreachable = facts.agents.agents.filter(({ state }) => state === 'unreachable').length
  return {
    cluster,
    healthy,
    problems: problems.map(({ cause }) => cause),
    health: [...problems, ...notices],
    logs: logs.map(({ log, kind, quorum, members }) => ({ log, kind, quorum, members })),
    leader: {
      id: master_info?.id ?? '',
      hostname: master_info?.hostname ?? '',
      ...(elected_time !== undefined && { elected_time }),
    },
    agents: totals.agents,
    frameworks: {
      connected: frameworks.filter(({ connected }) => connected).length,
      disconnected: frameworks.filter(({ connected }) => !connected).length,
      completed: completed_frameworks.length,
    },
    tasks: totals.tasks,
    ...(unreachable > 0 && { unreachable_agents: unreachable }),
    scheduler: work.scheduler,
    ...(work.scheduler === 'up' && workOf(work)),
    ...(backups.length > 0 && { backups }),
    resources: totals.resources,
  }
}

/** How many there are, and the names of those that need attention. */
function workOf({
  services,
  jobs,
  totals,
  failing_hosts = [],
}: Extract<Work, { scheduler: 'up' }>) {
  const names = (list: ReadonlyArray<{ readonly name: string }>) => list.map(({ name }) => name)
  return {
    services: {
      total: totals.services,
      incomplete: names(services.filter(lacksInstances)),
    },
    jobs: { total: totals.jobs, failed: names(jobs.filter(({ last }) => needsAttention(last))) },
    ...(failing_hosts.length > 0 && { failing_hosts }),
  }
}

function render(summary: Summary, terminal: Terminal): string {
  const { leader, agents, frameworks, tasks, resources, cluster } = summary
  const { color } = terminal
  const elected = leader.elected_time
  const since = elected === undefined ? '' : `, for ${age(elected * 1000)}`
  const { problems } = summary
  const health = problems.length === 0 ? color.green('healthy') : color.yellow(problems.join('; '))
  const counted = Object.entries(tasks)
    .map(([state, count]) => `${count} ${state.replace('TASK_', '').toLowerCase()}`)
    .join(', ')
  const facts = renderFacts(
    [
      ['cluster', `${cluster}: ${health}`],
      ['leader', `${leader.id}${leader.hostname === '' ? '' : ` on ${leader.hostname}`}${since}`],
      [
        'agents',
        listed(
          [agents.active, 'active'],
          [agents.inactive, 'inactive'],
          [agents.recovered, 'awaited'],
          [summary.unreachable_agents ?? 0, 'unreachable'],
        ),
      ],
      [
        'frameworks',
        listed(
          [frameworks.connected, 'connected'],
          [frameworks.disconnected, 'disconnected'],
          [frameworks.completed, 'completed'],
        ),
      ],
      ['tasks', counted],
      ...workFacts(summary, terminal),
      ...backupFacts(summary.backups),
    ],
    terminal,
  )
  const omitted =
    agents.recovered === 0 ? '' : '\nThe tasks and resources of awaited agents are not counted.\n'
  const advice = adviceOf(summary, terminal)
  if (resources.length === 0) return `${facts}${omitted}${advice}`
  const table = renderTable(
    ['RESOURCE', 'USED', 'OFFERED', 'TOTAL', ''].map((title) => color.dim(title)),
    resources.map(({ name, used, offered, total }) => [
      name,
      ...[used, offered, total].map((amount) => number(amount * 1000)),
      bar(used, offered, total),
    ]),
    [false, true, true, true],
  )
  return `${facts}\n${table}${omitted}${advice}`
}

/** The notices that call for an action. */
const shownNotices: readonly string[] = [
  'quorum-on-one-host',
  'no-backups',
  'volume-unused',
  'data-replaced',
  'entities-discarding',
]

function adviceOf({ health }: Summary, { color }: Terminal): string {
  return health
    .filter(({ code, severity }) => severity !== 'notice' || shownNotices.includes(code))
    .map(
      ({ code, cause, next }) => `\n${color.yellow(cause)} ${color.dim(`(${code})`)}\n  ${next}\n`,
    )
    .join('')
}

const namesShown = 5

function workFacts(
  { scheduler, services, jobs, failing_hosts = [] }: Summary,
  { color }: Terminal,
): Array<[string, string]> {
  const line = (total: number, names: readonly string[], what: string, command: string) => {
    if (names.length === 0) return String(total)
    const shown = [...names.slice(0, namesShown), ...(names.length > namesShown ? ['...'] : [])]
    const trouble = color.yellow(`${names.length} ${what}: ${shown.join(', ')}`)
    return `${total}, ${trouble} ${color.dim(`(see: meseta ${command} info ${names[0]})`)}`
  }
  if (services !== undefined && jobs !== undefined)
    return [
      ['services', line(services.total, services.incomplete, 'incomplete', 'service')],
      ['jobs', line(jobs.total, jobs.failed, 'failed', 'job')],
      ...failing_hosts.map(({ hostname, role, failures, reason }): [string, string] => {
        const tasks = `${failures} tasks${role === '*' ? '' : ` of ${role}`}`
        return [
          'avoided',
          `${color.yellow(hostname)}, where ${tasks} failed in a row: ${oneLine(reason)}`,
        ]
      }),
    ]
  if (scheduler !== 'silent') return []
  return ['services', 'jobs'].map((name) => [name, 'unknown without the scheduler'])
}

/** Always shows the first count, and the others where they are not 0. */
function listed(...counts: ReadonlyArray<readonly [count: number, what: string]>): string {
  return counts
    .filter(([count], index) => index === 0 || count > 0)
    .map(([count, what]) => `${count} ${what}`)
    .join(', ')
}

const barWidth = 20

function bar(used: number, offered: number, total: number): string {
  if (total === 0) return ''
  const filled = Math.round((used / total) * barWidth)
  const held = Math.min(barWidth - filled, Math.round((offered / total) * barWidth))
  return `${'#'.repeat(filled)}${'+'.repeat(held)}${'.'.repeat(barWidth - filled - held)}`
}
