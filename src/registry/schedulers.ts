/** Decisions about the framework ids of the scheduler of services and jobs. */
import { put } from './contents.ts'
import { changed, type Decisions } from './decision.ts'

export const schedulers: Decisions<'RECORD_SCHEDULER'> = {
  RECORD_SCHEDULER: (contents, { id }) =>
    changed(contents.schedulers.has(id) ? [] : [put('schedulers', id, true)]),
}
