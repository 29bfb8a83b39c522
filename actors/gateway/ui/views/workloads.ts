/** Services and jobs, as described by their scheduler. */

import type { Message, Payload, Reply } from '../../../../protocol/message.ts'
import { type Route, splitRoute } from '../../../../protocol/routes.ts'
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
import { shownState } from '../../../../src/client/service-state.ts'
import { certificateWarnings } from '../../../../src/proxy/certificate.ts'
import type { MissingView } from '../../../../src/ui/view-models.ts'
import type {
  JobRow,
  JobsView,
  JobView,
  RunRow,
  ServiceRow,
  ServicesView,
  ServiceView,
  Traffic,
} from '../../../../src/ui/workload-view-models.ts'
import type { ServiceDocument } from '../../../../src/workloads/spec.ts'
import { suspectTasks } from '../../../../src/workloads/unhealthy-tasks.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import { CallRefused } from '../../http/responses.ts'
import type { Contents } from '../../mirror/index.ts'
import { link, type PageLocation } from '../location.ts'
import { textFilter } from '../pagination.ts'
import { rounded, withoutUndefined } from '../rows.ts'
import { outputLink } from '../task-output.ts'
import { failedChecks } from './failed-checks.ts'
import { serviceHistory } from './service-history.ts'
import type { ViewSources } from './sources.ts'
import { factsOf } from './workload-facts.ts'

/** Undefined if the answer is one of these refusals. */
async function askUnless<M extends Message>(
  codes: readonly string[],
  call: M,
  fields: Omit<Payload<M>, 'type'>,
  { context }: ViewSources,
): Promise<Reply<M> | undefined> {
  try {
    return await askScheduler(call, fields, context)
  } catch (error) {
    if (error instanceof CallRefused && codes.includes(error.code)) return undefined
    throw error
  }
}

export interface Workloads {
  readonly services: readonly ServiceState[]
  readonly jobs: readonly JobState[]
}

/** All services and jobs. Rejects with CallRefused. */
export async function listWorkloads({ context }: Pick<ViewSources, 'context'>): Promise<Workloads> {
  const [{ get_services }, { get_jobs }] = await Promise.all([
    askScheduler(GetServices, {}, context),
    askScheduler(GetJobs, {}, context),
  ])
  return { services: get_services.services, jobs: get_jobs.jobs }
}

/** Maximum number shown; the filter finds the others. */
const rowsMax = 500

export async function servicesView(
  location: PageLocation,
  _: Contents,
  sources: ViewSources,
): Promise<ServicesView> {
  const answer = await askUnless(['NO_RESPONDERS'], GetServices, {}, sources)
  const services = answer?.get_services.services ?? []
  const matches = textFilter(location)
  return {
    page: 'services',
    hasScheduler: answer !== undefined,
    total: services.length,
    rows: services
      .filter(({ name, description = '' }) => matches === undefined || matches(name, description))
      .slice(0, rowsMax)
      .map(serviceRow),
  }
}

function serviceRow(service: ServiceState): ServiceRow {
  const { name, count, running, available, completed, version, description, reason } = service
  return {
    name,
    state: shownState(service),
    count,
    running,
    available,
    version,
    ...withoutUndefined({ completed, description, reason }),
  }
}

/** `/services/NAME` */
export async function serviceView(
  { path }: PageLocation,
  contents: Contents,
  sources: ViewSources,
): Promise<ServiceView | MissingView> {
  const name = path[1] ?? ''
  const gone = ['NO_RESPONDERS', 'NOT_FOUND', 'INVALID_MESSAGE']
  const [answer, listed, routed] = await Promise.all([
    askUnless(gone, GetService, { get_service: { name } }, sources),
    askUnless(gone, GetInstances, { get_instances: { name } }, sources),
    askUnless(gone, GetRoutes, {}, sources),
  ])
  if (answer === undefined || listed === undefined) return missing('service', name)
  const { service, document, completed = [], failures = [] } = answer.get_service
  const { instances } = listed.get_instances
  const linkTo = taskLinks(
    instances.map(({ task_id }) => task_id),
    contents,
  )
  const { outcome } = service
  const route = routed?.get_routes.routes.find((each) => each.service === name)
  const suspects = suspectTasks(document as ServiceDocument, instances, failures)
  const [history, checks] = await Promise.all([
    serviceHistory(answer.get_service, contents, sources),
    failedChecks(suspects, contents, sources),
  ])
  return {
    page: 'service',
    ...serviceRow(service),
    history,
    failedChecks: checks,
    document: factsOf(document),
    instances: instances.map((each) => ({
      index: each.index,
      version: each.version,
      state: each.state,
      task: each.task_id,
      link: linkTo(each.task_id),
      agent: each.agent_id,
      host: each.hostname,
      ports: Object.entries(each.ports)
        .map(([port, number]) => `${port} ${number}`)
        .join(', '),
      launched: each.launched * 1000,
    })),
    completions: completed.map((each) => ({
      index: each.index,
      version: each.version,
      task: each.task_id,
      link: outputLink(each),
      agent: each.agent_id,
      host: each.hostname,
      ended: each.ended * 1000,
    })),
    ...withoutUndefined({
      outcome: outcome && { ...outcome, ended: outcome.ended * 1000 },
      traffic: route && trafficOf(route, sources.now()),
    }),
  }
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

export async function jobsView(
  location: PageLocation,
  _: Contents,
  sources: ViewSources,
): Promise<JobsView> {
  const answer = await askUnless(['NO_RESPONDERS'], GetJobs, {}, sources)
  const jobs = answer?.get_jobs.jobs ?? []
  const matches = textFilter(location)
  const shown = jobs
    .filter(({ name, description = '' }) => matches === undefined || matches(name, description))
    .slice(0, rowsMax)
  return {
    page: 'jobs',
    hasScheduler: answer !== undefined,
    total: jobs.length,
    rows: shown.map(jobRow),
  }
}

type LinkTo = (taskId: string) => string

function jobRow(job: JobState): JobRow {
  const { name, paused, description, trigger, next, last, owner, waits_for: waitsFor } = job
  // Schedulers of release 0.2.0 do not count them.
  const { running = last?.state === 'running' ? 1 : 0, waiting = 0 } = job
  return {
    name,
    paused,
    running,
    waiting,
    ...withoutUndefined({
      description,
      trigger,
      owner,
      waitsFor,
      next: next && next * 1000,
      last: last && runRow(last),
    }),
  }
}

/** Maximum number of links to the output of one run. */
const tasksShown = 3

function runRow(run: RunState): RunRow {
  const { number, due, cause, state, begun, ended, reason, failures, tasks, progress } = run
  const { failed_tasks: failed = [] } = run
  const others = tasks.filter(({ index }) => !failed.some((each) => each.index === index))
  return {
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
    ...withoutUndefined({
      begun: begun && begun * 1000,
      ended: ended && ended * 1000,
      reason,
      submitter: run.submitter,
      progress,
      used: run.usage,
      settings: run.settings && factsOf(withWordsForNone(run.settings)),
    }),
  }
}

function withWordsForNone(settings: RunSettings): Record<string, unknown> {
  const none = (name: string) => (name === 'parallelism' ? 'unlimited' : 'none')
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [name, value || none(name)]),
  )
}

/** `/jobs/NAME` */
export async function jobView(
  { path }: PageLocation,
  _: Contents,
  sources: ViewSources,
): Promise<JobView | MissingView> {
  const name = path[1] ?? ''
  const gone = ['NO_RESPONDERS', 'NOT_FOUND', 'INVALID_MESSAGE']
  const answer = await askUnless(gone, GetJob, { get_job: { name } }, sources)
  if (answer === undefined) return missing('job', name)
  const { job, document, next, runs } = answer.get_job
  return {
    page: 'job',
    ...jobRow(job),
    upcoming: next.map((at) => at * 1000),
    runs: runs.map(runRow),
    document: factsOf(document),
  }
}

function missing(kind: 'service' | 'job', name: string): MissingView {
  return {
    page: 'missing',
    title: `There is no such ${kind}`,
    text: `${name} may have been removed, or there is no scheduler.`,
  }
}

/** Addresses of tasks, whose framework the scheduler does not name. Empty for forgotten tasks. */
function taskLinks(ids: readonly string[], { tasks }: Contents): LinkTo {
  const wanted = new Set(ids)
  const links = new Map<string, string>()
  for (const { id, framework } of wanted.size > 0 ? tasks : []) {
    if (wanted.has(id)) links.set(id, link('tasks', framework, id))
  }
  return (id) => links.get(id) ?? ''
}
