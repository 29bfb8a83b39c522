/** The thread of an executor's session: its connection to the broker, and its clock. */

import type { Event } from '../../../protocol/agent/executor.ts'
import { decode } from '../../../protocol/encoding/codec.ts'
import { parentThread, writeErrorNow } from '../../adapters/system/own-process.ts'
import { sleep } from '../../base/time.ts'
import { type Connection, TransportError } from '../../runtime/ports.ts'
import { clusterOf } from '../connect.ts'
import type { Order, Report, Start } from './orders.ts'
import { Session } from './session.ts'

const TICK_MS = 200
/** Less than the minute after which the agent gives up, so that the cause is in the output. */
const FIRST_LOGIN_MS = 45_000
/** How long the main thread has to exit, since a function may block it. */
const EXIT_MS = 3000
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, secs: 1000, mins: 60_000 }

const { clock, host, transport } = clusterOf({}).ports
const env = host.env()
const events = env.MESETA_EXECUTOR_EVENT ?? ''
const { parent: main, data: start } = parentThread<Order, Report>()
const { calls, idleSeconds } = start as Start
const connection = await connect()
const session = new Session({
  frameworkId: env.MESOS_FRAMEWORK_ID ?? '',
  executorId: env.MESOS_EXECUTOR_ID ?? '',
  idleMs: idleSeconds * 1000,
  shutdownMs: durationMs(env.MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD) ?? 10_000,
  recoveryMs: durationMs(env.MESOS_RECOVERY_TIMEOUT) ?? 900_000,
  now: () => clock.monotonic(),
  time: () => clock.now(),
  maxPayload: () => connection.maxPayload,
  send,
  order,
  warn,
})

connection.subscribe(events, ({ data }) => {
  // The broker's notice that nobody has heard a heartbeat is empty.
  const event = decode(data)
  if (event.ok) session.onEvent(event.value.value as Event)
})
connection.onStatus((status) => {
  if (status.type === 'reconnected') session.link.subscribe()
  else if (status.type === 'lost') warn(status.reason)
  else if (status.type === 'denied') warn(`its login may not ${status.operation} ${status.subject}`)
})
main.on('message', (report) => session.onReport(report))
session.link.subscribe()
tick()

function tick(): void {
  session.tick()
  clock.setTimeout(tick, TICK_MS)
}

async function connect(): Promise<Connection> {
  const giveUpMs = clock.monotonic() + FIRST_LOGIN_MS
  while (true) {
    try {
      return await transport.connect({ name: 'executor' })
    } catch (error) {
      if (clock.monotonic() > giveUpMs) throw error
      warn(`${(error as Error).message}; trying again`)
      await sleep(clock, 1000)
    }
  }
}

function send(call: Uint8Array, wantsAnswer: boolean): void {
  try {
    connection.publish(calls, call, wantsAnswer ? events : undefined)
  } catch (error) {
    if (!(error instanceof TransportError)) throw error
    if (error.code !== 'CONNECTION_CLOSED') warn(`dropped a call: ${error.message}`)
  }
}

function order(given: Order): void {
  if (given.type !== 'exit') {
    main.postMessage(given)
    return
  }
  void connection.close().then(() => {
    main.postMessage(given)
    clock.setTimeout(() => process.kill(process.pid, 'SIGKILL'), EXIT_MS)
  })
}

function warn(text: string): void {
  writeErrorNow(`meseta: ${text}\n`)
}

/** Reads Mesos' format, as far as agents write it. */
function durationMs(text = ''): number | undefined {
  const [, amount, unit = ''] = /^([\d.]+)(ms|secs|mins)$/.exec(text) ?? []
  return amount === undefined ? undefined : Number(amount) * UNITS_MS[unit]!
}
