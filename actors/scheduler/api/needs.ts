/** The permissions that each call needs. access.ts checks them. */
import { principalOfTask, taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { type WorkCall, workJobCalls } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { defined } from '../../../src/base/defined.ts'
import {
  type Acls,
  actionsOfJobs,
  decide,
  isPublicMount,
  type Permission,
  permissionForHostPath,
  permissionsToReserve,
  teamOfRole,
} from '../../../src/security/acl/index.ts'
import { isRoleOfTeam } from '../../../src/security/acl/teams.ts'
import { partsOf, tasksOf } from '../../../src/workloads/parts.ts'
import {
  claimsOfService,
  holdersOf,
  type RouteHolders,
  shadowedClaims,
} from '../../../src/workloads/route-claims.ts'
import { serviceToRunIn } from '../../../src/workloads/scale.ts'
import type {
  JobDocument,
  ServiceDocument,
  WorkloadDocuments,
} from '../../../src/workloads/spec.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import type { Routed } from '../../../src/workloads/traffic.ts'
import { eachDocument, storageOf } from '../../../src/workloads/uses.ts'
import { rolesOfName, type WorkloadRoles } from '../core/roles.ts'
import type { Workload } from '../core/workload.ts'
import { usersOf } from '../data/holders.ts'
import { usersOfStorage } from '../data/mounts.ts'
import type { DataState } from '../data/state.ts'
import { otherDocumentOf } from '../jobs/changes.ts'
import { hashOfKey } from '../jobs/keys.ts'
import { type Submissions, scopeOf } from '../jobs/submissions.ts'
import { jobOf } from '../jobs/workload.ts'
import { usersOfSecrets } from '../secrets/store.ts'
import { documentOf, revertTarget } from '../services/updates/versions.ts'
import { ServiceWorkload, serviceOf, servicesOf } from '../services/workload.ts'
import { holdersOfRequest, type TransferRequest } from '../transfers/parts.ts'
import type { Caller } from './handlers.ts'
import { documentsOf } from './namespaces.ts'

/** The fields of a document that need permissions. */
type GuardedFields = Partial<
  Pick<ServiceDocument, OfTasks | 'storage' | 'login' | 'class' | 'init' | 'sidecar'>
>
type OfTasks = 'user' | 'image_user' | 'volumes' | 'devices' | 'privileged'

/** A service or job that exists. */
export interface ExistingWorkload {
  /** Absent for a part of one, if the caller may see the whole. */
  readonly name?: string
  readonly owner: string | undefined
  /** Its tasks: the ones that should run, and tasks of other versions that still do. */
  readonly tasks: readonly GuardedFields[]
}

/** A permission, the field of a document that needs it, and the path of a host that it is for. */
export type Need = readonly [permission: Permission, field?: string, path?: string]

/** What a call needs for a subject, such as `job.backup`, and the subject if it exists. */
type SubjectNeeds = readonly [subject: string, needs: Need[], present?: ExistingWorkload]

export function roleOf({ defaultRole }: Caller, name: string): string {
  return roleOfName(name) ?? defaultRole
}

/** A task in a team's role is treated as a member: it shares the team's jobs, and its limits. */
export function isInTeam({ acls, principal }: Caller): boolean {
  return acls.teams.has(principal) || isRoleOfTeam(acls, taskOfPrincipal(principal)?.role)
}

/** The user that the tasks of a login have in a team's role, unless they name one. */
export function userOfTeam(acls: Acls | undefined, role: string, login = ''): string | undefined {
  const team = acls && teamOfRole(acls, role)
  if (team?.member_users && acls?.teams.has(login)) return login
  return team?.own_user ? team.user.name : undefined
}

function isOwner(caller: Caller, owner: string | undefined): boolean {
  return owner === caller.principal || isInTeam(caller)
}

export function existing(workload: Workload): ExistingWorkload {
  const { name, owner } = workload.document
  if (!(workload instanceof ServiceWorkload))
    return { name, owner, tasks: [workload.templateToLaunch()] }
  const { versions, members, target } = workload.document
  const running = new Set(members.map(({ version }) => version))
  const others = versions.filter(({ number }) => number !== target && running.has(number))
  return {
    name,
    owner,
    tasks: [documentOf(workload.document), ...others.map(({ template }) => template)],
  }
}

/** The permissions of a call, by service or job, as in `job.backup`. */
export function needsOfCall(
  state: DataState,
  submissions: Submissions,
  caller: Caller,
  call: WorkCall,
): SubjectNeeds[] {
  const needs = new Needs(state, caller, otherDocumentOf(state, call))
  const { toRead, toStart, toStop } = needs
  const [name = ''] = namesIn(call)
  const service = serviceOf(state, name)
  const job = jobOf(state, name)
  const withKey = (key: string) => submissions.listed(hashOfKey(scopeOf(name), key))?.workload
  const roles = rolesOfName(state.roles, name)
  const inRole: Need = [['register_frameworks', roles.main]]
  const ofTeam = userOfTeam(caller.acls, roles.main, caller.principal)
  switch (call.type) {
    case 'GET_SUBMISSION':
      return of(withKey(call.get_submission.key), toRead)
    case 'GET_OWNED_RUNS':
      return []
    case 'RELEASE_RUNS': {
      // It keeps a submission in the role from running.
      const ofRuns = call.release_runs.keys.flatMap((key) => of(withKey(key), toStop))
      return [[`job.${name}`, [inRole]], ...ofRuns]
    }
    case 'APPLY_WORK':
      return needs.toApply(documentsOf(call))
    case 'GET_FILE':
      return [...of(service, toRead), ...of(job, toRead)]
    case 'SET_SECRET':
    case 'REMOVE_SECRET': {
      // A new value changes what uses it.
      const users = usersOfSecrets(state).get(name) ?? []
      return [[`secret.${name}`, [inRole]], ...users.flatMap((user) => of(user, toStart))]
    }
    case 'GET_STORAGE': {
      const toView: Need = [['view_roles', roles.storage], 'storage']
      return [...of(service, toRead), [`service.${name}`, [toView]]]
    }
    case 'SCALE_SERVICE':
      return of(
        service,
        call.scale_service.count > (service?.document.count ?? 0) ? toStart : toStop,
      )
    case 'REVERT_SERVICE':
      return needs.toRevert(service, call.revert_service.version)
    case 'CANCEL_DEPLOYMENT':
    case 'SHARE_TRAFFIC':
    case 'REMOVE_SERVICE':
      return of(service, toStop)
    case 'FORGET_STORAGE':
      return [...of(service, toStop), ...needs.toForget(name, service?.document.homes)]
    case 'START_TRANSFER':
      // The handler refuses a member's chown, without a word about the names in it.
      if (call.start_transfer.kind === 'chown' && isInTeam(caller)) return []
      return needs.toTransfer(call.start_transfer)
    case 'START_PROVISIONAL_VOLUMES':
      return [
        ...needs.toTransfer({ name, kind: 'restore', index: 0 }),
        ...needs.toForget(name, service?.document.homes),
      ]
    case 'CONTINUE_PROVISIONAL_VOLUMES':
      return needs.toTransfer({ name, kind: 'restore', index: 0 })
    case 'START_RESTORE':
    case 'DISCARD_REPLACED_DATA': {
      const subject = 'start_restore' in call ? call.start_restore : call.discard_replaced_data
      const { named_storage = false } = subject
      return needs.toTransfer({ name, named_storage, kind: 'restore', index: 0 })
    }
    case 'CONTINUE_RESTORE':
      // Only the login that has started it gets an answer.
      return call.continue_restore.named_storage ? [] : of(service, toStart)
    case 'CREATE_STORAGE':
      return [[`storage.${name}`, toCreate(roles)]]
    case 'FORGET_NAMED_STORAGE': {
      const toDestroy: Need = [needs.toDestroy(name, state.namedStorage.get(name)?.owner)]
      const users = usersOfStorage(state, 'all').get(name) ?? []
      return [
        [`storage.${name}`, [toDestroy, ...needs.toMountNamed(name)]],
        ...users.flatMap((user) => of(user, toStop)),
      ]
    }
    case 'LEASE_LOGIN': {
      const { framework } = call.lease_login
      if (framework === undefined) return of(service, toStart)
      // As for a job that asks for this login.
      const { user = ofTeam, login } = framework
      return [[`framework.${name}`, toLaunch(roles, caller, defined({ user, login }))]]
    }
    case 'READ_IMAGE':
      // A task in that role could pull the image.
      return [[`service.${name}`, toLaunch(roles, caller, defined({ user: ofTeam }))]]
    case 'PAUSE_JOB':
      return of(job, call.pause_job.paused ? toStop : toStart)
    case 'STOP_RUN':
    case 'REMOVE_JOB':
      return of(job, toStop)
    default: {
      // Any other call reads its service or job, or may start tasks of it. A list names none.
      const isOfJob = workJobCalls.some((each) => each.name === call.type)
      return of(isOfJob ? job : service, call.type.startsWith('GET_') ? toRead : toStart)
    }
  }
}

/** Nothing if the workload does not exist. */
function of(
  workload: Workload | undefined,
  needs: (present: ExistingWorkload) => Need[],
): SubjectNeeds[] {
  if (workload === undefined) return []
  const present = existing(workload)
  return [[workload.record.replace('/', '.'), needs(present), present]]
}

/** What one caller needs for each kind of action. */
class Needs {
  readonly #state: DataState
  readonly #caller: Caller
  /** The document of a run, if its job has another. */
  readonly #other: JobDocument | undefined
  #routeHolders: RouteHolders | undefined

  constructor(state: DataState, caller: Caller, other: JobDocument | undefined) {
    this.#state = state
    this.#caller = caller
    this.#other = other
  }

  toRead = (present: ExistingWorkload): Need[] => toRead(this.#caller, present)

  toStop = ({ owner }: ExistingWorkload): Need[] => {
    if (isOwner(this.#caller, owner)) return []
    return [[['teardown_frameworks', owner, owner === undefined ? 'it has no owner' : undefined]]]
  }

  toStart = (present: ExistingWorkload): Need[] => {
    const { name = '', tasks } = present
    const ofRun = this.#other ? [...this.toRead(present), ...this.#toRun(name, this.#other)] : []
    // A teammate may have replaced the job's document with one that runs as her own account.
    if (this.#other && isInTeam(this.#caller)) return ofRun
    return [...this.toStop(present), ...this.#toRun(name, ...tasks), ...ofRun]
  }

  toApply(documents: WorkloadDocuments): SubjectNeeds[] {
    const own = eachDocument(documents).flatMap(({ kind, name, document }): SubjectNeeds[] => [
      ...of(this.#state.workloads.get(`${kind}/${name}`), this.#toReplace),
      // A new service takes over the data that a removed one with its name has left.
      ...(kind === 'service' ? [this.#toOwnData(name)] : []),
      [`${kind}.${name}`, this.#toRun(name, document)],
    ])
    const others = Object.entries(documents.service).flatMap(([name, each]) =>
      this.#toAffect(name, each),
    )
    return [...own, ...others]
  }

  toRevert(workload: ServiceWorkload | undefined, version: number | undefined): SubjectNeeds[] {
    const wanted = workload && revertTarget(workload.document, version)
    if (workload === undefined || wanted === undefined) return of(workload, this.toStart)
    const { name, document } = workload.document
    const { settings = document } = wanted
    const toRun = this.#toRun(name, { class: settings.class, ...wanted.template })
    return [
      ...of(workload, (present) => [...this.toStop(present), ...toRun]),
      ...this.#toAffect(name, settings),
    ]
  }

  toForget(name: string, bindings = this.#state.retainedVolumes.get(name) ?? {}): SubjectNeeds[] {
    const creators = Object.values(bindings).map(({ owner }) => owner)
    if (creators.length === 0) creators.push(undefined)
    // The masters check the same when the caller goes on to destroy the volumes.
    const toDestroy = creators.map((owner): Need => [this.toDestroy(name, owner), 'storage'])
    return [this.#toOwnData(name, bindings), [`service.${name}`, toDestroy]]
  }

  /** A transfer gives and takes what new tasks of the service could read and write. */
  toTransfer(request: TransferRequest): SubjectNeeds[] {
    const { name } = request
    const data = this.#state
    const all = holdersOfRequest(data, request)
    const toUse = (present: ExistingWorkload) => [...this.toRead(present), ...this.toStart(present)]
    const ofData = all.map((each): SubjectNeeds => {
      if ('service' in each)
        return this.#toOwnData(each.service, serviceOf(data, each.service)?.document.homes)
      const needs = [...toCreate(rolesOfName(data.roles, name)), ...this.toMountNamed(each.storage)]
      return [`storage.${each.storage}`, needs]
    })
    return [...usersOf(data, all).flatMap((user) => of(user, toUse)), ...ofData]
  }

  toMountNamed(name: string): Need[] {
    const present = this.#state.namedStorage.get(name)
    if (present === undefined || isOwner(this.#caller, present.owner)) return []
    const why = `the storage ${name} belongs to another login`
    return [[['teardown_frameworks', present.owner, why], 'storage']]
  }

  toDestroy(name: string, owner: string | undefined): Permission {
    return ['destroy_volumes', owner, undefined, roleOf(this.#caller, name)]
  }

  #toRun(name: string, ...tasks: readonly GuardedFields[]): Need[] {
    return tasks.flatMap((each) => [
      ...toLaunch(rolesOfName(this.#state.roles, name), this.#caller, each),
      ...storageOf(name, each).flatMap(([storage]) => this.toMountNamed(storage)),
    ])
  }

  /** The new tasks inherit the data, the routes and the pending runs of the old ones. */
  #toReplace = (present: ExistingWorkload): Need[] =>
    isOwner(this.#caller, present.owner)
      ? [[['use_role', roleOf(this.#caller, present.name ?? '')]]]
      : [...this.toRead(present), ...this.toStart(present)]

  #toOwnData(name: string, bindings = this.#state.retainedVolumes.get(name) ?? {}): SubjectNeeds {
    const foreign = Object.values(bindings).filter(({ owner }) => !isOwner(this.#caller, owner))
    const why = 'the data belongs to another login'
    return [
      `service.${name}`,
      foreign.map(({ owner }) => [['teardown_frameworks', owner, why], 'storage']),
    ]
  }

  /** For the other services that the settings of one reach. */
  #toAffect(name: string, settings: Routed & Pick<ServiceDocument, 'scale'>): SubjectNeeds[] {
    const state = this.#state
    // A shadowed route gets the traffic of its holder as soon as that one lets go.
    const toFollow = (present: ExistingWorkload) =>
      this.#toReplace(present).map(([permission]): Need => [permission, 'route'])
    // The commands of `scale` can do whatever the tasks can in which they run.
    const toEnter = (present: ExistingWorkload) =>
      [...this.#toReplace(present), ...this.#toRun(name, ...present.tasks)].map(
        ([permission]): Need => [permission],
      )
    const { scale } = settings
    const host =
      scale?.run_in === undefined ? undefined : serviceOf(state, serviceToRunIn(name, scale))
    const before = claimsOfService(serviceOf(state, name)?.document.document)
    this.#routeHolders ??= holdersOf(servicesOf(state).values())
    const holders = shadowedClaims(name, settings, this.#routeHolders).flatMap(({ at, by }) =>
      before.includes(at) ? [] : serviceOf(state, by),
    )
    return [...holders.flatMap((each) => of(each, toFollow)), ...of(host, toEnter)]
  }
}

/** The services and jobs that a call is about. */
export function namesIn(call: WorkCall): string[] {
  if (call.type === 'APPLY_WORK') {
    const tables = Object.values(call.apply_work.work).filter((each) => typeof each === 'object')
    return tables.flatMap((table) => Object.keys(table ?? {}))
  }
  const fields = call as unknown as Record<string, { readonly name?: string } | undefined>
  const name = fields[call.type.toLowerCase()]?.name
  return name === undefined ? [] : [name]
}

export function toRead(caller: Caller, { owner, tasks }: ExistingWorkload): Need[] {
  if (owner === caller.principal) return []
  return tasks.flatMap(tasksOf).map(({ user }) => [['view_tasks', user || caller.defaultUser]])
}

function toLaunch(roles: WorkloadRoles, caller: Caller, wanted: GuardedFields): Need[] {
  // Whoever gave a task its login was allowed storage (`toGiveJobsLogin`).
  const isTask = taskOfPrincipal(caller.principal) !== undefined
  const hasStorage = usesStorage(wanted) && !isTask
  const needs: Need[] = [
    ...toStartTask(caller, wanted),
    // The role also decides which secrets a task gets.
    [['register_frameworks', hasStorage ? roles.storage : roles.main]],
    ...partsOf(wanted).flatMap(({ kind, name, task }) =>
      toStartTask(caller, task, `${kind}.${name}.`),
    ),
  ]
  if (hasStorage) needs.push(...toCreate(roles))
  if (wanted.login?.includes('reservations'))
    needs.push(...permissionsToReserve(roles.main).map((each): Need => [each, 'login']))
  if (wanted.login?.includes('jobs') && !isTask)
    needs.push(...toGiveJobsLogin(roles, caller, wanted))
  // It preempts the tasks of any other service or job in its role.
  if (wanted.class === 'preferred' && !isInTeam(caller))
    needs.push([['teardown_frameworks', undefined, 'it can end the tasks of others'], 'class'])
  return needs
}

/** All that the login lets a task do. No rule applies to the task itself. */
function toGiveJobsLogin(roles: WorkloadRoles, caller: Caller, wanted: GuardedFields): Need[] {
  const own = wanted.image_user === true ? 'root' : wanted.user || caller.defaultUser
  const permissions: Permission[] = [
    ...actionsOfJobs.map((action): Permission => [action, own]),
    ['register_frameworks', roles.main],
    ['register_frameworks', roles.storage],
    ...toCreate(roles).map(([permission]) => permission),
  ]
  // Tasks with the same role and user have one principal, and so each other's jobs.
  const reserves = wanted.login?.includes('reservations') === true
  const principal = principalOfTask({ role: roles.main, user: own, reserves, jobs: true })
  if (!isInTeam(caller)) permissions.push(['teardown_frameworks', principal])
  return permissions.map((permission) => [permission, 'login'])
}

function toCreate({ storage: role }: WorkloadRoles): Need[] {
  return [
    [['reserve_resources', role], 'storage'],
    [['create_volumes', role], 'storage'],
  ]
}

/** One task of an instance. `at` is its place in the document. */
function toStartTask(caller: Caller, task: GuardedFields, at = ''): Need[] {
  const { user, image_user, volumes = [], devices = [], privileged } = task
  const asPrivileged: Permission[] = privileged ? [['run_tasks', 'root'], toMount(caller, '/')] : []
  return [
    // An image can give any id to any name.
    image_user === true
      ? [['run_tasks', 'root'], `${at}image_user`]
      : [['run_tasks', user || caller.defaultUser], `${at}user`],
    ...volumes
      .filter((volume) => !isPublicMount(pathOf(volume), volume.endsWith(':ro')))
      .map((volume): Need => [toMount(caller, volume), `${at}volumes`, pathOf(volume)]),
    ...devices.map((device): Need => [toMount(caller, device), `${at}devices`, pathOf(device)]),
    ...asPrivileged.map((permission): Need => [permission, `${at}privileged`]),
  ]
}

function pathOf(volume: string): string {
  return volume.split(':')[0] ?? ''
}

/** The agent mounts any path with the rights of root. So without a rule for the path, it takes those. */
function toMount({ acls, principal }: Caller, volume: string): Permission {
  const permission = permissionForHostPath(pathOf(volume))
  if (taskOfPrincipal(principal) !== undefined) return permission
  const [, path] = permission
  const isOpen = acls.permissive !== false || !acls.rules.has('mount_host_paths')
  return isOpen && decide(acls, principal, 'mount_host_paths', path) === undefined
    ? ['run_tasks', 'root']
    : permission
}
