import { useRef, useState } from 'hono/jsx/dom'
import { taskKey } from '../address.ts'
import { call, read } from '../calls.ts'
import { Confirm, Copy, Count, Memory, PageHeader, type PageProps } from '../components.tsx'
import { count, plural, sentence } from '../format.ts'
import { fieldLinks, linkTo, Tabs } from '../links.tsx'
import { usePolled } from '../live.ts'
import { href } from '../location.ts'
import { Icon, State } from '../marks.tsx'
import {
  agentColumn,
  type Column,
  Facets,
  Filter,
  NewRowsNotice,
  Table,
  TableFooter,
  useStableRows,
} from '../table.tsx'
import { Time, Took } from '../times.tsx'
import type { LatestTasks, TaskRow, TasksView } from '../view-models/index.ts'

const columns = {
  name: {
    title: 'Name',
    look: 'cell',
    sort: 'name',
    // All tasks of a service have the same name.
    cell: ({ framework, id, name }) => (
      <>
        <a href={href('tasks', framework, id)}>{name || id}</a>{' '}
        {name !== '' && name !== id && <span class="own-id">{id}</span>}
      </>
    ),
  },
  state: {
    title: 'State',
    look: 'cell right end',
    sort: 'state',
    cell: ({ state }) => <State state={state} />,
  },
  framework: {
    title: 'Framework',
    look: 'cell below plain',
    cell: ({ framework, frameworkName }) => (
      <a href={href('frameworks', framework)}>{frameworkName}</a>
    ),
  },
  agent: agentColumn('lesser plain'),
  cpus: { title: 'CPUs', look: 'number', cell: ({ cpus }) => <Count value={cpus} /> },
  memory: { title: 'Memory', look: 'number', cell: ({ mem }) => <Memory mb={mem} /> },
  started: {
    title: 'Started',
    look: 'number minor',
    sort: 'begun',
    cell: ({ started }) => <Time at={started} />,
  },
  took: {
    title: 'Took',
    look: 'number cell below-right end',
    // An unreachable task may have ended long ago.
    cell: ({ state, started, ended }) => (
      <Took from={state === 'TASK_UNREACHABLE' ? undefined : started} to={ended} />
    ),
  },
  result: {
    title: 'Result',
    look: 'lesser remark muted',
    cell: ({ result }) => <span title={result}>{result}</span>,
  },
} satisfies Record<string, Column<TaskRow>>

interface OwnTasksProps {
  readonly latest: LatestTasks
  /** What they belong to, which the rows need not name. */
  readonly of: 'agent' | 'framework'
  readonly id: string
  readonly name: string
}

/** The latest tasks of one object. */
export function OwnTasks({ latest: { rows, total }, of, id, name }: OwnTasksProps) {
  if (rows.length === 0) return <p class="muted">None.</p>
  const shown = Object.values(columns).filter((column) => column !== columns[of])
  return (
    <>
      <Table label="Tasks" columns={shown} rows={rows} keyOf={taskKey} />
      <footer class="foot">
        {total > rows.length && (
          <span>
            The latest {count(rows.length)} of {count(total)}
          </span>
        )}
        {linkTo(`#/tasks?${of}=${encodeURIComponent(id)}`, `All tasks of ${name}`)}
      </footer>
    </>
  )
}

const tabs = ['all', 'active', 'waiting', 'unreachable', 'failed', 'finished', 'killed']

export function TasksPage({ view, location }: PageProps<TasksView>) {
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set())
  const { fresh, show, ...stable } = useStableRows(view, taskKey, chosen.size > 0)
  const rows = useCurrentTasks(stable.rows, stable.left)
  const title = (tab: string) => [
    `${sentence(tab)} `,
    <span key={tab}>{count(view.tabs[tab] ?? 0)}</span>,
  ]
  const titles = Object.fromEntries(tabs.map((tab) => [tab, title(tab)]))
  const picked = rows.filter((row) => chosen.has(taskKey(row)))
  const framework = location.query.get('framework')
  return (
    <>
      <PageHeader title="Tasks">
        {count(view.totals.active ?? 0)} active, {count(view.totals.failed ?? 0)} failed
      </PageHeader>
      <Tabs label="Tasks by state" links={fieldLinks(location, 'tab', titles, 'all')} />
      <div class="tools">
        <Filter location={location} label="Name, id or host" />
        <Facets facets={view.facets} location={location} />
        {view.tabs.all !== view.totals.all && (
          <span class="small muted">The tabs count only the tasks that match.</span>
        )}
        <span class="gap" />
        <NewRowsNotice fresh={fresh} show={show} />
      </div>
      {rows.length > 0 && (
        <Table
          label="Tasks"
          look="long"
          recycled
          columns={Object.values(columns)}
          rows={rows}
          keyOf={taskKey}
          location={location}
          sorted="changed"
          chosen={chosen}
          onChoose={setChosen}
        />
      )}
      <TableFooter
        part={view}
        location={location}
        noun="task"
        rows={rows}
        begin="meseta run -- sh -c 'echo hello'"
        command={`meseta task ls --all${framework === null ? '' : ` --framework ${framework}`}`}
      />
      {picked.length > 0 && <Selection picked={picked} clear={() => setChosen(new Set())} />}
    </>
  )
}

/** Keeps the address of a request short enough for proxies. */
const keysPerRequest = 20

/** Updates the rows that have left the list, and hides those that the master has forgotten. */
function useCurrentTasks(rows: readonly TaskRow[], left: readonly TaskRow[]): readonly TaskRow[] {
  const keys = left.filter(({ ended }) => ended === undefined).map(taskKey)
  const { value } = usePolled(keys.join(' '), (signal) => readTasks(keys, signal))
  // Earlier answers stay while the next one is on its way.
  const known = useRef<ReadonlyMap<string, TaskRow | undefined>>(new Map())
  known.current = value ?? known.current
  if (keys.length === 0) return rows
  return rows.flatMap((row) => {
    const key = taskKey(row)
    return keys.includes(key) && known.current.has(key) ? (known.current.get(key) ?? []) : row
  })
}

/** A task that the master has forgotten is undefined. */
async function readTasks(
  keys: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, TaskRow | undefined>> {
  const tasks = new Map<string, TaskRow | undefined>(keys.map((key) => [key, undefined]))
  for (let from = 0; from < keys.length; from += keysPerRequest) {
    const query = { keys: keys.slice(from, from + keysPerRequest).join(' ') }
    for (const row of await read<TaskRow[]>('tasks', query, signal)) tasks.set(taskKey(row), row)
  }
  return tasks
}

function Selection({ picked, clear }: { picked: readonly TaskRow[]; clear: () => void }) {
  const [asked, setAsked] = useState<readonly string[]>([])
  const living = picked.filter(({ ended }) => ended === undefined)
  const ending = living.filter((row) => asked.includes(taskKey(row)))
  const spared = living.filter((row) => !ending.includes(row))
  const killSpared = async () => {
    await Promise.all(spared.map(kill))
    setAsked([...asked, ...spared.map(taskKey)])
  }
  return (
    <section class="selection" aria-label="Selected tasks">
      <b>{count(picked.length)} selected</b>
      <span class="small muted" role="status">
        {killProgress(ending)}
      </span>
      <span class="gap" />
      <Copy text={picked.map(({ id }) => id).join('\n')}>Copy ids</Copy>
      {spared.length > 0 && (
        <Confirm dangerous sure={`Yes, kill ${plural(spared.length, 'task')}`} run={killSpared}>
          Kill …
        </Confirm>
      )}
      <button type="button" class="icon-button" aria-label="Select none" onClick={clear}>
        <Icon name="close" />
      </button>
    </section>
  )
}

/** What becomes of tasks that were killed and have not ended yet. */
function killProgress(ending: readonly TaskRow[]): string {
  if (ending.length === 0) return ''
  if (ending.some(({ state }) => state !== 'TASK_UNREACHABLE'))
    return `Killing ${plural(ending.length, 'task')} …`
  return ending.length === 1
    ? '1 unreachable task ends when its agent is back.'
    : `${count(ending.length)} unreachable tasks end when their agents are back.`
}

export function kill({ framework, id }: TaskRow): Promise<void> {
  return call('KILL_TASK', { framework_id: { value: framework }, task_id: { value: id } })
}
