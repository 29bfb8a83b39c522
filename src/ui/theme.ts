/** The light or dark theme: that of the system, unless the user has chosen one. */
const key = 'meseta-theme'

function apply(theme: string | null): void {
  if (theme === 'light' || theme === 'dark') document.documentElement.dataset.theme = theme
  else delete document.documentElement.dataset.theme
}

/** The browser may refuse to store it. */
function stored(): string | null {
  try {
    return localStorage.getItem(key)
  } catch {
    return null
  }
}

export function applyTheme(): void {
  apply(stored())
}

export function changeTheme(): void {
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light'
  const present = document.documentElement.dataset.theme ?? system
  const next = present === 'dark' ? 'light' : 'dark'
  apply(next)
  try {
    // Choosing the system's theme follows the system again.
    if (next === system) localStorage.removeItem(key)
    else localStorage.setItem(key, next)
  } catch {
    // The choice then lasts until the page is closed.
  }
}
