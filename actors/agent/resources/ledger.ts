/**
 * An agent's resources as data: what its flags give after all operations, and the operations
 * whose outcome is not acknowledged.
 */
import type { ApplyOperation } from '../../../protocol/agent/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { OfferOperation, Operation } from '../../../protocol/v1/offer.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { defined } from '../../../src/base/defined.ts'
import {
  applyOperation,
  contains,
  filter,
  formatFault,
  formatResources,
  isSpeculative,
  merge,
  needsCheckpoint,
  none,
  type Resources,
  resources,
  unallocate,
  unallocatedOperation,
} from '../../../src/resources/index.ts'
import { type VolumeLocation, volumeLocation, volumeProblem } from './volumes.ts'

export interface Ledger {
  /** Without allocation. */
  total: Resources
  /** All revocable resources; not part of `total`. */
  oversubscribed: Resources
  /** Changes whenever the master may be wrong about `total`: see protocol/agent/index.ts. */
  version: string
  /** The version in the last registration. */
  reportedVersion: string
  /** By uuid in hex, oldest first. The master limits their number. */
  readonly operations: Map<string, AgentOperation>
  /** Something has changed since the last write started. */
  dirty: boolean
  /** A write is under way. */
  writing: boolean
  /** Acknowledged since then, by uuid in hex. */
  readonly acknowledged: Set<string>
  /** Volumes to remove and to create with the next write, by path. */
  readonly remove: Map<string, VolumeLocation>
  readonly make: Map<string, VolumeLocation>
  /** Functions to call after the current write, and after the next one. */
  waiting: Array<() => void>
  waitingNext: Array<() => void>
}

interface AgentOperation {
  /** Includes its terminal status, which must be acknowledged. */
  readonly document: Operation
  /** The operation and its effects are on disk. */
  durable: boolean
  /** The pause before its status is sent again, ms. */
  intervalMs: number
}

export function newLedger(total: Resources): Ledger {
  return {
    total,
    oversubscribed: none,
    version: '',
    reportedVersion: '',
    operations: new Map(),
    dirty: false,
    writing: false,
    acknowledged: new Set(),
    remove: new Map(),
    make: new Map(),
    waiting: [],
    waitingNext: [],
  }
}

/** All resources that the master may offer. */
export function reportedResources({ total, oversubscribed }: Ledger): Resource[] {
  return [...total, ...oversubscribed]
}

/** The part that the flags cannot restore after a restart. */
export function checkpointed({ total }: Ledger): Resources {
  return filter(total, needsCheckpoint)
}

/** A requested resource that does not exist, such as a destroyed volume; undefined if there is none. */
export function unknownResources(
  { total }: Ledger,
  list: readonly Resource[] = [],
): string | undefined {
  const wanted = unallocate(filter(resources(list), needsCheckpoint))
  return contains(total, wanted) ? undefined : formatResources(wanted)
}

/**
 * Applies an operation to the ledger, or returns why it is refused. `used` is the total of live
 * tasks and executors, without allocation.
 */
export function applyToLedger(
  ledger: Ledger,
  workDir: string,
  { info, resource_version }: Pick<Payload<typeof ApplyOperation>, 'info' | 'resource_version'>,
  used: () => Resources,
): Result<void, Refusal> {
  if (resource_version !== ledger.version) {
    const message = 'the resources of the agent changed after the master applied the operation'
    return err({ state: 'OPERATION_DROPPED', message })
  }
  const operation = unallocatedOperation(info)
  const error = (message: string) => err({ state: 'OPERATION_ERROR' as const, message })
  if (!isSpeculative(operation.type)) return error(`the agent does not know ${operation.type}`)
  const made = (operation.create?.volumes ?? []).map((volume) => resources([volume])[0] ?? volume)
  const gone = (operation.destroy?.volumes ?? []).map((volume) => resources([volume])[0] ?? volume)
  for (const volume of made) {
    const problem = volumeProblem(volume)
    if (problem !== undefined) return error(problem)
  }
  if (gone.length > 0) {
    const held = used()
    if (gone.some((volume) => contains(held, merge([volume])))) {
      return error('a task or an executor uses the volume')
    }
  }
  const result = applyOperation(ledger.total, operation)
  if (!result.ok) return error(formatFault(result.error))
  ledger.total = result.value
  for (const volume of gone) {
    const location = volumeLocation(workDir, volume)
    ledger.make.delete(location.path)
    ledger.remove.set(location.path, location)
  }
  for (const volume of made) {
    const location = volumeLocation(workDir, volume)
    ledger.make.set(location.path, location)
  }
  return ok(undefined)
}

/** The outcome of a refused operation. */
export interface Refusal {
  readonly state: 'OPERATION_DROPPED' | 'OPERATION_ERROR'
  readonly message: string
}

/** The record of an ended operation. */
export function operationDocument(
  request: Pick<Payload<typeof ApplyOperation>, 'framework_id' | 'operation_id' | 'operation_uuid'>,
  info: OfferOperation,
  refusal: Refusal | undefined,
  ids: { readonly agent: string; readonly uuid: Uint8Array },
): Operation {
  const { framework_id, operation_id, operation_uuid } = request
  const agent_id = { value: ids.agent }
  const latest_status = defined({
    operation_id,
    state: refusal?.state ?? ('OPERATION_FINISHED' as const),
    message: refusal?.message,
    uuid: { value: ids.uuid },
    agent_id,
  })
  const statuses = [latest_status]
  return defined({ framework_id, agent_id, info, latest_status, statuses, uuid: operation_uuid })
}
