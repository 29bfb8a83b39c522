/** What documents mean for named storage, and for the groups that must be on one host. */
import type { Finding } from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import { defined } from '../../../src/base/defined.ts'
import type { WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { mountsIn } from '../../../src/workloads/uses.ts'
import { because, refusalAbout } from '../core/reasons.ts'
import type { Change, Workload } from '../core/workload.ts'
import { admit } from './admit.ts'
import { writerClaims } from './claims.ts'
import { Colocations, memberOf, membersIn } from './colocation.ts'
import { explainWriter, missingStorage, splitText } from './explain.ts'
import { type NamedStorage, namedPrefix } from './mounts.ts'
import { saveNamed } from './named.ts'
import type { DataState } from './state.ts'
import { isSameHolder } from './subjects.ts'
import { NAMED_FOLDER } from './volumes/named.ts'

const SERVICES_MAX = 100
/** For one call, because a document may have thousands of mounts. */
const COMPARISONS_MAX = 1_000_000
const WRITERS_MAX = 100

export function* storageRefusals(
  state: DataState,
  documents: WorkloadDocuments,
  changes: readonly Change[],
): Iterable<Finding> {
  const mounts = mountsIn(documents)
  const created = new Set(mounts.flatMap(({ name, size }) => (size === undefined ? [] : name)))
  for (const { kind, user, name } of mounts)
    if (!created.has(name) && !state.namedStorage.has(name))
      yield* refusalAbout(
        { kind, name: user },
        missingStorage(name, ', or give it a size'),
        'storage',
      )
  const after = colocationsAfter(state, changes)
  for (const { workload, summary } of changes) {
    const data = after?.get(workload.record)?.data ?? []
    // By name, because an agent may have got a new id.
    if (new Set(data.map(({ binding }) => binding.host)).size <= 1) continue
    const before = state.colocations.get(workload.record)?.data ?? []
    if (data.every((each) => before.some(({ holder }) => isSameHolder(holder, each.holder))))
      continue
    const isRemoved = data.some(
      ({ holder }) => 'service' in holder && state.retainedVolumes.has(holder.service),
    )
    const first = isRemoved
      ? ' A removed service must first be applied by itself, without same_host.'
      : ''
    yield* refusalAbout(
      summary,
      because('DATA_SPLIT', `${splitText(data)}, and apply again.${first}`),
    )
  }
}

/** Undefined if none of the changed services and jobs is tied to a host. */
export function colocationsAfter(
  state: DataState,
  changes: readonly Change[],
): Colocations | undefined {
  const changed = changes.flatMap(({ workload, document }) => {
    const retained = workload.isLasting ? state.retainedVolumes.get(document.name) : undefined
    const isNew = !state.workloads.has(workload.record)
    const whole = isNew && retained ? { ...document, homes: retained } : document
    return memberOf(workload, whole) ?? []
  })
  if (changed.length === 0) return undefined
  const records = new Set(changes.map(({ workload }) => workload.record))
  const others = membersIn(state).filter(({ record }) => !records.has(record))
  return new Colocations(state, [...others, ...changed])
}

/**
 * About the writes that documents add beside writes by other services, which may be the same
 * service under a former name. Documents that are applied together share on purpose.
 */
export function writerWarnings(
  { workloads }: DataState,
  changes: readonly Change[],
  isSeen: (workload: Workload) => boolean,
): Finding[] {
  const added = changes.flatMap(({ workload, document, summary: { kind, name, change } }) => {
    const before = change === 'create' ? [] : writerClaims(workload)
    const known = new Set(before.map(({ write }) => write.source))
    return writerClaims(workload, document).flatMap(({ write }) =>
      known.has(write.source) ? [] : { kind, name, write },
    )
  })
  const applied = new Set(changes.map(({ workload }) => workload))
  const claims = (added.length > 0 ? [...workloads.values()] : [])
    .filter((each) => each.isLasting && !applied.has(each) && isSeen(each))
    .flatMap((each) => writerClaims(each))
  return added
    .slice(0, Math.ceil(COMPARISONS_MAX / (claims.length || 1)))
    .flatMap(({ write, ...about }) => {
      const claim = admit(claims, { to: 'apply', write })
      return claim?.by === 'writer' ? { ...explainWriter(write, claim), ...about } : []
    })
    .slice(0, WRITERS_MAX)
}

/** About storage that stays smaller than a document asks for. */
export function sizeWarnings({ namedStorage }: DataState, documents: WorkloadDocuments): Finding[] {
  return mountsIn(documents).flatMap(({ kind, user, name: storage, size = 0 }) => {
    const binding = namedStorage.get(storage)?.binding
    const present = binding?.used ? binding.volumes[NAMED_FOLDER] : undefined
    if (present === undefined || size <= present) return []
    const message = `asks for ${size} MB of the storage ${shortName(storage)}, which keeps its ${present} MB until it is moved`
    return { code: 'STORAGE_KEPT', message, kind, name: user, storage }
  })
}

/** The named storage as it will be once the documents are applied. */
export function withSizesOf(
  { namedStorage }: DataState,
  documents: WorkloadDocuments,
): Map<string, NamedStorage> {
  const all = new Map(namedStorage)
  for (const [name, mounts] of Map.groupBy(mountsIn(documents), ({ name }) => name)) {
    const storage = all.get(name) ?? { name, created_ms: 0, size: 0 }
    all.set(name, { ...storage, size: sizeAfter(storage, mounts) })
  }
  return all
}

function sizeAfter(
  storage: NamedStorage,
  mounts: ReadonlyArray<{ readonly size: number | undefined }>,
): number {
  const size = Math.max(...mounts.map((each) => each.size ?? 0))
  // Until it has a volume, a size that no host has can be corrected.
  const isOpen = storage.binding === undefined && storage.external !== true
  return isOpen && size > 0 ? size : Math.max(storage.size, size)
}

/** Creates or updates the records of the storage that documents name. Returns their names. */
export function declareStorage(
  state: DataState,
  documents: WorkloadDocuments,
  owner: string | undefined,
): string[] {
  const byName = Map.groupBy(mountsIn(documents), ({ name }) => name)
  for (const [name, mounts] of byName) {
    const present = state.namedStorage.get(name)
    const before = JSON.stringify(present)
    const storage: NamedStorage =
      present ?? defined({ name, created_ms: state.cx.now(), size: 0, owner })
    storage.size = sizeAfter(storage, mounts)
    const services = mounts.flatMap(({ kind, user }) => (kind === 'service' ? user : []))
    storage.services = [...new Set([...(storage.services ?? []), ...services])].slice(-SERVICES_MAX)
    for (const { document } of mounts)
      if (document.place.same_host !== undefined) storage.same_host = document.place.same_host
    if (JSON.stringify(storage) !== before) saveNamed(state, storage)
  }
  return [...byName.keys()].map((name) => namedPrefix + name)
}
