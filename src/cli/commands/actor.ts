/** `meseta actor`: the actors of every node, as reported by the nodes. */
import Type from 'typebox'
import type { ActorInfo, NodeInfo } from '../../../protocol/node.ts'
import { message } from '../../../protocol/schemas/message.ts'
import { CommandError } from '../../base/command-error.ts'
import { invariant } from '../../base/invariant.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { notFound, resolveId } from '../../cluster/ids.ts'
import { asNode, nodesOf } from '../../cluster/nodes.ts'
import { askDaemon } from '../../host/files/control.ts'
import { Host, hostDirectorySetting } from '../../host/files/host.ts'
import { nameOf, type Pid } from '../../runtime/index.ts'
import { outputSettings } from '../../settings/shared-settings.ts'
import { type Listing, printFacts, renderJson, renderListing } from '../../terminal/listing.ts'
import { age } from '../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { command, noun } from '../options/command.ts'
import { bodyOf } from '../options/request-body.ts'

const tree = viewCommand({
  name: 'tree',
  summary: 'List the actors of every node as a supervision tree.',
  examples: [
    ['meseta actor tree', 'supervisors, their children and their load'],
    ['meseta actor tree -o wide --watch', 'with counters, refreshed every two seconds'],
  ],
  async render({ client, options, terminal }) {
    const nodes = await nodesOf(client)
    if (options.output === 'json') return renderJson(nodes)
    return renderListing(listing, nodes.flatMap(rowsOf), options.output, terminal)
  },
})

const info = clusterCommand({
  name: 'info',
  operands: '<id>',
  summary: "Show one actor, and its node's lost messages.",
  examples: [
    ['meseta actor info allocator', 'by id, if only one node has such an actor'],
    ['meseta actor info agent@agent-2 -o json', 'by id and node, as JSON'],
  ],
  shared: outputSettings,
  async run({ client, options, operands, terminal }) {
    const { actor, node } = resolveId('actor', operands[0]!, await actorsOf(client, operands[0]!))
    if (options.output === 'json') return terminal.out(renderJson(actor))
    if (options.output === 'name') return terminal.out(`${actor.pid}\n`)
    printFacts(terminal, factsOf(actor, node))
  },
})

const ask = clusterCommand({
  name: 'ask',
  operands: '<id> <message> [body]',
  summary: 'Send a request to an actor, and print its answer as JSON.',
  about: 'The body is JSON; the default is {}. Exits with 1 if the actor refuses the request.',
  examples: [
    [`meseta actor ask greeter GREET '{"name": "world"}'`, 'if only one node has such an actor'],
    ['meseta actor ask lock@locks-1 RELEASE', 'by id and node'],
  ],
  async run({ client, options, operands: [given = '', name = '', text = '{}'], terminal }) {
    const body = bodyOf(text, '{"name": "world"}')
    const all = await actorsOf(client, given)
    // Not by a prefix: while an actor restarts, that would match another one.
    const named = all.filter(({ id, names }) => id === given || names.includes(given))
    if (named.length === 0) throw notFound('actor', given, all)
    const { actor } = resolveId('actor', given, named)
    const request = message(name, 'A request from a shell.', Type.Unknown(), Type.Unknown())
    const answer = await asNode(options, (ask) => ask(nameOf(actor.pid as Pid), request, body))
    terminal.out(renderJson(answer ?? null))
  },
})

const daemonTimeoutMs = 10_000

const daemon = command({
  name: 'daemon',
  summary: "List the actors of this host's daemon, also while no broker runs.",
  about:
    'Run it on a host of "meseta init" or "meseta join". "meseta actor tree" shows only the daemons of servers.',
  examples: [['meseta actor daemon', 'what this host is doing, and what has restarted']],
  shared: outputSettings,
  own: hostDirectorySetting,
  async run({ options, terminal }) {
    const host = new Host(options.dir, terminal.env)
    const status = await askDaemon(host, 'actors', daemonTimeoutMs)
    if (status === undefined)
      throw new CommandError(
        'NOT_FOUND',
        `no daemon answers in ${host.directory}`,
        'Run the command as the user who set up the host, with the same --dir. Then see: systemctl status meseta',
      )
    invariant(status.node !== undefined, 'a daemon lists its actors on request')
    if (options.output === 'json') return terminal.out(renderJson([status.node]))
    terminal.out(renderListing(listing, rowsOf(status.node), options.output, terminal))
  },
})

export const actorCommand = noun('actor', 'Inspect the actors that the nodes consist of.', [
  tree,
  info,
  ask,
  daemon,
])

/** Those that a name may mean. If there are none, all, so that the error can suggest one. */
async function actorsOf(client: ClusterClient, given: string) {
  const [id = ''] = given.split('@')
  const some = await nodesOf(client, { matching: id })
  const isFound = some.some(({ actors }) => actors.some((actor) => actor.id.startsWith(id)))
  return (isFound ? some : await nodesOf(client)).flatMap((node) =>
    node.actors.map((actor) => {
      const name = `${actor.id}@${node.node}`
      return { id: name, names: [actor.id, actor.pid], label: name, actor, node }
    }),
  )
}

/** One line of the tree. */
interface Row {
  readonly node: NodeInfo
  readonly actor: ActorInfo
  readonly depth: number
}

const listing: Listing<Row> = {
  empty: 'No node answered. To start a cluster: meseta up',
  name: ({ actor }) => actor.pid,
  document: ({ actor }) => actor,
  columns: [
    { title: 'NODE', value: ({ node, depth }) => (depth === 0 ? node.node : '') },
    { title: 'ACTOR', value: ({ actor, depth }) => `${'  '.repeat(depth)}${actor.id}` },
    { title: 'KIND', value: ({ actor }) => actor.label },
    { title: 'STATE', value: ({ actor }) => briefState(actor) },
    { title: 'MAILBOX', value: ({ actor }) => String(actor.mailbox), right: true },
    { title: 'MSG/S', value: ({ actor }) => actor.rate.toFixed(1), right: true },
    { title: 'BUSY', value: ({ actor }) => percent(actor.busy), right: true },
    { title: 'RESTARTS', value: ({ actor }) => String(actor.restarts), right: true },
    { title: 'HANDLED', value: ({ actor }) => String(actor.handled), right: true, wide: true },
    { title: 'TIMERS', value: ({ actor }) => String(actor.timers), right: true, wide: true },
    { title: 'LINKS', value: ({ actor }) => String(actor.links), right: true, wide: true },
    { title: 'AGE', value: ({ actor }) => ageText(actor.age_seconds), right: true },
  ],
}

/** The actors of a node, each below its parent. */
function rowsOf(node: NodeInfo): Row[] {
  const children = Map.groupBy(node.actors, ({ parent }) => parent)
  const below = (parent: string | undefined, depth: number): Row[] =>
    (children.get(parent) ?? []).flatMap((actor) => [
      { node, actor, depth },
      ...below(actor.id, depth + 1),
    ])
  return below(undefined, 0)
}

function factsOf(actor: ActorInfo, node: NodeInfo): Array<readonly [string, string]> {
  const last = node.dead_letters.last
    .slice(-5)
    .map(({ type, to, why }) => `${type} to ${to}: ${why}`)
  return [
    ['pid', actor.pid],
    ['kind', actor.label],
    ['parent', actor.parent ?? '-'],
    ['state', actor.state ?? actor.phase],
    ['mailbox', `${actor.mailbox} of ${actor.mailbox_max}`],
    ['handled', `${actor.handled}, recently ${actor.rate.toFixed(1)} a second`],
    ['busy', percent(actor.busy)],
    ['restarts', String(actor.restarts)],
    ['timers', String(actor.timers)],
    ['subscriptions', String(actor.subscriptions)],
    ['links', String(actor.links)],
    ['age', ageText(actor.age_seconds)],
    ['node', `${node.node}, up ${ageText(node.age_seconds)}`],
    ['node lost', `${node.gaps} gaps, ${node.breaks} breaks, ${node.malformed} malformed frames`],
    ['dead letters', [String(node.dead_letters.count), ...last].join('\n')],
  ]
}

/** The many regions of a server would widen every row. `actor info` shows them. */
function briefState({ id, state, phase }: ActorInfo): string {
  return (id === 'daemon-server' ? state?.split('.(')[0] : state) ?? phase
}

function percent(share: number): string {
  return `${(share * 100).toFixed(1)}%`
}

function ageText(seconds: number): string {
  return age(0, seconds * 1000)
}
