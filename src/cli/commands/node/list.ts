import type { NodeInfo } from '../../../../protocol/node.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { kindOfLogin } from '../../../cluster/login.ts'
import { briefNodesOf } from '../../../cluster/nodes.ts'
import {
  connectionSettings,
  outputSettings,
  watchSettings,
} from '../../../settings/shared-settings.ts'
import { sizeText } from '../../../terminal/amounts.ts'
import { type Listing, printOrWatch, renderListing } from '../../../terminal/listing.ts'
import { age } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'

export const listNodes = command({
  name: 'ls',
  summary: 'List the nodes with their kind, host, version, uptime and memory.',
  about:
    'It asks the nodes themselves, so it needs no master, and lists none that is down. The kind is the name of the module that a node hosts. Nodes that share a process each show the memory of that process. With logins, an administrator sees all nodes but proxies and those of tasks, and a task sees those of its role.',
  examples: [
    ['meseta node ls', 'the nodes of the cluster'],
    ['meseta node ls -o json', 'for scripts'],
  ],
  shared: { ...connectionSettings, ...outputSettings, ...watchSettings },
  async run({ options, terminal }) {
    try {
      await withCluster(options, (client) =>
        printOrWatch(options, terminal, async () =>
          renderListing(listing, await briefNodesOf(client), options.output, terminal),
        ),
      )
    } catch (error) {
      if (codeOf(error) !== 'DENIED' || !(error as Error).message.includes('$SRV')) throw error
      throw new CommandError(
        'DENIED',
        'this login may not list nodes',
        'Ask an administrator. To list the nodes of your own service, run "$MESETA_COMMAND node ls" in one of its tasks.',
      )
    }
    const login = kindOfLogin(options)
    if (login && ['table', 'wide'].includes(options.output)) terminal.note(hiddenFrom[login])
  },
})

/** Brokers keep accounts apart without a refusal, so only the login tells that the list may be incomplete. */
const hiddenFrom = {
  task: "The login of a task sees only the nodes of the task's role.",
  other:
    'This login cannot see proxies, or nodes with the login of a task. To see the latter, run "$MESETA_COMMAND node ls" in such a task.',
}

const listing: Listing<NodeInfo> = {
  empty: 'No node answered.',
  name: ({ node }) => node,
  document: (node) => ({
    name: node.node,
    kind: node.kind,
    host: node.host,
    version: node.version,
    uptime_seconds: node.age_seconds,
    memory_bytes: node.memory_bytes,
    pid: node.pid,
    incarnation: node.incarnation,
    actors: actorCount(node),
    backlog: node.backlog,
  }),
  columns: [
    { title: 'NAME', value: ({ node }) => node },
    { title: 'KIND', value: ({ kind }) => kind ?? '-' },
    { title: 'HOST', value: ({ host }) => host ?? '-' },
    { title: 'VERSION', value: ({ version }) => version ?? '-' },
    { title: 'UPTIME', value: ({ age_seconds }) => age(0, age_seconds * 1000), right: true },
    {
      title: 'MEMORY',
      value: ({ memory_bytes: bytes }) => (bytes ? sizeText(Math.round(bytes / 2 ** 20)) : '-'),
      right: true,
    },
    { title: 'PID', value: ({ pid }) => String(pid ?? '-'), right: true, wide: true },
    { title: 'ACTORS', value: (node) => String(actorCount(node)), right: true, wide: true },
    { title: 'BACKLOG', value: ({ backlog }) => String(backlog), right: true, wide: true },
  ],
}

function actorCount({ actors, truncated }: NodeInfo): number {
  return actors.length + truncated
}
