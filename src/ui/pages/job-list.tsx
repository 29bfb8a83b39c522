import { PageHeader, type PageProps } from '../components.tsx'
import { count, plural } from '../format.ts'
import { href } from '../location.ts'
import { State } from '../marks.tsx'
import { type Column, Filter, Table, TableFooter } from '../table.tsx'
import { Age, Until } from '../times.tsx'
import type { JobRow, JobsView } from '../view-models/index.ts'
import { NoWorkloads } from './service-list.tsx'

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
    cell: ({ last, running, waiting }) => {
      if (running + waiting > 1) return `${count(running)} running, ${count(waiting)} waiting`
      return last ? <State state={last.state} /> : <span class="muted">never</span>
    },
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

export function JobsPage({ view, location }: PageProps<JobsView>) {
  const { rows, total, running, counted, hasScheduler } = view
  return (
    <>
      <PageHeader title="Jobs">
        {total === 0
          ? 'Commands that run on a schedule or on request'
          : `${plural(total, 'job')}, ${counted < total ? 'at least ' : ''}${count(running)} running`}
      </PageHeader>
      {total > 0 && (
        <div class="tools">
          <Filter location={location} label="Name or description" />
        </div>
      )}
      {rows.length > 0 && (
        <Table label="Jobs" columns={columns} rows={rows} keyOf={({ name }) => name} />
      )}
      {total > 0 ? (
        <TableFooter part={view} location={location} noun="job" />
      ) : (
        <NoWorkloads hasScheduler={hasScheduler} noun="job">
          meseta job run --schedule '0 3 * * *' backup -- ./backup.sh
        </NoWorkloads>
      )}
    </>
  )
}
