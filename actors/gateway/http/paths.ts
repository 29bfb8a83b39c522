/** Finds the endpoint for a path, which Mesos clients write in several ways. */

/** Mesos' paths and Meseta's own. Unsupported ones are refused by name, not as client errors. */
export const knownPaths: ReadonlySet<string> = new Set([
  '/agents',
  '/api/v1',
  '/api/v1/executor',
  '/api/v1/scheduler',
  '/containers',
  '/create-volumes',
  '/destroy-volumes',
  '/files/browse',
  '/files/debug',
  '/files/download',
  '/files/read',
  '/flags',
  '/frameworks',
  '/health',
  '/livez',
  '/logging/toggle',
  '/machine/down',
  '/machine/up',
  '/maintenance/schedule',
  '/maintenance/status',
  '/metrics',
  '/monitor/statistics',
  '/metrics/snapshot',
  '/ping',
  '/prometheus/targets',
  '/quota',
  '/readyz',
  '/redirect',
  '/reserve',
  '/roles',
  '/slaves',
  '/state',
  '/state-summary',
  '/tasks',
  '/teardown',
  '/traefik',
  '/unreserve',
  '/v2',
  '/version',
  '/weights',
])

/** A known path, and the rest after it. */
export interface Route {
  readonly path: string
  /** Decoded, without slashes at its ends; may be empty. */
  readonly rest: string
}

/**
 * The meaning of a request: `/master/api/v1/`, `//api/v1` and `/api/v1/anything` all mean
 * `/api/v1`. The longest known path wins. An unknown path is returned unchanged.
 */
export function routeOf(pathname: string): Route {
  if (knownPaths.has(pathname)) return { path: pathname, rest: '' }
  const segments = pathname.split('/').filter((segment) => segment !== '')
  // Mesos' names for the process that answers.
  if (['master', 'slave(1)'].includes(decoded(segments[0] ?? ''))) segments.shift()
  for (let length = segments.length; length > 0; length--) {
    const path = `/${segments.slice(0, length).join('/')}`.replace(/\.json$/, '')
    if (knownPaths.has(path)) return { path, rest: segments.slice(length).map(decoded).join('/') }
  }
  return { path: `/${segments.join('/')}`, rest: '' }
}

/** The route of a request. Its URL is already normalised, so it needs no parser. */
export function requestRoute({ url }: Pick<Request, 'url'>): Route {
  return routeOf(/^[^/]*\/\/[^/]*([^?#]*)/.exec(url)?.[1] ?? '')
}

/** The path of the endpoint. Below `/agents/ID` it is the agent's own path. */
export function endpointOf({ path, rest }: Route): string {
  return path === '/agents' ? routeOf(rest.split('/').slice(1).join('/')).path : path
}

export function isKnownPath(path: string): boolean {
  return knownPaths.has(path)
}

/** The original text if its encoding is invalid. */
function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    return segment
  }
}
