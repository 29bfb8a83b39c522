/** The calls of a framework that the master has dropped, or has ignored in part. */
import { Count } from '../components.tsx'
import { sentence } from '../format.ts'
import { type Column, Table } from '../table.tsx'
import { Age } from '../times.tsx'
import type { DroppedCallRow } from '../view-models/index.ts'

const columns: readonly Column<DroppedCallRow>[] = [
  { title: 'Call', look: 'cell', cell: ({ summary }) => sentence(summary) },
  {
    title: 'Why',
    look: 'rest cell line',
    cell: ({ message }) => <span class="wrapped">{message}</span>,
  },
  { title: 'Times', look: 'number cell right', cell: ({ count }) => <Count value={count} /> },
  { title: 'Age', look: 'number minor', cell: ({ at }) => <Age since={at} /> },
]

export function DroppedCalls({ rows }: { rows: readonly DroppedCallRow[] }) {
  if (rows.length === 0) return null
  return (
    <section class="section">
      <h2>Calls dropped recently</h2>
      <p class="muted">The master has not carried out these calls, or parts of them.</p>
      <Table
        label="Calls dropped recently"
        columns={columns}
        rows={rows}
        keyOf={(row) => String(rows.indexOf(row))}
      />
    </section>
  )
}
