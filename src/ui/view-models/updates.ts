/** What the live stream sends to a page. */
import type { AgentsView, AgentView, MaintenanceView, MapView } from './agents.ts'
import type { FrameworksView, FrameworkView, OffersView, RolesView } from './allocation.ts'
import type { EntitiesView, EntityServicesView, EntityView } from './entities.ts'
import type { EntitySearchView } from './entity-search.ts'
import type { ActorsView, EventsView, LinesView, LogView, MetricsView } from './internals.ts'
import type { Frame, OverviewView } from './overview.ts'
import type { MissingView } from './page-parts.ts'
import type { QueueView } from './queue.ts'
import type { SandboxView, TasksView, TaskView } from './tasks.ts'
import type { JobsView, JobView, ServicesView, ServiceView } from './workloads.ts'

/** What the pages offer only to some logins. Without `change`, a login may only read. */
export type PageAction =
  | `${'drain' | 'deactivate' | 'reactivate'}_agents`
  | 'mark_agents_gone'
  | 'update_maintenance_schedules'
  | `${'start' | 'stop'}_maintenances`
  | 'access_mesos_logs'
  | 'view_metrics'
  | 'view_actors'
  | 'change'

/** A message of the live stream with the changes since the previous one. */
export interface ViewUpdate {
  readonly now: number
  /** In the first message. */
  readonly denied?: readonly PageAction[]
  readonly frame?: Frame
  readonly view?: View
}

export type View =
  | OverviewView
  | AgentsView
  | MapView
  | AgentView
  | FrameworksView
  | FrameworkView
  | TasksView
  | TaskView
  | SandboxView
  | ServicesView
  | ServiceView
  | EntityServicesView
  | EntitiesView
  | EntityView
  | EntitySearchView
  | JobsView
  | JobView
  | QueueView
  | OffersView
  | RolesView
  | MaintenanceView
  | LogView
  | ActorsView
  | LinesView
  | EventsView
  | MetricsView
  | MissingView
