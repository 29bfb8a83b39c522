import { Count, PageHeader, type PageProps, Share } from '../components.tsx'
import { count } from '../format.ts'
import { linkTo } from '../links.tsx'
import { href, hrefWith } from '../location.ts'
import { Icon, State } from '../marks.tsx'
import { type Column, Filter, Table, TableFooter } from '../table.tsx'
import { Age, Time } from '../times.tsx'
import type { FrameworkRow, FrameworksView } from '../view-models/index.ts'

const active = [
  'TASK_STAGING',
  'TASK_STARTING',
  'TASK_RUNNING',
  'TASK_KILLING',
  'TASK_UNREACHABLE',
] as const

export function activeTasks({ tasks }: FrameworkRow): number {
  return active.reduce((sum, state) => sum + (tasks[state] ?? 0), 0)
}

const name: Column<FrameworkRow> = {
  title: 'Name',
  look: 'cell',
  cell: ({ id, name: own }) => <a href={href('frameworks', id)}>{own || id}</a>,
}
const state: Column<FrameworkRow> = {
  title: 'State',
  look: 'cell right end',
  cell: ({ condition }) => <State state={condition} />,
}
const roles: Column<FrameworkRow> = {
  title: 'Roles',
  look: 'cell below',
  cell: ({ roles: own }) => own.join(', '),
}

const failed: Column<FrameworkRow> = {
  title: 'Failed',
  look: 'number',
  cell: ({ tasks }) => <Count value={tasks.TASK_FAILED ?? 0} />,
}

const columns: readonly Column<FrameworkRow>[] = [
  name,
  state,
  roles,
  {
    title: 'Tasks',
    look: 'number cell below-right end',
    cell: (row) => <Count value={activeTasks(row)} />,
  },
  { ...failed, look: 'number minor' },
  { title: 'Share of the cluster', look: 'third', cell: ({ share }) => <Share value={share} /> },
  { title: 'Registered for', look: 'number', cell: ({ since }) => <Age since={since} /> },
]

const endedColumns: readonly Column<FrameworkRow>[] = [
  name,
  roles,
  {
    title: 'Tasks',
    look: 'number',
    cell: ({ tasks }) => (
      <Count value={Object.values(tasks).reduce((sum, value) => sum + value, 0)} />
    ),
  },
  failed,
  { title: 'Registered', look: 'number minor', cell: ({ since }) => <Time at={since} /> },
  { title: 'Ended', look: 'number cell right end', cell: ({ ended }) => <Time at={ended} /> },
]

export function FrameworksPage({ view, location }: PageProps<FrameworksView>) {
  const { rows, total, ended, endedTotal } = view
  return (
    <>
      <PageHeader title="Frameworks">
        {total === 0 ? 'None registered' : `${count(total)} registered`}
      </PageHeader>
      <div class="tools">
        <Filter location={location} label="Name or id" />
        {location.query.has('refused') && (
          <span class="small muted">
            Only those with an operation refused in the last hour.{' '}
            {linkTo(hrefWith(location, { refused: '' }), 'Show all')}
          </span>
        )}
      </div>
      {rows.length > 0 && (
        <Table label="Frameworks" columns={columns} rows={rows} keyOf={({ id }) => id} />
      )}
      <TableFooter
        part={view}
        location={location}
        noun="registered framework"
        begin="meseta run -- sh -c 'echo hello'"
      />
      {ended.length > 0 && (
        <details class="section" open={rows.length === 0}>
          <summary class="fold">
            <Icon name="down" />
            Ended <span class="muted">{count(endedTotal)}</span>
          </summary>
          <Table
            label="Ended frameworks"
            columns={endedColumns}
            rows={ended}
            keyOf={({ id }) => id}
          />
          {endedTotal > ended.length && (
            <p class="foot">
              The latest {count(ended.length)} of {count(endedTotal)}. The filter searches all of
              them.
            </p>
          )}
        </details>
      )}
    </>
  )
}
