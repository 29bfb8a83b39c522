/** The parts of a service's page that show its past. */

import { callScheduler } from '../calls.ts'
import { Confirm, useFirst } from '../components.tsx'
import { count, plural } from '../format.ts'
import { agentColumn, type Column, Table } from '../table.tsx'
import { Time } from '../times.tsx'
import type { EndedRow, FailureRow, ServiceHistory, VersionRow } from '../view-models/index.ts'
import { LastLines } from './output.tsx'

const taskColumn: Column<EndedRow> = {
  title: 'Task',
  look: 'cell',
  cell: ({ index, task, link }) => (
    <>
      <a href={`#${link}`}>{task}</a>
      <span class="unseen">, output of instance {index}</span>
    </>
  ),
}

const hostColumn = agentColumn('cell below plain')

const endColumns: readonly Column<EndedRow>[] = [
  { title: 'Version', look: 'number', cell: ({ version }) => count(version) },
  { title: 'Ended', look: 'number cell below-right end', cell: ({ ended }) => <Time at={ended} /> },
]

const failureColumns: readonly Column<FailureRow>[] = [
  taskColumn,
  {
    title: 'Exit code',
    look: 'number cell right end',
    cell: ({ exitCode }) => String(exitCode ?? '–'),
  },
  hostColumn,
  { title: 'Reason', look: 'minor', cell: ({ reason }) => reason },
  ...endColumns,
]

export function Completions({ rows }: { rows: readonly EndedRow[] }) {
  if (rows.length === 0) return null
  return (
    <section class="section">
      <h2>Completed</h2>
      <Table
        label="Completed"
        columns={[taskColumn, hostColumn, ...endColumns]}
        rows={rows}
        keyOf={({ task }) => task}
      />
    </section>
  )
}

export function Failures({ history: { failures, sandbox } }: { history: ServiceHistory }) {
  const [last] = failures
  if (last === undefined) return null
  // A program that ends with 0 has not written an error.
  const state = last.exitCode === 0 ? 'TASK_FINISHED' : 'TASK_FAILED'
  return (
    <>
      <section class="section">
        <h2>Recent failures</h2>
        <Table
          label="Recent failures"
          columns={failureColumns}
          rows={failures}
          keyOf={({ task }) => task}
        />
      </section>
      {sandbox && (
        <LastLines
          key={last.task}
          task={{ agent: sandbox.agent, host: last.host, sandbox: sandbox.path, over: true, state }}
          whole={`#${last.link}`}
        />
      )}
    </>
  )
}

/** Folded, because they say nothing about the service as it runs now. */
export function FormerFailures({ rows }: { rows: readonly FailureRow[] }) {
  if (rows.length === 0) return null
  return (
    <details class="section">
      <summary class="muted">
        {plural(rows.length, 'failure')} of versions that no longer run
      </summary>
      <Table
        label="Failures of other versions"
        columns={failureColumns}
        rows={rows}
        keyOf={({ task }) => task}
      />
    </details>
  )
}

const versionsShown = 8

/** The stored versions, each with a button to revert to it. */
export function Versions(props: { name: string; current: number; rows: readonly VersionRow[] }) {
  const { name, current, rows } = props
  const { shown, more } = useFirst(rows, versionsShown)
  return (
    <section class="list">
      <h2>Versions</h2>
      <ul>
        {shown.map(({ number, created, author, outcome, fields }) => (
          <li key={number}>
            <b>{number}</b>
            <span class="muted">
              {[number === current && 'current', outcome].filter(Boolean).join(', ')}
              <div>
                <Time at={created} />
                {author && ` by ${author}`}
              </div>
              {fields.length > 0 && <div>changed {fields.join(', ')}</div>}
            </span>
            {number !== current && (
              <Confirm
                small
                sure={`Yes, go back to version ${number}${outcome === 'failed' ? ', which failed' : ''}`}
                run={() => callScheduler('REVERT_SERVICE', { name, version: number })}
              >
                Revert
              </Confirm>
            )}
          </li>
        ))}
      </ul>
      {more}
    </section>
  )
}
