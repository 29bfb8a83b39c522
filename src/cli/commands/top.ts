/** `meseta top`: current resource usage of tasks. */

import { setTimeout as pause } from 'node:timers/promises'
import Type from 'typebox'
import { hostNames } from '../../cluster/agents.ts'
import { idFilter } from '../../cluster/ids.ts'
import { firstTaskAdvice } from '../../cluster/login.ts'
import { type ContainerUsage, UsageReader } from '../../cluster/usage.ts'
import * as option from '../../settings/option.ts'
import { outputSettings } from '../../settings/shared-settings.ts'
import { type Listing, printOrWatch, renderListing } from '../../terminal/listing.ts'
import { clusterCommand } from '../options/cluster-command.ts'

/** Cpu usage is the difference between two samples. The first two are this far apart, ms. */
const firstMs = 1000

export const topCommand = clusterCommand({
  name: 'top',
  summary: 'Show the cpu and memory usage of tasks.',
  about:
    'On a terminal the list is refreshed until Ctrl-C, otherwise it is printed once. An executor with several tasks is one line.',
  examples: [
    ['meseta top', 'the busiest tasks, refreshed continuously'],
    ['meseta top --sort mem --agent web-1 --once', 'tasks of one agent, sorted by memory'],
  ],
  shared: outputSettings,
  own: {
    sort: Type.Enum(['cpu', 'mem'], { description: 'sort key', default: 'cpu' }),
    agent: option.text('only on this agent: host name, id, or a prefix of the id', 'ID'),
    lines: option.integer('maximum number of tasks to show; 0: all', 30, { minimum: 0 }),
    once: option.flag('print once, even on a terminal', { overrides: ['refresh_ms'] }),
    refresh_ms: option.integer('refresh interval, in milliseconds', 2000, {
      minimum: 500,
      placeholder: 'MS',
    }),
  },
  async run({ client, options, terminal }) {
    const { agent, output, lines, sort } = options
    const reader = new UsageReader(client)
    const look = async () => {
      const hosts = await hostNames(client)
      const agents = [...hosts].map(([id, hostname]) => ({ id, names: [hostname] }))
      const isMeant = idFilter('agent', agent, agents)
      return { hosts, usage: await reader.look([...hosts.keys()].filter(isMeant)) }
    }
    await look()
    await pause(firstMs)
    const watch = terminal.live && !options.once && output !== 'json' && output !== 'name'
    await printOrWatch({ watch, interval_ms: options.refresh_ms }, terminal, async () => {
      const { hosts, usage } = await look()
      const measure = ({ cpus, memoryMb }: ContainerUsage) => (sort === 'cpu' ? cpus : memoryMb)
      usage.sort((a, b) => (measure(b) ?? -1) - (measure(a) ?? -1))
      const shown = lines === 0 ? usage : usage.slice(0, lines)
      return renderListing(listing(hosts, firstTaskAdvice(options)), shown, output, terminal)
    })
  },
})

function listing(hosts: ReadonlyMap<string, string>, advice: string): Listing<ContainerUsage> {
  return {
    empty: `No tasks are running. ${advice}`,
    name: ({ executorId }) => executorId,
    document: ({ agentId, frameworkId, executorId, cpus, memoryMb, ...rest }) => ({
      executor_id: executorId,
      framework_id: frameworkId,
      agent_id: agentId,
      cpus,
      cpus_limit: rest.cpusLimit,
      mem_mb: memoryMb,
      mem_limit_mb: rest.memoryLimitMb,
      processes: rest.processes,
    }),
    columns: [
      { title: 'ID', value: ({ executorId }) => executorId },
      { title: 'CPUS', value: ({ cpus }) => cpus?.toFixed(2) ?? '-', right: true },
      { title: 'OF', value: ({ cpusLimit }) => String(cpusLimit), right: true },
      { title: 'MEM MB', value: ({ memoryMb }) => memoryMb?.toFixed(0) ?? '-', right: true },
      { title: 'OF', value: ({ memoryLimitMb }) => memoryLimitMb.toFixed(0), right: true },
      { title: 'PROCESSES', value: ({ processes }) => String(processes ?? '-'), right: true },
      { title: 'AGENT', value: ({ agentId }) => hosts.get(agentId) ?? agentId },
      { title: 'FRAMEWORK', value: ({ frameworkId }) => frameworkId, wide: true },
    ],
  }
}
