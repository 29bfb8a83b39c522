import { useState } from 'hono/jsx/dom'
import type { ShownEntry } from '../../../protocol/entities/pages.ts'
import { Facts, InTerminal, PageHeader } from '../components.tsx'
import { plural } from '../format.ts'
import { href } from '../location.ts'
import { Statechart } from '../statechart/statechart.tsx'
import { type Column, Table } from '../table.tsx'
import { Age, Time, Until } from '../times.tsx'
import type { Entity, EntityView, StuckList } from '../view-models/index.ts'
import { statesOf, Timeline } from './entity-timeline.tsx'
import { EntityWaits } from './entity-waits.tsx'
import { StuckEntities } from './stuck-entities.tsx'

/** A delay can end later than any date. */
const dateOf = (atMs: number) => (Number.isNaN(new Date(atMs).getTime()) ? undefined : atMs)

const timerColumns: readonly Column<Entity['timers'][number] & { readonly key: string }>[] = [
  {
    title: 'Timer',
    look: 'rest cell',
    cell: ({ name, error }) => (
      <span class="wrapped">
        {name} {error && <span class="fail">{error}</span>}
      </span>
    ),
  },
  {
    title: 'Due',
    look: 'number cell right end',
    cell: ({ at_ms }) => <Until at={dateOf(at_ms)} />,
  },
  { title: 'At', look: 'number', cell: ({ at_ms }) => <Time at={dateOf(at_ms)} /> },
]

export function EntityPage({ view }: { view: EntityView }) {
  const { found } = view
  return found.exists ? (
    <PresentEntity view={view} entity={found.entity} />
  ) : (
    <AbsentEntity view={view} reason={found.reason} />
  )
}

function TypeLink({ view: { service, type } }: { view: EntityView }) {
  return <a href={href('entities', service, type)}>{`${service} · ${type}`}</a>
}

function AbsentEntity({ view, reason }: { view: EntityView; reason: string }) {
  const { service, id, stuck, commands } = view
  return (
    <>
      <PageHeader
        above={<TypeLink view={view} />}
        state={stuck.total > 0 ? 'failing' : 'stopped'}
        title={id}
      >
        {reason}
        <StuckSummary stuck={stuck} />
      </PageHeader>
      <StuckEntities service={service} stuck={stuck} />
      <EntityWaits view={view} />
      {commands.length > 0 && <InTerminal commands={commands} />}
    </>
  )
}

function StuckSummary({ stuck: { entities, gaps } }: { stuck: StuckList }) {
  const givenUp = entities
    .flatMap(({ causes }) => causes)
    .reduce((sum, cause) => sum + (cause.kind === 'given-up' ? cause.count : 0), 0)
  if (givenUp > 0)
    return <>{` · ${plural(givenUp, 'message to it was', 'messages to it were')} given up`}</>
  if (entities.length > 0 || gaps.length === 0) return null
  return <>{` · Nothing is known to be stuck, but ${gaps.join(', and ')}`}</>
}

function PresentEntity({ view, entity }: { view: EntityView; entity: Entity }) {
  const { service, type, id, stuck, commands } = view
  const { chart, active, is_done, timers, data, output, problem, since_ms, history } = entity
  // A link to another entity keeps this page, and must not keep its choice.
  const name = `${service} ${type}/${id}`
  const [choice, setChoice] = useState<{ name: string; entry: ShownEntry | undefined }>()
  const chosen = choice?.name === name ? choice.entry : undefined
  const choose = (entry: ShownEntry | undefined) => setChoice({ name, entry })
  const isSentStuck = view.sent.sent.some(({ kind }) => kind !== 'waiting' && kind !== 'deferred')
  const state =
    problem || stuck.total > 0 || (isSentStuck && !is_done)
      ? 'failing'
      : is_done
        ? 'finished'
        : 'running'
  const linkOf = (path: string) =>
    `${href('entities', service, type)}?${new URLSearchParams({ state: path })}`
  return (
    <>
      <PageHeader above={<TypeLink view={view} />} state={state} title={id}>
        {summaryOf(entity)}
        {since_ms !== undefined && !problem && (
          <span>
            {active.length > 0 ? ' for ' : 'Unchanged for '}
            <Age since={since_ms} />
          </span>
        )}
        <StuckSummary stuck={stuck} />
      </PageHeader>
      <StuckEntities service={service} stuck={stuck} />
      <EntityWaits view={view} />
      <div class={chosen ? 'pinned' : undefined}>
        {chart && (
          <Statechart
            chart={chart}
            {...(chosen ? marksOf(chosen) : { active, isDone: is_done })}
            {...(entity.is_indexed && { linkOf })}
          />
        )}
        {chosen && (
          <p class="chosen-turn muted">
            The statechart shows <b>{chosen.event}</b> at <Time at={chosen.time_ms} />:{' '}
            {statesOf(chosen)}.{' '}
            <button type="button" class="button" onClick={() => choose(undefined)}>
              Show the present
            </button>
          </p>
        )}
      </div>
      <div class="columns">
        <div>
          {history && (
            <Timeline
              service={service}
              history={history}
              chosen={chosen}
              choose={chart && choose}
            />
          )}
          <h2>Timers</h2>
          {timers.length === 0 ? (
            <p class="muted">No timers are set.</p>
          ) : (
            <Table
              label="Timers"
              columns={timerColumns}
              rows={timers.map((timer, index) => ({ ...timer, key: String(index) }))}
              keyOf={({ key }) => key}
            />
          )}
          {output && <Data title="Output" text={output} />}
          <Data title={active.length > 0 ? 'Context' : 'State'} text={data} />
        </div>
        <aside class="side">
          <Facts
            facts={[
              ['Node', entity.node],
              ['Version', String(entity.version)],
              ['Since', since_ms !== undefined && <Time at={since_ms} />],
              ['Invocations', entity.invocations > 0 && String(entity.invocations)],
              ['Failures', !entity.promises && entity.failures.join('\n')],
              ['Deferred', entity.deferred.join(', ')],
            ]}
          />
          <InTerminal commands={commands} />
        </aside>
      </div>
    </>
  )
}

function marksOf({ before, after }: ShownEntry) {
  const withParents = (paths: readonly string[]) =>
    paths.flatMap((path) => path.split('.').map((_, at, keys) => keys.slice(0, at + 1).join('.')))
  const active = withParents(after)
  // No transition is next in the past.
  return {
    active,
    entered: after.filter((path) => !before.includes(path)),
    left: withParents(before).filter((path) => !active.includes(path)),
    isDone: true,
  }
}

function summaryOf({ problem, active, is_done }: Entity): string {
  if (problem !== undefined) return problem
  const innermost = active.filter((path) => !active.some((other) => other.startsWith(`${path}.`)))
  return innermost.length === 0 ? '' : `${is_done ? 'Finished in' : 'In'} ${innermost.join(', ')}`
}

function Data({ title, text }: { title: string; text: string }) {
  return (
    <section class="section" aria-label={title}>
      <h2>{title}</h2>
      <pre class="entity-data mono">{text}</pre>
    </section>
  )
}
