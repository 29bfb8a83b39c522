import { callScheduler } from '../calls.ts'
import { Command, Confirm, Facts, factsOf, PageHeader } from '../components.tsx'
import { count } from '../format.ts'
import { MarkOf, State } from '../marks.tsx'
import { type Column, Table } from '../table.tsx'
import { Time, Until } from '../times.tsx'
import type { JobView, RunRow } from '../workload-view-models.ts'
import { Took } from './job-list.tsx'

const tasksShown = 3

const columnsOf = (name: string): readonly Column<RunRow>[] => [
  { title: 'Run', look: 'cell', cell: ({ number }) => <b>{count(number)}</b> },
  { title: 'State', look: 'cell right end', cell: ({ state }) => <State state={state} /> },
  { title: 'Due', look: 'number cell below', cell: ({ due }) => <Time at={due} /> },
  { title: 'Took', look: 'number cell below-right end', cell: (run) => <Took run={run} /> },
  { title: 'Cause', look: 'minor', cell: ({ cause }) => cause },
  {
    title: 'Output',
    cell: ({ tasks }) => (
      <>
        {tasks.slice(0, tasksShown).map(({ id, link }) => (
          <span key={id}>{link === '' ? id : <a href={`#${link}/output`}>{id}</a>} </span>
        ))}
        {tasks.length > tasksShown && (
          <span class="muted">and {count(tasks.length - tasksShown)} more</span>
        )}
        {tasks.length === 0 && <span class="muted">–</span>}
      </>
    ),
  },
  {
    title: 'Result',
    look: 'remark muted',
    cell: ({ reason }) => <span title={reason}>{reason}</span>,
  },
  {
    title: <span class="unseen">Change</span>,
    look: 'number',
    cell: ({ number, state }) =>
      (state === 'running' || state === 'waiting') && (
        <Confirm
          small
          dangerous
          sure={`Yes, end run ${number}`}
          run={() => callScheduler('STOP_RUN', { name, run: number })}
        >
          Stop …
        </Confirm>
      ),
  },
]

export function JobPage({ view }: { view: JobView }) {
  const { name, paused, trigger, next, last, upcoming, runs } = view
  const state = paused ? 'paused' : (last?.state ?? 'waiting')
  return (
    <>
      <PageHeader
        above={<a href="#/jobs">Jobs</a>}
        title={
          <>
            <MarkOf state={state} />
            {name}
          </>
        }
        actions={
          <>
            <Confirm sure="Yes, run it now" run={() => callScheduler('START_JOB', { name })}>
              Start
            </Confirm>
            <Confirm
              sure={paused ? 'Yes, run it on schedule again' : 'Yes, suspend the schedule'}
              run={() => callScheduler('PAUSE_JOB', { name, paused: !paused })}
            >
              {paused ? 'Resume' : 'Pause'}
            </Confirm>
            <Confirm
              dangerous
              sure={`Yes, end its runs and delete ${name}`}
              run={() => callScheduler('REMOVE_JOB', { name })}
            >
              Remove …
            </Confirm>
          </>
        }
      >
        {trigger === undefined ? 'Runs on request' : `Runs ${trigger}`}
        {paused && ', but is paused'}
        {!paused && next !== undefined && (
          <>
            , next <Until at={next} />
          </>
        )}
      </PageHeader>
      <div class="columns">
        <div>
          <h2>Runs</h2>
          {runs.length > 0 ? (
            <Table
              label="Runs"
              columns={columnsOf(name)}
              rows={runs}
              keyOf={({ number }) => String(number)}
            />
          ) : (
            <p class="muted">No runs yet.</p>
          )}
        </div>
        <aside class="side">
          {upcoming.length > 0 && (
            <section>
              <h2>Next runs</h2>
              <ol class="times">
                {upcoming.map((at) => (
                  <li key={at}>
                    <Time at={at} />
                  </li>
                ))}
              </ol>
            </section>
          )}
          <Facts facts={factsOf(view.document)} />
          <section>
            <h2>In a terminal</h2>
            <Command>{`meseta job logs ${name}`}</Command>
          </section>
        </aside>
      </div>
    </>
  )
}
