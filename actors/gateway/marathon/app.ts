/** What the files of this folder know of an app, and of the service behind it. */
import type {
  ServiceDetails,
  ServiceFailure,
  ServiceState,
  WorkTask,
} from '../../../protocol/work/index.ts'
import type { MarathonApp } from '../../../src/workloads/import/marathon/app.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'

/** The document as written by the user, after its check. */
export interface App extends MarathonApp {
  readonly [field: string]: unknown
}

/** A service, as described by the scheduler. Its `deployments` are never empty. */
export interface Service extends ServiceDetails {
  readonly state: ServiceState
  readonly document: ServiceDocument
  readonly instances: readonly WorkTask[]
  readonly failures?: readonly ServiceFailure[]
}
