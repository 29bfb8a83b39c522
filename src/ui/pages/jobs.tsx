import { State } from '../marks.tsx'
import { Head } from '../parts.tsx'
import { href, type Place } from '../place.ts'
import { type Column, Filter, Table } from '../table.tsx'
import { Age, Until } from '../times.tsx'
import { count, duration, plural } from '../words.ts'
import type { JobRow, JobsView, RunRow } from '../workload-view-models.ts'
import { NoWork } from './services.tsx'

/** How a run ended, or when it started. */
export function Took({ run: { begun, ended } }: { run: RunRow }) {
  if (begun === undefined) return <span class="muted">–</span>
  return ended === undefined ? <Age since={begun} /> : duration(ended - begun)
}

const columns: readonly Column<JobRow>[] = [
  { title: 'Name', look: 'cell', cell: ({ name }) => <a href={href('jobs', name)}>{name}</a> },
  {
    title: 'Schedule',
    look: 'cell below',
    cell: ({ trigger }) => trigger ?? <span class="muted">by hand</span>,
  },
  {
    title: 'Last run',
    look: 'cell right end',
    cell: ({ last }) => (last ? <State state={last.state} /> : <span class="muted">never</span>),
  },
  {
    title: 'Ended',
    look: 'number minor',
    cell: ({ last }) =>
      last?.ended === undefined ? (
        <span class="muted">–</span>
      ) : (
        <>
          <Age since={last.ended} /> ago
        </>
      ),
  },
  {
    title: 'Next',
    look: 'number cell below-right end',
    cell: ({ paused, next }) => (paused ? <State state="paused" /> : <Until at={next} />),
  },
  {
    title: 'Remark',
    look: 'remark lesser muted',
    cell: ({ last, description }) => (
      <span title={last?.reason}>{last?.reason ?? description}</span>
    ),
  },
]

export function JobsPage({ view, place }: { view: JobsView; place: Place }) {
  const { rows, total, hasScheduler } = view
  const running = rows.filter(({ last }) => last?.state === 'running').length
  return (
    <>
      <Head title="Jobs">
        {total === 0
          ? 'Commands that run on a schedule or on request'
          : `${plural(total, 'job')}, ${count(running)} running`}
      </Head>
      {total > 0 && (
        <div class="tools">
          <Filter place={place} label="Name or description" />
        </div>
      )}
      {rows.length > 0 ? (
        <Table label="Jobs" columns={columns} rows={rows} keyOf={({ name }) => name} />
      ) : (
        <NoWork hasScheduler={hasScheduler} isFiltered={total > 0} noun="job">
          meseta job run --schedule '0 3 * * *' backup -- ./backup.sh
        </NoWork>
      )}
    </>
  )
}
