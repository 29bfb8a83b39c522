/** The parts of the leading scheduler, from the lowest floor up. README.md says what each one owns. */

import type { Adoption } from './adoption/adoption.ts'
import type { Exclusive } from './core/exclusive.ts'
import { type Core, scheduleEvaluation } from './core/state.ts'
import type { StoredRecord } from './core/store.ts'
import { restoreHook } from './data/restores.ts'
import { createData, type DataState, type StoredData } from './data/state.ts'
import { type FilesState, serveFiles } from './files/sent-files.ts'
import { Followers } from './jobs/followers.ts'
import { Submissions } from './jobs/submissions.ts'
import type { JobsState } from './jobs/workload.ts'
import { loginsHook } from './logins/launching.ts'
import { type LoginMode, Logins } from './logins/list.ts'
import { Names } from './names/table.ts'
import { imagesHook } from './placement/launch/images.ts'
import { createPlacement } from './placement/place.ts'
import type { PlacementState } from './placement/state.ts'
import { registryLoginHook, secretsHook } from './secrets/launching.ts'
import { loadSecrets, type SecretsState } from './secrets/store.ts'
import { createServices, type ServicesState } from './services/state.ts'
import { isRoutedPort, reassignRoutes } from './services/traffic/routing.ts'

export interface SchedulerState extends Core {
  readonly exclusive: Exclusive
  /** The ids that the framework has had, the current one first. */
  readonly frameworkIds: readonly string[]
  /** The ids of the tasks that the master wants back, by inverse offer. */
  readonly notices: Map<string, readonly string[]>
  readonly data: DataState
  readonly files: FilesState
  readonly logins: Logins
  readonly names: Names
  readonly secrets: SecretsState
  readonly placement: PlacementState
  readonly services: ServicesState
  readonly jobs: JobsState
  /** Present if the records have ever been restored from a backup. */
  adoption?: Adoption
}

export function createParts(
  core: Core,
  loaded: readonly StoredRecord[],
  stored: StoredData,
  loginMode: LoginMode,
) {
  const data = createData(core, stored)
  const files = serveFiles(core, loaded)
  const logins = new Logins(core.cx, loginMode)
  const secrets = loadSecrets(core, loaded, () => {
    scheduleEvaluation(core)
    reassignRoutes(services)
  })
  const hooks = [
    secretsHook(secrets),
    imagesHook,
    restoreHook(data),
    registryLoginHook(secrets),
    loginsHook({ ...core, logins }),
  ]
  const isRouted = (port: number): boolean => isRoutedPort(services, port)
  const placement = createPlacement(core, { data, hooks, isRouted })
  const names = new Names(core)
  const services = createServices(core, { data, names, secrets, placement })
  const jobs = {
    ...core,
    files,
    placement,
    submissions: new Submissions(core, loaded),
    followers: new Followers(),
  }
  return { data, files, logins, names, secrets, placement, services, jobs }
}
