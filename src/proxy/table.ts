/** Finds the route for a request. Pure. */
import { unescape as unescapeText } from 'node:querystring'
import type { Route } from '../../protocol/routes.ts'

/** The latest routes of all services. */
export class RouteTable {
  readonly #routes = new Map<string, Route>()
  #source: string | undefined

  get all(): IterableIterator<Route> {
    return this.#routes.values()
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
    // Also a lower revision counts: they come from the clock, and that of a new leader may be behind.
    const given = new Map(routes.map(({ service, revision }) => [service, revision]))
    for (const { service, revision } of [...this.#routes.values()])
      if (given.get(service) !== revision && known.get(service) === revision)
        this.#routes.delete(service)
    for (const route of routes) this.put(route)
  }

  revisions(): Map<string, number> {
    return new Map([...this.#routes.values()].map(({ service, revision }) => [service, revision]))
  }

  /**
   * Finds the route on the shared port. The most specific host name wins, then the longest path.
   */
  find(host: string, target: string): Route | undefined {
    const name = host.replace(/\.?(?::\d*)?$/, '').toLowerCase()
    // `OPTIONS *` asks about the whole host.
    const path = target === '*' ? '/' : normalizedPath(escapeBytes(target))
    let best: Route | undefined
    let bestRank = -1
    for (const route of this.#routes.values()) {
      if (route.kind !== 'http' || (route.hosts.length === 0 && route.path === '/')) continue
      const prefix = normalizedPath(route.path)
      if (!isBelow(path, prefix)) continue
      const exactness = route.hosts.length === 0 ? 0 : exactnessOf(route.hosts, name)
      const rank = exactness === undefined ? -1 : exactness * 10_000 + prefix.length
      if (rank > bestRank) {
        best = route
        bestRank = rank
      }
    }
    return best
  }
}

/** Number of matching labels, plus one for an exact match; undefined if the host does not match. */
function exactnessOf(hosts: readonly string[], name: string): number | undefined {
  const matches = hosts.flatMap((host) => {
    const wanted = host.toLowerCase()
    if (wanted === name) return wanted.split('.').length + 1
    return wanted.startsWith('*.') && name.endsWith(wanted.slice(1)) ? wanted.split('.').length : []
  })
  return matches.length === 0 ? undefined : Math.max(...matches)
}

/**
 * The path as servers understand it, without the query. Otherwise `/shop/../admin` would reach a
 * service that is meant to get only `/shop`.
 */
export function normalizedPath(target: string): string {
  const end = target.search(/[?#]/)
  const path = end === -1 ? target : target.slice(0, end)
  if (!/%|\/[./]/.test(path)) return path
  const decoded = unescapeText(path)
  const segments: string[] = []
  for (const segment of decoded.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '.' && segment !== '') segments.push(segment)
  }
  return ['', ...segments, ...(/\/\.{0,2}$/.test(decoded) ? [''] : [])].join('/')
}

/** Each character of a request's target is one byte. */
function escapeBytes(target: string): string {
  return target.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)
}

/** `/shop` matches `/shop` and `/shop/cart`, but not `/shopping`. */
function isBelow(path: string, prefix: string): boolean {
  if (!path.startsWith(prefix)) return false
  return prefix.endsWith('/') || ['', '/'].includes(path.charAt(prefix.length))
}
