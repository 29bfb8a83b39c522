/** Finds the services that host entities, and sends requests to those without their declarations. */
import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import {
  type AwaitedPromise,
  type EntityHistory,
  FindSent,
} from '../../protocol/entities/history.ts'
import {
  DescribeHost,
  type EntityAddress,
  type EntityPage,
  type noticeKinds,
  type Stuck,
} from '../../protocol/entities/index.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import { CommandError, usage } from '../base/command-error.ts'
import { bundle, importFile } from '../bundled.ts'
import { installedFile } from '../installed.ts'
import { type Actors, pid } from '../runtime/index.ts'
import { nodesOf } from './nodes.ts'
import { ofService, type Reach } from './service-actors.ts'
import { RemoteState, serviceOf } from './states.ts'

const component = installedFile('actors/entities/operator/index')

interface RequestOptions {
  readonly key?: string | undefined
  readonly timeoutMs?: number
}

/** With what the scheduler says of its present run. */
export type ShownPromise = AwaitedPromise & {
  readonly job_state?: string
  readonly job_reason?: string
}

export interface Inspection {
  readonly node: string
  readonly version: number
  readonly state?: unknown
  readonly since_ms?: number
  readonly problem?: string
  readonly is_set_aside?: boolean
  readonly timers: ReadonlyArray<{ id: string; at_ms: number; failures?: number; error?: string }>
  readonly invocations: number
  readonly promises?: readonly ShownPromise[]
  readonly failing_invocations?: ReadonlyArray<{
    id: string
    failures: number
    error: string
    is_given_up: boolean
  }>
  readonly deferred: readonly string[]
}

export interface Handle {
  ask(message: string, body: unknown, options: RequestOptions): Promise<unknown>
  inspect(options: RequestOptions): Promise<Inspection>
  history(options: {
    after?: string
    timeoutMs: number
    signal?: AbortSignal
  }): Promise<EntityHistory>
  remove(options: RequestOptions & { readonly erase: boolean }): Promise<boolean>
}

export interface Client {
  get(id: string): Handle
  list(page: { state: string; limit: number; after: string | undefined }): Promise<EntityPage>
  counts(): Promise<Record<string, number>>
}

export interface StuckItem extends Stuck {
  /** The name, body and sender of a message that is given up, or has set its entity aside. */
  readonly event?: object
}

/** What is worth knowing about a whole type, although nothing can be retried. */
export interface TypeNotice {
  readonly type: string
  readonly kind: (typeof noticeKinds)[number]
  /** Of messages or entities. */
  readonly count: number
  readonly reason: string
}

/** What an operator can do about the stuck entities of one service. */
export interface Repairs {
  /**
   * `gaps` says why the list may be incomplete.
   * @param isWanted tells which given-up messages must be read
   */
  list(
    isWanted?: (item: Omit<Stuck, 'reason'>) => boolean,
  ): Promise<{ readonly items: StuckItem[]; readonly gaps: string[] }>
  notices(): Promise<TypeNotice[]>
  /** These two call `progress` with each number of items that they have handled. */
  retry(items: readonly Stuck[], progress?: (count: number) => void): Promise<void>
  discard(items: readonly Stuck[], progress?: (count: number) => void): Promise<void>
  resume(address: EntityAddress): Promise<void>
}

/** How repairs reach their service. */
export interface ServiceAccess {
  readonly nodes: readonly string[]
  /** The labels that they host. */
  readonly labels: readonly string[]
  readonly state: RemoteState
  newId(): string
  askHost<M extends Message>(node: string, message: M, body: Payload<M>): Promise<Reply<M>>
  askEntity(to: EntityAddress, message: string, body: unknown): Promise<unknown>
}

/** The exports of the component, which `src/` may not import. */
interface Component {
  entitiesOf(via: Actors, type: { label: string }, options: { service: string }): Client
  listEntities(state: RemoteState, prefix: string, limit: number, after: string): Promise<string[]>
  repairsOf(service: ServiceAccess): Repairs
}

/** A type of entity in one service. */
export interface HostedType {
  readonly service: string
  readonly type: string
  /** The highest one of its nodes. */
  version: number
  readonly nodes: string[]
}

/** Its actors must share the runtime with the command's node, which another bundle has a copy of. */
export function runsUnbundled(): Promise<number> | undefined {
  return bundle?.components.has(component) === false ? bundle.runUnbundled() : undefined
}

/**
 * @param untilMs until this `performance.now()`, it waits for the nodes of a service that is named
 * @throws CommandError NO_RESPONDERS if there are none
 */
export async function hostedTypes(reach: Reach, untilMs = 0): Promise<readonly HostedType[]> {
  const { client, ask, service } = reach
  const types = new Map<string, HostedType>()
  const hosts = (await nodesOf(client, { matching: 'entities' })).filter(({ actors }) =>
    actors.some(({ id, label }) => id === 'entities' && label === 'entities'),
  )
  await Promise.all(
    hosts.map(async (info) => {
      const host = await ask(pid('entities', info.node), DescribeHost, {}).catch(() => undefined)
      const service = host?.service || (await serviceOf(ask, 'state', info))
      for (const { label: type, version } of host?.types ?? []) {
        const known = types.get(`${service} ${type}`) ?? { service, type, version, nodes: [] }
        known.version = Math.max(known.version, version)
        known.nodes.push(info.node)
        types.set(`${service} ${type}`, known)
      }
    }),
  )
  const all = [...types.keys()].sort().map((key) => types.get(key)!)
  const found = ofService(all, service, undefined)
  if (found.length > 0) return found
  if (service !== '' && performance.now() < untilMs)
    return pause(250).then(() => hostedTypes(reach, untilMs))
  throw service === ''
    ? noHost('that this login reaches', 'On a secure cluster, name the service with --service.')
    : noHost(`of the service ${service}`, `To see whether it runs: meseta service info ${service}`)
}

/** Not NOT_FOUND, by which a script would conclude that an entity does not exist. */
function noHost(which: string, next: string): CommandError {
  return new CommandError('NO_RESPONDERS', `no node ${which} hosts entities`, next)
}

/**
 * @param own the service of the task that runs this command
 * @throws CommandError NOT_FOUND, or USAGE if several services have it
 */
export async function findType(reach: Reach, type: string, own: string | undefined, untilMs = 0) {
  const all = await hostedTypes(reach, untilMs)
  const fitting = ofService(
    all.filter((each) => each.type === type),
    '',
    own,
  )
  if (fitting.length === 1) return fitting[0]!
  const services = fitting.map(({ service }) => service).join(', ')
  if (fitting.length > 1)
    throw usage(`several services have the type ${type}: ${services}`, 'Choose one with --service.')
  const known = [...new Set(all.map((each) => each.type))].join(', ')
  throw new CommandError('NOT_FOUND', `no node hosts the type ${type}`, `The types are: ${known}.`)
}

export async function clientOf({ actors }: Reach, { service, type }: HostedType): Promise<Client> {
  const { entitiesOf } = (await importFile(component)) as Component
  return entitiesOf(actors, { label: type }, { service })
}

export async function idsOf(
  { ask }: Reach,
  { type, nodes }: HostedType,
  prefix = '',
  limit = Number.POSITIVE_INFINITY,
  after = '',
): Promise<string[]> {
  const { listEntities } = (await importFile(component)) as Component
  const state = new RemoteState(ask, 'state', nodes)
  const names = await listEntities(state, `${type}/${prefix}`, limit, `${type}/${after}`)
  return names.map((name) => name.slice(type.length + 1))
}

export type Sent = Reply<typeof FindSent>

/**
 * The messages of an entity that are not handled yet. Any node can search, so this tries one after the other. If none
 * does, `gaps` says why.
 * @param searchMs for each of the three places where messages wait
 */
export async function sentBy(
  { ask }: Reach,
  { type, nodes }: HostedType,
  id: string,
  searchMs: number,
): Promise<Sent> {
  const body = { from: { entity: type, id }, search_ms: searchMs }
  const gaps: string[] = []
  for (const node of nodes.toSorted()) {
    try {
      return await ask(pid('entities', node), FindSent, body, 3 * searchMs + 10_000)
    } catch (error) {
      gaps.push(`${node}: ${(error as Error).message}`)
    }
  }
  return { sent: [], gaps }
}

/** @param types all types of one service */
export async function repairsOf(
  { ask, actors }: Reach,
  types: readonly HostedType[],
): Promise<Repairs> {
  const { entitiesOf, repairsOf } = (await importFile(component)) as Component
  const nodes = [...new Set(types.flatMap((each) => each.nodes))].sort()
  const clients = new Map<string, ReturnType<typeof entitiesOf>>()
  return repairsOf({
    nodes,
    labels: types.map(({ type }) => type),
    newId: randomUUID,
    state: new RemoteState(ask, 'state', nodes),
    askHost: (node, message, body) => ask(pid('entities', node), message, body),
    askEntity({ entity: label, id }, message, body) {
      const { service } = types.find(({ type }) => type === label) ?? {}
      if (service === undefined)
        throw new CommandError(
          'NOT_FOUND',
          `no node hosts the type ${label}`,
          'Update the service to a version that has it.',
        )
      const client = clients.get(label) ?? entitiesOf(actors, { label }, { service })
      clients.set(label, client)
      return client.get(id).ask(message, body, {})
    },
  })
}
