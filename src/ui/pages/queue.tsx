import { EmptyState, PageHeader, type PageProps } from '../components.tsx'
import { count, plural } from '../format.ts'
import { href } from '../location.ts'
import { type Column, Filter, Table, TableFooter } from '../table.tsx'
import { Age, Until } from '../times.tsx'
import type { QueueRow, QueueView } from '../view-models/index.ts'
import { NoScheduler } from './service-list.tsx'

const none = <span class="muted">–</span>

const columns: readonly Column<QueueRow>[] = [
  { title: 'Position', look: 'number minor', cell: ({ position }) => position ?? none },
  {
    title: 'Name',
    look: 'cell',
    cell: ({ kind, name, run }) => (
      <a href={href(`${kind}s`, name)}>{run === undefined ? name : `${name}, run ${run}`}</a>
    ),
  },
  { title: 'Owner', look: 'minor', cell: ({ owner }) => owner ?? none },
  {
    title: 'Share of role',
    look: 'number minor',
    cell: ({ role, share, weight }) => (
      <span title={`${role} has the weight ${weight}`}>{share}%</span>
    ),
  },
  { title: 'Running', look: 'number minor', cell: ({ running }) => count(running) },
  {
    title: 'Waiting',
    look: 'number cell right end',
    cell: ({ waiting, together }) => `${count(waiting)}${together ? ' together' : ''}`,
  },
  { title: 'Age', look: 'number minor', cell: ({ submitted }) => <Age since={submitted} /> },
  {
    title: 'Reason',
    look: 'remark cell below muted',
    cell: ({ reason, preemptsAt, startsBy }) => (
      <div style={{ whiteSpace: 'normal' }}>
        {reason}
        {preemptsAt !== undefined && (
          <>
            , <Until at={preemptsAt} />
          </>
        )}
        {startsBy !== undefined && (
          <>
            , at the latest <Until at={startsBy} />
          </>
        )}
      </div>
    ),
  },
]

export function QueuePage({ view, location }: PageProps<QueueView>) {
  const { rows, total, tasks, hasScheduler } = view
  const keyOf = ({ kind, name, run, position }: QueueRow) =>
    `${kind} ${name} ${run} ${position === undefined}`
  return (
    <>
      <PageHeader title="Queue">
        {total === 0
          ? 'Services and jobs that wait'
          : `${plural(tasks, 'task')} waiting. The role with the smallest share for its weight goes first`}
      </PageHeader>
      {total > 0 && (
        <div class="tools">
          <Filter location={location} label="Name, role or owner" />
        </div>
      )}
      {rows.length > 0 && <Table label="Queue" columns={columns} rows={rows} keyOf={keyOf} />}
      {total > 0 ? (
        <TableFooter part={view} location={location} noun="waiting workload" />
      ) : hasScheduler ? (
        <EmptyState>Nothing waits.</EmptyState>
      ) : (
        <NoScheduler />
      )}
    </>
  )
}
