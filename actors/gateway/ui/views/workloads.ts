/** Services and jobs, as described by their scheduler. */

import { type Route, splitRoute } from '../../../../protocol/network/routes.ts'
import type { ServiceAccess } from '../../../../protocol/work/index.ts'
import {
  GetInstances,
  GetJob,
  GetJobs,
  GetRoutes,
  GetService,
  GetServices,
  type JobState,
  type RunSettings,
  type RunState,
  type ServiceState,
} from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../../protocol/work/names.ts'
import { defined } from '../../../../src/base/defined.ts'
import { describeAccess } from '../../../../src/health/service-access.ts'
import { certificateWarnings } from '../../../../src/proxy/certificate.ts'
import { link } from '../../../../src/ui/address.ts'
import type { Fact } from '../../../../src/ui/fact.ts'
import type {
  JobRow,
  JobView,
  MissingView,
  RunRow,
  ServiceRow,
  ServiceView,
  Traffic,
} from '../../../../src/ui/view-models/index.ts'
import type { ServiceDocument } from '../../../../src/workloads/spec.ts'
import { suspectTasks } from '../../../../src/workloads/unhealthy-tasks.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import { CallRefused } from '../../http/responses.ts'
import type { Contents } from '../../mirror/index.ts'
import { rounded } from '../rows.ts'
import { outputLink } from '../task-output.ts'
import { failedChecks } from './failed-checks.ts'
import { currentFailures, endedRow, placeOf, serviceHistory } from './service-history.ts'
import { stateOnPages } from './service-troubles.ts'
import type { Page, ViewSources } from './sources.ts'
import { factsOf } from './workload-facts.ts'

export interface Workloads {
  readonly services: readonly ServiceState[]
  readonly jobs: readonly JobState[]
}

/** At least the services and jobs whose names contain the text. Rejects with CallRefused. */
export async function listWorkloads(
  { context }: Pick<ViewSources, 'context'>,
  containing: string,
): Promise<Workloads> {
  const [{ get_services }, { get_jobs }] = await Promise.all([
    askScheduler(GetServices, { containing }, context),
    askScheduler(GetJobs, { containing }, context),
  ])
  return { services: get_services.services, jobs: get_jobs.jobs }
}

export function serviceRow(service: ServiceState): ServiceRow {
  const { name, count, running, available, completed, version, description, reason } = service
  const state = stateOnPages(service)
  return defined({
    name,
    state,
    count,
    running,
    available,
    completed,
    version,
    description,
    reason,
  })
}

/** `/services/NAME` */
export function serviceView(page: Page): Promise<ServiceView | MissingView> {
  return readService(page).catch((error) => missing('service', page, error))
}

async function readService(page: Page): Promise<ServiceView> {
  const { path, contents, context } = page
  const name = path[1] ?? ''
  const [answer, running, routed] = await Promise.all([
    askScheduler(GetService, { get_service: { name } }, context),
    askScheduler(GetInstances, { get_instances: { name } }, context),
    askScheduler(GetRoutes, { for_proxy: false }, context),
  ])
  const { service, document, completed = [], failures = [], access } = answer.get_service
  const { instances } = running.get_instances
  const links = taskLinks(new Set(instances.map(({ task_id }) => task_id)), contents)
  const { outcome } = service
  const route = routed.get_routes.routes.find((each) => each.service === name)
  const current = currentFailures(service, instances, failures)
  const suspects = suspectTasks(document as ServiceDocument, instances, current)
  const [history, checks] = await Promise.all([
    serviceHistory(answer.get_service, current, page),
    failedChecks(suspects, page),
  ])
  return {
    page: 'service',
    ...serviceRow(service),
    hasState: Boolean((document as ServiceDocument).state_replicas),
    history,
    failedChecks: checks,
    document: [
      ...accessFacts(service.name, document as ServiceDocument, access),
      ...factsOf(document),
    ],
    instances: instances.map((each) => ({
      ...placeOf(each),
      state: each.state,
      link: links.get(each.task_id) ?? '',
      ports: Object.entries(each.ports)
        .map(([port, number]) => `${port} ${number}`)
        .join(', '),
      launched: each.launched * 1000,
    })),
    completions: completed.map((each) => endedRow(each, outputLink(each))),
    ...defined({
      outcome: outcome && { ...outcome, ended: outcome.ended * 1000 },
      traffic: route && trafficOf(route, page.now()),
    }),
  }
}

function accessFacts(
  name: string,
  document: ServiceDocument,
  access: ServiceAccess | undefined,
): Fact[] {
  if (access === undefined) return []
  const refused = access.refused.map(({ from }) => from).join(', ')
  return [
    { name: 'Who may connect', value: describeAccess(name, document, access) },
    ...(refused === '' ? [] : [{ name: 'Refused lately', value: refused }]),
  ]
}

function trafficOf(route: Route, nowMs: number): Traffic {
  const shares = new Map<number, number>()
  for (const { version, weight } of route.targets) {
    shares.set(version, (shares.get(version) ?? 0) + weight)
  }
  const rules = splitRoute(route)
  const ways = rules.map(({ kind, listen, hosts, path, tls }) => [
    listen === undefined ? kind : `${kind} on port ${listen}`,
    ...hosts,
    ...(path === '/' || path === '' ? [] : [`path ${path}`]),
    ...(tls === undefined ? [] : [`TLS with ${tls.secret}`]),
  ])
  const warnings = [...new Set(rules.flatMap(({ tls }) => certificateWarnings(tls, nowMs)))]
  return {
    way: ways.map((way) => way.join(', ')).join('; '),
    ...(warnings.length > 0 && { warnings }),
    shares: [...shares].map(([version, percent]) => ({ version, percent: rounded(percent) })),
  }
}

export function jobRow(job: JobState): JobRow {
  const { name, paused, description, trigger, next, last, owner, waits_for: waitsFor } = job
  const { running = 0, waiting = 0 } = job
  return defined({
    name,
    paused,
    running,
    waiting,
    description,
    trigger,
    owner,
    waitsFor,
    next: next && next * 1000,
    last: last && runRow(last),
  })
}

/** Maximum number of links to the output of one run. */
const tasksShown = 3

function runRow(run: RunState): RunRow {
  const { number, due, cause, state, begun, ended, reason, failures, tasks, progress } = run
  const { failed_tasks: failed = [] } = run
  const others = tasks.filter(({ index }) => !failed.some((each) => each.index === index))
  return defined({
    number,
    due: due * 1000,
    cause,
    state,
    failures,
    tasks: [...failed, ...others].slice(0, tasksShown).map((task) => ({
      id: task.task_id,
      index: task.index,
      link: outputLink(task),
      ...(failed.includes(task) && { failedOn: task.hostname }),
    })),
    begun: begun && begun * 1000,
    ended: ended && ended * 1000,
    reason,
    submitter: run.submitter,
    owner: ownerOf(run),
    progress,
    used: run.usage,
    settings: run.settings && factsOf(withWordsForNone(run.settings)),
  })
}

function ownerOf({ id: runId, owner }: RunState): RunRow['owner'] {
  if (owner === undefined) return undefined
  const { kind, name, entity, id } = owner
  if (entity === undefined || id === undefined) return { kind, name }
  const service = qualifyName(name, roleOfName(runId))
  return { kind, name: `${entity}/${id}`, link: link('entities', service, entity, id) }
}

function withWordsForNone(settings: RunSettings): Record<string, unknown> {
  const none = (name: string) => (name === 'parallelism' ? 'unlimited' : 'none')
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [name, value || none(name)]),
  )
}

/** `/jobs/NAME` */
export function jobView(page: Page): Promise<JobView | MissingView> {
  return readJob(page).catch((error) => missing('job', page, error))
}

async function readJob({ path, context }: Page): Promise<JobView> {
  const name = path[1] ?? ''
  const answer = await askScheduler(GetJob, { get_job: { name } }, context)
  const { job, document, next, runs } = answer.get_job
  return {
    page: 'job',
    ...jobRow(job),
    upcoming: next.map((at) => at * 1000),
    runs: runs.map(runRow),
    document: factsOf(document),
  }
}

/** Says why the scheduler has not described a service or job. Throws any other error again. */
function missing(kind: 'service' | 'job', { path, query }: Page, error: unknown): MissingView {
  const [, name] = path
  const view = (title: string, text: string): MissingView => ({ page: 'missing', title, text })
  const code = error instanceof CallRefused ? error.code : undefined
  if (code === 'NO_RESPONDERS')
    return view('No scheduler is running', `The ${kind} ${name} appears when a scheduler answers.`)
  // The name in an address may be any text.
  if (code !== 'NOT_FOUND' && code !== 'INVALID_MESSAGE') throw error
  return query.has('removed')
    ? view(`The ${kind} ${name} was removed`, 'To bring it back, apply its document again.')
    : view(`There is no such ${kind}`, `No ${kind} is called ${name}. It may have been removed.`)
}

/** Addresses of tasks by id, because the scheduler does not name their framework. */
function taskLinks(ids: ReadonlySet<string>, { tasks }: Contents): Map<string, string> {
  const links = new Map<string, string>()
  for (const { id, framework } of ids.size > 0 ? tasks : []) {
    if (ids.has(id)) links.set(id, link('tasks', framework, id))
  }
  return links
}
