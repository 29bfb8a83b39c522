/** What the files of this folder know of an app, and of the service behind it. */
import type {
  ServiceDetails,
  ServiceFailure,
  ServiceState,
  WorkDeployment,
  WorkTask,
} from '../../../protocol/work/index.ts'
import type { MarathonApp } from '../../../src/workloads/import/marathon/app.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'

/** The document as written by the user, after its check. */
export interface App extends MarathonApp {
  readonly [field: string]: unknown
}

/** A service, as described by the scheduler. */
export interface Service extends ServiceDetails {
  readonly state: ServiceState
  readonly document: ServiceDocument
  readonly instances: readonly WorkTask[]
  /** Oldest first, and never empty. */
  readonly deployments: WorkDeployment[]
  readonly failures?: readonly ServiceFailure[]
}
