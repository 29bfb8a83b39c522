import { amount, Count, PageHeader, type PageProps, Usage } from '../components.tsx'
import { clockTime, count } from '../format.ts'
import { Choice } from '../links.tsx'
import { href } from '../location.ts'
import { State } from '../marks.tsx'
import {
  type Column,
  Facets,
  Filter,
  NewRowsNotice,
  Table,
  TableFooter,
  useStableRows,
} from '../table.tsx'
import { Age } from '../times.tsx'
import type { AgentRow, AgentsView } from '../view-models/index.ts'

const has = (name: 'disk' | 'gpus') => (rows: readonly AgentRow[]) =>
  rows.some(({ amounts }) => (amount(amounts, name)?.total ?? 0) > 0)

/** `among`: whether a column has information about any of these agents. */
const columns: ReadonlyArray<
  Column<AgentRow> & { readonly among?: (rows: readonly AgentRow[]) => boolean }
> = [
  {
    title: 'Host',
    look: 'cell',
    sort: 'host',
    cell: ({ id, host }) => <a href={href('agents', id)}>{host}</a>,
  },
  {
    title: 'State',
    look: 'cell right end',
    sort: 'trouble',
    cell: (agent) => <Condition agent={agent} />,
  },
  {
    title: 'Zone',
    look: 'lesser',
    among: (rows) => rows.some(({ zone }) => zone !== undefined),
    cell: ({ zone }) => zone ?? <span class="muted">–</span>,
  },
  { title: 'Tasks', look: 'number', cell: ({ tasks }) => <Count value={tasks} /> },
  {
    title: 'CPUs',
    look: 'cell below',
    sort: 'cpus',
    cell: ({ amounts }) => <Usage of={amount(amounts, 'cpus')} noun="CPUs" />,
  },
  { title: 'Memory', sort: 'mem', cell: ({ amounts }) => <Usage of={amount(amounts, 'mem')} /> },
  {
    title: 'Disk',
    look: 'minor',
    among: has('disk'),
    cell: ({ amounts }) => <Usage of={amount(amounts, 'disk')} />,
  },
  {
    title: 'GPUs',
    look: 'lesser',
    among: has('gpus'),
    cell: ({ amounts }) => <Usage of={amount(amounts, 'gpus')} />,
  },
  {
    title: 'Up for',
    look: 'number cell below-right end',
    cell: ({ since }) => <Age since={since} />,
  },
]

function Condition({ agent: { condition, until } }: { agent: AgentRow }) {
  if (condition !== 'draining' || until === undefined) return <State state={condition} />
  return <State state={condition}>drains until {clockTime(until).slice(0, 5)}</State>
}

export function AgentsPage({ view, location, frame }: PageProps<AgentsView>) {
  const { left, fresh, show, ...stable } = useStableRows(view, ({ id }) => id, false)
  const rows = left.length === 0 ? stable.rows : stable.rows.filter((row) => !left.includes(row))
  const { active = 0, ...others } = frame?.agents ?? {}
  const away = Object.values(others).reduce((sum, each) => sum + each, 0)
  return (
    <>
      <PageHeader title="Agents">
        {count(view.total)} in the cluster{away > 0 && `, ${count(away)} not in service`}
      </PageHeader>
      <div class="tools">
        <Filter location={location} label="Host, id or attribute" />
        <Facets facets={view.facets} location={location} />
        <NewRowsNotice fresh={fresh} show={show} />
        <span class="gap" />
        <ListOrMap isMap={false} />
      </div>
      {rows.length > 0 && (
        <Table
          label="Agents"
          look="long"
          recycled
          columns={columns.filter(({ among }) => among === undefined || among(rows))}
          rows={rows}
          keyOf={({ id }) => id}
          location={location}
          sorted="trouble"
        />
      )}
      <TableFooter
        part={view}
        location={location}
        noun="agent"
        command="meseta agent ls"
        begin="meseta start agent --nats nats://BROKER:4222"
        rows={rows}
      />
    </>
  )
}

export function ListOrMap({ isMap }: { isMap: boolean }) {
  const list = ['#/agents', 'List', !isMap] as const
  return <Choice links={[list, ['#/agents/map', 'Map', isMap]]} />
}
