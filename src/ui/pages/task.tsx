import {
  Confirm,
  Facts,
  factsOf,
  InTerminal,
  idFact,
  PageHeader,
  type PageProps,
} from '../components.tsx'
import { count, duration, memory, momentTime, sentence, stateLabel } from '../format.ts'
import { linkTo, Tabs } from '../links.tsx'
import { now } from '../live.ts'
import { href } from '../location.ts'
import { MarkOf } from '../marks.tsx'
import { may } from '../permissions.ts'
import { Age, isoTime, Time } from '../times.tsx'
import type { Step, TaskView } from '../view-models/index.ts'
import { Exec } from './exec.tsx'
import { Files } from './files.tsx'
import { LastLines, Output } from './output.tsx'
import { kill } from './task-list.tsx'
import { UsageCharts } from './usage.tsx'
import { Used } from './used.tsx'

const tabs = { '': 'Summary', output: 'Output', files: 'Files', exec: 'Exec' }

export function TaskPage({ view, location }: PageProps<TaskView>) {
  const { framework, frameworkName, id, name, state, over } = view
  const tab = location.path[3] ?? ''
  const when = state === 'TASK_UNREACHABLE' ? ` when ${view.host} is back` : ''
  const begun = location.query.get('begun')
  const address = (path: string) =>
    `${href(...['tasks', framework, id, path].filter(Boolean))}${begun ? `?begun=${begun}` : ''}`
  const links = Object.entries(tabs)
    .filter(([path]) => path !== 'exec' || may('change'))
    .map(([path, title]) => [address(path), title, path === tab] as const)
  return (
    <>
      <PageHeader
        above={
          <>
            <a href="#/tasks">Tasks</a> /{' '}
            <a href={href('frameworks', framework)}>{frameworkName}</a>
          </>
        }
        state={state}
        title={name || id}
        actions={
          !over && (
            <Confirm dangerous sure={`Yes, kill ${name || id}${when}`} run={() => kill(view)}>
              Kill …
            </Confirm>
          )
        }
      >
        <Sentence view={view} />
      </PageHeader>
      <Tabs label="Parts of the task" links={links} />
      {tab === 'output' ? (
        <Output key={view.sandbox} task={view} location={location} />
      ) : tab === 'files' ? (
        <Files task={view} location={location} />
      ) : tab === 'exec' ? (
        <Exec task={view} />
      ) : (
        <Summary view={view} whole={address('output')} />
      )}
    </>
  )
}

/** `Failed after 2 m 3 s on host12: exit 3` */
function Sentence({ view }: { view: TaskView }) {
  const { state, started, ended, agent, host, result, over } = view
  const [, word] = stateLabel(state)
  const after =
    started !== undefined && ended !== undefined && ` after ${duration(ended - started)}`
  // A task that returns with its agent has been running all along.
  const since = state === 'TASK_RUNNING' ? started : view.since
  return (
    <>
      {sentence(word)}
      {after}
      {!over && since !== undefined && (
        <>
          {' '}
          for <Age since={since} />
        </>
      )}{' '}
      on {linkTo(href('agents', agent), host)}
      {result && `: ${result}`}
    </>
  )
}

function Summary({ view, whole }: { view: TaskView; whole: string }) {
  const { id, steps, framework, frameworkName, runs, resources, cpus, mem } = view
  return (
    <div class="columns">
      <div>
        <h2>What happened</h2>
        <ol class="timeline">
          {steps.map((step, index) => (
            <StepLine key={index} step={step} before={steps[index - 1]} />
          ))}
        </ol>
        <LastLines task={view} whole={whole} />
        {view.container && <UsageCharts task={view} />}
      </div>
      <aside class="side">
        <Facts
          facts={[
            ['Framework', linkTo(href('frameworks', framework), frameworkName)],
            ['Role', view.role],
            ['Agent', linkTo(href('agents', view.agent), view.host)],
            ['CPUs', String(cpus)],
            ['Memory', memory(mem)],
            ...factsOf(resources.filter(({ name }) => name !== 'cpus' && name !== 'mem')).map(
              ([name, value]) => [sentence(name), value] as const,
            ),
          ]}
        />
        {view.used !== undefined && <Used title="What it used" used={view.used} />}
        <Facts facts={[idFact(id), ['User', view.user], ...factsOf(view.facts)]} />
        <Facts facts={factsOf(view.labels)} />
        {runs.total > 0 && (
          <section class="list">
            <h2>Other tasks of this name</h2>
            <ul>
              {runs.rows.map((run) => (
                <li key={`${run.id}${run.started}`}>
                  <MarkOf state={run.state} />
                  <a href={href('tasks', run.framework, run.id)}>
                    <Time at={run.started} />
                  </a>
                  <span class="muted">
                    {run.started !== undefined &&
                      run.ended !== undefined &&
                      duration(run.ended - run.started)}
                  </span>
                </li>
              ))}
            </ul>
            {runs.total > runs.rows.length && (
              <p class="foot">
                {linkTo(
                  `#/tasks?${new URLSearchParams({ framework, q: view.name })}`,
                  `${count(runs.total - runs.rows.length)} more`,
                )}
              </p>
            )}
          </section>
        )}
        <InTerminal commands={[`meseta task info ${id}`]} />
      </aside>
    </div>
  )
}

function StepLine({ step, before }: { step: Step; before: Step | undefined }) {
  const { state, at, source, message, healthy } = step
  const pause = at !== undefined && before?.at !== undefined ? at - before.at : undefined
  return (
    <li>
      <time class="muted" datetime={at === undefined ? '' : isoTime(at)}>
        {at === undefined ? '–' : momentTime(at, now())}
      </time>
      <MarkOf state={state} />
      <b>
        {stateLabel(state)[1]}
        {healthy === false && ', unhealthy'}
      </b>
      <span class="muted number">{pause !== undefined && `+${duration(pause)}`}</span>
      <span>{message}</span>
      <span class="muted">{source}</span>
    </li>
  )
}
