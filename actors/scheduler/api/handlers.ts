/** The interface between the dispatcher (serve.ts) and the handlers of operators' calls. */

import type { Failure } from '../../../protocol/errors.ts'
import type { WorkCall } from '../../../protocol/work/index.ts'
import type { Acls } from '../../../src/security/acl/index.ts'
import type { PendingRemoval } from '../core/state.ts'
import type { Workload } from '../core/workload.ts'

/** A login, and what its calls are checked with. */
export interface Caller {
  readonly principal: string
  readonly acls: Acls
  /** The user of tasks that do not name one. */
  readonly defaultUser: string
  /** The role of names that do not have one. */
  readonly defaultRole: string
  /** Ports that no team may route. */
  readonly reservedPorts?: readonly number[]
}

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

/** A table of handlers gets only the state of the part that it calls. */
export type Handlers<State, Type extends WorkCall['type']> = {
  readonly [K in Type]: (state: State, call: CallOf<K>, answer: Answer, caller?: Caller) => void
}
