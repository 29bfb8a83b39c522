/** Finds out what a document changes. */

import type { Reason } from '../../../../protocol/work/index.ts'
import { boundsOf } from '../../../../src/workloads/linux-spec.ts'
import { tasksOf } from '../../../../src/workloads/parts.ts'
import type {
  JobDocument,
  ServiceDocument,
  WorkloadDocuments,
} from '../../../../src/workloads/spec.ts'
import { because } from '../../core/reasons.ts'
import { storageWarnings } from '../../data/documents.ts'
import { jobChanges } from '../../jobs/changes.ts'
import { serviceChanges } from '../../services/updates/changes.ts'
import type { SchedulerState } from '../../state.ts'
import type { Change } from '../change.ts'
import type { Caller } from '../handlers.ts'
import { isInTeam } from '../needs.ts'
import { secretWarnings } from './secrets.ts'

/**
 * @param caller owns the services and jobs that do not exist yet
 * @param author of new versions, if the caller has no login
 */
export function changesOf(
  state: SchedulerState,
  { service, job }: WorkloadDocuments,
  caller?: Caller,
  author?: string,
): Change[] {
  const owner = caller?.principal
  const owned = owner === undefined ? {} : { owner }
  const changes = [
    ...serviceChanges(
      state,
      service,
      owned,
      owner ?? author,
      caller !== undefined && isInTeam(caller),
    ),
    ...jobChanges(state, job, owned),
  ]
  const ofStorage = storageWarnings(state, { service, job }, changes)
  return changes.map((change) => {
    const { kind, name } = change.summary
    const document = { service, job }[kind][name]
    const missing = document === undefined ? [] : secretWarnings(state, name, document)
    const limits =
      document === undefined || change.summary.change === 'none' ? [] : ulimitWarnings(document)
    const warnings = [
      ...change.warnings,
      ...missing,
      ...limits,
      ...(ofStorage.get(change.workload.record) ?? []),
    ]
    const texts = warnings.length > 0 && { warnings: warnings.map(({ message }) => message) }
    return { ...change, warnings, summary: { ...change.summary, ...texts } }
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
