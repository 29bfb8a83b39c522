/** Paths of apps and groups. Pure. */

/**
 * A path in full. Those that begin with `/` ignore the base.
 * @example fullPath('../database', '/shop/service') // '/shop/database'
 */
export function fullPath(path: string, base: string): string {
  const parts: string[] = []
  for (const part of `${path.startsWith('/') ? '' : base}/${path}`.split('/')) {
    if (part === '..') parts.pop()
    else if (part !== '' && part !== '.') parts.push(part)
  }
  return `/${parts.join('/')}`
}

export function parentOf(path: string): string {
  return fullPath('..', path)
}

/** Whether an app or a group belongs to a group, at any depth. */
export function isBelow(path: string, group: string): boolean {
  return path !== group && path.startsWith(group === '/' ? '/' : `${group}/`)
}

/** The apps that dependencies stand for: a group stands for all of its apps. Unknown paths stay. */
export function appsAt(paths: readonly string[], apps: readonly string[]): string[] {
  const found = paths.flatMap((path) => {
    const below = apps.filter((id) => id === path || isBelow(id, path))
    return below.length > 0 ? below : [path]
  })
  return [...new Set(found)]
}

/** `/shop/web` becomes `shop-web`. */
export function nameOf(id: string): string {
  return id.replace(/^\/+|\/+$/g, '').replaceAll(/[^A-Za-z0-9-]+/g, '-')
}
