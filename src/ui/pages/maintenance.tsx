import { useState } from 'hono/jsx/dom'
import { ask, call } from '../calls.ts'
import { Command, Confirm, EmptyState, PageHeader } from '../components.tsx'
import { LabelledField } from '../fields.tsx'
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

export function MaintenancePage({ view: { windows } }: { view: MaintenanceView }) {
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
      {planning && <Plan close={() => setPlanning(false)} />}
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
  readonly at: (ms: number) => string
  readonly ticks: readonly number[]
  readonly nowMs: number
}

function WindowRow({ window, at, ticks, nowMs }: WindowRowProps) {
  const { hosts, begin, end, down, answers } = window
  const machines = hosts.map((hostname) => ({ hostname }))
  const isDown = down.length > 0
  const left = at(begin)
  const words = { ACCEPT: 'accepts', DECLINE: 'declines', UNKNOWN: 'has not answered' }
  return (
    <div class="window">
      <div>
        {hosts.slice(0, hostsShown).map((host) => (
          <a key={host} href={href('agents', host)}>
            {host}{' '}
          </a>
        ))}
        {hosts.length > hostsShown && (
          <span class="muted">and {hosts.length - hostsShown} more</span>
        )}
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
  const isOther = ({ hostname = '' }) => !hosts.includes(hostname)
  const windows: object[] = (schedule.windows ?? [])
    .map((window) => ({ ...window, machine_ids: window.machine_ids.filter(isOther) }))
    .filter(({ machine_ids }) => machine_ids.length > 0)
  if (unavailability !== undefined) {
    windows.push({ machine_ids: hosts.map((hostname) => ({ hostname })), unavailability })
  }
  await call('UPDATE_MAINTENANCE_SCHEDULE', { schedule: { windows } })
}

function Plan({ close }: { close: () => void }) {
  const [text, setText] = useState('')
  const [pause, setPause] = useState('2')
  const [length, setLength] = useState('1')
  const hosts = [...new Set(text.split(/[\s,]+/).filter(Boolean))]
  const isWhole = hosts.length > 0 && Number(pause) >= 0 && Number(length) > 0
  const plan = async () => {
    const nanoseconds = (ms: number) => ({ nanoseconds: Math.round(ms) * 1e6 })
    await changePlan(hosts, {
      start: nanoseconds(now() + Number(pause) * hourMs),
      duration: nanoseconds(Number(length) * hourMs),
    })
    close()
  }
  const hours = [
    ['Starts in (hours)', pause, setPause],
    ['Lasts (hours)', length, setLength],
  ] as const
  return (
    <form class="panel" onSubmit={(event) => event.preventDefault()}>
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
          disabled={!isWhole}
          sure={`Yes, ask frameworks to give back ${plural(hosts.length, 'machine')}`}
          run={plan}
        >
          Schedule
        </Confirm>
        <button type="button" class="button" onClick={close}>
          Close
        </button>
      </p>
    </form>
  )
}
