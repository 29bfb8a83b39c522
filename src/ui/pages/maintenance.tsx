import { useState } from 'hono/jsx/dom'
import { ask, call, Refused } from '../calls.ts'
import { Command, Confirm, EmptyState, PageHeader, useFirst } from '../components.tsx'
import { Form, LabelledField } from '../fields.tsx'
import { clockTime, duration, exactTime, plural, time } from '../format.ts'
import { now, useNow } from '../live.ts'
import { href } from '../location.ts'
import { may } from '../permissions.ts'
import type { MaintenanceView } from '../view-models/index.ts'
import { isUtc } from '../zone.ts'

type Window = MaintenanceView['windows'][number]

const hostsShown = 6
const hourMs = 3_600_000
/** Distances between two labels on the axis, and their maximum number. */
const steps = [0.25, 0.5, 1, 2, 3, 6, 12, 24, 48, 168].map((hours) => hours * hourMs)
const ticksMax = 8

/** Round times between two times, in the viewer's time zone. */
function ticksOf(from: number, to: number): number[] {
  const step = steps.find((each) => (to - from) / each <= ticksMax) ?? (to - from) / ticksMax
  const offset = isUtc ? 0 : new Date(from).getTimezoneOffset() * 60_000
  const first = Math.ceil((from - offset) / step) * step + offset
  return Array.from({ length: ticksMax + 1 }, (_, index) => first + index * step).filter(
    (at) => at < to,
  )
}

export function MaintenancePage({ view }: { view: MaintenanceView }) {
  const { windows } = view
  const [planning, setPlanning] = useState(false)
  const nowMs = useNow(10_000)
  const mayPlan = may('change') && may('update_maintenance_schedules')
  const from = Math.min(nowMs, ...windows.map(({ begin }) => begin)) - hourMs / 4
  const to = Math.max(nowMs + 4 * hourMs, ...windows.map(({ begin, end }) => end ?? begin + hourMs))
  const at = (ms: number) => `${Math.max(0, Math.min(100, (100 * (ms - from)) / (to - from)))}%`
  const ticks = ticksOf(from, to)
  const under = windows.filter(({ down }) => down.length > 0).length
  return (
    <>
      <PageHeader
        title="Maintenance"
        actions={
          !planning &&
          mayPlan && (
            <button type="button" class="button" onClick={() => setPlanning(true)}>
              Schedule …
            </button>
          )
        }
      >
        {windows.length === 0
          ? 'No maintenance is planned'
          : `${plural(windows.length, 'window')}, ${under} under way`}
      </PageHeader>
      {planning && <Plan view={view} close={() => setPlanning(false)} />}
      {windows.length === 0 ? (
        <EmptyState>
          <p>
            Before maintenance starts, frameworks are asked to give the machines back.
            {mayPlan && ' In a terminal:'}
          </p>
          {mayPlan && <Command>meseta maintenance schedule HOST --in 2h --for 30m</Command>}
        </EmptyState>
      ) : (
        <div class="windows">
          <div class="window scale" aria-hidden="true">
            <span />
            <div class="track">
              {ticks.map((ms) => (
                <span key={ms} style={{ left: at(ms) }}>
                  {clockTime(ms).slice(0, 5)}
                </span>
              ))}
            </div>
            <span class="muted small">Answers of frameworks</span>
          </div>
          {windows.map((window) => (
            <WindowRow
              key={`${window.begin} ${window.hosts[0]}`}
              window={window}
              withAgent={view.hosts}
              at={at}
              ticks={ticks}
              nowMs={nowMs}
            />
          ))}
        </div>
      )}
    </>
  )
}

interface WindowRowProps {
  readonly window: Window
  readonly withAgent: readonly string[]
  readonly at: (ms: number) => string
  readonly ticks: readonly number[]
  readonly nowMs: number
}

function WindowRow({ window, withAgent, at, ticks, nowMs }: WindowRowProps) {
  const { hosts, begin, end, down, answers } = window
  const machines = hosts.map((hostname) => ({ hostname }))
  const isDown = down.length > 0
  const left = at(begin)
  const { shown, more } = useFirst(hosts, hostsShown)
  const words = { ACCEPT: 'accepts', DECLINE: 'declines', UNKNOWN: 'has not answered' }
  return (
    <div class="window">
      <div>
        {shown.map((host) => {
          const known = findHost(host, withAgent)
          return known === undefined ? (
            <span key={host}>
              {host} <span class="muted">(no agent)</span>{' '}
            </span>
          ) : (
            <a key={host} href={href('agents', known)}>
              {host}{' '}
            </a>
          )
        })}
        {more}
        <p class="small muted" title={exactTime(begin)}>
          {time(begin, nowMs)}
          {end === undefined ? ', without end' : `, for ${duration(end - begin)}`}
        </p>
      </div>
      <div class="track">
        {ticks.map((ms) => (
          <s key={ms} style={{ left: at(ms) }} />
        ))}
        <i
          class={isDown ? 'now' : ''}
          style={{ left, width: `calc(${end === undefined ? '100%' : at(end)} - ${left})` }}
        />
        <u style={{ left: at(nowMs) }} />
      </div>
      <div>
        {answers.map(({ framework, answer }) => (
          <p key={framework} class="small">
            <b>{framework}</b> {words[answer as keyof typeof words] ?? answer}
          </p>
        ))}
        {isDown ? (
          <Confirm
            needs="stop_maintenances"
            sure="Yes, let them register again"
            run={() =>
              call('STOP_MAINTENANCE', { machines: down.map((hostname) => ({ hostname })) })
            }
          >
            Stop
          </Confirm>
        ) : (
          <span class="actions">
            <Confirm
              dangerous
              needs="start_maintenances"
              sure={`Yes, take ${plural(hosts.length, 'machine')} down`}
              run={() => call('START_MAINTENANCE', { machines })}
            >
              Start …
            </Confirm>
            <Confirm
              needs="update_maintenance_schedules"
              sure="Yes, cancel it"
              run={() => changePlan(hosts)}
            >
              Cancel
            </Confirm>
          </span>
        )}
      </div>
    </div>
  )
}

/** The master ignores the case of host names. */
function findHost(name: string, hosts: readonly string[]): string | undefined {
  return hosts.find((host) => host.toLowerCase() === name.toLowerCase())
}

interface Schedule {
  readonly schedule: {
    readonly windows?: ReadonlyArray<{ readonly machine_ids: ReadonlyArray<{ hostname?: string }> }>
  }
}

/**
 * Changes or removes the window of some machines. Others keep theirs, including those planned since
 * the page was drawn.
 */
async function changePlan(hosts: readonly string[], unavailability?: object): Promise<void> {
  const { schedule } = await ask<Schedule>('GET_MAINTENANCE_SCHEDULE')
  const isOther = ({ hostname = '' }) => findHost(hostname, hosts) === undefined
  const windows: object[] = (schedule.windows ?? [])
    .map((window) => ({ ...window, machine_ids: window.machine_ids.filter(isOther) }))
    .filter(({ machine_ids }) => machine_ids.length > 0)
  if (unavailability !== undefined) {
    windows.push({ machine_ids: hosts.map((hostname) => ({ hostname })), unavailability })
  }
  await call('UPDATE_MAINTENANCE_SCHEDULE', { schedule: { windows } })
}

/** Calls have times in nanoseconds and in 64 bits, so a window cannot lie centuries ahead. */
const hoursMax = 100_000

/** NaN unless the text is a number from 0 to `hoursMax`. An empty field does not mean 0. */
function hoursIn(text: string): number {
  const hours = text.trim() === '' ? Number.NaN : Number(text)
  return hours >= 0 && hours <= hoursMax ? hours : Number.NaN
}

/** @throws Refused unless each host has an agent, or is scheduled already */
function checkHosts(hosts: readonly string[], view: MaintenanceView): void {
  if (hosts.length === 0) throw new Refused('Enter the names of the hosts.', '', '')
  const known = [...view.hosts, ...view.windows.flatMap((window) => window.hosts)]
  const unknown = hosts.find((host) => findHost(host, known) === undefined)
  if (unknown === undefined) return
  const advice = 'Check the name. For a host that joins later, use "meseta maintenance schedule".'
  throw new Refused(`No agent runs on a host called ${unknown}.`, advice, '')
}

function Plan({ view, close }: { view: MaintenanceView; close: () => void }) {
  const [text, setText] = useState('')
  const [pause, setPause] = useState('2')
  const [length, setLength] = useState('1')
  const hosts = [...new Set(text.split(/[\s,]+/).filter(Boolean))]
  const pauseMs = hoursIn(pause) * hourMs
  const lengthMs = hoursIn(length) * hourMs
  const when = pauseMs > 0 ? `by ${time(now() + pauseMs, now())}` : 'now'
  const check = () => {
    checkHosts(hosts, view)
    if (!(pauseMs >= 0))
      throw new Refused('Enter the hours until it starts.', 'With 0, tasks move at once.', '')
    if (!(lengthMs > 0)) throw new Refused('Enter how many hours it lasts.', '', '')
  }
  const plan = async () => {
    const nanoseconds = (ms: number) => ({ nanoseconds: Math.round(ms) * 1e6 })
    await changePlan(hosts, {
      start: nanoseconds(now() + pauseMs),
      duration: nanoseconds(lengthMs),
    })
    close()
  }
  const hours = [
    ['Starts in (hours)', pause, setPause],
    ['Lasts (hours)', length, setLength],
  ] as const
  return (
    <Form class="panel">
      <h2>Schedule maintenance</h2>
      <LabelledField
        look="wide"
        label="Hosts"
        placeholder="host7 host8"
        value={text}
        change={setText}
      />
      {hours.map(([title, value, set]) => (
        <LabelledField
          key={title}
          label={title}
          type="number"
          min="0"
          step="any"
          value={value}
          change={set}
        />
      ))}
      <p class="actions">
        <Confirm
          sure={`Yes, ask frameworks to give back ${plural(hosts.length, 'machine')} ${when}`}
          check={check}
          run={plan}
        >
          Schedule
        </Confirm>
        <button type="button" class="button" onClick={close}>
          Close
        </button>
      </p>
    </Form>
  )
}
