/** `meseta agent`: the machines that offer resources. */

import { type AgentHealth, GetTasks } from '../../../../protocol/operator/index.ts'
import type { AgentState } from '../../../../protocol/v1/state.ts'
import {
  absentAgents,
  agentsOf,
  featureText,
  findAgent,
  idOf,
  missingFeatures,
} from '../../../cluster/agents.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { formatAttributes } from '../../../resources/index.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { amountsOf, amountsText, share } from '../../../terminal/amounts.ts'
import { type Listing, printFacts, renderJson, renderListing } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { age, timeMs, timestamp } from '../../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../../options/cluster-command.ts'
import { noun } from '../../options/command.ts'
import { drainCommands } from './drain.ts'
import { prune } from './images.ts'

const ls = viewCommand({
  name: 'ls',
  summary: 'List the agents and their resources.',
  examples: [
    ['meseta agent ls', 'a table; CPUS, MEM and any GPUS are used/total'],
    ['meseta agent ls -o name', 'ids only'],
    ['meseta agent ls --all -o json', 'as JSON, also the unreachable ones'],
    ['meseta agent ls --watch', 'refreshed every two seconds'],
  ],
  own: {
    all: option.flag('list awaited and unreachable agents with -o json and -o name too'),
  },
  async render({ client, options: { output, all }, terminal }) {
    const isTable = output !== 'json' && output !== 'name'
    const [agents, absent] = await Promise.all([
      agentsOf(client),
      isTable || all ? absentRows(client) : [],
    ])
    // An agent may register between the two answers.
    const ids = new Set(agents.map(idOf))
    const rows = [...agents, ...absent.filter((each) => !ids.has(idOf(each)))]
    if (isTable && rows.length > agents.length)
      terminal.note('If an agent is lost for good: meseta agent gone ID --yes')
    return renderListing(listing(terminal, rows), rows, output, terminal)
  },
})

interface Row extends AgentState {
  /** Only of an agent that is not registered. */
  readonly state?: AgentHealth['state']
}

async function absentRows(client: ClusterClient): Promise<Row[]> {
  return (await absentAgents(client)).map(({ id, hostname = '', state }) => ({
    agent_info: { id: { value: id }, hostname },
    active: false,
    version: '',
    state,
  }))
}

const info = clusterCommand({
  name: 'info',
  operands: '<id>',
  summary: 'Show one agent and its tasks.',
  examples: [
    ['meseta agent info 3f', 'the agent whose id begins with 3f'],
    ['meseta agent info host7 -o json', 'by host name, as JSON'],
  ],
  shared: outputSettings,
  async run({ client, options, operands, terminal }) {
    const agent = await findAgent(client, operands[0]!)
    if (options.output === 'json') return terminal.out(renderJson(agent))
    if (options.output === 'name') return terminal.out(`${idOf(agent)}\n`)
    const { get_tasks } = await client.master(GetTasks, { on_agent: idOf(agent) })
    // COMPAT(0.9.0): its masters send all.
    const running = get_tasks.tasks.filter(({ agent_id }) => agent_id.value === idOf(agent))
    printFacts(terminal, [
      ['id', idOf(agent)],
      ['host', agent.agent_info.hostname],
      ['state', stateOf(agent)],
      ['version', agent.version],
      ...drainFacts(agent),
      ['registered', timestamp(timeMs(agent.registered_time))],
      ['attributes', formatAttributes(agent.agent_info.attributes ?? []) || '-'],
      ...featureFacts(agent),
      ['total', amountsText(agent.total_resources)],
      ['used', amountsText(agent.allocated_resources)],
      ['offered', amountsText(agent.offered_resources)],
      ['tasks', running.map(({ task_id, state }) => `${task_id.value} ${state}`).join('\n') || '-'],
    ])
  },
})

export const agentCommand = noun('agent', 'Manage agents, the machines that offer resources.', [
  ls,
  info,
  ...drainCommands,
  prune,
])

function stateOf({ active, deactivated, drain_info, state }: Row): string {
  if (state !== undefined) return state
  if (drain_info !== undefined) return drain_info.state.toLowerCase()
  if (deactivated === true) return 'deactivated'
  return active ? 'active' : 'disconnected'
}

function featureFacts(agent: AgentState): Array<readonly [string, string]> {
  const { features } = agent.agent_info
  if (features === undefined) return []
  const has = features.filter(({ missing }) => missing === undefined)
  const lacks = missingFeatures([agent]).map(({ names, reason }) => `${names}: ${reason}`)
  return [
    ['supported features', has.map(({ name }) => featureText(name)).join('\n') || '-'],
    ...(lacks.length > 0 ? [['missing features', lacks.join('\n')] as const] : []),
  ]
}

function drainFacts({ drain_info, estimated_drain_start_time }: AgentState) {
  if (drain_info === undefined) return []
  return [['draining since', timestamp(timeMs(estimated_drain_start_time))] as const]
}

function listing({ color }: Terminal, rows: readonly Row[]): Listing<Row> {
  const totals = new Map(rows.map((row) => [row, amountsOf(row.total_resources)]))
  const allocated = new Map(rows.map((row) => [row, amountsOf(row.allocated_resources)]))
  const hasGpus = totals.values().some((total) => total.has('gpus'))
  const used = (name: string) => (agent: Row) =>
    agent.state ? '-' : share(allocated.get(agent)!, totals.get(agent)!, name)
  return {
    empty: 'There are no agents. Start one with: meseta start agent',
    name: idOf,
    columns: [
      { title: 'ID', value: idOf },
      { title: 'HOST', value: ({ agent_info }) => agent_info.hostname || '-' },
      {
        title: 'STATE',
        value: stateOf,
        paint: (text) => (text === 'active' ? color.green(text) : color.yellow(text)),
      },
      { title: 'CPUS', value: used('cpus'), right: true },
      { title: 'MEM', value: used('mem'), right: true },
      { title: 'DISK', value: used('disk'), right: true, wide: true },
      { title: 'AGE', value: ({ registered_time }) => age(timeMs(registered_time)), right: true },
      {
        title: 'OFFERED',
        value: ({ offered_resources }) => amountsText(offered_resources),
        wide: true,
      },
      {
        title: 'ATTRIBUTES',
        value: ({ agent_info }) => formatAttributes(agent_info.attributes ?? []),
        wide: true,
      },
      { title: 'VERSION', value: ({ version }) => version, wide: true },
      // Last, because scripts count the columns.
      ...(hasGpus ? [{ title: 'GPUS', value: used('gpus'), right: true }] : []),
    ],
  }
}
