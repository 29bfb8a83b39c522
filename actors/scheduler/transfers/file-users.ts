/** Tells the agents of a transfer whose files they copy. */

import type { OpenVolumes } from '../../../protocol/agent/volume-copies.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import type { Workload } from '../core/workload.ts'
import { usersOf } from '../data/holders.ts'
import type { DataState } from '../data/state.ts'
import { partsOf, type TransferRecord } from '../data/transfer.ts'
import { folderIn } from './parts.ts'

type FileUsers = Pick<Payload<typeof OpenVolumes>, 'user' | 'volume_users' | 'users'>

/** The users whose files a transfer copies. Their ids may differ between hosts. */
export function fileUsersOf(state: DataState, record: TransferRecord): FileUsers {
  const { defaultUser } = state
  const workloads = usersOf(state, partsOf(record))
  const users = workloads
    .map((each) => each.templateToLaunch())
    .flatMap((template) =>
      tasksOf(template).map(({ user, image, image_user }) => ({
        name: image_user ? 'root' : user || defaultUser,
        has_image: (image ?? template.image) !== undefined,
      })),
    )
  const mainUserOf = (workload: Workload | undefined) => {
    const main = workload?.templateToLaunch()
    return main === undefined || main.image_user ? undefined : main.user || defaultUser
  }
  const ofVolumes = partsOf(record).flatMap((part) => {
    // The subject comes first, so shared storage follows its user if it mounts that.
    const sharers = usersOf(state, [part])
    const name = mainUserOf(workloads.find((each) => sharers.includes(each)))
    const folders = name === undefined ? [] : Object.keys(part.source?.volumes ?? {})
    return folders.map((folder) => [folderIn(record, part, folder), name])
  })
  const user = mainUserOf(workloads[0])
  return {
    users,
    ...(user !== undefined && { user }),
    ...(record.kind === 'move' && { volume_users: Object.fromEntries(ofVolumes) }),
  }
}
