/** The current address: `#/tasks?tab=failed`. It contains everything that determines a page. */
import { useState } from 'hono/jsx/dom'
import { link, type PageLocation as Parsed, parseLocation } from './address.ts'
import { useEffect } from './effect.ts'

export interface PageLocation extends Parsed {
  /** Path and query for the gateway. */
  readonly address: string
}

function currentLocation(): PageLocation {
  const address = window.location.hash.replace(/^#/, '') || '/'
  return { address, ...parseLocation(address) }
}

export function useLocation(): PageLocation {
  const [location, setLocation] = useState(currentLocation)
  useEffect(() => {
    const moved = () => setLocation(currentLocation())
    addEventListener('hashchange', moved)
    return () => removeEventListener('hashchange', moved)
  }, [])
  return location
}

/** @example href('tasks', 'shop', 'api/7') // '#/tasks/shop/api%2F7' */
export function href(...parts: readonly string[]): string {
  return `#${link(...parts)}`
}

/**
 * The same page with other fields. Empty ones are removed, and a list starts at its first page
 * again.
 */
export function hrefWith(
  { path, query }: Parsed,
  changes: Readonly<Record<string, string>>,
): string {
  const changed = new URLSearchParams(query)
  changed.delete('page')
  for (const [name, value] of Object.entries(changes)) {
    if (value === '') changed.delete(name)
    else changed.set(name, value)
  }
  const text = changed.toString()
  return text === '' ? href(...path) : `${href(...path)}?${text}`
}

/** Changes the address without a new entry in the history, for changes with each key. */
export function replaceLocation(address: string): void {
  history.replaceState(history.state, '', address)
  dispatchEvent(new HashChangeEvent('hashchange'))
}
