/** The signed-in user, and the link to the sign-in page, if the gateway requires a login. */

export interface Session {
  /** Undefined: no login is required. */
  readonly principal?: string
}

/** Link to the sign-in page, which leads back here. */
export function signIn(): void {
  window.location.assign(
    `ui/sign-in?at=${encodeURIComponent(window.location.hash.slice(1) || '/')}`,
  )
}

/** Resolves with undefined while the gateway does not answer. */
export async function session(): Promise<Session> {
  const response = await fetch('ui/session').catch(() => undefined)
  if (response?.status === 401) signIn()
  return response?.ok ? response.json() : {}
}

export async function signOut(): Promise<void> {
  await fetch('ui/sign-out', { method: 'POST', redirect: 'manual' })
  signIn()
}
