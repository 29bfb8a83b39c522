/** The instances and the named storage whose data a transfer copies. */

import type { Payload } from '../../../protocol/schemas/message.ts'
import type { StartTransfer } from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import { servicePrefix } from '../core/workload.ts'
import { type Colocation, Colocations } from '../data/colocation.ts'
import { bindingOf } from '../data/holders.ts'
import type { DataState } from '../data/state.ts'
import { type Holder, isSameHolder } from '../data/subjects.ts'
import type { TransferRecord } from '../data/transfer.ts'
import { templateToLaunch } from '../services/service.ts'
import { serviceOf } from '../services/workload.ts'

export type TransferRequest = Payload<typeof StartTransfer>['start_transfer']

/** The holders whose data a request concerns. The subject comes first. */
export function holdersOfRequest(state: DataState, request: TransferRequest): Holder[] {
  const { name, index, kind, named_storage, chown } = request
  const subject: Holder = named_storage ? { storage: name } : { service: name, index }
  if (kind !== 'chown') return holdersFor(state, kind === 'save_running' ? 'save' : kind, subject)
  const instances = [...new Set(chown?.services)].flatMap((service) =>
    Object.keys(serviceOf(state, service)?.document.homes ?? {}).map((each) => ({
      service,
      index: Number(each),
    })),
  )
  const all = [...instances, ...Array.from(new Set(chown?.storage), (storage) => ({ storage }))]
  return [subject, ...all.filter((each) => !isSameHolder(each, subject))]
}

/** The colocation that the subject of a transfer belongs to now. */
export function colocationOf(state: DataState, subject: Holder): Colocation | undefined {
  const colocations = Colocations.of(state)
  return 'storage' in subject
    ? colocations.all.find(({ members }) =>
        members.some((each) => each.storage.includes(subject.storage)),
      )
    : colocations.get(servicePrefix + subject.service)
}

/**
 * The subject, followed by the named storage that it mounts. A move instead takes along all data of
 * the colocation that is on the same host.
 */
export function holdersFor(
  state: DataState,
  kind: TransferRecord['kind'],
  subject: Holder,
): Holder[] {
  const service = 'service' in subject ? serviceOf(state, subject.service)?.document : undefined
  const mounted =
    service && kind !== 'adopt' ? storageOf(service.name, templateToLaunch(service)) : []
  const own = [subject, ...mounted.map(([storage]) => ({ storage }))]
  if (kind !== 'move') return own
  const data = colocationOf(state, subject)?.data ?? []
  const first =
    own.map((each) => bindingOf(state, each)).find((each) => each?.used) ?? data[0]?.binding
  const others = data.filter(
    ({ holder, binding }) => binding.host === first?.host && !isSameHolder(holder, subject),
  )
  return [subject, ...others.map(({ holder }) => holder)]
}

/** The name of a volume in a copy and in a saved file. */
export function folderIn(record: TransferRecord, holder: Holder, folder: string): string {
  if ('storage' in holder) return `@${shortName(holder.storage)}`
  const isSubject = holder.service === record.service && holder.index === record.index
  return isSubject ? folder : `${holder.service} ${holder.index} ${folder}`
}
