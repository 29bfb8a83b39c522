/** The page for each kind of document. */
import { useEffect, useState } from 'hono/jsx/dom'
import type { PageLocation } from '../location.ts'
import type { Frame, View } from '../view-models.ts'
import { ActorsPage } from './actors.tsx'
import { AgentPage } from './agent.tsx'
import { AgentsPage } from './agent-list.tsx'
import { MapPage } from './agent-map.tsx'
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

interface PageProps {
  readonly view: View
  readonly location: PageLocation
  readonly frame: Frame | undefined
}

export function Page({ view, location, frame }: PageProps) {
  switch (view.page) {
    case 'overview':
      return <OverviewPage view={view} frame={frame} />
    case 'agents':
      return <AgentsPage view={view} location={location} frame={frame} />
    case 'map':
      return <MapPage view={view} location={location} />
    case 'agent':
      return <AgentPage view={view} />
    case 'frameworks':
      return <FrameworksPage view={view} location={location} />
    case 'framework':
      return <FrameworkPage view={view} />
    case 'tasks':
      return <TasksPage view={view} location={location} />
    case 'task':
      return <TaskPage view={view} location={location} />
    case 'sandbox':
      return <SandboxPage view={view} location={location} />
    case 'services':
      return <ServicesPage view={view} location={location} />
    case 'service':
      return <ServicePage key={view.name} view={view} />
    case 'jobs':
      return <JobsPage view={view} location={location} />
    case 'job':
      return <JobPage key={view.name} view={view} />
    case 'queue':
      return <QueuePage view={view} location={location} />
    case 'offers':
      return <OffersPage view={view} location={location} />
    case 'roles':
      return <RolesPage view={view} location={location} />
    case 'maintenance':
      return <MaintenancePage view={view} />
    case 'log':
      return <LogPage view={view} />
    case 'actors':
      return <ActorsPage view={view} location={location} />
    case 'lines':
      return <LinesPage view={view} location={location} />
    case 'events':
      return <EventsPage view={view} location={location} />
    case 'metrics':
      return <MetricsPage view={view} location={location} />
    case 'missing':
      return (
        <div class="empty">
          <h1 tabIndex={-1}>{view.title}</h1>
          <p class="muted">{view.text}</p>
        </div>
      )
  }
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
