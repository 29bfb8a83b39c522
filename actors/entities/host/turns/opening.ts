/**
 * Turns a stored record into an instance. Opening fits the record to this node's code: it runs the
 * type's `migrate` if the record has an older version, and lets the type adapt the timers and
 * invocations.
 *
 * Opening stores nothing. An entity that cannot be opened still gets an instance, whose `problem`
 * says why the entity takes no messages.
 */
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import { failure } from '../../../../protocol/errors.ts'
import { bytesOf, STATE_BYTES_MAX, type TurnEnvironment } from '../../define/turn.ts'
import { decodeData, encodeData } from '../../store/data.ts'
import { nameOf, plannedOf } from '../../store/record.ts'
import type { Loaded } from '../../store/storage.ts'
import type { Troubles } from '../inspection/troubles.ts'
import { forgetFailures, wantedRuns } from '../invocations/attempts.ts'
import { Deliveries } from '../mail/deliveries.ts'
import { type Crashes, reasonOfCrash } from './crashes.ts'
import { Instance } from './instance.ts'

/**
 * A migration may put an entity's state over its limit of 1 MiB by this factor, so that the entity
 * can still take a message that shrinks it. A migrated state of 1.2 MiB is opened, and one of 1.6
 * MiB is unreadable.
 */
const MIGRATION_SLACK = 1.5

/** What opening needs of the host. */
export interface Opener extends TurnEnvironment {
  readonly crashes: Crashes
  readonly troubles: Troubles
}

/**
 * Returns the instance, and the object that delivers stored messages to it.
 *
 * An entity is *set aside* if its code has hung or ended a node. Its migration is not run, since
 * the migration may be that code. `crashes.during` notes which entity is running, so that a
 * migration that hangs is blamed on the right entity.
 */
export function openEntity(
  address: EntityAddress,
  loaded: Loaded,
  host: Opener,
): { readonly instance: Instance; readonly deliveries: Deliveries } {
  const entity = nameOf(address)
  const instance = new Instance(address, loaded, host)
  const crash = host.crashes.setAside.get(entity)
  return host.crashes.during(entity, loaded.version, 'its migration', () => {
    if (crash !== undefined)
      instance.problem = failure('ENTITY_SET_ASIDE', { entity, reason: reasonOfCrash(crash) })
    else if (loaded.error !== undefined) instance.markUnreadable(loaded.error)
    else adopt(instance)
    return { instance, deliveries: new Deliveries(instance) }
  })
}

/**
 * Fits the record of an existing entity to this code, in memory. Any error makes only this entity
 * unreadable. The migrated state is stored with the entity's first change. So if an update from
 * version 1 to 2 is reverted, an entity that was only read still has version 1.
 */
function adopt(instance: Instance): void {
  try {
    if (instance.record.snapshot !== undefined) fit(instance, instance.record.snapshot)
  } catch (error) {
    instance.markUnreadable(error)
  }
}

/**
 * Migrates the state, and updates the record in memory. Throws, before it changes the record, if
 * this code cannot use the state. For example, code of version 3 calls `migrate(state, 1)` once for
 * a record of version 1, and refuses a record of version 4.
 */
function fit(instance: Instance, stored: Uint8Array): void {
  const { record, type } = instance
  const { version, migrate, logic } = type
  if (record.version > version)
    throw new Error(`it has version ${record.version}, and this node has version ${version}`)
  const turn = instance.begin()
  if (record.version < version && migrate !== undefined) {
    const migrated = migrate(decodeData(stored, turn.cx), record.version)
    if (typeof migrated !== 'object' || migrated === null || migrated instanceof Promise)
      throw new TypeError('migrate must return the new state, and cannot be async')
    turn.snapshot = encodeData(migrated)
  }
  logic.adopt(turn, record.version < version, plannedOf(record))
  if (bytesOf(turn) > MIGRATION_SLACK * STATE_BYTES_MAX)
    throw new Error(`its migrated state has ${bytesOf(turn)} bytes, of at most ${STATE_BYTES_MAX}`)
  const { snapshot, timers, running } = turn
  // A run is the id of an invocation, such as a promise that the machine has started.
  const wanted = wantedRuns(record)
  if (record.version < version) forgetFailures(record)
  // An invocation that the new code has added makes the activation write the record.
  instance.hasNewRuns = wantedRuns({ ...record, running: [...running] }).some(
    (run) => !wanted.includes(run),
  )
  Object.assign(record, { version, snapshot, timers, running })
}
