/**
 * The public API of *entities*: actors with a type and an id, whose state survives any crash.
 * `entity()` declares a type, `entities()` runs types on a node, and `entitiesOf()` gives a caller
 * their handles. Guide: docs/develop/entities.md. README.md has the vocabulary of this folder.
 */
import { resolve } from 'node:path'
import { mebibyte } from '../../src/base/bytes.ts'
import type { ActorsClient } from '../../src/framework/asking.ts'
import { type ChildSpec, child, supervisor } from '../../src/runtime/index.ts'
import { PURGE_MS, type ReplicatedStateOptions, replicatedStateWith } from '../state/index.ts'
import type { EntityType } from './define/definition.ts'
import type { Hosted } from './define/turn.ts'
import { type FolderOptions, openFolder } from './embedded.ts'
import { hostBehaviour } from './host/host.ts'
import { DISCARDED_PREFIX, GIVEN_UP_PREFIX, isKept, RESERVED_MAX } from './store/given-up.ts'
import { QUEUE_PREFIX } from './store/queue.ts'
import { MAIL_PREFIX, UPGRADED_PREFIX } from './store/record.ts'

export type {
  AwaitedPromise,
  EntityHistory,
  HistoryEntry,
} from '../../protocol/entities/history.ts'
export type { EntityAddress, EntityPage } from '../../protocol/entities/index.ts'
export type { JobInput } from '../../src/workloads/job-input.ts'
export type { RunError, RunResult } from '../../src/workloads/run-result.ts'
export { type EntitiesOfOptions, entitiesOf } from './client/client.ts'
export { type Closable, connectEntities, type EntitiesClient } from './client/connect.ts'
export type {
  ClientOf,
  Entities,
  EntityHandle,
  EntitySet,
  EntityUpdate,
  HistoryOptions,
  ListOptions,
  MachineHandle,
  MachineSet,
  MessageSet,
  MessageSetWith,
  OutageListeners,
  RemoveOptions,
  WaitOptions,
  Watchable,
  WatchOptions,
  WithHistory,
} from './client/handles.ts'
export { entityMetrics } from './client/metrics.ts'
export type {
  EntityContext,
  EntityHandlers,
  EntityInput,
  EntityRequestOptions,
  EntityType,
  HeldRequest,
  InvokeLimits,
  MachineEntityOptions,
  MachineState,
  TableEntityOptions,
} from './define/definition.ts'
export { entity } from './define/entity.ts'
export { fromJob } from './define/from-job.ts'
export { cxOf, entityRef } from './define/plain.ts'
export type {
  AnyEvent,
  EntityRef,
  MachineType,
  PlainState,
  SignatureOf,
} from './define/plain-types.ts'
export type { Inspection } from './host/inspection/inspection.ts'
export { entityHandler } from './http/handler.ts'
export type { EntityAccess, EntityHandlerOptions, EntityRoute } from './http/options.ts'

/** These variables do not count toward `variablesMax`, so they take no room from live entities. */
const SPARE_PREFIXES = [DISCARDED_PREFIX, UPGRADED_PREFIX, QUEUE_PREFIX]

export interface EntitiesOptions extends ReplicatedStateOptions {
  /** An entity leaves memory after this long without a message. Default 120,000. */
  readonly idleMs?: number
  /**
   * When the entities in memory need more than this, the least recently used ones leave before
   * `idleMs`. Default 48 MiB.
   */
  readonly activeBytes?: number
}

/**
 * The child that hosts these types of entities on a node. It contains the node's
 * `replicatedState()`, so the node needs no other.
 */
export function entities(types: readonly EntityType[], options: EntitiesOptions = {}): ChildSpec {
  const { idleMs = 120_000, activeBytes = 48 * mebibyte, ...state } = options
  const hosted = types as unknown as readonly Hosted[]
  if (!Array.isArray(types) || hosted.some((type) => type?.logic === undefined))
    throw new TypeError('entities() takes a list of results of entity()')
  const byLabel = new Map(hosted.map((type) => [type.label, type]))
  const twice = hosted.find((type) => byLabel.get(type.label) !== type)
  if (twice !== undefined)
    throw new TypeError(`two types of entities have the label ${twice.label}`)
  // However full the replicated state is, each type keeps its latest given-up messages: a tenth of
  // `variablesMax`, and at most 1,000. With a `variablesMax` of 500, each type keeps 50.
  const share = (state.variablesMax ?? Number.POSITIVE_INFINITY) / 10
  const reservedMax = Math.min(RESERVED_MAX, Math.ceil(share))
  const kindOf = (name: string) => {
    if (name.startsWith(GIVEN_UP_PREFIX)) return isKept(name, byLabel) ? 'kept' : 'spare'
    return SPARE_PREFIXES.some((prefix) => name.startsWith(prefix)) ? 'spare' : 'ordinary'
  }
  const { replicas = [], purgeMs = PURGE_MS } = state
  const path = resolve(state.path ?? 'data/state')
  const args = {
    types: byLabel,
    idleMs,
    activeBytes,
    reservedMax,
    purgeMs,
    replicas,
    path,
    warnings: warningsOf(options),
  }
  const host = child({
    id: 'entities',
    behaviour: hostBehaviour,
    args,
    restart: 'permanent',
    shutdownMs: 2_000,
    traced: false,
  })
  // The replicated state ends by itself only if its disk is damaged beyond repair. The node must
  // then end too, so this supervisor is `significant`.
  const ending = { restart: 'transient', significant: true } as const
  return {
    ...supervisor('entities-supervisor', [
      replicatedStateWith(state, { kindOf, cached: [MAIL_PREFIX] }),
      host,
    ]),
    ...ending,
  }
}

/**
 * Warns of options that would silently have no effect: `keepGivenUp` and `tracing`, which belong
 * elsewhere, and a misspelt `purgeMs`, such as `purgeAfterMs`. Other unknown options get no
 * warning, because programs pass their own options along.
 */
function warningsOf(options: object): string[] {
  return Object.keys(options).flatMap((name) => {
    if (/^keep_?given/i.test(name))
      return `entities() ignores ${name}: give keepGivenUp to entity()`
    if (name === 'tracing')
      return 'entities() ignores tracing: give it to nodeModule() or startNode()'
    return /^purge/i.test(name) && name !== 'purgeMs'
      ? `entities() ignores ${name}: write purgeMs`
      : []
  })
}

export interface OpenEntitiesOptions
  extends FolderOptions,
    Omit<EntitiesOptions, 'path' | 'replicas'> {}

/**
 * Runs entities in this process, on a folder. The result takes the place of a connection from `connectActors`.
 *
 * @example
 * const local = await openEntities([Order], { folder: 'data' })
 * const orders = entitiesOf(local, Order)
 * await local.close()
 */
export function openEntities(
  types: readonly EntityType[],
  options: OpenEntitiesOptions,
): Promise<ActorsClient> {
  return openFolder(options, (path) => {
    const { tracing: _, ...others } = options
    return entities(types, { ...others, path })
  })
}
