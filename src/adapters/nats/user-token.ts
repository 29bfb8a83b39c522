/** What a client needs to know about the token (JWT) with which it logs in. */

/** Marks the tokens that Meseta issues. */
export const issuedTag = 'meseta'
/** Marks the tokens whose permissions include a private inbox. */
export const privateInboxTag = 'private-inbox'

export interface UserToken {
  readonly name: string
  readonly tags: readonly unknown[]
  /** Its end, in seconds since the Unix epoch. */
  readonly exp?: number
}

/** The token in a `.creds` file; empty if it has none. */
export function tokenIn(credentials: string): string {
  return /^[\w-]+\.[\w-]+\.[\w-]+$/m.exec(credentials)?.[0] ?? ''
}

export function readUserToken(jwt: string): UserToken {
  try {
    const { name, nats, exp } = JSON.parse(
      Buffer.from(jwt.split('.')[1] ?? '', 'base64url').toString(),
    )
    return { name, exp, tags: Array.isArray(nats.tags) ? nats.tags : [] }
  } catch {
    // The broker will refuse it.
    return { name: '', tags: [] }
  }
}
