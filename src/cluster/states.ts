/** Finds a state among the nodes, and sends it requests. */
import { setTimeout as pause } from 'node:timers/promises'
import type { NodeInfo } from '../../protocol/node.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import {
  ExpungeVariable,
  ListVariables,
  LocateState,
  StoreVariable,
} from '../../protocol/state/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import type { Ask } from '../framework/asking.ts'
import { pid } from '../runtime/index.ts'
import { nodesOf, nodesWith } from './nodes.ts'
import { requireOneLog } from './replicas.ts'
import { ofService, type Reach } from './service-actors.ts'

/** An election and reading the log may come first. */
const timeoutMs = 60_000
const pageLength = 10_000
/** The request had no effect: another node is the log's writer, or too many requests wait there. */
const passing = ['LOG_NOT_ELECTED', 'LOG_BUSY']
/** The request may have had an effect, and another node may answer. */
const doubtful = ['LOG_NOT_WRITER', 'TIMEOUT', 'NO_ACTOR', 'ACTOR_DIED', 'DISCONNECTED']

export class RemoteState {
  readonly #ask: Ask
  readonly #id: string
  readonly #nodes: readonly string[]
  #failures = 0

  /** @param nodes that share the state; it moves on to the next when one fails */
  constructor(ask: Ask, id: string, nodes: readonly string[]) {
    this.#ask = ask
    this.#id = id
    this.#nodes = nodes
  }

  get nodes(): readonly string[] {
    return this.#nodes
  }

  /** A commit may be sent twice, so that must be harmless. */
  async ask<M extends Message>(message: M, body: Payload<M>): Promise<Reply<M>> {
    const untilMs = performance.now() + timeoutMs
    const isChange = [StoreVariable.name, ExpungeVariable.name].includes(message.name as never)
    for (;;) {
      const failures = this.#failures
      const node = this.#nodes[failures % this.#nodes.length]!
      try {
        return await this.#ask(pid(this.#id, node), message, body, timeoutMs)
      } catch (error) {
        const code = codeOf(error)
        if (code === 'NOT_UNDERSTOOD') {
          const problem = `${this.#id} on ${node} does not know ${message.name}, so it is not a state`
          throw new CommandError(code, problem, 'Choose a state with --state.')
        }
        const movesOn = !isChange && this.#nodes.length > 1 && doubtful.includes(code)
        if (!(movesOn || passing.includes(code)) || performance.now() >= untilMs) throw error
        if (movesOn) this.#failures = failures + 1
        // Random, so that two clients that compete for the log do not retry at the same time.
        await pause(100 + Math.random() * 400)
      }
    }
  }

  /** Reads page by page. */
  async names(prefix: string, { after = '', limit = Number.POSITIVE_INFINITY } = {}) {
    const all: string[] = []
    for (;;) {
      const page = { after: all.at(-1) ?? after, limit: Math.min(pageLength, limit - all.length) }
      const { names, more } = await this.ask(ListVariables, { prefix, ...page })
      all.push(...names)
      if (!more || all.length >= limit) return all
    }
  }
}

/**
 * @param node is used without a search, unless it is empty
 * @param own the service of the task that runs this command
 * @throws CommandError NOT_FOUND, or USAGE if several states fit
 */
export async function findState(
  { client, ask, service }: Reach,
  { state: id, node }: { readonly state: string; readonly node: string },
  own: string | undefined,
): Promise<RemoteState> {
  if (node !== '') return new RemoteState(ask, id, [node])
  const holders = await holdersOf({ client, service }, id)
  const named = await Promise.all(
    holders.map(async (info) => ({ ...info, service: await serviceOf(ask, id, info) })),
  )
  const nodes = ofService(named, service, own)
  if (nodes.length === 0) {
    const next = `It is still starting, is down, or has no state_replicas. To see whether it runs: meseta service info ${service}`
    throw new CommandError('NOT_FOUND', `no node of the service ${service} has a state`, next)
  }
  const services = [...new Set(nodes.map((each) => each.service))]
  const members = await requireOneLog(ask, logsOf(nodes, id), `states called ${id}`).catch(
    (error: CommandError) => {
      if (services.length < 2 || services.includes('')) throw error
      const next = `Choose one with --node, or with --service: ${services.join(', ')}.`
      throw new CommandError(error.code, error.message, next)
    },
  )
  const names = nodes.map((each) => each.node)
  const replicas = names.filter((name) => members?.includes(name))
  return new RemoteState(ask, id, replicas.length > 0 ? replicas : names.slice(0, 1))
}

async function holdersOf({ client, service }: Pick<Reach, 'client' | 'service'>, id: string) {
  const all = await (service === '' ? nodesWith(client, id) : nodesOf(client, { matching: id }))
  return all.filter(({ actors }) => actors.some((actor) => actor.id === id))
}

/** The replicas that run below the states with this id. They may belong to several logs. */
export async function replicasBelow(reach: Reach, id: string) {
  return Array.from(logsOf(await holdersOf(reach, id), id), ([node, log]) => ({ node, log }))
}

/** The name of a replicated state. Otherwise empty. */
export async function serviceOf(
  ask: Ask,
  id: string,
  { node }: Pick<NodeInfo, 'node'>,
): Promise<string> {
  const located = await ask(pid(id, node), LocateState, {}).catch(() => undefined)
  if (located?.name !== undefined) return located.name
  // A state that is starting may not answer, but a service's nodes are named after it.
  return /^(.+)-\d+$/.exec(node)?.[1]?.replaceAll(':', '/') ?? ''
}

/** The log of a state on each node: the one named after it, or the node's only one. */
function logsOf(nodes: readonly NodeInfo[], state: string): Map<string, string> {
  const logs = new Map<string, string>()
  for (const { node, actors } of nodes) {
    const ids = actors.filter(({ label }) => label === 'log replica').map(({ id }) => id)
    const log = ids.length === 1 ? ids[0] : ids.find((id) => id === `${state}-log`)
    if (log !== undefined) logs.set(node, log)
  }
  return logs
}
