import { useState } from 'hono/jsx/dom'
import { callScheduler, Refused } from '../calls.ts'
import { Confirm, Facts, factsOf, InTerminal, PageHeader } from '../components.tsx'
import { Field, Form } from '../fields.tsx'
import { count, plural, sentence, stateLabel } from '../format.ts'
import { href } from '../location.ts'
import { State } from '../marks.tsx'
import { may } from '../permissions.ts'
import { agentColumn, type Column, Table } from '../table.tsx'
import { Age, Time } from '../times.tsx'
import type { InstanceRow, ServiceView } from '../view-models/index.ts'
import { FailedChecks } from './failed-checks.tsx'
import { RemoveWorkload } from './remove-workload.tsx'
import { Completions, Failures, FormerFailures, Versions } from './service-history.tsx'
import { TrafficShares } from './traffic.tsx'

/** States of a service during an update. */
const changing: ReadonlySet<string> = new Set(['updating', 'canary', 'reverting', 'paused'])

const columns: readonly Column<InstanceRow>[] = [
  {
    title: 'Instance',
    look: 'cell',
    cell: ({ index, task, link }) => (
      <>
        {link === '' ? task : <a href={`#${link}`}>{task}</a>}
        <span class="unseen">, number {index}</span>
      </>
    ),
  },
  {
    title: 'State',
    look: 'cell right end',
    // A running instance becomes available after a while.
    cell: ({ state }) => (
      <State state={state === 'running' ? 'starting' : state}>{stateLabel(state)[1]}</State>
    ),
  },
  agentColumn('cell below plain'),
  { title: 'Ports', look: 'minor', cell: ({ ports }) => ports || <span class="muted">–</span> },
  { title: 'Version', look: 'number', cell: ({ version }) => count(version) },
  {
    title: 'Up for',
    look: 'number cell below-right end',
    cell: ({ state, launched }) => <Age since={state === 'unreachable' ? undefined : launched} />,
  },
  {
    title: <span class="unseen">Output</span>,
    look: 'number',
    cell: ({ link }) =>
      link !== '' && (
        <a class="link plain" href={`#${link}/output`}>
          Output
        </a>
      ),
  },
]

export function ServicePage({ view }: { view: ServiceView }) {
  const { name, state, available, completed, version, history, reason, outcome, instances } = view
  const wanted = view.count
  return (
    <>
      <PageHeader
        above={<a href="#/services">Services</a>}
        state={state}
        title={name}
        actions={
          <>
            {view.hasState && may('change') && (
              <a class="button" href={href('entities', name)}>
                Entities
              </a>
            )}
            <Scale name={name} present={wanted} />
            {state === 'canary' && (
              <Confirm
                sure={`Yes, update all instances to version ${version}`}
                run={() => callScheduler('PROMOTE_SERVICE', { name })}
              >
                Promote
              </Confirm>
            )}
            {history.revertsTo !== undefined && (
              <Confirm
                sure={`Yes, go back to version ${history.revertsTo}`}
                run={() => callScheduler('REVERT_SERVICE', { name })}
              >
                Revert
              </Confirm>
            )}
            <RemoveWorkload
              kind="service"
              name={name}
              ends={plural(instances.length, 'instance')}
            />
          </>
        }
      >
        {state === 'completed'
          ? `Completed, ${count(completed ?? 0)} of ${plural(wanted, 'instance')} exited with 0`
          : `${sentence(stateLabel(state)[1])}, ${count(available)} of ${plural(wanted, 'instance')} available${completed ? `, ${count(completed)} completed` : ''}`}
        {reason && `: ${reason}`}
      </PageHeader>
      {changing.has(state) && <Update view={view} />}
      <div class="columns">
        <div>
          <h2>Instances</h2>
          {instances.length > 0 ? (
            <Table
              label="Instances"
              columns={columns}
              rows={instances}
              keyOf={({ task }) => task}
            />
          ) : (
            <p class="muted">No instances are running.</p>
          )}
          {outcome && (
            <p class="foot">
              <span>
                Last update, to version {outcome.version}, <Time at={outcome.ended} />:{' '}
                {outcome.reason}
              </span>
            </p>
          )}
          <FailedChecks rows={view.failedChecks} />
          <Completions rows={view.completions} />
          <Failures history={history} />
          <FormerFailures rows={history.formerFailures} />
        </div>
        <aside class="side">
          <Facts facts={[['Version', String(version)], ...factsOf(view.document)]} />
          {view.traffic && <TrafficShares name={name} traffic={view.traffic} />}
          {history.versions.length > 1 && (
            <Versions name={name} current={version} rows={history.versions} />
          )}
          <InTerminal commands={[`meseta service logs ${name} --all --follow`]} />
        </aside>
      </div>
    </>
  )
}

/** Progress of an update: which instances have the new version, and which an old one. */
function Update({ view }: { view: ServiceView }) {
  const { version, instances, completions, count: wanted, state } = view
  const done = completions.filter((each) => each.version === version).length
  const isNew = (each: InstanceRow) => each.version === version
  const ready = instances.filter((each) => isNew(each) && each.state === 'available').length
  const coming = instances.filter((each) => isNew(each) && each.state !== 'available').length
  const old = instances.length - ready - coming
  const parts = [
    [ready, '--used', `${ready === 1 ? 'is' : 'are'} available with version ${version}`],
    [done, '--used', `${done === 1 ? 'has' : 'have'} completed with version ${version}`],
    [coming, '--pale', `${coming === 1 ? 'starts' : 'start'} with version ${version}`],
    [old, '--edge', `still ${old === 1 ? 'runs' : 'run'} an earlier version`],
  ] as const
  const shown = parts.filter(([size]) => size > 0)
  return (
    <section class="why">
      <h2>
        {state === 'reverting' ? 'Back to version' : 'Update to version'} {version}:{' '}
        {count(ready + done)} of {count(wanted)} done
      </h2>
      <div class="stack" role="img" aria-label="Instances by version">
        {shown.map(([size, shade, words]) => (
          <i key={words} style={{ flex: String(size), '--shade': `var(${shade})` }} />
        ))}
      </div>
      <ul>
        {shown.map(([size, shade, words]) => (
          <li key={words}>
            <b>{count(size)}</b>
            <i class="swatch" style={{ background: `var(${shade})` }} />
            <span>{words}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}

const instancesMax = 10_000

function Scale({ name, present }: { name: string; present: number }) {
  const [typed, setTyped] = useState<string>()
  const wanted = Number(typed ?? present)
  const isCount = typed !== '' && Number.isInteger(wanted) && wanted >= 0 && wanted <= instancesMax
  const check = () => {
    if (!isCount)
      throw new Refused(`Enter a whole number from 0 to ${count(instancesMax)}.`, '', '')
  }
  if (!may('change')) return null
  return (
    <Form class="scale-to">
      <Field
        type="number"
        min="0"
        max={instancesMax}
        aria-label="Instances"
        value={typed ?? String(present)}
        change={setTyped}
      />
      <Confirm
        disabled={isCount && wanted === present}
        check={check}
        sure={wanted === 0 ? 'Yes, suspend it' : `Yes, run ${plural(wanted, 'instance')}`}
        run={async () => {
          await callScheduler('SCALE_SERVICE', { name, count: wanted })
          setTyped(undefined)
        }}
      >
        Scale
      </Confirm>
    </Form>
  )
}
