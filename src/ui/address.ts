/** Addresses of pages: `/tasks?state=failed`, the part after the `#`. The gateway reads them too. */

export interface PageLocation {
  /** Decoded parts of the path. */
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

export function parseLocation(address: string): PageLocation {
  const [path = '', query = ''] = address.split(/\?(.*)/s)
  const parts = path.split('/').filter((part) => part !== '')
  return { path: parts.map(decoded), query: new URLSearchParams(query) }
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** @example link('tasks', 'my framework', 'api/7') // '/tasks/my%20framework/api%2F7' */
export function link(...parts: readonly string[]): string {
  return `/${parts.map(encodeURIComponent).join('/')}`
}

/** Names one run of a task, since a framework may use an id again. */
export function taskKey(task: { framework: string; id: string; begun: number }): string {
  return link(task.framework, task.id, String(task.begun))
}
