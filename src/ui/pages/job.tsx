import { callScheduler } from '../calls.ts'
import { Confirm, Facts, factsOf, InTerminal, PageHeader } from '../components.tsx'
import { count } from '../format.ts'
import { linkTo } from '../links.tsx'
import { State } from '../marks.tsx'
import { type Column, Table } from '../table.tsx'
import { Time, Took, Until } from '../times.tsx'
import type { JobView, RunRow } from '../view-models/index.ts'
import { RemoveWorkload } from './remove-workload.tsx'
import { Used } from './used.tsx'

function Tasks({ run: { progress } }: { run: RunRow }) {
  if (progress.count === 1) return <span class="muted">–</span>
  const others = (['failed', 'stopped', 'running', 'waiting'] as const)
    .filter((state) => progress[state])
    .map((state) => `, ${count(progress[state] ?? 0)} ${state}`)
  return <>{`${count(progress.finished)} of ${count(progress.count)} finished${others.join('')}`}</>
}

function Owner({ owner: { kind, name, link } }: { owner: NonNullable<RunRow['owner']> }) {
  return (
    <>
      Runs for the {kind} {link === undefined ? name : linkTo(`#${link}`, name)}
    </>
  )
}

const columnsOf = (name: string): readonly Column<RunRow>[] => [
  { title: 'Run', look: 'cell', cell: ({ number }) => <b>{count(number)}</b> },
  { title: 'State', look: 'cell right end', cell: ({ state }) => <State state={state} /> },
  { title: 'Due', look: 'number cell below', cell: ({ due }) => <Time at={due} /> },
  {
    title: 'Took',
    look: 'number cell below-right end',
    cell: (run) => <Took from={run.begun} to={run.ended} />,
  },
  {
    title: 'Cause',
    look: 'minor',
    cell: ({ cause, submitter }) => (submitter ? `${cause}, ${submitter}` : cause),
  },
  { title: 'Tasks', cell: (run) => <Tasks run={run} /> },
  {
    title: 'Output',
    look: 'cell line',
    cell: ({ number, tasks, progress }) => (
      <>
        {tasks.map(({ id, index, link, failedOn }) => (
          <span key={id}>
            <a href={`#${link}`} title={id}>
              {progress.count === 1 ? id : `task ${index}`}
              {failedOn !== undefined && progress.count !== 1 && ` (failed on ${failedOn})`}
            </a>{' '}
          </span>
        ))}
        {tasks.length === 0 && <span class="muted">–</span>}
        {tasks.length > 0 && progress.count > tasks.length && (
          <span class="muted" title={`meseta job tasks ${name} ${number}`}>
            of {count(progress.count)}
          </span>
        )}
      </>
    ),
  },
  {
    title: 'Result',
    look: 'remark muted cell line',
    cell: ({ reason }) => <span title={reason}>{reason}</span>,
  },
  {
    title: <span class="unseen">Change</span>,
    look: 'number cell line',
    cell: ({ number, state }) =>
      state === 'running' || state === 'waiting' ? (
        <Confirm
          small
          dangerous
          sure={`Yes, end run ${number}`}
          run={() => callScheduler('STOP_RUN', { name, run: number })}
        >
          Stop …
        </Confirm>
      ) : (
        state !== 'finished' && (
          <Confirm
            small
            sure="Yes, repeat what did not finish"
            run={() => callScheduler('RETRY_RUN', { name, run: number })}
          >
            Retry
          </Confirm>
        )
      ),
  },
]

/** A pause keeps the trigger from creating runs. It does not hold the runs that exist. */
function Pause({ job: { name, paused, waiting } }: { job: JobView }) {
  const pause = `Yes, suspend the schedule${waiting > 0 ? '; waiting runs still start' : ''}`
  return (
    <Confirm
      sure={paused ? 'Yes, run it on schedule again' : pause}
      run={() => callScheduler('PAUSE_JOB', { name, paused: !paused })}
    >
      {paused ? 'Resume' : 'Pause'}
    </Confirm>
  )
}

export function JobPage({ view }: { view: JobView }) {
  const { name, paused, trigger, next, last, upcoming, runs, owner, running, waiting, waitsFor } =
    view
  const state = paused ? 'paused' : running > 0 ? 'running' : (last?.state ?? 'waiting')
  const measured = runs.find(({ used }) => used !== undefined)
  const failed = runs.find(({ progress }) => progress.count > 1 && progress.failed > 0)
  const commands = [`meseta job logs ${name}`]
  const wide = runs.find(({ tasks, progress }) => progress.count > Math.max(1, tasks.length))
  if (wide) commands.push(`meseta job tasks ${name} ${wide.number}`)
  if (failed) commands.push(`meseta job tasks ${name} ${failed.number} --state failed`)
  return (
    <>
      <PageHeader
        above={<a href="#/jobs">Jobs</a>}
        state={state}
        title={name}
        actions={
          <>
            <Confirm sure="Yes, run it now" run={() => callScheduler('START_JOB', { name })}>
              Start
            </Confirm>
            {(trigger !== undefined || paused) && <Pause job={view} />}
            <RemoveWorkload kind="job" name={name} ends="its runs" />
          </>
        }
      >
        {last?.owner ? <Owner owner={last.owner} /> : `Runs ${trigger ?? 'on request'}`}
        {paused && ', but is paused'}
        {!paused && next !== undefined && (
          <>
            , next <Until at={next} />
          </>
        )}
        {running + waiting > 1 && `; ${count(running)} running, ${count(waiting)} waiting`}
        {waitsFor && `; waits for ${waitsFor.join(', ')}`}
        {owner !== undefined && `; owned by ${owner}`}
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
          {measured?.used && (
            <Used title={`What run ${measured.number} used`} used={measured.used} />
          )}
          <Facts facts={factsOf(view.document)} />
          {runs.map(
            ({ number, settings }) =>
              settings && (
                <section key={number}>
                  <h2>Run {count(number)} differs</h2>
                  <Facts facts={factsOf(settings)} />
                </section>
              ),
          )}
          <InTerminal commands={commands} />
        </aside>
      </div>
    </>
  )
}
