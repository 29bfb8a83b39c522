/**
 * One rule of a service's route from the proxy's point of view: its balancer, its idle connections
 * and its certificate.
 */
import { createHash } from 'node:crypto'
import { Agent } from 'node:http'
import type { Route, RouteTarget } from '../../protocol/routes.ts'
import { compilePattern, type Pattern } from '../input/regex.ts'
import type { Clock } from '../runtime/ports.ts'
import { Balancer, type PickOptions } from './balancer.ts'
import type { Certificate } from './certificate.ts'
import type { ServiceMetrics } from './metrics.ts'

/** Maximum time to connect to an instance. */
export const CONNECT_MS = 2000
/** How long a client waits if no instance accepts it, and how often they are tried. */
export const RETRY_TIMEOUT_MS = 5000
export const RETRY_MS = 100
/** Maximum number of idle connections to one instance. */
const IDLE_MAX = 256

export class ProxiedService {
  readonly clock: Clock
  readonly balancer = new Balancer()
  readonly metrics: ServiceMetrics
  /** The one in use, which stays until its successor has arrived. */
  certificate: Certificate | undefined
  #route: Route
  #header: ReadonlyArray<readonly [string, Pattern]>
  readonly #agents = new Map<string, Agent>()

  /** @param metrics shared by the rules of a service */
  constructor(route: Route, clock: Clock, metrics: ServiceMetrics) {
    this.metrics = metrics
    this.clock = clock
    this.#route = route
    this.#header = patternsOf(route)
  }

  get route(): Route {
    return this.#route
  }

  set route(route: Route) {
    if (route === this.#route) return
    this.#route = route
    this.#header = patternsOf(route)
    this.balancer.forget(route)
    const present = new Set(route.targets.map(({ task_id }) => task_id))
    for (const [id, agent] of this.#agents) {
      if (present.has(id)) continue
      this.#agents.delete(id)
      retire(agent)
    }
  }

  choose(pick: PickOptions): RouteTarget | undefined {
    return this.balancer.choose(this.#route, this.clock.monotonic(), pick)
  }

  /** Idle connections to an instance. */
  agentOf({ task_id }: RouteTarget): Agent {
    let agent = this.#agents.get(task_id)
    if (agent === undefined) {
      agent = new Agent({ keepAlive: true, maxFreeSockets: IDLE_MAX, scheduling: 'lifo' })
      this.#agents.set(task_id, agent)
    }
    return agent
  }

  /** The version requested by these headers. */
  versionFor(headers: Readonly<Record<string, string | string[] | undefined>>): number | undefined {
    const { tested } = this.#route
    if (tested === undefined) return undefined
    const matches = this.#header.some(([name, pattern]) => {
      const value = headers[name]
      return value !== undefined && pattern(Array.isArray(value) ? value.join(', ') : value)
    })
    return matches ? tested : undefined
  }

  /** Name of the cookie that identifies the client's instance. */
  get cookie(): string {
    return `meseta-${this.#route.service}`
  }

  targetOf(cookieValue: string | undefined): string | undefined {
    if (cookieValue === undefined) return undefined
    return this.#route.targets.find((target) => stickyCookieOf(target) === cookieValue)?.task_id
  }

  close(): void {
    for (const agent of this.#agents.values()) retire(agent)
    this.#agents.clear()
  }
}

/** The value of that cookie: a digest, so that it does not reveal the task id. */
export function stickyCookieOf({ task_id }: RouteTarget): string {
  return createHash('sha256').update(task_id).digest('hex').slice(0, 16)
}

/** Closes idle connections. Busy ones close after their request. */
function retire(agent: Agent): void {
  agent.maxFreeSockets = 0
  for (const sockets of Object.values(agent.freeSockets))
    for (const socket of sockets ?? []) socket.destroy()
}

function patternsOf({ header }: Route) {
  return Object.entries(header).map(([name, source]) => {
    const compiled = compilePattern(source)
    return [
      name.toLowerCase(),
      compiled.ok ? compiled.value : (text: string) => text === source,
    ] as const
  })
}
