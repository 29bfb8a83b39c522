/** The time zone of all pages: that of the viewer, or UTC. */
const key = 'meseta-times'

function stored(): boolean {
  try {
    return localStorage.getItem(key) === 'UTC'
  } catch {
    return false
  }
}

export const isUtc = stored()

/** For the formatters of Intl; undefined means the browser's time zone. */
export const inZone = isUtc ? { timeZone: 'UTC' } : {}

/** All pages are drawn again after a change. */
export function changeZone(): void {
  try {
    if (isUtc) localStorage.removeItem(key)
    else localStorage.setItem(key, 'UTC')
    window.location.reload()
  } catch {
    // The choice cannot be stored, so it stays as it is.
  }
}
