/** The person at the keyboard, as this machine knows her. */
import { hostname, userInfo } from 'node:os'

let known: string | undefined

/** `USER@HOST`. Under sudo, the user who has called it. */
export function unixUser(): string {
  known ??= `${process.env.SUDO_USER || ownName()}@${hostname()}`
  return known
}

function ownName(): string {
  try {
    return userInfo().username
  } catch {
    // A container may run with a user id that has no name.
    return String(process.getuid?.())
  }
}
