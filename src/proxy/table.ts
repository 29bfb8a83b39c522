/** Finds the route for a request. Pure. */
import { type Route, splitRoute } from '../../protocol/network/routes.ts'
import { escapeBytes, isBelow, normalizedPath } from '../base/input/url-path.ts'

/** The latest routes of all services. */
export class RouteTable {
  readonly #routes = new Map<string, Route>()
  #source: string | undefined
  #isLoaded = false

  get all(): IterableIterator<Route> {
    return this.#routes.values()
  }

  /** The framework id of the scheduler that gave the routes. */
  get source(): string | undefined {
    return this.#source
  }

  /** Whether it has yet to hear of any routes, or that there are none. */
  get isBlank(): boolean {
    return !this.#isLoaded && this.#routes.size === 0
  }

  get(service: string): Route | undefined {
    return this.#routes.get(service)
  }

  /** Applies a change, unless a later one is known. */
  put(route: Route): void {
    const known = this.#routes.get(route.service)
    if (known === undefined || known.revision < route.revision)
      this.#routes.set(route.service, route)
  }

  remove(service: string, revision: number): void {
    if ((this.#routes.get(service)?.revision ?? revision) < revision) this.#routes.delete(service)
  }

  /**
   * Replaces all routes. `known` has the revisions at the time of the request; later ones stay.
   * @param source the framework id of the scheduler that gave them
   */
  replace(routes: readonly Route[], known: ReadonlyMap<string, number>, source?: string): void {
    // A new scheduler has no routes until a backup is restored, but the instances still serve.
    if (routes.length === 0 && this.#source !== undefined && source !== this.#source) return
    this.#source = source
    this.#isLoaded = true
    // Also a lower revision counts: they come from the clock, and a new leader's clock may be behind.
    const given = new Map(routes.map(({ service, revision }) => [service, revision]))
    for (const { service, revision } of [...this.#routes.values()])
      if (given.get(service) !== revision && known.get(service) === revision)
        this.#routes.delete(service)
    for (const route of routes) this.put(route)
  }

  revisions(): Map<string, number> {
    return new Map([...this.#routes.values()].map(({ service, revision }) => [service, revision]))
  }

  /** Finds the rule on the shared port. The result is one of `rulesOf`. */
  find(host: string, target: string): Route | undefined {
    const name = hostName(host)
    // `OPTIONS *` asks about the whole host.
    const path = target === '*' ? '/' : normalizedPath(escapeBytes(target))
    let best: Route | undefined
    let bestRank = -1
    for (const route of this.#routes.values()) {
      for (const rule of rulesOf(route)) {
        if (!isShared(rule)) continue
        const prefix = normalizedPath(rule.path)
        if (!isBelow(path, prefix)) continue
        const rank =
          rule.hosts.length === 0 ? rankOf(undefined, prefix) : rankFor(rule.hosts, name, prefix)
        if (rank > bestRank) {
          best = rule
          bestRank = rank
        }
      }
    }
    return best
  }
}

const rules = new WeakMap<Route, readonly Route[]>()

/** The rules of a route. They are the same objects each time. */
export function rulesOf(route: Route): readonly Route[] {
  let found = rules.get(route)
  if (found === undefined) {
    found = splitRoute(route)
    rules.set(route, found)
  }
  return found
}

/** Whether a rule is served on the shared port. */
export function isShared({ kind, hosts, path }: Route): boolean {
  return kind === 'http' && (hosts.length > 0 || path !== '/')
}

/** In lower case, without a port or a final dot. */
export function hostName(host: string): string {
  return host.replace(/\.?(?::\d*)?$/, '').toLowerCase()
}

/**
 * Of the rules that match, the highest wins: the most specific host name, then the longest path.
 * @param host undefined: any
 */
export function rankOf(host: string | undefined, prefix: string): number {
  const exactness = host === undefined ? 0 : host.split('.').length + Number(!host.startsWith('*.'))
  return exactness * 10_000 + prefix.length
}

/** The rank of the best of these hosts that matches a name; -1 if none does. */
export function rankFor(hosts: readonly string[], name: string, prefix: string): number {
  let best = -1
  for (const host of hosts) {
    const wanted = host.toLowerCase()
    if (wanted === name || (wanted.startsWith('*.') && name.endsWith(wanted.slice(1))))
      best = Math.max(best, rankOf(wanted, prefix))
  }
  return best
}
