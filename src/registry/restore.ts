/**
 * Restores a saved registry into a new one after the loss of a majority of the masters, or to
 * change their number.
 */
import { isDeepStrictEqual } from 'node:util'
import { aclsId, type Change, type Contents, isMember, type Kind, put, remove } from './contents.ts'

/**
 * Kinds of operators' decisions, which a restored registry replaces. Weights are not included,
 * because they may come from an option of the master.
 */
const decided = [
  'quotas',
  'machines',
  'deactivated',
  'drains',
  'gone',
  'teams',
  'offerGrants',
] as const

/** The first kind of decision that a restore would replace; undefined if there is none. */
export function occupiedBy(contents: Contents): Kind | undefined {
  const acls = contents.acls.get(aclsId)
  const isStored = acls !== undefined && acls.file_of === undefined
  return decided.find((kind) => contents[kind].size > 0) ?? (isStored ? 'acls' : undefined)
}

/**
 * The changes that restore a saved registry. Agents that have registered in the meantime keep their
 * state, unless the saved registry marks them as gone. Ages of disks are not restored, because an
 * outdated age would make a healthy disk look like a copy.
 */
export function restore(contents: Contents, saved: Contents): Change[] {
  const gone = [...saved.gone].filter(([id]) => !contents.gone.has(id))
  const hasLeft = (id: string) => contents.gone.has(id) || saved.gone.has(id)
  const isNew = ([id]: readonly [string, unknown]) => !isMember(contents, id) && !hasLeft(id)
  const staying = <Value>(records: ReadonlyMap<string, Value>) =>
    new Map([...records].filter(([id]) => !hasLeft(id)))
  return [
    ...gone.flatMap(([id, since]) => [
      ...remove(contents, 'admitted', id),
      ...remove(contents, 'unreachable', id),
      put('gone', id, since),
    ]),
    ...[...saved.admitted].filter(isNew).map(([id, info]) => put('admitted', id, info)),
    ...[...saved.unreachable].filter(isNew).map(([id, since]) => put('unreachable', id, since)),
    ...replace(contents, 'deactivated', staying(saved.deactivated)),
    ...replace(contents, 'drains', staying(saved.drains)),
    ...replace(contents, 'weights', saved.weights),
    ...replace(contents, 'quotas', saved.quotas),
    ...replace(contents, 'offerGrants', saved.offerGrants),
    ...replace(contents, 'machines', saved.machines),
    ...replace(contents, 'schedulers', new Map([...contents.schedulers, ...saved.schedulers])),
    ...restorePolicy(contents, saved),
  ]
}

/**
 * A restore must not free anybody. So members that the backup lacks stay, without a team, and the
 * present rules stay if it has none. The new masters' file is newer than the lost masters' file.
 */
function restorePolicy(contents: Contents, saved: Contents): Change[] {
  const present = contents.acls.get(aclsId)
  const former = saved.acls.get(aclsId)
  const isKept =
    former === undefined || (former.file_of !== undefined && present?.file_of !== undefined)
  const others = [...contents.members.keys()].map((name) => [name, []] as const)
  return [
    ...replace(contents, 'teams', saved.teams),
    ...replace(contents, 'members', new Map<string, unknown>([...others, ...saved.members])),
    ...replace(contents, 'leftDefaults', saved.leftDefaults),
    ...(isKept ? [] : replace(contents, 'acls', saved.acls)),
  ]
}

/** Replaces all records of a kind with `saved`. */
function replace(contents: Contents, kind: Kind, saved: ReadonlyMap<string, unknown>): Change[] {
  const present: ReadonlyMap<string, unknown> = contents[kind]
  const dropped = [...present.keys()].filter((id) => !saved.has(id))
  const changed = [...saved].filter(([id, value]) => !isDeepStrictEqual(present.get(id), value))
  return [
    ...dropped.map((id) => ({ kind, id })),
    ...changed.map(([id, value]) => ({ kind, id, value }) as Change),
  ]
}
