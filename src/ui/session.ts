/**
 * The session of this browser, if the gateway requires a login. All tabs share it, so each tab
 * follows a sign-in or sign-out in another. A page belongs to one user, and reloads for the next.
 */

import { principalHeader, sessionKeyHeader, sessionKeyItem } from '../security/http/session-key.ts'
import { sharedState } from './shared-state.ts'
import { store, stored } from './storage.ts'

export interface Session {
  /** Undefined until the gateway has answered, or if it requires no login. */
  readonly principal?: string
  /** The page sends no more requests, and shows nothing of the cluster. */
  readonly isOver?: boolean
}

const session = sharedState<Session>({})
export const useSession = session.use

/** Each tells whether a command would end with the page. */
const commands: Array<() => boolean> = []

/** Asks the user before she closes the page or signs out, while `isRunning`. */
export function warnBeforeLeaving(isRunning: () => boolean): void {
  commands.push(isRunning)
}

/** The commands of a session that is over cannot be saved by staying. */
function hasRunningCommand(): boolean {
  return !session.get().isOver && commands.some((isRunning) => isRunning())
}

/** Call this once, when the page starts. */
export function watchSession(): void {
  addEventListener('beforeunload', (event) => hasRunningCommand() && event.preventDefault())
  addEventListener('storage', ({ key }) => {
    if (key === sessionKeyItem || key === null) checkSession()
  })
  // The Back button can restore a page that has missed such events.
  addEventListener('pageshow', ({ persisted }) => persisted && checkSession())
}

function checkSession(): void {
  const { principal, isOver } = session.get()
  const hasKey = stored(sessionKeyItem) !== null
  if (isOver) {
    if (hasKey) window.location.reload()
    return
  }
  fetchSignedIn('ui/session').catch(() => {
    if (!hasKey && principal !== undefined) session.set({ isOver: true })
  })
}

/** The sign-in page, which leads back to the current page. */
export function signInAddress(): string {
  return `ui/sign-in?at=${encodeURIComponent(window.location.hash.slice(1) || '/')}`
}

/**
 * Every request of the pages goes through this. When the session ends, the page leaves, and its
 * requests stay pending.
 */
export async function fetchSignedIn(address: string, init: RequestInit = {}): Promise<Response> {
  if (session.get().isOver) return pending()
  const key = stored(sessionKeyItem)
  const response = await fetchWithKey(address, init, key)
  if (session.get().isOver) return pending()
  if (response.status !== 401) return isOfSameUser(response) ? response : reloadPage()
  // Another tab has signed in meanwhile.
  if (stored(sessionKeyItem) !== key) return fetchSignedIn(address, init)
  const hadSession = key !== null || session.get().principal !== undefined
  forgetSession()
  window.location.replace(signInAddress() + (hadSession ? '&ended' : ''))
  return pending()
}

function fetchWithKey(address: string, init: RequestInit, key: string | null): Promise<Response> {
  const headers = new Headers(init.headers)
  if (key !== null) headers.set(sessionKeyHeader, key)
  return fetch(address, { ...init, headers })
}

/** The first answer that names a user decides whose page this is. */
function isOfSameUser({ headers }: Response): boolean {
  const named = headers.get(principalHeader)
  if (named === null) return true
  const principal = decodeURIComponent(named)
  if (session.get().principal === undefined) session.set({ principal })
  return session.get().principal === principal
}

function reloadPage(): Promise<never> {
  session.set({ isOver: true })
  window.location.reload()
  return pending()
}

function pending(): Promise<never> {
  return new Promise(() => {})
}

/** Without its key, this browser cannot use the session, even if the gateway still knows it. */
function forgetSession(): void {
  store(sessionKeyItem, null)
  session.set({ isOver: true })
}

export function signOut(): void {
  if (hasRunningCommand() && !confirm('Sign out, and end the open shell?')) return
  const key = stored(sessionKeyItem)
  forgetSession()
  fetchWithKey('ui/sign-out', { method: 'POST', redirect: 'manual' }, key).then(
    () => window.location.replace(signInAddress()),
    // The sign-in page would not load either, so this page says that the user is signed out.
    () => {},
  )
}
