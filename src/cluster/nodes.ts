/** The nodes of a cluster, as they announce themselves, and requests to their actors. */
import { encode } from '../../protocol/encoding/codec.ts'
import type { Details } from '../../protocol/errors.ts'
import { type ActorsQuery, type NodeInfo, nodeServiceName } from '../../protocol/node.ts'
import { systemPorts } from '../adapters/index.ts'
import { afterInput } from '../adapters/system/timers.ts'
import { CommandError } from '../base/command-error.ts'
import { type Ask, connectAsker } from '../framework/asking.ts'
import { CallError } from '../framework/driver.ts'
import { type ClusterClient, type ConnectionOptions, commandTransport } from './connection.ts'

/**
 * How long to wait for the first node, for each further one after the previous, and for all, ms.
 */
const quick = { first: 4000, next: 250, all: 5000, nodesMax: 1000 }
const patient = { first: 15_000, next: 1000, all: 60_000, nodesMax: Number.POSITIVE_INFINITY }
/** Number of nodes that are asked at the same time. */
const askedMax = 1000

/**
 * All nodes of the cluster that answer, by name.
 * @param thorough waits longer, and does not limit their number
 * @param matching lets the nodes leave out the actors that have this text in neither id nor label
 */
export async function nodesOf(
  client: ClusterClient,
  { thorough = false, matching }: { readonly thorough?: boolean; readonly matching?: string } = {},
): Promise<NodeInfo[]> {
  const names = await discover(client, thorough ? patient : quick)
  return askEach(names, (name) => readNode(client, name, matching))
}

/** Reads page by page. */
export async function readNode(
  client: Pick<ClusterClient, 'request' | 'subjects'>,
  name: string,
  matching?: string,
): Promise<NodeInfo> {
  const page = async (after: number) => {
    const query: ActorsQuery = { after, ...(matching !== undefined && { matching }) }
    return (await client.request(client.subjects.nodeActors(name), query)) as NodeInfo
  }
  const { next: second, ...node } = await page(0)
  if (second === undefined) return node
  const total = node.actors.length + node.truncated
  // Actors that start meanwhile come last, and could otherwise keep this going for ever.
  for (let next: number | undefined = second; next !== undefined && node.actors.length < total;) {
    const more = await page(next)
    if (more.incarnation !== node.incarnation) return node
    node.actors.push(...more.actors)
    next = more.next
  }
  return { ...node, truncated: 0 }
}

/** All nodes that answer, by name. Only those that are too old to tell their kind come with their actors. */
export async function briefNodesOf(
  client: ClusterClient,
  pace: 'quick' | 'patient' = 'quick',
): Promise<NodeInfo[]> {
  const { next } = pace === 'quick' ? quick : patient
  const names = await discover(client, { ...patient, first: quick.first, next, mayBeDenied: true })
  return askEach(names, async (name) => {
    const subject = client.subjects.nodeActors(name)
    const brief = (await client.request(subject, { actors_max: 0 })) as NodeInfo
    return brief.version === undefined ? client.request(subject, {}) : brief
  })
}

async function askEach(
  names: string[],
  ask: (name: string) => Promise<unknown>,
): Promise<NodeInfo[]> {
  const answers: PromiseSettledResult<unknown>[] = []
  while (names.length > 0)
    answers.push(...(await Promise.allSettled(names.splice(0, askedMax).map(ask))))
  // A node may end between its two answers.
  return answers.flatMap((answer) =>
    answer.status === 'fulfilled' ? [answer.value as NodeInfo] : [],
  )
}

/** Names of the nodes of this cluster that answer before a quiet period. */
async function discover(
  { connection, subjects }: ClusterClient,
  discovery: typeof quick & { readonly mayBeDenied?: boolean },
): Promise<string[]> {
  const inbox = `_INBOX.actor.${crypto.randomUUID()}`
  const names = new Set<string>()
  await new Promise<void>((resolve) => {
    const end = () => {
      clearTimeout(quiet)
      clearTimeout(last)
      subscription.close()
      resolve()
    }
    let quiet: NodeJS.Timeout | undefined
    const awaitQuiet = (ms: number) => {
      clearTimeout(quiet)
      const timer = afterInput(ms, () => quiet === timer && end())
      quiet = timer
    }
    const startMs = performance.now()
    awaitQuiet(discovery.first)
    const last = setTimeout(end, discovery.all)
    const subscription = connection.subscribe(inbox, ({ data, noResponders }) => {
      if (noResponders || names.size >= discovery.nodesMax) return end()
      // On a busy host, the answers come late and far apart.
      awaitQuiet(Math.max(discovery.next, 2 * (performance.now() - startMs)))
      const { metadata } = JSON.parse(new TextDecoder().decode(data)) as {
        metadata?: { cluster?: string; node?: string }
      }
      if (metadata?.cluster === subjects.cluster && metadata.node !== undefined)
        names.add(metadata.node)
    })
    // Other callers end with the refusal, and must not report an empty cluster first.
    if (discovery.mayBeDenied) connection.onStatus(({ type }) => type === 'denied' && end())
    connection.publish(`$SRV.PING.${nodeServiceName}`, encode({}, 'json'), inbox)
  })
  return [...names].sort()
}

/**
 * The nodes that have an actor with this id.
 * @throws CommandError NOT_FOUND if there is none
 */
export async function nodesWith(client: ClusterClient, actor: string): Promise<NodeInfo[]> {
  const nodes = (await nodesOf(client, { matching: actor })).filter(({ actors }) =>
    actors.some(({ id }) => id === actor),
  )
  if (nodes.length > 0) return nodes
  throw new CommandError(
    'NOT_FOUND',
    `no node of the cluster ${client.subjects.cluster} has an actor called ${actor}`,
    'To list actors: meseta actor tree',
  )
}

/**
 * Joins the cluster for as long as `use` runs, because only nodes can send requests to actors.
 * @throws CommandError with the refusal of an actor or of the runtime
 */
export async function asNode<T>(
  options: ConnectionOptions,
  use: (ask: Ask) => Promise<T>,
  { listed = true } = {},
): Promise<T> {
  const ports = systemPorts({ transport: commandTransport(options), log: { level: 'fatal' } })
  const asker = await connectAsker(ports, options.cluster, { listed })
  const ask: Ask = async (to, message, body, timeoutMs = options.request_timeout_ms) => {
    try {
      return await asker.ask(to, message, body, timeoutMs)
    } catch (error) {
      if (!(error instanceof CallError)) throw error
      throw new CommandError(error.code, error.message, error.advice, {
        details: error.details as Details,
      })
    }
  }
  try {
    return await use(ask)
  } finally {
    await asker.close()
    ports.processes.close()
  }
}
