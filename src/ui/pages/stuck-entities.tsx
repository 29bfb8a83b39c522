import type { Stuck } from '../../../protocol/entities/index.ts'
import { count } from '../format.ts'
import { href } from '../location.ts'
import { State } from '../marks.tsx'
import { type Column, Table } from '../table.tsx'
import { Age } from '../times.tsx'
import type { StuckList } from '../view-models/index.ts'

const columns: readonly Column<Stuck & { readonly service: string; readonly key: string }>[] = [
  {
    title: 'Entity',
    look: 'cell',
    cell: ({ service, to }) => (
      <a href={href('entities', service, to.entity, to.id)}>{`${to.entity}/${to.id}`}</a>
    ),
  },
  {
    title: 'Kind',
    look: 'cell right end',
    cell: ({ kind }) => <State state="failing">{kind.replace('-', ' ')}</State>,
  },
  {
    title: 'Why',
    look: 'rest cell line',
    cell: ({ reason }) => <span class="wrapped">{reason}</span>,
  },
  { title: 'For', look: 'number', cell: ({ since_ms }) => <Age since={since_ms} /> },
]

export function StuckEntities({ service, stuck }: { service: string; stuck: StuckList }) {
  const { rows, total, gaps } = stuck
  if (total === 0) return null
  return (
    <section class="stuck">
      <h2>Stuck</h2>
      <Table
        label="Stuck"
        columns={columns}
        rows={rows.map((row, index) => ({ ...row, service, key: String(index) }))}
        keyOf={({ key }) => key}
      />
      {(total > rows.length || gaps.length > 0) && (
        <p class="foot">
          {total > rows.length && `These are the first ${rows.length} of ${count(total)}. `}
          {gaps.length > 0 && `The list may be incomplete: ${gaps.join('; ')}.`}
        </p>
      )}
    </section>
  )
}
