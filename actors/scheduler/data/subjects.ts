/** What can have data, and its names in messages and commands. Pure. */
import { idPrefixOf } from '../../../protocol/work/names.ts'
import {
  instanceOfVolume,
  namedStoragePrefix,
  storageOfVolume,
} from '../../../src/resources/service-storage.ts'
import type { VolumeBinding } from '../core/groups.ts'

/** What has data: an instance of a service, or named storage. */
export type Holder =
  { readonly service: string; readonly index: number } | { readonly storage: string }

export type Host = Pick<VolumeBinding, 'agent_id' | 'host'>

export interface Data {
  readonly holder: Holder
  readonly binding: VolumeBinding
}

/** Undefined if the data is on several agents. */
export function onlyHostOf(data: readonly Data[]): Host | undefined {
  const first = data[0]?.binding
  return data.every(({ binding }) => binding.agent_id === first?.agent_id) ? first : undefined
}

/** The full name of the service or the storage. */
export function nameOf(holder: Holder): string {
  return 'storage' in holder ? holder.storage : holder.service
}

export function titleOf(holder: Holder): string {
  return 'storage' in holder
    ? `the storage ${holder.storage}`
    : `instance ${holder.index} of ${holder.service}`
}

export function holderText(holder: Holder): string {
  return 'storage' in holder ? titleOf(holder) : `the data of ${titleOf(holder)}`
}

/** The command for a transfer, as in `meseta service move db 0`. */
export function commandFor(verb: string, holder: Holder): string {
  return 'storage' in holder
    ? `meseta storage ${verb} ${holder.storage}`
    : `meseta service ${verb} ${holder.service} ${holder.index}`
}

export function isSameHolder(a: Holder, b: Holder): boolean {
  return commandFor('', a) === commandFor('', b)
}

export function includesHolder(all: readonly Holder[], holder: Holder): boolean {
  return all.some((each) => isSameHolder(each, holder))
}

/** The beginning of the ids of its bindings. */
export function bindingPrefixOf(holder: Holder): string {
  return 'storage' in holder
    ? namedStoragePrefix(holder.storage)
    : `${idPrefixOf(holder.service)}-${holder.index}-`
}

/** Undefined unless the scheduler has made the volume. */
export function holderOfVolume(id: string): Holder | undefined {
  const storage = storageOfVolume(id)
  if (storage !== undefined) return { storage }
  const [service, index] = instanceOfVolume(id)?.split(' ') ?? []
  return service === undefined ? undefined : { service, index: Number(index) }
}
