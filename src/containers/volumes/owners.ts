/** What a login may read from a volume and put into it: no more than the service's tasks could. Pure. */

import { teamUids } from '../../../protocol/access/teams.ts'
import { taskUser } from '../../../protocol/agent/task-user.ts'
import type { Begin, Entry, Owner, VolumeUsers } from './items.ts'

export interface Owners {
  /** The user of the service on this host, unless its image decides that. */
  readonly user?: Owner | undefined
  /** In a move, they take the place of `user`. */
  readonly volumeUsers?: VolumeUsers | undefined
  /** Of all its tasks. */
  readonly users: readonly Owner[]
  /**
   * The ids that its tasks can have besides. `unprivileged`: an image defines their user. `any`:
   * they run as root, but confined. `trusted`: the login has the rights of root.
   */
  readonly others: 'none' | 'unprivileged' | 'any' | 'trusted'
}

const nobody: Owner = { uid: 65_534, gid: 65_534 }
const SET_IDS = 0o6000
/** chown(2) takes this for "unchanged", which would be root. */
const NO_ID = 2 ** 32 - 1

function isListed({ users }: Owners, kind: keyof Owner, id: number): boolean {
  return users.some((user) => user[kind] === id)
}

function mayHave(owners: Owners, kind: keyof Owner, id: number): boolean {
  if (id === NO_ID) return false
  if (owners.others === 'none' || isListed(owners, kind, id)) return isListed(owners, kind, id)
  const isOfTeam = id >= teamUids.first && id < teamUids.first + teamUids.count
  return owners.others !== 'unprivileged' || (id !== 0 && id !== taskUser.uid && !isOfTeam)
}

export function mayRead(owners: Owners, { uid, gid, mode }: Owner & { mode: number }): boolean {
  return mayHave(owners, 'uid', uid) || (mode & (mayHave(owners, 'gid', gid) ? 0o044 : 0o004)) !== 0
}

/**
 * Why the tasks could not use their files after a move. A name that a host does not know gets its ids from the
 * image, which is not at hand here.
 */
export function usersProblem({ volumeUsers = {} }: Owners, source: Begin): string | undefined {
  for (const [volume, { name, ids }] of Object.entries(volumeUsers)) {
    const former = source.volume_users?.[volume]
    if (former === undefined || (former.ids === undefined) === (ids === undefined)) continue
    const advice = ids === undefined ? 'add it to the new one' : 'choose another host'
    return `only the ${ids === undefined ? 'old' : 'new'} host has the user ${name}, so its tasks could lose access to their files: ${advice}, or give the user as a number`
  }
  return undefined
}

/**
 * The owner and the mode that an entry gets.
 * @param source has the ids of the service's user where the entry comes from
 */
export function ownership(owners: Owners, source: Begin | undefined, entry: Entry) {
  const { volumeUsers, others } = owners
  const [former, user] =
    source?.volume_users && volumeUsers
      ? [source.volume_users[entry.volume]?.ids, volumeUsers[entry.volume]?.ids]
      : [source?.user, owners.user]
  const idOf = (kind: keyof Owner) => {
    const follows = user !== undefined && user.uid !== 0 && entry[kind] === former?.[kind]
    const id = follows ? user[kind] : entry[kind]
    const isAllowed = mayHave(owners, kind, id)
    const isOwn = others === 'trusted' || (id !== 0 && isListed(owners, kind, id))
    return { id: isAllowed ? id : (user ?? nobody)[kind], isAllowed, isOwn: isAllowed && isOwn }
  }
  const uid = idOf('uid')
  const gid = idOf('gid')
  const keepsMode = entry.kind === 'directory' || (uid.isOwn && gid.isOwn)
  const mode = keepsMode ? entry.mode : entry.mode & ~SET_IDS
  const isChanged = !uid.isAllowed || !gid.isAllowed || mode !== entry.mode
  return { uid: uid.id, gid: gid.id, mode, isChanged }
}
