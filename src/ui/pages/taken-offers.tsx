/** The offers that slow frameworks have lost to others. */
import { Count, Memory } from '../components.tsx'
import { href } from '../location.ts'
import { agentColumn, type Column, Table } from '../table.tsx'
import { Age } from '../times.tsx'
import type { TakenOffer } from '../view-models/index.ts'

const linkTo = ({ id, name }: TakenOffer['from']) => (
  <a href={href('frameworks', id)}>{name || id}</a>
)

const columns: readonly Column<TakenOffer>[] = [
  { title: 'From', look: 'cell', cell: ({ from }) => linkTo(from) },
  {
    title: 'Taken',
    look: 'cell below',
    cell: ({ by }) => <>by {by ? linkTo(by) : 'other tasks'}</>,
  },
  agentColumn('cell right end plain'),
  { title: 'CPUs', look: 'number', cell: ({ cpus }) => <Count value={cpus} /> },
  { title: 'Memory', look: 'number minor', cell: ({ mem }) => <Memory mb={mem} /> },
  { title: 'Age', look: 'number cell below-right', cell: ({ at }) => <Age since={at} /> },
]

export function TakenOffers({ rows }: { rows: readonly TakenOffer[] }) {
  if (rows.length === 0) return null
  return (
    <section class="section">
      <h2>Offers taken recently</h2>
      <p class="muted">
        The framework was slow to answer them, and other tasks used their resources or its quota.
      </p>
      <Table
        label="Offers taken recently"
        columns={columns}
        rows={rows}
        keyOf={(row) => String(rows.indexOf(row))}
      />
    </section>
  )
}
