/** Applies documents, or tells what they would change. */

import type { Failure } from '../../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../../protocol/result.ts'
import type { Finding, Reason, WorkCall, WorkChange } from '../../../../protocol/work/index.ts'
import { boundsOf } from '../../../../src/workloads/linux-spec.ts'
import { tasksOf } from '../../../../src/workloads/parts.ts'
import type {
  JobDocument,
  ServiceDocument,
  WorkloadDocuments,
} from '../../../../src/workloads/spec.ts'
import { because, invalid, refusalAbout, withRefusals } from '../../core/reasons.ts'
import { saveWorkload, whenSaved } from '../../core/state.ts'
import type { Change } from '../../core/workload.ts'
import {
  declareStorage,
  sizeWarnings,
  storageRefusals,
  writerWarnings,
} from '../../data/documents.ts'
import { leftStorageRefusals } from '../../data/left-storage.ts'
import { sourceRefusals } from '../../files/sent-files.ts'
import { jobChanges, jobRefusals } from '../../jobs/changes.ts'
import { lookUpIn } from '../../jobs/workload.ts'
import { loginRefusals } from '../../logins/launching.ts'
import { unfitWarnings } from '../../placement/explain/unfit-documents.ts'
import { groupWarnings } from '../../placement/explain/unfit-groups.ts'
import { updateWarning } from '../../placement/explain/update-room.ts'
import { secretWarnings } from '../../secrets/store.ts'
import { cycleRefusals } from '../../services/dependencies.ts'
import type { Service } from '../../services/service.ts'
import { replicaWarning } from '../../services/state-replicas.ts'
import { tlsWarnings } from '../../services/traffic/certificates.ts'
import { serviceChanges, serviceRefusals } from '../../services/updates/changes.ts'
import type { SchedulerState } from '../../state.ts'
import { maySee } from '../access.ts'
import { ownerRefusals, ownerWarnings } from '../file-owners.ts'
import { formerDefaultWarnings } from '../former-defaults.ts'
import type { Caller, Handlers } from '../handlers.ts'
import { answerIn, recordAnswer } from '../idempotency.ts'
import { documentsOf } from '../namespaces.ts'
import { isInTeam } from '../needs.ts'
import { enforcementWarnings, exemptionWarnings, reachabilityWarnings } from '../network-access.ts'
import { overwriteRefusals } from '../overwriting.ts'
import { consentOf } from '../submitting.ts'
import { type Applied, submitRun } from './submissions.ts'

type ApplyCall = Extract<WorkCall, { type: 'APPLY_WORK' }>

export const applyCalls: Handlers<SchedulerState, 'APPLY_WORK' | 'SUBMIT_RUN'> = {
  APPLY_WORK(state, call, answer, caller) {
    const applied = apply(state, call, caller)
    if (!applied.ok) return answer.refused(applied.error)
    const { written, ...apply_work } = applied.value
    whenSaved(state, written, () => answer.done({ apply_work }))
  },

  SUBMIT_RUN(state, { submit_run }, answer, caller) {
    const { name, document } = submit_run
    const work = { service: {}, job: { [name]: document } }
    const call = { type: 'APPLY_WORK', apply_work: { work, ...consentOf(submit_run) } } as const
    submitRun(state.jobs, submit_run, answer, caller, () => apply(state, call, caller))
  },
}

function apply(
  state: SchedulerState,
  call: ApplyCall,
  caller: Caller | undefined,
): Result<Applied, Failure> {
  const {
    plan = false,
    unsent,
    author,
    from_command,
    overwrite,
    leave_storage,
    share_data,
    folder_digest,
  } = call.apply_work
  const { request_id: id = '' } = call
  const documents = documentsOf(call)
  const owner = caller?.principal
  const owned = owner === undefined ? {} : { owner }
  const isMember = caller !== undefined && isInTeam(caller)
  const all = [
    ...serviceChanges(state.services, documents.service, owned, owner ?? author, isMember),
    ...jobChanges(state.jobs, documents.job, owned),
  ]
  const coming = unsent && new Set(unsent)
  const writers = writerWarnings(state.data, all, (each) => maySee(caller, each))
  // A repeated request must not be refused for the submission that it has made itself.
  const fresh = all.filter(({ workload }) => answerIn(workload.document, id) === undefined)
  const refusals = [
    ...(share_data ? [] : writers.flatMap(refusalOfWriter)),
    ...(from_command && !overwrite ? overwriteRefusals(fresh, lookUpIn(state.jobs)) : []),
    ...(leave_storage || overwrite ? [] : leftStorageRefusals(state.data, all)),
    ...cycleRefusals(state, documents.service),
    ...sourceRefusals(state.files, documents, (sha256) => plan && (coming?.has(sha256) ?? true)),
    ...serviceRefusals(state.services, documents.service),
    ...jobRefusals(state.jobs, documents.job),
    ...loginRefusals(state, documents),
    ...storageRefusals(state.data, documents, all),
    ...ownerRefusals(state.data, all),
  ]
  if (refusals[0] !== undefined) return err(withRefusals(invalid(refusals[0].message), refusals))
  const warnings = [
    ...formerDefaultWarnings(call),
    ...ownWarnings(state, documents, all),
    ...sizeWarnings(state.data, documents),
    ...ownerWarnings(state.data, documents),
    ...reachabilityWarnings(state, documents),
    ...groupWarnings(state.placement, documents, all),
    ...unfitWarnings(state, documents),
    ...roomWarnings(state, documents, all, plan),
    ...(plan ? enforcementWarnings(state.placement, documents) : []),
    ...exemptionWarnings(state, documents),
    ...writers,
  ]
  const byDocument = Map.groupBy(warnings, ({ kind, name }) => `${kind}/${name}`)
  const storage = plan ? [] : declareStorage(state.data, documents, owner)
  const changes = all.map((change) => {
    const { workload, document } = change
    const texts = byDocument.get(workload.record)?.map(({ message }) => message)
    const summary = { ...change.summary, ...(texts && { warnings: texts }) }
    const before = answerIn(workload.document, id)
    if (before !== undefined || plan) return (before as WorkChange | undefined) ?? summary
    if (id !== '') recordAnswer(document, { id, at_ms: state.cx.now(), answer: summary })
    if (state.adoption === undefined) change.apply()
    else state.adoption.apply(change)
    noteSource(state, change, from_command === true)
    noteFolder(state, change, folder_digest)
    return summary
  })
  const written = [...all.map(({ workload }) => workload.record), ...storage]
  return ok({ changes, warnings, written })
}

/** Two database servers on one directory destroy its data. A job is usually a client of that service. */
function refusalOfWriter({ kind, name = '', ...writer }: Finding): Finding[] {
  if (kind !== 'service') return []
  const message = `${writer.message}. To rename that service, first run "meseta service rm ${writer.service}", which keeps its data. If both can share the data, add --share-data`
  return refusalAbout({ kind, name }, { ...writer, message })
}

/** Also for a document that changes nothing. */
function noteSource(
  state: SchedulerState,
  { workload, summary }: Change,
  isCommand: boolean,
): void {
  const record = workload.document
  // A command that repeats a document does not take its place.
  const isOfCommand = isCommand && (summary.change !== 'none' || record.from_command === true)
  if (record.former_defaults === undefined && isOfCommand === (record.from_command ?? false)) return
  // A document that lacks one of these fields has been refused.
  delete record.former_defaults
  if (isOfCommand) record.from_command = true
  else delete record.from_command
  saveWorkload(state, workload)
}

function noteFolder(state: SchedulerState, { workload }: Change, digest: string | undefined): void {
  if (digest === undefined || digest === workload.document.folder_digest) return
  workload.document.folder_digest = digest
  saveWorkload(state, workload)
}

function ownWarnings(
  state: SchedulerState,
  documents: WorkloadDocuments,
  changes: readonly Change[],
): Finding[] {
  return changes.flatMap(({ summary: { kind, name, change }, warnings }) => {
    const document = documents[kind][name] as ServiceDocument | JobDocument
    const all = [
      ...warnings,
      ...secretWarnings(state.secrets, name, document),
      ...('update' in document ? tlsWarnings(state.services, name, document) : []),
      ...(change === 'none' ? [] : ulimitWarnings(document)),
    ]
    return all.map((each) => ({ ...each, kind, name }))
  })
}

function roomWarnings(
  { placement }: SchedulerState,
  { service }: WorkloadDocuments,
  changes: readonly Change[],
  isPlan: boolean,
): Finding[] {
  return changes.flatMap(({ workload, document: record, summary: { kind, name, change } }) => {
    const document = kind === 'service' ? service[name] : undefined
    if (document === undefined) return []
    return [
      isPlan && change === 'replace' ? updateWarning(placement, workload, document) : undefined,
      replicaWarning(placement, record as Service),
    ].flatMap((warning) => (warning === undefined ? [] : { ...warning, kind, name }))
  })
}

/** The kernel's default for `fs.nr_open`. Only an agent knows the value of its host. */
const USUAL_OPEN_FILES_MAX = 2 ** 20

function ulimitWarnings(document: ServiceDocument | JobDocument): Reason[] {
  const isHigh = tasksOf(document)
    .flatMap(({ ulimits = {} }) => Object.entries(ulimits))
    .some(([name, limit]) => /^nofile$/i.test(name) && boundsOf(limit)[1] > USUAL_OPEN_FILES_MAX)
  if (!isHigh) return []
  const message = `cannot start on a host whose sysctl fs.nr_open is below its ulimit nofile: ask for at most ${USUAL_OPEN_FILES_MAX}, which hosts usually allow`
  return [because('NEVER_STARTS', message)]
}
