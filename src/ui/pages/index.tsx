/** The page for each kind of document. */

import { useState } from 'hono/jsx/dom'
import type { JSX } from 'hono/jsx/dom/jsx-runtime'
import type { PageProps } from '../components.tsx'
import { inPageWords } from '../denials.ts'
import { useEffect } from '../effect.ts'
import type { View } from '../view-models/index.ts'
import { ActorsPage, NodeMenu } from './actors.tsx'
import { AgentPage } from './agent.tsx'
import { AgentsPage } from './agent-list.tsx'
import { MapPage } from './agent-map.tsx'
import { EntityPage } from './entity.tsx'
import { EntitiesPage } from './entity-list.tsx'
import { EntitySearchPage } from './entity-search.tsx'
import { EntityServicesPage } from './entity-services.tsx'
import { EventsPage } from './events.tsx'
import { FrameworkPage } from './framework.tsx'
import { FrameworksPage } from './framework-list.tsx'
import { JobPage } from './job.tsx'
import { JobsPage } from './job-list.tsx'
import { MaintenancePage } from './maintenance.tsx'
import { MetricsPage } from './metrics.tsx'
import { LinesPage } from './node-log.tsx'
import { OffersPage } from './offers.tsx'
import { OverviewPage } from './overview.tsx'
import { QueuePage } from './queue.tsx'
import { LogPage } from './replicated-log.tsx'
import { RolesPage } from './roles.tsx'
import { SandboxPage } from './sandbox.tsx'
import { ServicePage } from './service.tsx'
import { ServicesPage } from './service-list.tsx'
import { TaskPage } from './task.tsx'
import { TasksPage } from './task-list.tsx'

type Draw<Shown extends View> = (props: PageProps<Shown>) => JSX.Element

const pages: { readonly [Shown in View as Shown['page']]: Draw<Shown> } = {
  overview: OverviewPage,
  agents: AgentsPage,
  map: MapPage,
  agent: AgentPage,
  frameworks: FrameworksPage,
  framework: FrameworkPage,
  tasks: TasksPage,
  task: TaskPage,
  sandbox: SandboxPage,
  services: ServicesPage,
  service: ServicePage,
  'entity-services': EntityServicesPage,
  entities: EntitiesPage,
  entity: EntityPage,
  'entity-search': EntitySearchPage,
  jobs: JobsPage,
  job: JobPage,
  queue: QueuePage,
  offers: OffersPage,
  roles: RolesPage,
  maintenance: MaintenancePage,
  log: LogPage,
  actors: ActorsPage,
  lines: LinesPage,
  events: EventsPage,
  metrics: MetricsPage,
  missing: ({ view, location }) => (
    <div class="empty">
      <h1 tabIndex={-1}>{view.title}</h1>
      <p class="muted">{inPageWords(view.text)}</p>
      {view.choice && (
        <p class="section">
          <NodeMenu choice={view.choice} location={location} />
        </p>
      )}
    </div>
  ),
}

export function Page(props: PageProps<View>) {
  const { view } = props
  const Shown = pages[view.page] as Draw<View>
  // What was typed for one service or job must not apply to the next.
  return <Shown key={'name' in view ? view.name : undefined} {...props} />
}

const delayMs = 300

/** Grey placeholders for the rows, but nothing during a short wait. */
export function Waiting() {
  const [isLong, setLong] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => setLong(true), delayMs)
    return () => clearTimeout(timer)
  }, [])
  if (!isLong) return null
  return (
    <div class="waiting" aria-busy="true">
      <p class="unseen">Loading</p>
      {Array.from({ length: 12 }, (_, index) => (
        <i key={index} style={{ width: `${90 - ((index * 17) % 40)}%` }} />
      ))}
    </div>
  )
}
