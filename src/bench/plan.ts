/** A run of one benchmark over one or more cases. A plan is plain data, so that a task can carry it. */
import { type ActorsCase, type ActorsResult, measureActors } from './actors.ts'
import { type EntitiesCase, type EntitiesResult, measureEntities } from './entities.ts'
import {
  measureOffers,
  measureTasks,
  type OffersCase,
  type OffersResult,
  type RunOptions,
  type TasksCase,
  type TasksResult,
} from './frameworks.ts'
import type { Environment } from './machine.ts'
import { environmentOf, type Testbed } from './testbed.ts'

export type Plan = { readonly durationMs: number } & (
  | { readonly benchmark: 'offers'; readonly cases: readonly OffersCase[] }
  | { readonly benchmark: 'tasks'; readonly cases: readonly TasksCase[] }
  | { readonly benchmark: 'actors'; readonly cases: readonly ActorsCase[] }
  | { readonly benchmark: 'entities'; readonly cases: readonly EntitiesCase[] }
)

export type Case = Plan['cases'][number]
export type CaseResult = OffersResult | TasksResult | ActorsResult | EntitiesResult

/** What a run reports. Each case ends with its result. */
export type RunEvent =
  | { readonly step: string; readonly detail: string }
  | { readonly environment: Environment }
  | { readonly result: CaseResult }

/** Measures the cases in order. */
export async function runPlan(
  testbed: Testbed,
  plan: Plan,
  freePort: RunOptions['freePort'],
  report: (event: RunEvent) => void,
): Promise<void> {
  const options = { durationMs: plan.durationMs, freePort }
  const reporting = {
    ...testbed,
    progress: (step: string, detail = '') => report({ step, detail }),
  }
  const each = async <T>(
    cases: readonly T[],
    run: (testbed: Testbed, given: T, options: RunOptions) => Promise<CaseResult>,
  ) => {
    for (const given of cases) report({ result: await run(reporting, given, options) })
  }
  report({ environment: await environmentOf(testbed) })
  if (plan.benchmark === 'offers') await each(plan.cases, measureOffers)
  else if (plan.benchmark === 'tasks') await each(plan.cases, measureTasks)
  else if (plan.benchmark === 'entities') await each(plan.cases, measureEntities)
  else await each(plan.cases, measureActors)
}
