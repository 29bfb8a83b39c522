/** `meseta container`: standalone containers on one agent. The commands are named like docker's. */

import { randomUUID } from 'node:crypto'
import { containerIdOf, containerName } from '../../../protocol/agent/container-names.ts'
import {
  KillContainer,
  LaunchContainer,
  RemoveContainer,
} from '../../../protocol/operator/containers.ts'
import { GetContainers } from '../../../protocol/operator/index.ts'
import type { AgentState, ContainerState } from '../../../protocol/v1/state.ts'
import { mebibyte } from '../../base/bytes.ts'
import { CommandError, exitCodes, usage } from '../../base/command-error.ts'
import { agentsOf, findAgent, idOf } from '../../cluster/agents.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { agentFor, type ContainerRef, endOf, findContainer } from '../../cluster/containers.ts'
import * as option from '../../settings/option.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { fromSubmitter } from '../../submit/submitter.ts'
import { printStreams } from '../../submit/task-output.ts'
import { containerOf, isHostVolume } from '../../submit/tasks/container.ts'
import { withShortMounts } from '../../submit/tasks/mounts.ts'
import { runSettings } from '../../submit/tasks/options.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { clusterCommand } from '../options/cluster-command.ts'
import { command, noun } from '../options/command.ts'

const agentSetting = {
  agent: option.text('agent of the container: host name, id, or a prefix of the id', 'ID'),
}

const { image, args, image_user, fetch, net, ip, env, user, volume, mount } = runSettings

const run = command({
  name: 'run',
  operands: '[command...]',
  passThrough: true,
  summary: 'Run a command in a standalone container on one agent.',
  about:
    'For maintenance of a host: the container belongs to no framework and uses no offer. After its end it stays listed until ' +
    '"meseta container rm". A name such as backup.helper nests it in the container backup, whose network it shares.',
  examples: [
    ['meseta container run --agent host7 -- df -h', 'on one host'],
    ['meseta container run --name backup -d -- tar cf backup.tar /srv', 'in the background'],
    [
      'meseta container run --image docker://alpine --net bridge --rm -- ip addr',
      'with an image and a network, like a task',
    ],
  ],
  shared: connectionSettings,
  own: {
    ...agentSetting,
    name: option.text('name of the container (default: a new id)'),
    image,
    args,
    image_user,
    workdir: option.text(
      "with --image: working directory (default: the image's, or else the sandbox)",
      'PATH',
    ),
    fetch,
    net,
    ip,
    env,
    user,
    volume,
    mount,
    detach: option.flag('run in the background and print its name', { short: 'd' }),
    rm: option.flag('remove the container when it has ended'),
  },
  run({ options: given, operands, terminal }) {
    const options = withShortMounts(fromSubmitter(given, terminal))
    const { name = '', detach, rm } = options
    if (operands.length === 0 && options.image === '') throw usage('the command is missing')
    if (options.workdir !== '' && options.image === '') throw usage('--workdir: requires --image')
    if (detach && rm) throw usage('--rm: cannot be combined with --detach')
    const own = options.volume.find((text) => !isHostVolume(text))
    if (own !== undefined)
      throw usage(
        `--volume: ${own} must be a directory of the host; persistent volumes are for tasks`,
      )
    const { container, uris } = containerOf(options)
    const variables = options.env.map((pair) => {
      const equals = pair.indexOf('=')
      if (equals < 1) throw usage(`--env: '${pair}' must be KEY=VALUE`)
      return { name: pair.slice(0, equals), value: pair.slice(equals + 1) }
    })
    const launch_container = {
      container_id: containerIdOf(name || randomUUID()),
      command: {
        shell: false,
        ...(operands.length > 0 && { arguments: [...operands] }),
        ...(operands.length > 0 && !options.args && { value: operands[0]! }),
        environment: { variables },
        ...(options.user !== '' && { user: options.user }),
        ...(uris && { uris: [...uris] }),
      },
      ...(container && { container }),
    }
    return withCluster(options, async (client) => {
      const { container_id } = launch_container
      const agentId = await agentFor(client, options.agent)
      const ref = { agentId, container_id, name: containerName(container_id) }
      const launch = () => client.agent(agentId, LaunchContainer, { launch_container })
      const first = await launch()
      if (first.already_launched)
        throw new CommandError(
          'CONFLICT',
          `the container ${ref.name} already exists`,
          `Choose another name, or remove it: meseta container rm ${ref.name}`,
        )
      for (let last = first; last.starting;) last = await launch()
      if (detach) {
        terminal.out(`${ref.name}\n`)
        return exitCodes.ok
      }
      const kill = () => client.agent(agentId, KillContainer, { kill_container: { container_id } })
      let isInterrupted = false
      const interrupt = () => {
        isInterrupted = true
        void kill().catch(() => undefined)
      }
      process.on('SIGINT', interrupt)
      const [{ code, message }] = await Promise.all([
        endOf(client, ref),
        showOutput(client, ref, terminal),
      ]).finally(() => process.off('SIGINT', interrupt))
      if (rm) await client.agent(agentId, RemoveContainer, { remove_container: { container_id } })
      if (isInterrupted) return exitCodes.interrupted
      if (code !== 0) terminal.note(`${ref.name}: ${message}`)
      return code ?? exitCodes.failure
    })
  },
})

interface Row extends ContainerState {
  readonly agent: AgentState
}

const ls = clusterCommand({
  name: 'ls',
  summary: 'List running containers of tasks, executors and operators.',
  examples: [
    ['meseta container ls', 'on all agents'],
    ['meseta container ls --agent host7 -o name', 'only the names, on one agent'],
  ],
  shared: outputSettings,
  own: agentSetting,
  async run({ client, options, terminal }) {
    const asked =
      options.agent === '' ? await agentsOf(client) : [await findAgent(client, options.agent)]
    const rows = await Promise.all(asked.map((agent) => containersOn(client, agent)))
    terminal.out(renderListing(listing, rows.flat(), options.output, terminal))
  },
})

async function containersOn(client: ClusterClient, agent: AgentState): Promise<Row[]> {
  const get_containers = { show_nested: true, show_standalone: true }
  const answer = await client.agent(idOf(agent), GetContainers, { get_containers })
  return answer.get_containers.containers.map((container) => ({ ...container, agent }))
}

const listing: Listing<Row> = {
  empty: 'No containers are running. Start one with: meseta container run -- COMMAND',
  name: ({ container_id }) => containerName(container_id),
  document: ({ agent: _, ...container }) => container,
  columns: [
    { title: 'NAME', value: ({ container_id }) => containerName(container_id) },
    { title: 'AGENT', value: ({ agent }) => agent.agent_info.hostname },
    { title: 'EXECUTOR', value: ({ executor_id }) => executor_id?.value ?? '-' },
    {
      title: 'ADDRESS',
      value: ({ container_status }) =>
        container_status?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address ?? '-',
    },
    {
      title: 'MEM',
      value: ({ resource_statistics: { mem_rss_bytes } = { timestamp: 0 } }) =>
        mem_rss_bytes === undefined ? '-' : String(Math.ceil(mem_rss_bytes / mebibyte)),
      right: true,
    },
    {
      title: 'PROCESSES',
      value: ({ resource_statistics }) => String(resource_statistics?.processes ?? '-'),
      right: true,
    },
  ],
}

/** Passes its output on: with `follow` until the container has ended. */
function showOutput(client: ClusterClient, ref: ContainerRef, terminal: Terminal, follow = true) {
  const sandbox = { agentId: ref.agentId, path: `/containers/${ref.name}` }
  return printStreams(client, sandbox, { tail: -1, ended: () => !follow }, terminal)
}

const logs = clusterCommand({
  name: 'logs',
  operands: '<name>',
  summary: 'Print the output of a container.',
  examples: [['meseta container logs -f backup', 'and follow it until the container ends']],
  own: {
    ...agentSetting,
    follow: option.flag('follow the output until the container ends', { short: 'f' }),
  },
  async run({ client, options, operands, terminal }) {
    const ref = await findContainer(client, operands[0]!, options.agent)
    await showOutput(client, ref, terminal, options.follow)
  },
})

const wait = clusterCommand({
  name: 'wait',
  operands: '<name>',
  summary: 'Wait until a container ends, and exit with its exit code.',
  examples: [['meseta container wait backup', 'returns its exit code']],
  own: agentSetting,
  async run({ client, options, operands, terminal }) {
    const ref = await findContainer(client, operands[0]!, options.agent)
    const { code, message } = await endOf(client, ref)
    if (code !== 0) terminal.note(`${ref.name}: ${message}`)
    return code ?? exitCodes.failure
  },
})

const kill = clusterCommand({
  name: 'kill',
  operands: '<name>',
  summary: 'Send a signal to a container.',
  examples: [['meseta container kill --signal 15 backup', 'SIGTERM']],
  own: {
    ...agentSetting,
    signal: option.integer('number of the signal', 9, { short: 's', minimum: 1 }),
  },
  async run({ client, options, operands }) {
    const { agentId, container_id } = await findContainer(client, operands[0]!, options.agent)
    const kill_container = { container_id, signal: options.signal }
    await client.agent(agentId, KillContainer, { kill_container })
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<name...>',
  summary: 'Remove ended containers and their files.',
  examples: [['meseta container rm backup', 'its sandbox, too']],
  own: agentSetting,
  async run({ client, options, operands, terminal }) {
    for (const name of operands) {
      const { agentId, container_id } = await findContainer(client, name, options.agent)
      await client.agent(agentId, RemoveContainer, { remove_container: { container_id } })
      terminal.out(`${name}\n`)
    }
  },
})

export const containerCommand = noun('container', 'Run and inspect containers on agents.', [
  run,
  ls,
  logs,
  wait,
  kill,
  rm,
])
