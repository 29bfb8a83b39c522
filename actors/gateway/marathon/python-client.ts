/**
 * The library marathon-python fails on fields that its classes lack, even on some of Marathon's own.
 * Answers to it leave these out.
 */
import type { RequestContext } from './request-context.ts'

/**
 * The library does not name itself, so its headers give it away: it sends a content type even without
 * a body, and unlike clients of event streams it does not forbid caching. `compat` overrides that.
 */
export function isForPython({
  query,
  headers,
}: Pick<RequestContext, 'query' | 'headers'>): boolean {
  const chosen = query.choice('compat', ['marathon-python', 'none'])
  if (chosen !== undefined) return chosen !== 'none'
  if (!headers.get('user-agent')?.startsWith('python-requests/')) return false
  const accept = headers.get('accept')
  if (accept === 'text/event-stream') return !headers.has('cache-control')
  return accept === 'application/json' && headers.get('content-type') === accept
}

/** The library expects the form from before Marathon 1.7, which had the whole tree of apps twice. */
export function planForPython({ id, version, steps }: Readonly<Record<string, unknown>>): object {
  return { id, version, steps, original: { id: '/' }, target: { id: '/' } }
}
