/** The thread of an executor's session: its connection to the broker, and its clock. */
import { writeSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { decode } from '../../../protocol/codec.ts'
import type { Event } from '../../../protocol/executor.ts'
import { type Connection, TransportError } from '../../runtime/ports.ts'
import { clusterOf } from '../connect.ts'
import type { Order, Report } from './orders.ts'
import { Session } from './session.ts'

const TICK_MS = 200
/** Less than the minute after which the agent gives up, so that the cause is in the output. */
const FIRST_LOGIN_MS = 45_000
/** How long the main thread has to exit, since a function may block it. */
const EXIT_MS = 3000
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, secs: 1000, mins: 60_000 }

const { env } = process
const { MESETA_EXECUTOR_CALL: calls = '', MESETA_EXECUTOR_EVENT: events = '' } = env
const main = parentPort as MessagePort
const connection = await connect()
const session = new Session({
  frameworkId: env.MESOS_FRAMEWORK_ID ?? '',
  executorId: env.MESOS_EXECUTOR_ID ?? '',
  idleMs: (workerData as { idleSeconds: number }).idleSeconds * 1000,
  shutdownMs: durationMs(env.MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD) ?? 10_000,
  recoveryMs: durationMs(env.MESOS_RECOVERY_TIMEOUT) ?? 900_000,
  now: () => performance.now(),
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
main.on('message', (report: Report) => session.onReport(report))
setInterval(() => session.tick(), TICK_MS)
session.link.subscribe()

async function connect(): Promise<Connection> {
  const { transport } = clusterOf({}).ports
  while (true) {
    try {
      return await transport.connect({ name: 'executor' })
    } catch (error) {
      if (performance.now() > FIRST_LOGIN_MS) throw error
      warn(`${(error as Error).message}; trying again`)
      await pause(1000)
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
    setTimeout(() => process.kill(process.pid, 'SIGKILL'), EXIT_MS)
  })
}

/** The streams of a worker pass through the main thread. */
function warn(text: string): void {
  writeSync(2, `meseta: ${text}\n`)
}

/** Reads Mesos' format, as far as agents write it. */
function durationMs(text = ''): number | undefined {
  const [, amount, unit = ''] = /^([\d.]+)(ms|secs|mins)$/.exec(text) ?? []
  return amount === undefined ? undefined : Number(amount) * UNITS_MS[unit]!
}
