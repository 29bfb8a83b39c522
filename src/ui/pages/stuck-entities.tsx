import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { useFirst } from '../components.tsx'
import { count, plural } from '../format.ts'
import { linkTo } from '../links.tsx'
import { href } from '../location.ts'
import { State } from '../marks.tsx'
import { type Column, Table } from '../table.tsx'
import { Age } from '../times.tsx'
import type { StuckCause, StuckList } from '../view-models/index.ts'
import { EntityLink } from './entity-waits.tsx'

const ENTITIES_SHOWN = 8

interface Row extends StuckCause {
  readonly service: string
  readonly to: EntityAddress
  readonly key: string
  /** In the last row of an entity: the number of its causes that the table lacks. */
  readonly omitted: number
}

const columns: readonly Column<Row>[] = [
  {
    title: 'Entity',
    look: 'cell',
    cell: ({ service, to }) => <EntityLink service={service} to={to} />,
  },
  {
    title: 'Kind',
    look: 'cell right end',
    cell: ({ kind }) => <State state="failing">{kind.replace('-', ' ')}</State>,
  },
  { title: 'Why', look: 'rest cell line', cell: (row) => <Why row={row} /> },
  { title: 'For', look: 'number', cell: ({ since }) => <Age since={since} /> },
]

/** `60 × PAY from cart/7: the card has expired` */
function Why({ row }: { row: Row }) {
  const { service, to, event, reason, senders, senderCount, omitted } = row
  const otherSenders = senderCount - senders.length
  const subject = event ?? (senderCount > 0 ? 'A message' : undefined)
  return (
    <span class="wrapped">
      {row.count > 1 && <b>{`${count(row.count)} × `}</b>}
      {subject}
      {senders.map((sender, index) => (
        <span key={index}>
          {index === 0 ? ' from ' : ', '}
          <EntityLink service={service} to={sender} />
        </span>
      ))}
      {otherSenders > 0 && ` and ${plural(otherSenders, 'other')}`}
      {subject && ': '}
      {reason}
      {omitted > 0 && (
        <div>
          {linkTo(href('entities', service, to.entity, to.id), plural(omitted, 'more reason'))}
        </div>
      )}
    </span>
  )
}

export function StuckEntities({ service, stuck }: { service: string; stuck: StuckList }) {
  const { entities, total, gaps } = stuck
  const { shown, more } = useFirst(entities, ENTITIES_SHOWN)
  if (total === 0) return null
  const rows = shown.flatMap(({ to, causes, omitted }) =>
    causes.map((cause, index) => ({
      ...cause,
      service,
      to,
      key: `${index} ${to.entity}/${to.id}`,
      omitted: index === causes.length - 1 ? omitted : 0,
    })),
  )
  const isCut = total > entities.length
  return (
    <section class="stuck">
      <h2>Stuck</h2>
      <Table label="Stuck" columns={columns} rows={rows} keyOf={({ key }) => key} />
      {(more || gaps.length > 0) && (
        <p class="foot">
          {more}
          <span>
            {isCut && `This page has the first ${entities.length} of ${count(total)} entities. `}
            {gaps.length > 0 && `The list may be incomplete: ${gaps.join('; ')}. `}
            {(isCut || gaps.length > 0) &&
              `For all, run "meseta entity stuck --service ${service}".`}
          </span>
        </p>
      )}
    </section>
  )
}
