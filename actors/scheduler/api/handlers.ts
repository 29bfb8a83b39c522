/** The interface between the dispatcher (calls.ts) and the handlers of operators' calls. */

import type { Failure } from '../../../protocol/errors.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import type { PendingRemoval, SchedulerState } from '../state.ts'
import type { Workload } from '../workload.ts'
import type { Caller } from './access.ts'

/** Answers a call. Call one of these once, now or in a later turn. */
export interface Answer {
  done(body?: object): void
  refused(problem: Failure): void
  /** For a body with lists, which may be sent in pages. */
  listed(body: object): void
  /** Writes a changed service or job, and then answers. */
  save(workload: Workload, body?: () => object): void
  /** Answers when a record is removed. */
  removing(record: string, body?: object): PendingRemoval
}

type CallOf<Type extends WorkCall['type']> = Extract<WorkCall, { type: Type }>

export type Handlers<Type extends WorkCall['type'] = WorkCall['type']> = {
  readonly [K in Type]: (
    state: SchedulerState,
    call: CallOf<K>,
    answer: Answer,
    caller?: Caller,
  ) => void
}
