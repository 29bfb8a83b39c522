/**
 * One rule of a service's route from the proxy's point of view: its balancer, its idle connections
 * and its certificate.
 */
import { createHash } from 'node:crypto'
import type { Route, RouteTarget } from '../../protocol/network/routes.ts'
import { compilePattern, type Pattern } from '../base/input/regex.ts'
import type { Clock } from '../runtime/ports.ts'
import { Balancer, type PickOptions } from './balancer.ts'
import type { Certificate } from './certificate.ts'
import type { ServiceMetrics } from './metrics.ts'
import { ConnectionPool, ShortLivedPool } from './pool.ts'

/** Maximum time to connect to an instance. */
export const CONNECT_MS = 2000
/** How long a client waits if no instance accepts it, and how often they are tried. */
export const RETRY_TIMEOUT_MS = 5000
export const RETRY_MS = 100

/** The connections to an instance, by the kind of request. */
interface Pools {
  readonly repeatable: ConnectionPool
  readonly unrepeatable: ShortLivedPool
}

export class ProxiedService {
  readonly clock: Clock
  readonly balancer = new Balancer()
  readonly metrics: ServiceMetrics
  /** The one in use, which stays until its successor has arrived. */
  certificate: Certificate | undefined
  #route: Route
  #header: ReadonlyArray<readonly [string, Pattern]>
  /** By task. */
  readonly #pools = new Map<string, Pools>()
  #isClosed = false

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
    const present = new Map(route.targets.map((target) => [target.task_id, target]))
    for (const [id, pools] of this.#pools) {
      // A route may change to another port of the same task.
      const target = present.get(id)
      const { address, port } = pools.repeatable.target
      if (target?.address === address && target.port === port) continue
      this.#pools.delete(id)
      closeBoth(pools)
    }
  }

  choose(pick: PickOptions): RouteTarget | undefined {
    return this.balancer.choose(this.#route, this.clock.monotonic(), pick)
  }

  poolsOf(target: RouteTarget): Pools {
    let pools = this.#pools.get(target.task_id)
    if (pools === undefined) {
      pools = {
        repeatable: new ConnectionPool(target),
        unrepeatable: new ShortLivedPool(target, this.clock),
      }
      this.#pools.set(target.task_id, pools)
      // A request may outlast its rule.
      if (this.#isClosed) closeBoth(pools)
    }
    return pools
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
    this.#isClosed = true
    for (const pools of this.#pools.values()) closeBoth(pools)
    this.#pools.clear()
  }
}

function closeBoth({ repeatable, unrepeatable }: Pools): void {
  repeatable.close()
  unrepeatable.close()
}

/** The value of that cookie: a digest, so that it does not reveal the task id. */
export function stickyCookieOf({ task_id }: RouteTarget): string {
  return createHash('sha256').update(task_id).digest('hex').slice(0, 16)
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
