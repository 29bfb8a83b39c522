import type { Child } from 'hono/jsx'
import { Charts } from '../chart.tsx'
import { Command, PageHeader, type PageProps, Resources, Share, useFirst } from '../components.tsx'
import { count, stateLabel } from '../format.ts'
import { href } from '../location.ts'
import { Icon, MarkOf } from '../marks.tsx'
import { may } from '../permissions.ts'
import { Age, Time } from '../times.tsx'
import type { Alert, EventRow, OverviewView } from '../view-models/index.ts'

export function OverviewPage({ view, frame }: PageProps<OverviewView>) {
  const { elected, version, masters, resources, series, matters, frameworks, events } = view
  const master = frame?.leader
  if (frame && Object.keys(frame.agents).length === 0) {
    // Entities need no agent. That there is none, the page says by itself.
    const others = matters.filter(({ link }) => link !== '/agents')
    return (
      <>
        {others.length > 0 && <Alerts alerts={others} />}
        <Empty master={master} />
      </>
    )
  }
  return (
    <>
      <PageHeader title="Overview">
        {master ? (
          <>
            Leader {master} since <Time at={elected} />
            {masters !== undefined && masters > 1 && ` · ${masters} masters`}
            {version && ` · version ${version}`}
          </>
        ) : (
          'No leading master'
        )}
      </PageHeader>
      {frame && (
        <div class="figures">
          <Figures
            title="Agents"
            counts={frame.agents}
            always={['active']}
            link={(state) => `#/agents?state=${state}`}
          />
          <Figures
            title="Tasks now"
            counts={frame.tasks}
            always={['TASK_RUNNING', 'TASK_STARTING', 'TASK_STAGING']}
            link={() => '#/tasks?tab=active'}
          />
          <Figures
            title="Tasks in the last hour"
            counts={frame.ended}
            always={['TASK_FINISHED', 'TASK_FAILED']}
            link={(state) =>
              state === 'TASK_ERROR'
                ? view.refusals && `#${view.refusals}`
                : `#/tasks?tab=${endedTabs[state] ?? 'failed'}`
            }
          />
        </div>
      )}
      <Resources amounts={resources} />
      {may('view_metrics') && (
        <section class="section">
          <Charts series={series} />
        </section>
      )}
      <div class="halves section">
        <div>
          <Alerts alerts={matters} />
          {frameworks.length > 0 && (
            <section class="list section">
              <div class="heading">
                <h2>Largest frameworks</h2>
                <span class="gap" />
                <span class="small muted">share of the cluster</span>
                <a class="link small" href="#/frameworks">
                  All frameworks
                </a>
              </div>
              <ul>
                {frameworks.map(({ id, name, share }) => (
                  <li key={id} class="shares">
                    <a href={href('frameworks', id)}>
                      <b>{name}</b>
                    </a>
                    <Share value={share} />
                  </li>
                ))}
              </ul>
            </section>
          )}
        </div>
        <section class="list">
          <div class="heading">
            <h2>Latest events</h2>
            <span class="gap" />
            <a class="link small" href="#/events">
              All events
            </a>
          </div>
          <ul>
            {events.map((event) => (
              <EventLine key={event.id} event={event} />
            ))}
            {events.length === 0 && <li class="muted">None since this gateway started.</li>}
          </ul>
        </section>
      </div>
    </>
  )
}

const endedTabs: Readonly<Record<string, string>> = {
  TASK_FINISHED: 'finished',
  TASK_KILLED: 'killed',
}

interface FiguresProps {
  readonly title: string
  readonly counts: Readonly<Partial<Record<string, number>>>
  /** States that are shown even if they are empty. */
  readonly always: readonly string[]
  /** Undefined if no page lists them, as for the refused launches of a framework that has ended. */
  readonly link: (state: string) => string | undefined
}

function Figures({ title, counts, always, link }: FiguresProps) {
  const states = [...new Set([...always, ...Object.keys(counts)])]
  return (
    <section>
      <h2>{title}</h2>
      <ul>
        {states.map((state) => {
          const value = counts[state] ?? 0
          return (
            <li key={state} class={value === 0 ? 'zero' : ''}>
              <a href={link(state)}>
                <b>{count(value)}</b>
                <span>
                  <MarkOf state={state} />
                  {stateLabel(state)[1]}
                </span>
              </a>
            </li>
          )
        })}
      </ul>
    </section>
  )
}

const alertsShown = 8

function Alerts({ alerts }: { alerts: readonly Alert[] }) {
  const { shown, more } = useFirst(alerts, alertsShown)
  return (
    <section class="list">
      <h2>Needs attention</h2>
      <ul>
        {shown.map((alert) => (
          <AlertRow key={alert.link + alert.text} alert={alert} />
        ))}
        {alerts.length === 0 && <li class="muted">No problems.</li>}
        {more && <li>{more}</li>}
      </ul>
    </section>
  )
}

function AlertRow({ alert: { state, kind, name, text, next, link, since } }: { alert: Alert }) {
  return (
    <li>
      <MarkOf state={state} />
      <a class="alert" href={`#${link}`}>
        {kind} <b>{name}</b> {text}
        {next && <small class="muted">{next}</small>}
      </a>
      <span class="muted">{since !== undefined && <Age since={since} />}</span>
    </li>
  )
}

export function EventLine({ event, children }: { event: EventRow; children?: Child }) {
  const { at, state, kind, name, link, text } = event
  return (
    <li class="event">
      <span class="muted">
        <Time at={at} />
      </span>
      <MarkOf state={state} />
      <p class="sentence">
        <span>{kind === 'leader' ? 'master' : kind} </span>
        <a href={`#${link}`}>{name}</a>
        <span> {text}</span>
      </p>
      {children}
    </li>
  )
}

function Empty({ master }: { master: string | undefined }) {
  const steps: ReadonlyArray<readonly [string, Child]> = [
    [
      'Start an agent on a host',
      <Command key="a">meseta start agent --nats nats://BROKER:4222</Command>,
    ],
    ['Run something', <Command key="r">meseta run -- sh -c 'echo hello'</Command>],
  ]
  return (
    <div class="empty">
      <Icon name="mesa" />
      <h1 tabIndex={-1}>No agent has registered yet</h1>
      <p class="muted">
        {master ? `The leading master is ${master}.` : 'There is no leading master yet.'} An agent
        appears here a second after it starts.
      </p>
      <ol>
        {steps.map(([title, command], index) => (
          <li key={title}>
            <span>{index + 1}</span>
            <div>
              <b>{title}</b>
              {command}
            </div>
          </li>
        ))}
      </ol>
    </div>
  )
}
