/** The lists of services and jobs. Their totals do not depend on the filter. */

import {
  GetJobs,
  GetServices,
  type JobState,
  type ServiceState,
} from '../../../../protocol/work/index.ts'
import type { Selection } from '../../../../protocol/work/selection.ts'
import { lacksInstances } from '../../../../src/health/service-state.ts'
import type { JobsView, ServicesView } from '../../../../src/ui/view-models/index.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import { ignoring } from '../../http/responses.ts'
import { paginate, searchText, textFilter } from '../pagination.ts'
import type { Page } from './sources.ts'
import { jobRow, serviceRow } from './workloads.ts'

/** Maximum number listed; the filter finds the others. */
const listedMax = 500

const withoutScheduler = ignoring('NO_RESPONDERS')

export async function servicesView(page: Page): Promise<ServicesView> {
  const ask = (selection: Selection) =>
    askScheduler(GetServices, selection, page.context).catch(withoutScheduler)
  const [answer, notable] = await Promise.all([ask(selectionOf(page)), ask({ notable: true })])
  const { services, total } = answer?.get_services ?? {}
  return {
    page: 'services',
    ...listed(page, services, total, serviceRow),
    lacking: notable?.get_services.services.filter(lacksInstances).length ?? 0,
  }
}

export async function jobsView(page: Page): Promise<JobsView> {
  const ask = (selection: Selection) =>
    askScheduler(GetJobs, selection, page.context).catch(withoutScheduler)
  const answer = await ask(selectionOf(page))
  const unfiltered = searchText(page) === '' ? answer : await ask({ limit: listedMax + 1 })
  const { jobs, total } = answer?.get_jobs ?? {}
  const counted = unfiltered?.get_jobs.jobs ?? []
  return {
    page: 'jobs',
    ...listed(page, jobs, total, jobRow),
    running: counted.filter(({ running = 0 }) => running > 0).length,
    counted: counted.length,
  }
}

/** Asks for one more than it lists, to learn whether the list is cut. */
function selectionOf(page: Page): Selection {
  return { containing: searchText(page), limit: listedMax + 1 }
}

/** @param selected undefined without a scheduler */
function listed<T extends ServiceState | JobState, Row>(
  page: Page,
  selected: readonly T[] | undefined,
  total: number | undefined,
  rowOf: (each: T) => Row,
) {
  // COMPAT(0.9.0): its schedulers list all, and without a total.
  const matches = textFilter(page)
  const matching = (selected ?? []).filter(({ name, description = '' }) =>
    matches(name, description),
  )
  return {
    ...paginate(page, total ?? selected?.length ?? 0, matching.slice(0, listedMax), rowOf),
    isCut: matching.length > listedMax,
    hasScheduler: selected !== undefined,
  }
}
