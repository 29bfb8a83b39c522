/** The page for each kind of document. */
import { useEffect, useState } from 'hono/jsx/dom'
import type { Place } from '../place.ts'
import type { Frame, View } from '../view-models.ts'
import { ActorsPage } from './actors.tsx'
import { AgentPage } from './agent.tsx'
import { MapPage } from './agent-map.tsx'
import { AgentsPage } from './agents.tsx'
import { EventsPage } from './events.tsx'
import { FrameworkPage } from './framework.tsx'
import { FrameworksPage } from './frameworks.tsx'
import { JobPage } from './job.tsx'
import { JobsPage } from './jobs.tsx'
import { LinesPage } from './lines.tsx'
import { LogPage } from './log.tsx'
import { MaintenancePage } from './maintenance.tsx'
import { MetricsPage } from './metrics.tsx'
import { OffersPage } from './offers.tsx'
import { OverviewPage } from './overview.tsx'
import { RolesPage } from './roles.tsx'
import { ServicePage } from './service.tsx'
import { ServicesPage } from './services.tsx'
import { TaskPage } from './task.tsx'
import { TasksPage } from './tasks.tsx'

interface PageProps {
  readonly view: View
  readonly place: Place
  readonly frame: Frame | undefined
}

export function Page({ view, place, frame }: PageProps) {
  switch (view.page) {
    case 'overview':
      return <OverviewPage view={view} frame={frame} />
    case 'agents':
      return <AgentsPage view={view} place={place} frame={frame} />
    case 'map':
      return <MapPage view={view} place={place} />
    case 'agent':
      return <AgentPage view={view} />
    case 'frameworks':
      return <FrameworksPage view={view} place={place} />
    case 'framework':
      return <FrameworkPage view={view} />
    case 'tasks':
      return <TasksPage view={view} place={place} />
    case 'task':
      return <TaskPage view={view} place={place} />
    case 'services':
      return <ServicesPage view={view} place={place} />
    case 'service':
      return <ServicePage key={view.name} view={view} />
    case 'jobs':
      return <JobsPage view={view} place={place} />
    case 'job':
      return <JobPage key={view.name} view={view} />
    case 'offers':
      return <OffersPage view={view} place={place} />
    case 'roles':
      return <RolesPage view={view} />
    case 'maintenance':
      return <MaintenancePage view={view} />
    case 'log':
      return <LogPage view={view} />
    case 'actors':
      return <ActorsPage view={view} place={place} />
    case 'lines':
      return <LinesPage view={view} place={place} />
    case 'events':
      return <EventsPage view={view} place={place} />
    case 'metrics':
      return <MetricsPage view={view} place={place} />
    case 'missing':
      return (
        <div class="empty">
          <h1 tabIndex={-1}>{view.title}</h1>
          <p class="muted">{view.text}</p>
        </div>
      )
  }
}

const patienceMs = 300

/** Grey placeholders for the rows, but nothing during a short wait. */
export function Waiting() {
  const [isLong, setLong] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => setLong(true), patienceMs)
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
