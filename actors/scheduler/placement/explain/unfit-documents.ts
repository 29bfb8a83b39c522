/** Warns of services and jobs that would not run, or only in part, even in an idle cluster. */
import type { Finding, Reason } from '../../../../protocol/work/index.ts'
import { type Amounts, addAmounts, noAmounts } from '../../../../src/workloads/fit/amounts.ts'
import { idleMetricText, limitsText } from '../../../../src/workloads/fit/obstacles.ts'
import { quotaExcess, quotaUseOf } from '../../../../src/workloads/fit/quota.ts'
import type {
  JobDocument,
  ServiceDocument,
  Template,
  WorkloadDocuments,
} from '../../../../src/workloads/spec.ts'
import { eachDocument } from '../../../../src/workloads/uses.ts'
import { because, maybe } from '../../core/reasons.ts'
import { rolesOfName, topRoleOf } from '../../core/roles.ts'
import type { Core } from '../../core/state.ts'
import { OUTDATED_MS } from '../../core/survey.ts'
import { type Question, type Trials, trialsOf } from './trial.ts'

/** So that the answer fits into a message. */
const WARNINGS_MAX = 1000

/** The most instances that one call places on trial, because the scheduler waits meanwhile. */
const INSTANCES_MAX = 2000

/** Empty without a survey, and while a new master still waits for its agents. */
export function unfitWarnings(state: Core, documents: WorkloadDocuments): Finding[] {
  const trials = state.surveyor.isFresh(OUTDATED_MS) ? trialsOf(state) : undefined
  if (trials === undefined || trials.survey.awaited.length > 0) return []
  /** By top-level role: what the services so far need together. */
  const lasting = new Map<string, Amounts>()
  let instancesLeft = INSTANCES_MAX
  const findings = eachDocument(documents).flatMap(({ kind, name, document }) => {
    const service = 'update' in document ? document : undefined
    if (service?.count === 0 && service.scale === undefined) return []
    const count = countAtOnce(state, kind, name, document)
    const top = topRoleOf(rolesOfName(state.roles, name).main)
    const beside = lasting.getOrInsertComputed(top, noAmounts)
    const use = quotaUseOf(document, count)
    const excess = quotaExcess(top, trials.survey.limits.get(top) ?? {}, use, beside)
    if (kind === 'service') addAmounts(beside, use)
    const isSpare = document.class === 'spare'
    const question = { name, template: document as Template, place: document.place, isSpare }
    const metric = trials.metric('idle', { ...question, count: kind === 'job' ? count : 1 })
    const hasCount = service !== undefined && service.mode !== 'global' && count > 1
    const tried = hasCount && metric === undefined ? Math.min(count, instancesLeft) : 0
    instancesLeft -= tried
    const all: Array<Reason | undefined> = [
      metric && because('FITS_NOWHERE', `fits on no agent: ${idleMetricText(metric)}`),
      tried > 1 ? explainPartialFit(trials, { ...question, count: tried }, count) : undefined,
      maybe('QUOTA_REACHED', excess),
    ]
    return all.flatMap((reason) => (reason === undefined ? [] : { ...reason, kind, name }))
  })
  const [last, ...others] = findings.splice(WARNINGS_MAX - 1)
  const more = others.length > 0 ? `. ${others.length} more such warnings are not shown` : ''
  return last === undefined ? findings : [...findings, { ...last, message: last.message + more }]
}

/** Undefined if idle agents have room for the instances in question, of `count` in all. */
function explainPartialFit(trials: Trials, question: Question, count: number): Reason | undefined {
  const metric = trials.metric('idle', question)
  if (metric === undefined) return undefined
  const room = `wants ${count} instances, and even an idle cluster has room for only ${metric.placed}`
  return because('NO_ROOM', `${room}; ${limitsText(metric)}`)
}

/** The tasks of an array can take turns. A service without a count keeps the one that it has. */
function countAtOnce(
  { workloads }: Core,
  kind: string,
  name: string,
  document: ServiceDocument | JobDocument,
): number {
  if (!('update' in document)) return document.together ? document.count : 1
  const present = workloads.get(`${kind}/${name}`)?.wanted()[0].count
  return document.scale?.min ?? document.count ?? present ?? 1
}
