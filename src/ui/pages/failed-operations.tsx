/** The launches and other operations of a framework that the master has refused. */
import { sentence } from '../format.ts'
import { type Column, Table } from '../table.tsx'
import { Age } from '../times.tsx'
import type { FailedOperationRow } from '../view-models/index.ts'

const columns: readonly Column<FailedOperationRow>[] = [
  {
    title: 'Operation',
    look: 'cell',
    cell: ({ type }) => sentence(type.toLowerCase().replaceAll('_', ' ')),
  },
  {
    title: 'Why',
    look: 'rest cell line',
    cell: ({ message }) => <span class="wrapped">{message}</span>,
  },
  { title: 'Age', look: 'number cell right', cell: ({ at }) => <Age since={at} /> },
]

export function FailedOperations({ rows }: { rows: readonly FailedOperationRow[] }) {
  if (rows.length === 0) return null
  return (
    <section class="section">
      <h2>Refused recently</h2>
      <p class="muted">
        The master keeps the last ten refusals. A refused task never starts, so it is not among the
        tasks.
      </p>
      <Table
        label="Refused recently"
        columns={columns}
        rows={rows}
        keyOf={(row) => String(rows.indexOf(row))}
      />
    </section>
  )
}
