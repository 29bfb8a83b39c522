import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import { isList } from '../../protocol/schemas/paging.ts'
import {
  type Consent,
  GetInstances,
  GetJob,
  GetJobs,
  GetService,
  GetServices,
  GetVersions,
} from '../../protocol/work/index.ts'
import {
  inRole,
  type Namespaces,
  namespaceOf,
  qualifyName,
  roleOfName,
} from '../../protocol/work/names.ts'
import type { Selection } from '../../protocol/work/selection.ts'
import { CommandError, usage } from '../base/command-error.ts'
import { readList } from '../base/paging.ts'
import type { ClusterClient, ConnectionOptions } from '../cluster/connection.ts'
import { kindOfLogin } from '../cluster/login.ts'
import { ignoreCodes } from '../cluster/refusals.ts'
import * as option from '../settings/option.ts'
import { ROLE, ROLE_TAKES } from '../workloads/task-spec.ts'

/** For all commands about services and jobs. */
export const roleSetting = {
  role: option.text(
    "role of the services and jobs (default: your team's, else the scheduler's)",
    'ROLE',
  ),
}

export const leaveStorageSetting = {
  leave_storage: option.flag('let a service or job go on without storage that has its data'),
}

export const overwriteSetting = {
  overwrite: option.flag(
    'also replace one that comes from a document, or has a schedule or storage',
  ),
}

/** A client whose documents, however they are sent, have the user's consent. */
export function withConsent(client: ClusterClient, consent: Consent): ClusterClient {
  const request: ClusterClient['request'] = (subject, call, ...rest) => {
    const { apply_work, ...fields } = call as { readonly apply_work?: object }
    const whole = apply_work ? { ...fields, apply_work: { ...apply_work, ...consent } } : call
    return client.request(subject, whole, ...rest)
  }
  return { ...client, request }
}

/**
 * The login of a task may not ask the master, and the broker's refusal would end the command. With this
 * client, it only goes without what the master would add, such as a warning.
 */
export function withinLogin(
  client: ClusterClient,
  options: Pick<ConnectionOptions, 'nats_credentials'>,
): ClusterClient {
  if (kindOfLogin(options) !== 'task') return client
  const refusal = () => new CommandError('DENIED', 'the login of a task may not ask the master')
  return { ...client, master: () => Promise.reject(refusal()) }
}

/** The value of `--role`. @throws CommandError USAGE */
export function roleOf({ role = '' }: ClusterClient): string | undefined {
  if (role === '') return undefined
  if (!ROLE.test(role)) throw usage(`--role: '${role}' must be ${ROLE_TAKES}`)
  return role
}

/** A client whose lists are not limited by `--role`. */
export function inAllRoles(client: ClusterClient): ClusterClient {
  return { ...client, role: '' }
}

/** A name that the user gave, for a command that she may type without `--role`. */
export function advisedName(client: ClusterClient, given: string): string {
  return qualifyName(given, roleOf(client))
}

/**
 * With `--role`, names belong to that role, and lists have only its services and jobs.
 * @throws CommandError NO_SCHEDULER, or the scheduler's refusal
 */
export async function callScheduler<M extends Message>(
  client: ClusterClient,
  call: M,
  fields: Omit<Payload<M>, 'type'>,
): Promise<Reply<M>> {
  const { request, scheduler, subjects } = client
  const role = roleOf(client)
  const send = (paging: object) =>
    scheduler.send(
      inRole({ type: call.name, ...fields, ...paging }, role),
      (document, timeoutMs) => request(subjects.workCall, document, timeoutMs) as Promise<object>,
    )
  try {
    const answer = await (isList(call) ? readList(send) : send({}))
    return (role === undefined ? answer : onlyOfRole(answer, role)) as Reply<M>
  } catch (error) {
    if (!(error instanceof CommandError) || error.code !== 'NO_RESPONDERS') throw error
    throw new CommandError(
      'NO_SCHEDULER',
      `the cluster ${subjects.cluster} has no leading scheduler of services and jobs`,
      'Start one with: meseta start scheduler. After a failure, another one takes over within seconds.',
    )
  }
}

const namedLists = {
  get_services: 'services',
  get_jobs: 'jobs',
  get_queue: 'queue',
  get_secrets: 'secrets',
  get_named_storage: 'storage',
}

function onlyOfRole(answer: Namespaces, role: string): object {
  const namespace = namespaceOf(role, answer)
  const bodies = answer as Record<string, Record<string, ReadonlyArray<{ readonly name: string }>>>
  for (const [field, list] of Object.entries(namedLists)) {
    const own = bodies[field]?.[list]?.filter(({ name }) => roleOfName(name) === namespace)
    if (own !== undefined) return { ...answer, [field]: { ...bodies[field], [list]: own } }
  }
  return answer
}

export async function describeService(client: ClusterClient, name: string) {
  return (await callScheduler(client, GetService, { get_service: { name } })).get_service
}

export async function describeJob(client: ClusterClient, name: string) {
  return (await callScheduler(client, GetJob, { get_job: { name } })).get_job
}

/** @param selection COMPAT(0.9.0): its schedulers list all. */
export async function listServices(client: ClusterClient, selection: Selection = {}) {
  return (await callScheduler(client, GetServices, selection)).get_services.services
}

export async function listJobs(client: ClusterClient, selection: Selection = {}) {
  return (await callScheduler(client, GetJobs, selection)).get_jobs.jobs
}

export async function listVersions(client: ClusterClient, name: string) {
  return (await callScheduler(client, GetVersions, { get_versions: { name } })).get_versions
    .versions
}

export async function listInstances(client: ClusterClient, name: string) {
  const answer = await callScheduler(client, GetInstances, { get_instances: { name } })
  return answer.get_instances.instances
}

/** None if there is no such service. */
export async function instancesOf(client: ClusterClient, name: string) {
  return (await unlessMissing(listInstances(client, name))) ?? []
}

export function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch(ignoreCodes('NOT_FOUND'))
}
