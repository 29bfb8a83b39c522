/** Writes Traefik's rules and names, in which the text of users stays text. Pure. */

/** A wildcard stands for any number of labels, and Traefik's own for only one. */
export function hostMatcher(host: string): string {
  if (!host.startsWith('*.')) return `Host(${quoted(host)})`
  return `HostRegexp(${quoted(`${host.slice(1).replaceAll('.', '\\.')}\\.?$`)})`
}

/** `/shop` matches `/shop` and `/shop/cart`, but not `/shopping`. @param prefix decoded */
export function pathMatcher(prefix: string): string {
  // Traefik decodes the path of a request, except for characters that have a meaning in URLs.
  const path = prefix.replaceAll(/[%?#]/g, encodeURIComponent)
  if (path.endsWith('/')) return `PathPrefix(${quoted(path)})`
  return `(Path(${quoted(path)}) || PathPrefix(${quoted(`${path}/`)}))`
}

/** Any of the headers. The patterns are in RE2's syntax, which Traefik uses too. */
export function headerMatcher(header: Readonly<Record<string, string>>): string {
  const matchers = Object.entries(header).map(
    ([name, pattern]) => `HeaderRegexp(${quoted(name)}, ${quoted(`^(?:${pattern})$`)})`,
  )
  return `(${matchers.join(' || ')})`
}

/** A string of Go, as which Traefik parses a rule. */
function quoted(text: string): string {
  const plain = text.replaceAll(/["\\]/g, '\\$&')
  return `"${plain.replaceAll(/[^ -~]+/g, (others) => bytesOf(others, '\\x'))}"`
}

/** Differs for each service, and has neither a dot nor the `@` that would name another provider. */
export function nameOf(service: string): string {
  return service.replaceAll(/[^\w/-]+/g, (others) => bytesOf(others, '%')).replaceAll('/', '~')
}

function bytesOf(text: string, prefix: string): string {
  return Buffer.from(text).toString('hex').replaceAll(/../g, `${prefix}$&`)
}
