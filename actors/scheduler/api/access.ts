/**
 * What a login may do with services and jobs, by the ACLs of the masters. The masters know only the
 * scheduler, so it checks in the name of the caller what they would check for a framework of that
 * login. A service or job belongs to the login that created it, as a framework does. For the
 * logins of a team, everything in their role is their own, and nothing else exists.
 */

import { type Failure, failure } from '../../../protocol/errors.ts'
import type { RefusalDetails, WorkCall } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import {
  type Grant,
  inTeamOf,
  mayDo,
  type Permission,
  PRIVILEGED,
  refusalOf,
  teamOfRole,
} from '../../../src/security/acl/index.ts'
import { because, withRefusals } from '../core/reasons.ts'
import type { Workload } from '../core/workload.ts'
import type { SeesFramework } from '../placement/explain/held-offers.ts'
import type { SchedulerState } from '../state.ts'
import { foreignHostIn } from './foreign-hosts.ts'
import type { Caller } from './handlers.ts'
import {
  type ExistingWorkload,
  existing,
  isInTeam,
  type Need,
  namesIn,
  needsOfCall,
  roleOf,
  toRead,
} from './needs.ts'
import { refusalOfShares } from './shares.ts'
import { refusalOfTask } from './task-calls.ts'
import { lacksOfSettings } from './team-documents.ts'
import { findingsOf, type Lack, messageOf } from './team-refusals.ts'

const LOGGED_MAX = 10

/**
 * Why the call is refused; undefined if it is allowed. Lists are filtered instead, by `maySee`.
 * @param given differs from `call` if that is its application (submitting.ts)
 */
export function refusalOfCall(
  state: SchedulerState,
  caller: Caller,
  call: WorkCall,
  given = call,
): Failure | undefined {
  const ofTask = refusalOfTask(caller.principal, call)
  if (ofTask !== undefined) return ofTask
  const [guarded, asker] = asked(caller)
  // First, so that the answer does not tell what exists in another role.
  const inRoles = namesIn(call).map((name): Permission => ['use_role', roleOf(caller, name)])
  const foreign = refusalOf(guarded, asker, inRoles, state.cx)
  if (foreign !== undefined) {
    const message = `${caller.principal} may not use the role ${foreign.details?.object}, which is outside the team.`
    return withRefusals({ ...foreign, message }, [
      { code: 'NOT_PERMITTED', message, action: 'use_role' },
    ])
  }
  // Before the other checks, whose work grows with the size of the documents.
  const full = isInTeam(caller) && refusalOfShares(state, caller.acls, [...new Set([call, given])])
  if (full) return withRefusals(full, [because('SHARE_EXCEEDED', full.message)])
  const isOwn = (name: string) => mayUse(caller, name)
  const taken = isInTeam(caller) ? foreignHostIn(state.services, caller, call, isOwn) : undefined
  const other = refusalOfNeeds(state, caller, call)
  if (taken === undefined) return other
  const refusal = failure('DENIED', { principal: caller.principal, action: taken })
  const others = (other?.details as RefusalDetails | undefined)?.refusals ?? []
  const message = other ? `${refusal.message}\n${other.message}` : refusal.message
  return withRefusals({ ...refusal, message }, [
    because('ROUTE_REFUSED', refusal.message),
    ...others,
  ])
}

function refusalOfNeeds(
  state: SchedulerState,
  caller: Caller,
  call: WorkCall,
): Failure | undefined {
  const refused: Refused[] = []
  for (const each of refusedNeeds(state, caller, call)) {
    const isHidden = each.present !== undefined && !mayRead(caller, each.present)
    if (isHidden && refused.length === 0) return hiddenRefusal(caller, call, each.subject)
    if (!isHidden) refused.push(each)
    if (call.type !== 'APPLY_WORK') break
  }
  if (refused[0] === undefined) return undefined
  const lacks = [
    ...refused.map((each) => ({ ...lackOf(caller, each), about: placeOf(each) })),
    ...lacksOfSettings(call, caller.acls, caller.defaultRole),
  ]
  // A member may have to ask an administrator, so she reads all that her documents lack.
  const message = messageOf(isInTeam(caller) ? lacks : lacks.slice(0, 1))
  return withRefusals({ ...refused[0].refusal, message }, findingsOf(lacks))
}

function placeOf({ subject, need: [[action], field, path] }: Refused): Lack['about'] {
  const [kind, ...name] = subject.split('.')
  const document =
    (kind === 'service' || kind === 'job') && ({ kind, name: name.join('.') } as const)
  return { code: 'NOT_PERMITTED', ...document, ...defined({ action, field, path }) }
}

interface Refused {
  readonly subject: string
  readonly need: Need
  readonly present: ExistingWorkload | undefined
  readonly refusal: Failure
}

/** Lazy, because each refusal is logged. */
function* refusedNeeds(state: SchedulerState, caller: Caller, call: WorkCall): Generator<Refused> {
  let count = 0
  const all = needsOfCall(state.data, state.jobs.submissions, caller, call)
  for (const [subject, needs, present] of all) {
    const acls = inTeamOf(caller.acls, caller.principal, roleOfSubject(caller, subject))
    const [inRole, asker] = asked({ ...caller, acls })
    for (const need of needs) {
      const cx = count < LOGGED_MAX ? state.cx : { log() {} }
      const refusal = refusalOf(inRole, asker, [need[0]], cx)
      if (refusal === undefined) continue
      count++
      yield { subject, need, present, refusal }
    }
  }
}

/** A member reads what she asked for. Other logins read the action, which is the name of a rule. */
function lackOf(caller: Caller, { subject, need, refusal }: Refused): Omit<Lack, 'about'> {
  const [[action, object = ''], field, path] = need
  const place = field === undefined ? subject : `${subject}.${field}`
  const mayNot = `${place}: ${caller.principal} may not`
  const isOfTask = action === 'run_tasks' || action === 'mount_host_paths'
  if (!caller.acls.teams.has(caller.principal) || !isOfTask)
    return { line: `${place}: ${refusal.message}` }
  const team = teamOfRole(caller.acls, roleOfSubject(caller, subject))
  const rule =
    'ask an administrator for a rule for mount_host_paths with that path ("meseta acl set")'
  if (path !== undefined) {
    // Root would do as well, but she has not asked for that.
    return field?.endsWith('devices')
      ? { line: `${mayNot} use the device ${path}: ${rule}.` }
      : {
          line: `${mayNot} mount ${path} of a host: ${rule}. Storage, such as a named volume, needs none.`,
        }
  }
  if (action === 'mount_host_paths')
    return { line: `${mayNot} mount ${object} of a host, as a privileged task can: ${rule}.` }
  const isTeammate = object === team?.user.name || caller.acls.teams.has(object)
  if (team?.member_users && isTeammate)
    return {
      line: `${mayNot} run tasks as ${object}. Each member's tasks run as her own account. To take it over, apply its document yourself, without a user.`,
    }
  const isGrantable = team !== undefined && ![team.user.name, ...team.users].includes(object)
  // `--users` would open the account of a member to the whole team.
  const isOfMember = object !== 'root' && caller.acls.teams.has(object)
  const how: Grant = isOfMember ? { option: '--member-users' } : { users: [object] }
  const grant = isGrantable && (!isOfMember || object === caller.principal) ? { team, ...how } : {}
  if (team !== undefined && field?.endsWith('privileged'))
    return { ...grant, line: `${place}: ${PRIVILEGED}.` }
  const usual = team?.member_users ? caller.principal : team?.own_user && team.user.name
  const instead = isGrantable && usual ? ` Without a user, it runs as ${usual}.` : ''
  return { ...grant, line: `${mayNot} run tasks as ${object}.${instead}` }
}

/** Names neither the user nor the owner of a service or job that lists hide from the caller. */
function hiddenRefusal(caller: Caller, call: WorkCall, subject: string): Failure {
  const { principal } = caller
  const [kind = '', ...name] = subject.split('.')
  const id = name.join('.')
  if (!mayUse(caller, id))
    return failure('DENIED', { principal, action: 'take the route of another role' })
  return call.type.startsWith('GET_')
    ? failure('NOT_FOUND', { kind, id })
    : failure('DENIED', { principal, action: `change the ${kind} ${id}` })
}

/** Undefined is a caller without a login, which may do everything. */
export function may(caller: Caller | undefined, permission: Permission): boolean {
  if (caller === undefined) return true
  const [{ access }, asker] = asked(caller)
  return mayDo(access, asker, permission)
}

/** Whether the caller may read a service or job. */
export function maySee(caller: Caller | undefined, workload: Workload): boolean {
  return caller === undefined || mayRead(caller, existing(workload))
}

export function mayRead(caller: Caller, present: ExistingWorkload): boolean {
  if (present.name !== undefined && !mayUse(caller, present.name)) return false
  return toRead(caller, present).every(([permission]) => may(caller, permission))
}

/** The frameworks that the masters would list for the caller. */
export function frameworksSeenBy(caller: Caller | undefined): SeesFramework {
  if (caller === undefined) return () => true
  return ({ user, role = '*', roles = [role] }) =>
    may(caller, ['view_frameworks', user]) && roles.some((each) => may(caller, ['use_role', each]))
}

/** Whether a full name is in a role that the caller may use. */
export function mayUse(caller: Caller | undefined, name: string): boolean {
  return caller === undefined || may(caller, ['use_role', roleOf(caller, name)])
}

function roleOfSubject(caller: Caller, subject: string): string {
  return roleOf(caller, subject.slice(subject.indexOf('.') + 1))
}

function asked({ acls, principal }: Caller) {
  // The broker lets only operators and tasks call the scheduler.
  return [{ access: { acls, authenticate: true } }, { principal, kind: 'operator' }] as const
}
