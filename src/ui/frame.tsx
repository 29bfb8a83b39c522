/** The frame around every page: health of the cluster, navigation, and whether the page is live. */

import type { Child } from 'hono/jsx'
import { useState } from 'hono/jsx/dom'
import type { Refused } from './calls.ts'
import { useStreamRefusal } from './event-stream.ts'
import { clockTime, count, plural } from './format.ts'
import type { Live } from './live.ts'
import { href, type PageLocation } from './location.ts'
import { Icon, MarkOf, ThemeIcon } from './marks.tsx'
import { may } from './permissions.ts'
import { signOut, useSession } from './session.ts'
import { changeTheme } from './theme.ts'
import { Age } from './times.tsx'
import type { Frame } from './view-models/index.ts'
import { changeZone, isUtc } from './zone.ts'

const sum = (counts: Readonly<Partial<Record<string, number>>>) =>
  Object.values(counts).reduce<number>((all, value = 0) => all + value, 0)

type Item = readonly [path: string, title: string, count?: (frame: Frame) => number]
const groups: ReadonlyArray<readonly [string, readonly Item[]]> = [
  ['', [['', 'Overview']]],
  [
    'Work',
    [
      ['services', 'Services'],
      ['entities', 'Entities'],
      ['jobs', 'Jobs'],
      ['queue', 'Queue'],
      ['frameworks', 'Frameworks', ({ frameworks }) => frameworks],
      ['tasks', 'Tasks', ({ tasks }) => sum(tasks)],
      ['offers', 'Offers'],
    ],
  ],
  [
    'Machines',
    [
      ['agents', 'Agents', ({ agents }) => sum(agents)],
      ['maintenance', 'Maintenance'],
    ],
  ],
  [
    'Cluster',
    [
      ['roles', 'Roles'],
      ['log', 'Log'],
      ['actors', 'Actors'],
      ['events', 'Events'],
      ['metrics', 'Metrics'],
    ],
  ],
]

function isAllowed([path]: Item): boolean {
  if (path === 'actors') return may('view_actors')
  if (path === 'entities') return may('view_actors') && may('change')
  return path !== 'metrics' || may('view_metrics')
}

interface PageFrameProps {
  readonly location: PageLocation
  readonly live: Live
  readonly find: () => void
  readonly children: Child
}

export function PageFrame({ location, live, find, children }: PageFrameProps) {
  const [isOpen, setOpen] = useState(false)
  const { frame } = live
  const refusal = useStreamRefusal()
  const [first = ''] = location.path
  const section = first === 'entities' && !isAllowed([first, '']) ? 'services' : first
  const isStale =
    (live.lostAt ?? frame?.staleAt) !== undefined ||
    (frame !== undefined && frame.leader === undefined)
  return (
    <>
      <button type="button" class="skip" onClick={() => document.querySelector('main')?.focus()}>
        Skip to the page
      </button>
      <header class="top">
        <a class="logo" href="#/">
          <Icon name="mesa" />
          meseta
          {frame && <span>{frame.cluster}</span>}
        </a>
        <div class="well" role="status">
          {frame && <ClusterHealth frame={frame} />}
        </div>
        <button type="button" class="find" onClick={find} aria-label="Find anything">
          <Icon name="search" />
          <span>Find anything</span>
          <kbd>/</kbd>
        </button>
        {!may('change') && (
          <span class="read-only" title="This login cannot change anything.">
            read-only
          </span>
        )}
        {refusal ? <span class="live gone">no data</span> : <Liveness live={live} />}
        <button type="button" class="icon-button" aria-label="Light or dark" onClick={changeTheme}>
          <ThemeIcon />
        </button>
        <button
          type="button"
          class="icon-button menu"
          aria-label="Menu"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          <Icon name="menu" />
        </button>
      </header>
      <div class="frame">
        <nav class={`pages${isOpen ? ' open' : ''}`} aria-label="Pages">
          <ul>
            {groups.flatMap(([title, items]) => [
              title && (
                <li key={title} class="group">
                  {title}
                </li>
              ),
              ...items.filter(isAllowed).map(([path, name, counted]) => (
                <li key={path}>
                  <a
                    href={`#/${path}`}
                    aria-current={section === path ? 'page' : undefined}
                    onClick={() => setOpen(false)}
                  >
                    {name}
                    {frame && counted && <span>{count(counted(frame))}</span>}
                  </a>
                </li>
              )),
            ])}
            <li class="zone">
              <button
                type="button"
                title={isUtc ? 'Show them by the clock of this browser' : 'Show them in UTC'}
                onClick={changeZone}
              >
                Times are {isUtc ? 'in UTC' : 'local'}
              </button>
            </li>
            <SignedIn />
          </ul>
        </nav>
        <main tabIndex={-1}>
          {refusal ? <StreamRefusal refusal={refusal} /> : <ConnectionProblem live={live} />}
          <div class={isStale ? 'stale' : ''}>{children}</div>
        </main>
      </div>
    </>
  )
}

/** The signed-in user, if a login is required. */
function SignedIn() {
  const { principal } = useSession()
  if (principal === undefined) return null
  return (
    <li class="zone">
      <button type="button" onClick={signOut}>
        Sign out {principal}
      </button>
    </li>
  )
}

/** One line about the health of the cluster. Only present problems have a colour. */
function ClusterHealth({ frame }: { frame: Frame }) {
  const { agents, tasks, ended, leader, troubled } = frame
  if (leader === undefined) {
    return (
      <a class="state lost" href="#/log">
        <MarkOf state="unreachable" />
        No leading master
      </a>
    )
  }
  const all = sum(agents)
  const troubles: Child[] = (['unreachable', 'disconnected'] as const)
    .filter((state) => agents[state])
    .map((state) => (
      <a key={state} class="state lost" href={`#/agents?state=${state}`}>
        <MarkOf state={state} />
        {count(agents[state] ?? 0)} of {plural(all, 'agent')} {state}
      </a>
    ))
  for (const { state, count: services, first } of troubled) {
    const isStuck = state === 'stuck'
    const one = href(isStuck ? 'entities' : 'services', first)
    const many = isStuck ? '#/' : '#/services'
    troubles.push(
      <a key={state} class="state fail" href={services === 1 ? one : many}>
        <MarkOf state="failing" />
        {plural(services, 'service')} {isStuck ? 'with stuck entities' : state}
      </a>,
    )
  }
  if (troubles.length > 0) return <>{troubles}</>
  if (all === 0) return <span class="muted">No agents yet</span>
  const active = sum(tasks)
  const failed = (ended.TASK_FAILED ?? 0) + (ended.TASK_LOST ?? 0)
  return (
    <span class="muted">
      {plural(all, 'agent')} ·{' '}
      {active === 0 ? 'no tasks running' : `${plural(active, 'task')} active`}
      {failed > 0 && ' · '}
      {failed > 0 && (
        <a href="#/tasks?tab=failed">{plural(failed, 'task')} failed in the last hour</a>
      )}
    </span>
  )
}

function Liveness({ live: { lostAt, frame } }: { live: Live }) {
  if (lostAt !== undefined) {
    return (
      <span class="live gone">
        lost <Age since={lostAt} /> ago
      </span>
    )
  }
  if (frame !== undefined && (frame.leader === undefined || frame.staleAt !== undefined))
    return <span class="live gone">outdated</span>
  return <span class="live">{frame ? 'live' : 'connecting'}</span>
}

function Band({ action, children }: { action?: Child; children: Child }) {
  return (
    <div class="band" role="alert">
      <MarkOf state="unreachable" />
      <p>{children}</p>
      {action}
    </div>
  )
}

/** A gateway serves no login until a master has told it the rules. */
const codesWithoutLeader = ['NO_LEADER', 'NO_RESPONDERS', 'TIMEOUT']

function StreamRefusal({ refusal: { code, message, advice } }: { refusal: Refused }) {
  return codesWithoutLeader.includes(code) ? (
    <Band>
      <b>No leading master. Tasks keep running.</b> This page appears when a master leads.
    </Band>
  ) : (
    <Band>
      <b>{message}</b> {advice}
    </Band>
  )
}

function ConnectionProblem({ live: { lostAt, frame, again } }: { live: Live }) {
  if (lostAt !== undefined) {
    const retry = (
      <button type="button" class="button" onClick={again}>
        Try now
      </button>
    )
    return (
      <Band action={retry}>
        <b>Lost the connection to the gateway.</b> Trying again every few seconds.
        {frame && ` This page shows the state at ${clockTime(lostAt)}.`}
      </Band>
    )
  }
  if (frame?.leader !== undefined && frame.staleAt !== undefined) {
    return (
      <Band>
        <b>The cluster does not answer for this page.</b> It shows the state at{' '}
        {clockTime(frame.staleAt)}.
      </Band>
    )
  }
  if (frame === undefined || frame.leader !== undefined) return null
  const showLog = (
    <a class="button" href="#/log">
      Show the log
    </a>
  )
  return (
    <Band action={showLog}>
      <b>
        {frame.lostAt === undefined ? (
          'No leading master'
        ) : (
          <>
            There has been no leading master for <Age since={frame.lostAt} />
          </>
        )}
        . Tasks keep running.
      </b>{' '}
      Nothing new starts, and changes are refused, until a master leads.
    </Band>
  )
}
