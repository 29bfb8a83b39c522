/**
 * Refuses a member's call that would take more than her team may hold (team-shares.ts). Only growth
 * is refused, so a team that is beyond its limit keeps what it has, and can still update it.
 */

import type { Failure } from '../../../protocol/errors.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import type { Acls } from '../../../src/security/acl/index.ts'
import {
  allowanceOf,
  type Capacity,
  type Holdings,
  hasSeveralTeams,
  sumByTeam,
} from '../../../src/security/acl/team-shares.ts'
import { differences } from '../../../src/workloads/differences.ts'
import { hasNamedPorts } from '../../../src/workloads/network.ts'
import { claimsOfService } from '../../../src/workloads/route-claims.ts'
import type { JobDocument, ServiceDocument } from '../../../src/workloads/spec.ts'
import { eachDocument, mountsIn } from '../../../src/workloads/uses.ts'
import { conflict } from '../core/reasons.ts'
import { rolesOfName } from '../core/roles.ts'
import type { Core } from '../core/state.ts'
import type { DataState } from '../data/state.ts'
import { addsFile, type FilesState, makeRoom, STORED_BYTES_MAX } from '../files/sent-files.ts'
import { otherDocumentOf } from '../jobs/changes.ts'
import { isActive, type Job } from '../jobs/job.ts'
import { hashOfKey } from '../jobs/keys.ts'
import { PENDING_MAX } from '../jobs/reconciler.ts'
import { KEYS_MAX, scopeOf } from '../jobs/submissions.ts'
import { type JobsState, jobOf, jobWorkloads } from '../jobs/workload.ts'
import { addresses } from '../names/addresses.ts'
import {
  TOTAL_BYTES_MAX as SECRETS_BYTES,
  type SecretsState,
  type StoredSecret,
} from '../secrets/store.ts'
import { type Service, versionOf } from '../services/service.ts'
import { documentOfVersion, revertTarget } from '../services/updates/versions.ts'
import { serviceOf, servicesOf } from '../services/workload.ts'
import { documentsOf } from './namespaces.ts'

const DOCUMENTS_BYTES = 256 * mebibyte
/** Each file, secret and document is also a record, so that countless tiny ones fill a share too. */
const RECORD_BYTES = 1024
/** Shorter variables of a run do not count, so that a team with a full share can start its jobs. */
const FREE_ENV_BYTES = 256

/** The parts that hold something bounded. */
interface Stores extends Core {
  readonly data: DataState
  readonly files: FilesState
  readonly jobs: JobsState
  readonly secrets: SecretsState
}

/** Pairs of a full name and an amount. */
type Amounts = ReadonlyArray<readonly [name: string, amount: number]>

/** Something bounded that teams share. */
interface Kind {
  /** A plural. */
  readonly what: string
  readonly isBytes?: true
  capacity(acls: Acls): Capacity
  held(state: Stores): Amounts
  added(state: Stores, call: WorkCall): Amounts
  /** Frees what nothing needs, and what the team can spare, before a call is refused. */
  tidy?(state: Stores, isEnough: () => boolean, isOfTeam: (name: string) => boolean): void
  advice(team: string, acls: Acls): string
}

const REMOVE = 'Remove services and jobs that are no longer needed'

const files: Kind = {
  what: 'files',
  isBytes: true,
  capacity: ({ teamRoles }) => ({
    ...allReserved(STORED_BYTES_MAX),
    given: new Map(
      [...teamRoles].flatMap(([role, team]) =>
        team?.files_mib === undefined ? [] : [[role, team.files_mib * mebibyte]],
      ),
    ),
  }),
  held: (state) => [...state.files.files].map(([key, { size }]) => [key, size + RECORD_BYTES]),
  added: (state, call) =>
    call.type === 'SEND_FILE' && addsFile(state.files, call.send_file)
      ? [[call.send_file.name, call.send_file.size + RECORD_BYTES]]
      : [],
  tidy: (state, isEnough, isOfTeam) => makeRoom(state.files, isEnough, isOfTeam),
  advice: (team, { teamRoles }) =>
    teamRoles.get(team) === undefined
      ? `${REMOVE}, and wait a minute.`
      : `${REMOVE}, and wait a minute, or ask an administrator for "meseta team set ${team} --files SIZE".`,
}

const secrets: Kind = {
  what: 'secrets',
  isBytes: true,
  capacity: () => allReserved(SECRETS_BYTES),
  held: (state) => [...state.secrets.stored].map(([name, each]) => [name, sizeOfSecret(each)]),
  added(state, call) {
    if (call.type !== 'SET_SECRET') return []
    const { name, value } = call.set_secret
    const present = state.secrets.stored.get(name)
    return [[name, value.length - (present?.value.data.length ?? -RECORD_BYTES)]]
  },
  advice: () => 'Remove secrets that are no longer needed, with "meseta secret rm".',
}

const documents: Kind = {
  what: 'documents',
  isBytes: true,
  capacity: () => allReserved(DOCUMENTS_BYTES),
  held: (state) => [
    ...[...servicesOf(state)].map(([name, each]) => [name, sizeOfService(each)] as const),
    ...jobWorkloads(state).map(({ document: job }) => [job.name, sizeOfJob(job)] as const),
    ...[...state.data.namedStorage.keys()].map((name) => [name, RECORD_BYTES] as const),
  ],
  added(state, call) {
    switch (call.type) {
      case 'APPLY_WORK': {
        const { service, job } = documentsOf(call)
        const storage = new Set(mountsIn({ service, job }).map(({ name }) => name))
        const growth = (all: object, present: (name: string) => object | undefined): Amounts =>
          Object.entries(all).map(([name, each]) => [name, sizeOf(each) - sizeOf(present(name))])
        return [
          ...growth(service, (name) => serviceOf(state, name)?.document?.document),
          ...growth(job, (name) => jobOf(state, name)?.document.document),
          ...[...storage.difference(state.data.namedStorage)].map((name) => [name, RECORD_BYTES]),
        ] as Amounts
      }
      case 'CREATE_STORAGE':
        return [[call.create_storage.name, RECORD_BYTES]]
      case 'START_JOB': {
        const { name, env = {} } = call.start_job
        return [[name, sizeOf(otherDocumentOf(state, call)) + sizeOfEnv(env)]]
      }
      case 'SUBMIT_RUN': {
        // Earlier runs keep the document that it replaces.
        const { name, document, env = {} } = call.submit_run
        const present = jobOf(state, name)?.document.document
        const isOther = present !== undefined && differences(present, document).length > 0
        return [[name, (isOther ? sizeOf(document) : 0) + sizeOfEnv(env)]]
      }
      case 'UPDATE_RUN': {
        // A run that shares its document gets a copy.
        const { name, run } = call.update_run
        const job = jobOf(state, name)?.document
        const { document } = job?.runs.find(({ number }) => number === run) ?? {}
        const users = [job, ...(job?.runs ?? [])].filter((each) => each?.document === document)
        return users.length > 1 ? [[name, sizeOf(document)]] : []
      }
      default:
        return []
    }
  },
  advice: () => `${REMOVE}.`,
}

/** The scheduler subscribes to each, and the masters allow a framework 1,000. Two are its own. */
const roles: Kind = {
  what: 'roles with services or jobs',
  capacity: () => ({ total: 998, reserved: 200 }),
  held: (state) => [...rolesOfWork(state)].map((role) => [`${role}/`, 1]),
  added(state, call) {
    if (call.type !== 'APPLY_WORK') return []
    const wanted = eachDocument(documentsOf(call)).map(({ name }) => roleOf(state, name))
    return [...new Set(wanted).difference(rolesOfWork(state))].map((role) => [`${role}/`, 1])
  },
  advice: () => 'Use a role that already has services or jobs.',
}

const instances = ofServices(({ scale }, count) => Math.max(1, count, scale?.max ?? 0))

/** Each evaluation goes through all tasks that wait. */
const tasks: Kind = {
  what: 'tasks that run or wait',
  capacity: () => ({ total: 200_000, reserved: 100_000 }),
  held: (state) => [
    ...instances.held(state),
    ...jobWorkloads(state).map(
      ({ document: job }) => [job.name, tasksOfRuns(activeDocuments(job))] as const,
    ),
  ],
  added(state, call) {
    if (call.type === 'SUBMIT_RUN') {
      const { name, document } = call.submit_run
      const present = jobOf(state, name)?.document
      const active = present ? activeDocuments(present) : []
      return [[name, tasksOfRuns([...active, document as JobDocument]) - tasksOfRuns(active)]]
    }
    const job = call.type === 'START_JOB' ? jobOf(state, call.start_job.name)?.document : undefined
    if (job === undefined) return instances.added(state, call)
    const active = activeDocuments(job)
    const next = otherDocumentOf(state, call) ?? job.document
    return [[job.name, tasksOfRuns([...active, next]) - tasksOfRuns(active)]]
  },
  advice: () => 'Lower the count or scale.max of services, or stop runs that wait.',
}

/** A listed run with a key counts among the documents. */
const keys: Kind = {
  what: 'keys of runs that are no longer listed',
  capacity: () => ({ total: KEYS_MAX, reserved: KEYS_MAX / 2 }),
  held: ({ jobs }) =>
    [...jobs.submissions.former.countByRole].map(([role, count]) => [role && `${role}/`, count]),
  added(state, call) {
    const { name = '', unknown = 0 } = keysIn(state, call) ?? {}
    return [[name, unknown]]
  },
  advice: () => 'Each ends after a day. Put more tasks into one run.',
}

const kinds: readonly Kind[] = [
  files,
  secrets,
  documents,
  roles,
  tasks,
  keys,
  {
    what: 'addresses for the names of services and instances',
    capacity: () => addresses,
    ...ofServices((document, count) => 1 + (hasNamedPorts(document) ? count : 0)),
    advice: () => 'Lower the count of services that have all_ports, or a port with a number.',
  },
  // Every agent keeps all aliases, and every proxy all routes.
  {
    what: 'aliases',
    capacity: () => ({ total: 10_000, reserved: 5000 }),
    ...ofServices(({ aliases = [] }) => aliases.length),
    advice: () => 'Remove aliases that are no longer needed.',
  },
  {
    what: 'routed host names and paths',
    capacity: () => ({ total: 10_000, reserved: 5000 }),
    ...ofServices((document) => claimsOfService(document).length),
    advice: () => 'Remove routes that are no longer needed, or route a wildcard.',
  },
]

/** @param calls the parts of one request */
export function refusalOfShares(
  state: Stores,
  acls: Acls,
  calls: readonly WorkCall[],
): Failure | undefined {
  // A team whose share is full must still learn that it has submitted a run.
  if (calls.some((call) => keysIn(state, call)?.unknown === 0)) return undefined
  const byRole = (amounts: Amounts): Holdings =>
    amounts.map(([name, amount]) => [roleOf(state, name), amount])
  for (const kind of hasSeveralTeams(acls) ? kinds : [files, secrets, documents]) {
    // What one document gives up does not pay for another: a revert may bring it back.
    const growth = calls
      .flatMap((call) => kind.added(state, call))
      .filter(([, amount]) => amount > 0)
    for (const [team, wanted] of sumByTeam(acls, byRole(growth))) {
      if (team === undefined) continue
      const allowance = () => allowanceOf(acls, team, kind.capacity(acls), byRole(kind.held(state)))
      const fits = ({ limit, used } = allowance()) => used + wanted <= limit
      if (fits()) continue
      kind.tidy?.(state, fits, (name) => sumByTeam(acls, byRole([[name, 1]])).has(team))
      if (fits()) continue
      const { limit, used } = allowance()
      const text = kind.isBytes ? sizeText : String
      const may = kind.isBytes ? `store ${text(limit)} of` : `have ${text(limit)}`
      const problem = `The team ${team} may ${may} ${kind.what}. That leaves ${text(Math.max(0, limit - used))}, but this needs ${text(wanted)}. ${kind.advice(team, acls)}`
      // The catalogue would cut the advice short.
      return { ...conflict(problem), message: problem }
    }
  }
  return undefined
}

/** Undefined if the call has no key. */
function keysIn({ jobs }: Stores, call: WorkCall) {
  const count = (name: string, all: readonly string[]) => {
    const unknown = all.filter((key) => !jobs.submissions.knows(hashOfKey(scopeOf(name), key)))
    return { name, unknown: unknown.length }
  }
  if (call.type === 'RELEASE_RUNS') return count(call.release_runs.name, call.release_runs.keys)
  if (call.type !== 'SUBMIT_RUN' || call.submit_run.key === undefined) return undefined
  return count(call.submit_run.name, [call.submit_run.key])
}

function allReserved(total: number): Capacity {
  return { total, reserved: total }
}

/** For what depends only on the document and the count of each service. */
function ofServices(
  measure: (document: ServiceDocument, count: number) => number,
): Pick<Kind, 'held' | 'added'> {
  const heldBy = (service: Service | undefined) => {
    if (service === undefined) return 0
    // An update that fails returns to its former version without a call.
    const from = service.update?.from
    const former = from === undefined ? undefined : versionOf(service, from)
    const all = [service.document, ...(former ? [documentOfVersion(service, former)] : [])]
    return Math.max(...all.map((document) => measure(document, service.count)))
  }
  return {
    held: (state) => [...servicesOf(state)].map(([name, service]) => [name, heldBy(service)]),
    added: (state, call) =>
      changedServices(state, call).map(([name, document, count]) => {
        const present = serviceOf(state, name)?.document
        const { min = 0, max = Number.POSITIVE_INFINITY } = document.scale ?? {}
        const after = Math.min(max, Math.max(min, count ?? present?.count ?? 1))
        return [name, measure(document, after) - heldBy(present)]
      }),
  }
}

/** The services as the call would leave them. Without a count, they keep theirs. */
function changedServices(
  state: Stores,
  call: WorkCall,
): Array<readonly [name: string, document: ServiceDocument, count: number | undefined]> {
  if (call.type === 'APPLY_WORK')
    return Object.entries(documentsOf(call).service).map(([name, each]) => [name, each, each.count])
  if (call.type === 'SCALE_SERVICE') {
    const { name, count } = call.scale_service
    const service = serviceOf(state, name)?.document
    return service ? [[name, service.document, count]] : []
  }
  if (call.type !== 'REVERT_SERVICE') return []
  const { name, version, count } = call.revert_service
  const service = serviceOf(state, name)?.document
  const target = service && revertTarget(service, version)
  return service && target ? [[name, documentOfVersion(service, target), count]] : []
}

function rolesOfWork(state: Stores): Set<string> {
  return new Set(state.workloads.values().map(({ document }) => roleOf(state, document.name)))
}

function roleOf(state: Stores, name: string): string {
  return rolesOfName(state.roles, name).main
}

function activeDocuments({ runs }: Job): JobDocument[] {
  return runs.filter(isActive).map(({ document }) => document)
}

/** The arrays of a job put only their next tasks into the queue, and a gang all of them. */
function tasksOfRuns(runs: readonly JobDocument[]): number {
  const countOf = (isGang: boolean) =>
    sum(runs, ({ together, count }) => (together === isGang ? count : 0))
  return countOf(true) + Math.min(countOf(false), PENDING_MAX)
}

/** With the former values that instances still use. */
function sizeOfSecret({ value, former }: StoredSecret): number {
  return RECORD_BYTES + value.data.length + sum(former, (each) => each.value?.data.length ?? 0)
}

/** Its largest version stands for its history, which has a limit of its own. */
function sizeOfService({ document, versions }: Service): number {
  const sizes = versions.map(({ template, settings }) => bytesOf(template) + bytesOf(settings))
  return RECORD_BYTES + Math.max(bytesOf(document), ...sizes)
}

function sizeOfJob({ document, runs }: Job): number {
  const all = new Set([document, ...runs.map((run) => run.document)])
  return sum(all, sizeOf) + sum(runs, ({ env }) => sizeOfEnv(env))
}

function sizeOfEnv(env: object): number {
  return Math.max(0, bytesOf(env) - FREE_ENV_BYTES)
}

function sizeOf(document: object | undefined): number {
  return document === undefined ? 0 : bytesOf(document) + RECORD_BYTES
}

/** A changed document is a new object. */
const knownBytes = new WeakMap<object, number>()

function bytesOf(value: object | undefined): number {
  if (value === undefined) return 0
  return knownBytes.getOrInsertComputed(value, () => JSON.stringify(value).length)
}

function sum<T>(all: Iterable<T>, amountOf: (each: T) => number): number {
  let total = 0
  for (const each of all) total += amountOf(each)
  return total
}

function sizeText(bytes: number): string {
  if (bytes < mebibyte) return `${Math.floor(bytes / 1024)} KiB`
  return `${Math.floor((10 * bytes) / mebibyte) / 10} MiB`
}
