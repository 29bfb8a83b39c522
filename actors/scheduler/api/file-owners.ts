/** In a team whose members have their own accounts, files in storage belong to one of them. */
import type { Finding } from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import { isWithin, teamOfRole } from '../../../src/security/acl/index.ts'
import type { WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { namedMounts } from '../../../src/workloads/storage.ts'
import { mountsIn } from '../../../src/workloads/uses.ts'
import { because, refusalAbout } from '../core/reasons.ts'
import { rolesOfName } from '../core/roles.ts'
import type { Change, Workload } from '../core/workload.ts'
import { usersOfStorage } from '../data/mounts.ts'
import type { DataState } from '../data/state.ts'
import type { Holder } from '../data/subjects.ts'
import { serviceOf } from '../services/workload.ts'

/**
 * Refuses to end the instances of a former member while the files are still hers. The new instances
 * could not use them, and no revert can start a task as her again.
 */
export function ownerRefusals(state: DataState, changes: readonly Change[]): Finding[] {
  return changes.flatMap(({ workload, summary, warnings }) => {
    if (summary.kind !== 'service' || !warnings.some(({ code }) => code === 'STORAGE_KEPT'))
      return []
    const { name } = summary
    const user = formerMemberOf(state, workload)
    if (user === undefined) return []
    const message = `would stay down, because the files in its storage belong to ${user}, who has left the team. An admin can hand them over: meseta service chown ${name} USER`
    return refusalAbout(summary, because('STORAGE_KEPT', message))
  })
}

/** Why the services that use this data must not be stopped; undefined if they can start again. */
export function stopProblem(state: DataState, holders: readonly Holder[]): string | undefined {
  const sharers = usersOfStorage(state, 'running')
  const workloads = holders.flatMap<Workload>(
    (each) =>
      ('storage' in each ? sharers.get(each.storage) : serviceOf(state, each.service)) ?? [],
  )
  for (const workload of workloads) {
    const { name } = workload.document
    const user = formerMemberOf(state, workload)
    if (user !== undefined && workload === serviceOf(state, name))
      return `${name} would stay down after a stop, because its user ${user} has left the team. An admin can hand it over: meseta service chown ${name} USER`
  }
  return undefined
}

/** The user of a running workload, if she has left its team. */
function formerMemberOf(state: DataState, workload: Workload): string | undefined {
  const { user = '' } = workload.templateToLaunch()
  const isRunning = [...workload.members()].some((task) => task.state === 'running')
  return isRunning && hasLeft(state, workload.document.name, user) ? user : undefined
}

function hasLeft({ rules: { known }, roles }: DataState, name: string, user: string): boolean {
  const role = rolesOfName(roles, name).main
  const team = known && teamOfRole(known, role)
  const teams = known?.teams.get(user)
  if (!team?.member_users || teams === undefined) return false
  return !team.users.includes(user) && !isWithin(teams, role)
}

/** About named storage that a document would write to, and that a teammate has written to first. */
export function ownerWarnings(state: DataState, documents: WorkloadDocuments): Finding[] {
  const acls = state.rules.known
  const mounts = mountsIn(documents).filter(
    ({ name }) => acls && teamOfRole(acls, rolesOfName(state.roles, name).main)?.member_users,
  )
  const sharers = mounts.length > 0 ? usersOfStorage(state, 'all') : undefined
  return mounts.flatMap(({ kind, user: name, name: storage, document }) => {
    const writes = (task: Parameters<typeof namedMounts>[0]) =>
      namedMounts(task).some(([, mount]) => mount.name === shortName(storage) && !mount.read_only)
    const users = (sharers?.get(storage) ?? [])
      .map((workload) => workload.templateToLaunch())
      .filter(writes)
      .map(({ user }) => user)
    if (users[0] === undefined || users.includes(document.user) || !writes(document)) return []
    const message = `may be unable to write to the storage ${shortName(storage)}, if its files still belong to ${users[0]}. Their owner can open it to the team with "chmod 1777", or an admin can run: meseta storage chown ${storage} ${document.user}`
    return { code: 'STORAGE_KEPT', message, kind, name, storage }
  })
}
