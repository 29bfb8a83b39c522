import { Facts, InTerminal, PageHeader } from '../components.tsx'
import { href } from '../location.ts'
import { Statechart } from '../statechart/statechart.tsx'
import { type Column, Table } from '../table.tsx'
import { Time, Until } from '../times.tsx'
import type { EntityView } from '../view-models/index.ts'
import { StuckEntities } from './stuck-entities.tsx'

type Entity = EntityView['entity']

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
  const { service, type, id, entity, stuck, commands } = view
  const { chart, active, is_done, timers, data, output, problem } = entity
  const state = problem || stuck.total > 0 ? 'failing' : is_done ? 'finished' : 'running'
  return (
    <>
      <PageHeader
        above={<a href={href('entities', service, type)}>{`${service} · ${type}`}</a>}
        state={state}
        title={id}
      >
        {summaryOf(entity)}
      </PageHeader>
      <StuckEntities service={service} stuck={stuck} />
      {chart && <Statechart chart={chart} active={active} isDone={is_done} />}
      <div class="columns">
        <div>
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
              ['Invocations', entity.invocations > 0 && String(entity.invocations)],
              ['Failures', entity.failures.join('\n')],
              ['Deferred', entity.deferred.join(', ')],
            ]}
          />
          <InTerminal commands={commands} />
        </aside>
      </div>
    </>
  )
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
