import { type WorkCall, workJobCalls } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import {
  decide,
  isPublicMount,
  type Permission,
  permissionForHostPath,
} from '../../../src/security/acl/index.ts'
import { partsOf, tasksOf } from '../../../src/workloads/parts.ts'
import { serviceToRunIn } from '../../../src/workloads/scale.ts'
import type { JobDocument, ServiceDocument } from '../../../src/workloads/spec.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import type { Routed } from '../../../src/workloads/traffic.ts'
import { rolesOfName, type WorkloadRoles } from '../core/roles.ts'
import type { Workload } from '../core/workload.ts'
import { holdersFor, usersOf } from '../data/holders.ts'
import { isJob, storageOf, usersOfStorage } from '../data/named.ts'
import { otherDocumentOf } from '../jobs/changes.ts'
import { jobOf } from '../jobs/workload.ts'
import { usersOfSecrets } from '../secrets/uses.ts'
import { newShadowedClaims } from '../services/traffic/routing.ts'
import { documentOf, revertTarget } from '../services/updates/versions.ts'
import { ServiceWorkload, servicePrefix } from '../services/workload.ts'
import type { SchedulerState } from '../state.ts'
import type { Caller } from './handlers.ts'
import { documentsOf } from './namespaces.ts'

/** The fields of a document that need permissions. */
type GuardedFields = Partial<
  Pick<
    ServiceDocument,
    | 'user'
    | 'image_user'
    | 'volumes'
    | 'devices'
    | 'privileged'
    | 'storage'
    | 'class'
    | 'init'
    | 'sidecar'
  >
>

/** A service or job that exists. */
export interface ExistingWorkload {
  /** Absent for a part of one, if the caller may see the whole. */
  readonly name?: string
  readonly owner: string | undefined
  /** Its tasks: those that should run, and those of other versions that still do. */
  readonly tasks: readonly GuardedFields[]
}

/** A permission, the field of a document that needs it, and the path of a host that it is for. */
export type Need = readonly [permission: Permission, field?: string, path?: string]

/** What a call needs for a subject, such as `job.backup`, and the subject if it exists. */
type SubjectNeeds = readonly [subject: string, needs: Need[], present?: ExistingWorkload]

export function roleOf({ defaultRole }: Caller, name: string): string {
  return roleOfName(name) ?? defaultRole
}

export function isInTeam({ acls, principal }: Caller): boolean {
  return acls.teams.has(principal)
}

function isOwner(caller: Caller, owner: string | undefined): boolean {
  return owner === caller.principal || isInTeam(caller)
}

export function existingService({ document: service }: ServiceWorkload): ExistingWorkload {
  const { name, owner, versions, members, target } = service
  const document = documentOf(service)
  const running = new Set(members.map(({ version }) => version))
  const others = versions.filter(({ number }) => number !== target && running.has(number))
  return { name, owner, tasks: [document, ...others.map(({ template }) => template)] }
}

export function existingJob(job: {
  name: string
  owner?: string
  document: JobDocument
}): ExistingWorkload {
  return { name: job.name, owner: job.owner, tasks: [job.document] }
}

/** The permissions of a call, by service or job, as in `job.backup`. */
export function needsOfCall(state: SchedulerState, caller: Caller, call: WorkCall): SubjectNeeds[] {
  const toMountNamed = (name: string): Need[] => {
    const present = state.namedStorage.get(name)
    if (present === undefined || isOwner(caller, present.owner)) return []
    const why = `the storage ${name} belongs to another login`
    return [[['teardown_frameworks', present.owner, why], 'storage']]
  }
  const toDestroyData = (name: string, owner: string | undefined): Permission => [
    'destroy_volumes',
    owner,
    undefined,
    roleOf(caller, name),
  ]
  const toRun = (name: string, ...tasks: readonly GuardedFields[]) =>
    tasks.flatMap((each) => [
      ...toLaunch(rolesOfName(state.roles, name), caller, each),
      ...storageOf(name, each).flatMap(([storage]) => toMountNamed(storage)),
    ])
  // A run may have another document than its job.
  const other = otherDocumentOf(state, call)
  const toStart = (present: ExistingWorkload) => [
    ...toStop(caller, present),
    ...toRun(present.name ?? '', ...present.tasks),
    ...(other === undefined
      ? []
      : [...toRead(caller, present), ...toRun(present.name ?? '', other)]),
  ]
  const read = (present: ExistingWorkload) => toRead(caller, present)
  const stop = (present: ExistingWorkload) => toStop(caller, present)
  const serviceOf = (name: string) => {
    const workload = state.workloads.get(servicePrefix + name)
    return workload instanceof ServiceWorkload ? workload : undefined
  }
  const service = (
    { name }: { readonly name: string },
    needs: (present: ExistingWorkload, workload: ServiceWorkload) => Need[],
  ): SubjectNeeds[] => {
    const workload = serviceOf(name)
    if (workload === undefined) return []
    const present = existingService(workload)
    return [[`service.${name}`, needs(present, workload), present]]
  }
  const job = (
    { name }: { readonly name: string },
    needs: (present: ExistingWorkload) => Need[],
  ): SubjectNeeds[] => {
    const workload = jobOf(state, name)
    if (workload === undefined) return []
    const present = existingJob(workload.document)
    return [[`job.${name}`, needs(present), present]]
  }
  const existing = ({ document }: Workload, needs: (present: ExistingWorkload) => Need[]) =>
    (isJob(document) ? job : service)(document, needs)
  const storage = (
    name: string,
    bindings = state.retainedVolumes.get(name) ?? {},
  ): SubjectNeeds => [
    `service.${name}`,
    Object.values(bindings)
      .filter(({ owner }) => !isOwner(caller, owner))
      .map(({ owner }) => [
        ['teardown_frameworks', owner, 'the data belongs to another login'],
        'storage',
      ]),
  ]
  // The new tasks inherit the data, the routes and the pending runs of the old ones.
  const replace = (present: ExistingWorkload): Need[] => {
    const inRole: Need = [['use_role', roleOf(caller, present.name ?? '')]]
    return isOwner(caller, present.owner) ? [inRole] : [...read(present), ...toStart(present)]
  }
  // A shadowed route gets the traffic of its holder as soon as that one lets go.
  const holders = (name: string, routed: Routed) =>
    newShadowedClaims(state, name, routed).flatMap(({ by }) =>
      service({ name: by }, (present) =>
        replace(present).map(([permission]) => [permission, 'route']),
      ),
    )
  // The commands of `scale` can do whatever the tasks can in which they run.
  const runsIn = (name: string, { scale }: Pick<ServiceDocument, 'scale'>) =>
    scale?.run_in === undefined
      ? []
      : service({ name: serviceToRunIn(name, scale) }, (present) =>
          [...replace(present), ...toRun(name, ...present.tasks)].map(([permission]) => [
            permission,
          ]),
        )
  switch (call.type) {
    case 'APPLY_WORK': {
      const given = documentsOf(call)
      const own = Object.entries({ service, job }).flatMap(([kind, present]) =>
        Object.entries<GuardedFields>(given[kind as 'service' | 'job']).flatMap(
          ([name, document]): SubjectNeeds[] => [
            ...present({ name }, replace),
            // A new service takes over the data that a removed one with its name has left.
            ...(kind === 'service' ? [storage(name)] : []),
            [`${kind}.${name}`, toRun(name, document)],
          ],
        ),
      )
      return [
        ...own,
        ...Object.entries(given.service).flatMap(([name, document]) => [
          ...holders(name, document),
          ...runsIn(name, document),
        ]),
      ]
    }
    case 'GET_SCHEDULER':
    case 'GET_SERVICES':
    case 'GET_INSTANCE_PORTS':
    case 'GET_JOBS':
    case 'GET_QUEUE':
    case 'GET_ROUTES':
    case 'GET_SECRETS':
    case 'GET_NAMED_STORAGE':
      return []
    case 'GET_FILE':
      return [...service(call.get_file, read), ...job(call.get_file, read)]
    case 'SET_SECRET':
    case 'REMOVE_SECRET': {
      const [name = ''] = namesIn(call)
      const inRole: Need = [['register_frameworks', roleOf(caller, name)]]
      // A new value changes what uses it.
      const users = (usersOfSecrets(state).get(name) ?? []).flatMap((user) =>
        (user instanceof ServiceWorkload ? service : job)(user.document, toStart),
      )
      return [[`secret.${name}`, [inRole]], ...users]
    }
    case 'GET_SERVICE':
      return service(call.get_service, read)
    case 'GET_VERSIONS':
      return service(call.get_versions, read)
    case 'GET_INSTANCES':
      return service(call.get_instances, read)
    case 'GET_STORAGE':
      return [
        ...service(call.get_storage, read),
        [
          `service.${call.get_storage.name}`,
          [[['view_roles', rolesOfName(state.roles, call.get_storage.name).storage], 'storage']],
        ],
      ]
    case 'RETRY_SERVICE':
      return service(call.retry_service, toStart)
    case 'PROMOTE_SERVICE':
      return service(call.promote_service, toStart)
    case 'RESTART_SERVICE':
      return service(call.restart_service, toStart)
    case 'SCALE_SERVICE':
      return service(call.scale_service, (present, { document }) =>
        call.scale_service.count > document.count ? toStart(present) : stop(present),
      )
    case 'REVERT_SERVICE': {
      const { name, version } = call.revert_service
      const { document } = serviceOf(name) ?? {}
      const wanted = document && revertTarget(document, version)
      if (document === undefined || wanted === undefined) return service({ name }, toStart)
      const { settings = document.document } = wanted
      const tasks = { class: settings.class, ...wanted.template }
      return [
        ...service({ name }, (present) => [...stop(present), ...toRun(name, tasks)]),
        ...holders(name, settings),
        ...runsIn(name, settings),
      ]
    }
    case 'CANCEL_DEPLOYMENT':
      return service(call.cancel_deployment, stop)
    case 'SHARE_TRAFFIC':
      return service(call.share_traffic, stop)
    case 'REMOVE_SERVICE':
      return service(call.remove_service, stop)
    case 'FORGET_STORAGE': {
      const { name } = call.forget_storage
      const bindings = serviceOf(name)?.document.homes ?? state.retainedVolumes.get(name) ?? {}
      const creators = Object.values(bindings).map(({ owner }) => owner)
      if (creators.length === 0) creators.push(undefined)
      // The masters check the same when the caller goes on to destroy the volumes.
      const toDestroy = creators.map((owner): Need => [toDestroyData(name, owner), 'storage'])
      return [...service({ name }, stop), storage(name, bindings), [`service.${name}`, toDestroy]]
    }
    case 'START_TRANSFER': {
      // It gives and takes what new tasks of the service could read and write.
      const { name, index, kind, named_storage } = call.start_transfer
      const all = holdersFor(
        state,
        kind,
        named_storage ? { storage: name } : { service: name, index },
      )
      return [
        ...usersOf(state, all).flatMap((user) =>
          existing(user, (present) => [...read(present), ...toStart(present)]),
        ),
        ...all.map(
          (each): SubjectNeeds =>
            'storage' in each
              ? [
                  `storage.${each.storage}`,
                  [...toCreate(rolesOfName(state.roles, name)), ...toMountNamed(each.storage)],
                ]
              : storage(each.service, serviceOf(each.service)?.document.homes),
        ),
      ]
    }
    case 'CREATE_STORAGE': {
      const { name } = call.create_storage
      return [[`storage.${name}`, toCreate(rolesOfName(state.roles, name))]]
    }
    case 'FORGET_NAMED_STORAGE': {
      const { name } = call.forget_named_storage
      const toDestroy: Need = [toDestroyData(name, state.namedStorage.get(name)?.owner)]
      const users = usersOfStorage(state, 'all').get(name) ?? []
      return [
        [`storage.${name}`, [toDestroy, ...toMountNamed(name)]],
        ...users.flatMap((user) => existing(user, stop)),
      ]
    }
    case 'GET_JOB':
      return job(call.get_job, read)
    case 'START_JOB':
      return job(call.start_job, toStart)
    case 'PAUSE_JOB':
      return job(call.pause_job, call.pause_job.paused ? stop : toStart)
    case 'STOP_RUN':
      return job(call.stop_run, stop)
    case 'REMOVE_JOB':
      return job(call.remove_job, stop)
    default: {
      // Any other call reads its service or job, or may start tasks of it.
      const { type } = call as WorkCall
      const [name] = namesIn(call)
      if (name === undefined) return []
      const isOfJob = workJobCalls.some((each) => each.name === type)
      return (isOfJob ? job : service)({ name }, type.startsWith('GET_') ? read : toStart)
    }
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

function toStop(caller: Caller, { owner }: ExistingWorkload): Need[] {
  if (isOwner(caller, owner)) return []
  return [
    [
      owner === undefined
        ? ['teardown_frameworks', owner, 'it has no owner']
        : ['teardown_frameworks', owner],
    ],
  ]
}

function toLaunch(roles: WorkloadRoles, caller: Caller, wanted: GuardedFields): Need[] {
  const hasStorage = usesStorage(wanted)
  const needs: Need[] = [
    ...toStart(caller, wanted),
    // The role also decides which secrets a task gets.
    [['register_frameworks', hasStorage ? roles.storage : roles.main]],
    ...partsOf(wanted).flatMap(({ kind, name, task }) => toStart(caller, task, `${kind}.${name}.`)),
  ]
  if (hasStorage) needs.push(...toCreate(roles))
  // It preempts the tasks of any other service or job in its role.
  if (wanted.class === 'preferred' && !isInTeam(caller))
    needs.push([['teardown_frameworks', undefined, 'it can end the tasks of others'], 'class'])
  return needs
}

function toCreate({ storage: role }: WorkloadRoles): Need[] {
  return [
    [['reserve_resources', role], 'storage'],
    [['create_volumes', role], 'storage'],
  ]
}

/** One task of an instance. `at` is its place in the document. */
function toStart(caller: Caller, task: GuardedFields, at = ''): Need[] {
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
  const [, path] = permission
  const isOpen = acls.permissive !== false || !acls.rules.has('mount_host_paths')
  return isOpen && decide(acls, principal, 'mount_host_paths', path) === undefined
    ? ['run_tasks', 'root']
    : permission
}
