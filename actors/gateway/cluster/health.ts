/** The cluster's health, for the overview and the metrics. */

import { GetFrameworks } from '../../../protocol/operator/index.ts'
import { expectsScheduler } from '../../../protocol/work/framework.ts'
import {
  type FailingHost,
  GetJobs,
  GetServices,
  type JobState,
  type ServiceState,
} from '../../../protocol/work/index.ts'
import { withTimeout } from '../../../src/base/time.ts'
import {
  type Health,
  judge,
  readFactsIfLed,
  type SchedulerFact,
} from '../../../src/health/index.ts'
import type { GatewayContext } from '../context.ts'
import { CallRefused, ignoring } from '../http/responses.ts'
import { askScheduler } from './ask-scheduler.ts'

export interface Work {
  readonly scheduler: SchedulerFact
  readonly services?: readonly ServiceState[]
  readonly without_proxy?: readonly string[]
  readonly jobs?: readonly JobState[]
  readonly failing_hosts?: readonly FailingHost[]
}

/** The verdict needs only the notable services and jobs, and the metrics need all. */
type Wanted = { readonly notable: true } | { readonly with_metrics: true }

/** @param timeoutMs a leader that hangs must not keep the last answer, which may say that all is well */
export async function readHealth(
  context: GatewayContext,
  timeoutMs = 3000,
  wanted: Wanted = { notable: true },
): Promise<Health & Work> {
  const { reads, cluster } = context
  const silent: Work = { scheduler: 'silent' }
  const asked = readFactsIfLed((call) => reads.read(call)).catch(ignoring())
  const [facts = { reports: [] }, work = silent] = await Promise.all([
    withTimeout(asked, cluster.clock, timeoutMs),
    withTimeout(readWork(context, wanted), cluster.clock, timeoutMs),
  ])
  return { ...judge({ ...facts, ...work }), ...work }
}

async function readWork(context: GatewayContext, wanted: Wanted): Promise<Work> {
  try {
    const [{ get_services }, { get_jobs }] = await Promise.all([
      askScheduler(GetServices, wanted, context),
      askScheduler(GetJobs, { notable: 'notable' in wanted }, context),
    ])
    return { scheduler: 'up', ...get_services, ...get_jobs }
  } catch (error) {
    if (!(error instanceof CallRefused)) throw error
    if (error.code === 'DENIED') return { scheduler: 'denied' }
    if (error.code !== 'NO_RESPONDERS') return { scheduler: 'silent' }
    const known = await context.reads.read(GetFrameworks).catch(ignoring())
    return {
      scheduler: expectsScheduler(known?.get_frameworks.frameworks ?? []) ? 'silent' : 'none',
    }
  }
}
