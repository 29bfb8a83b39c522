/** The services and jobs that wait. */

import { GetQueue, type QueueEntry } from '../../../../protocol/work/index.ts'
import type { QueueRow, QueueView } from '../../../../src/ui/view-models/index.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import { ignoring } from '../../http/responses.ts'
import { paginate, textFilter } from '../pagination.ts'
import type { Page } from './sources.ts'

export async function queueView(page: Page): Promise<QueueView> {
  const answer = await askScheduler(GetQueue, {}, page.context).catch(ignoring('NO_RESPONDERS'))
  const queue = answer?.get_queue.queue ?? []
  const matches = textFilter(page)
  const matching = queue.filter(({ name, role, owner = '' }) => matches(name, role, owner))
  return {
    page: 'queue',
    hasScheduler: answer !== undefined,
    tasks: queue.reduce((sum, { waiting }) => sum + waiting, 0),
    ...paginate(page, queue.length, matching, queueRow),
  }
}

function queueRow({ share, submitted, starts_by, preempts_at, ...rest }: QueueEntry): QueueRow {
  return {
    ...rest,
    share: Math.round(share * 100),
    submitted: submitted * 1000,
    ...(starts_by !== undefined && { startsBy: starts_by * 1000 }),
    ...(preempts_at !== undefined && { preemptsAt: preempts_at * 1000 }),
  }
}
