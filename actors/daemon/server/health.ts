/** Reports to the leading master what only a server can see: the others' ports, its address and its disk. */
import { isDeepStrictEqual } from 'node:util'
import {
  type HealthReport,
  ReportHealth,
  type ServerView,
} from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { clockOffset } from '../../../src/base/clock-offset.ts'
import { sleepUnless } from '../../../src/base/time.ts'
import type { BrokerClient } from '../../../src/host/daemon/context.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import type { Server } from '../../../src/security/servers/server.ts'
import { periodic, releaseAtEnd } from '../periodic.ts'
import { brokerClient } from './broker-client.ts'
import type { ServerState } from './state.ts'

const intervalMs = 4000
const timeoutMs = 3000
const retryMs = 500
/** A broker logs each connection to its route port, so that is tried this rarely unless it is suspect. */
const routeRounds = 150
/** A gateway may take this long to start. */
const startMs = 60_000

export function reportHealth(server: ServerState): ChildSpec {
  const { daemon } = server
  const { clock } = server.host.ports
  return periodic('health', 0, (cx) => {
    const connect = brokerClient(daemon, cx)
    const reporter = new Reporter(server)
    releaseAtEnd(cx, () => daemon.expose(undefined))
    return async (signal) => {
      const nextMs = clock.monotonic() + intervalMs
      const client = await connect(signal)
      if (client !== undefined) {
        daemon.expose(client.connection)
        // The disk may fail, or the server may have been removed.
        const report = await reporter.observe(client).catch(() => undefined)
        // A new leader knows nothing of the servers until it has one report.
        while (report !== undefined && !(await reporter.send(client, report))) {
          if (clock.monotonic() + retryMs > nextMs || !(await sleepUnless(signal, clock, retryMs)))
            break
        }
      }
      return Math.max(0, nextMs - clock.monotonic())
    }
  })
}

class Reporter {
  readonly #server: ServerState
  readonly #clock: Clock
  readonly #setup: Pick<ServerView, 'without_unit'>
  readonly #startedMs: number
  #rounds = 0
  #previous: ServerView | undefined
  #offset: Pick<HealthReport, 'clock_ms'> = {}
  #expectsGateway = false

  constructor(server: ServerState) {
    this.#server = server
    this.#clock = server.host.ports.clock
    this.#setup = server.daemon.ports.describeSetup()
    this.#startedMs = this.#clock.monotonic()
  }

  /** The report has only the failures that the previous round saw too. */
  async observe(client: BrokerClient): Promise<HealthReport> {
    const { closed: wasClosed = [], silent: wasSilent = [] } = this.#previous ?? {}
    const triesRoutes = ++this.#rounds % routeRounds === 0
    const isSuspect = ({ id }: Server) =>
      triesRoutes || wasClosed.some(({ server }) => server === id)
    const { server: seen, ...rest } = await this.#server.daemon.ports.observe(client, isSuspect)
    const up_ms = this.#clock.monotonic() - this.#startedMs
    this.#previous = seen
    this.#expectsGateway ||= seen.silent.length === 0 || up_ms > startMs
    const closed = seen.closed.filter((port) =>
      wasClosed.some((each) => isDeepStrictEqual(each, port)),
    )
    const silent = seen.silent.filter((node) => this.#expectsGateway && wasSilent.includes(node))
    const backups = this.#server.backups?.view
    const server = { ...seen, ...this.#setup, ...(backups && { backups }), up_ms, closed, silent }
    return { ...rest, ...this.#offset, server }
  }

  /** Resolves with whether a leader has taken the report. */
  async send({ request, subjects }: BrokerClient, report: HealthReport): Promise<boolean> {
    const sentMs = this.#clock.monotonic()
    const call = { type: ReportHealth.name, report_health: { report } }
    try {
      const { time_ms } = (await request(subjects.masterCall, call, timeoutMs)) as Reply<
        typeof ReportHealth
      >
      this.#offset = {
        clock_ms: 0 - clockOffset(time_ms, this.#clock.now(), this.#clock.monotonic() - sentMs),
      }
      return true
    } catch {
      return false
    }
  }
}
