/** Turns a stored record into an entity in memory. That runs its migrations, but stores nothing. */
import type { EntityAddress } from '../../../protocol/entities.ts'
import { failure } from '../../../protocol/errors.ts'
import type { Surroundings, Turn } from '../define/turn.ts'
import type { Change } from '../store/change.ts'
import { nameOf } from '../store/record.ts'
import type { Loaded } from '../store/storage.ts'
import { type Crashes, reasonOfCrash } from './crashes.ts'
import { Deliveries } from './deliveries.ts'
import { Instance } from './instance.ts'
import type { Troubles } from './troubles.ts'

export interface Opener extends Surroundings {
  readonly crashes: Crashes
  readonly troubles: Troubles
}

export function openEntity(
  address: EntityAddress,
  loaded: Loaded,
  host: Opener,
  taken: (turn: Turn, change: Change) => void,
): { readonly instance: Instance; readonly deliveries: Deliveries } {
  const entity = nameOf(address)
  const instance = new Instance(address, loaded, host, taken)
  const crash = host.crashes.setAside.get(entity)
  return host.crashes.during(entity, loaded.version, 'its migration', () => {
    if (crash !== undefined)
      instance.problem = failure('ENTITY_SET_ASIDE', { entity, reason: reasonOfCrash(crash) })
    else if (loaded.error !== undefined) instance.markUnreadable(loaded.error)
    else instance.adopt()
    return { instance, deliveries: new Deliveries(instance) }
  })
}
