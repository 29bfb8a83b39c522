import { Bar, Count, EmptyState, PageHeader } from '../components.tsx'
import { count, plural } from '../format.ts'
import { State } from '../marks.tsx'
import { type Column, Table } from '../table.tsx'
import type { LogView, ReplicaRow } from '../view-models/index.ts'

const states: Readonly<Record<string, readonly [string, string]>> = {
  VOTING: ['active', 'voting'],
  RECOVERING: ['recovering', 'catching up'],
  RETURNING: ['recovering', 'waiting for others'],
  EMPTY: ['deactivated', 'empty'],
  running: ['recovering', 'its master runs'],
  hidden: ['deactivated', 'not shown to members'],
  'no answer': ['unreachable', 'no answer'],
}

export function LogPage({ view: { leader, replicas } }: { view: LogView }) {
  const last = Math.max(0, ...replicas.map(({ learned = 0 }) => learned))
  const columns: readonly Column<ReplicaRow>[] = [
    { title: 'Replica', look: 'cell', cell: ({ node }) => <b>{node}</b> },
    {
      title: 'State',
      look: 'cell right end',
      cell: ({ status }) => {
        const [state, word] = states[status] ?? ['unreachable', status.toLowerCase()]
        return <State state={state}>{word}</State>
      },
    },
    { title: 'First position', look: 'number minor', cell: ({ begin }) => <Count value={begin} /> },
    {
      title: 'Learned',
      look: 'number cell below',
      cell: ({ learned }) => (
        <>
          <span class="phone-only">learned </span>
          <Count value={learned} />
        </>
      ),
    },
    {
      title: 'Progress',
      look: 'third',
      cell: ({ learned = 0 }) => <Bar allocated={learned} total={last} />,
    },
    {
      title: 'Behind',
      look: 'number cell below-right end',
      cell: ({ learned }) => (
        <>
          <span class="phone-only">behind by </span>
          {learned === undefined ? '–' : <Count value={last - learned} />}
        </>
      ),
    },
  ]
  return (
    <>
      <PageHeader title="Log">
        {leader
          ? `${leader} holds the lease`
          : 'No leader answers. For the positions, run "meseta log status" on a server'}
      </PageHeader>
      {replicas.length > 0 ? (
        <Table label="Replicas" columns={columns} rows={replicas} keyOf={({ node }) => node} />
      ) : (
        <EmptyState>No replica answered.</EmptyState>
      )}
      <p class="foot">
        The log contains the registry, which outlives every master. A change needs the votes of{' '}
        {count(Math.floor(replicas.length / 2) + 1)} of {plural(replicas.length, 'replica')}.
      </p>
    </>
  )
}
