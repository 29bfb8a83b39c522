/** Converts routes to the dynamic configuration of Traefik 3. Pure. */
import { type Route, type RouteTarget, splitRoute } from '../../../protocol/network/routes.ts'
import { normalizedPath } from '../../../src/base/input/url-path.ts'
import { isShared, rankOf } from '../../../src/proxy/table.ts'

type Section = Record<string, object>
interface Sections {
  readonly routers: Section
  readonly services: Section
}

/** Always present, because Traefik ignores an empty configuration and keeps the one before. */
const middlewares = {
  // Only repeats requests that have not reached an instance.
  retry: { retry: { attempts: 4 } },
  https: { redirectScheme: { scheme: 'https', permanent: true } },
}

export function traefikConfiguration(routes: Iterable<Route>): object {
  const sections = (): Sections => ({ routers: {}, services: {} })
  const all = { http: sections(), tcp: sections(), udp: sections() }
  // Traefik reloads whenever the text differs.
  for (const route of [...routes].sort((a, b) => (a.service < b.service ? -1 : 1))) {
    for (const [index, rule] of splitRoute(route).entries()) {
      // The address of an entry point is not ours to choose, and may be a public one.
      if (rule.addresses !== undefined) continue
      const name = nameOf(route.service) + (index === 0 ? '' : `.${index + 1}`)
      const add = rule.kind === 'http' ? addHttp : addStream
      add(all[rule.kind], name, rule)
    }
  }
  return withoutEmpty({
    http: withoutEmpty({ ...all.http, middlewares }),
    tcp: withoutEmpty({ ...all.tcp }),
    udp: withoutEmpty({ ...all.udp }),
  })
}

/** Traefik refuses the whole configuration if a section is empty. */
function withoutEmpty(sections: Section): Section {
  return Object.fromEntries(
    Object.entries(sections).filter(([, section]) => Object.keys(section).length > 0),
  )
}

/** Where a route takes requests, and which. */
interface Entry {
  readonly name: string
  readonly entryPoint: string
  readonly matchers: readonly string[]
  readonly rank: number
  readonly tls?: object | undefined
  readonly isRedirect?: boolean
}

function addHttp({ routers, services }: Sections, name: string, route: Route): void {
  const { targets, header, tested } = route
  services[name] = httpService(route, targets)
  const canaries = targets.filter(({ version }) => version === tested)
  const hasCanaries = canaries.length > 0 && Object.keys(header).length > 0
  if (hasCanaries)
    services[`${name}.canary`] = httpService(
      route,
      canaries.map((each) => ({ ...each, weight: 1 })),
    )
  for (const { name: place, entryPoint, matchers, rank, tls, isRedirect } of entriesOf(route)) {
    const router = {
      entryPoints: [entryPoint],
      rule: matchers.join(' && '),
      priority: 2 * rank,
      middlewares: [isRedirect ? 'https' : 'retry'],
      service: name,
      ...(tls && { tls }),
    }
    routers[`${name}.${place}`] = router
    if (!hasCanaries || isRedirect) continue
    routers[`${name}.${place}.canary`] = {
      ...router,
      rule: `${router.rule} && ${headerMatcher(header)}`,
      priority: router.priority + 1,
      service: `${name}.canary`,
    }
  }
}

/** Each host has routers of its own, because its rank depends on how specific it is. */
function entriesOf(route: Route): Entry[] {
  const { listen, hosts, path } = route
  const names = [...new Set(hosts.map((host) => host.toLowerCase()))]
  const prefix = normalizedPath(path)
  const entries: Entry[] = []
  if (listen !== undefined) {
    const entryPoint = `tcp-${listen}`
    const matchers = [pathMatcher('/')]
    entries.push({ name: entryPoint, entryPoint, matchers, rank: 1, tls: tlsOf(route, names) })
  }
  if (!isShared(route)) return entries
  for (const host of names.length === 0 ? [undefined] : names) {
    const matchers = [...(host === undefined ? [] : [hostMatcher(host)]), pathMatcher(prefix)]
    const common = { matchers, rank: rankOf(host, prefix) }
    const tls = tlsOf(route, host === undefined ? [] : [host])
    const suffix = host === undefined ? '' : `.${host}`
    entries.push(
      { ...common, name: `web${suffix}`, entryPoint: 'web', isRedirect: tls !== undefined },
      // Also without a certificate: otherwise a shorter path of the same host would get its requests.
      { ...common, name: `websecure${suffix}`, entryPoint: 'websecure', tls: tls ?? {} },
    )
  }
  return entries
}

/** Never contains a secret. For a route with one, Traefik uses the certificates that it has. */
function tlsOf({ tls, cert_resolver }: Route, [main, ...sans]: readonly string[]) {
  if (cert_resolver === undefined) return tls && {}
  return { certResolver: cert_resolver, domains: [{ main, ...(sans.length > 0 && { sans }) }] }
}

function httpService(route: Route, targets: readonly RouteTarget[]): object {
  const { service, sticky, protocol = 'http', tls, cert_resolver } = route
  const servers = targets
    .filter(({ weight }) => weight > 0)
    .map((target) => ({
      url: `${protocol}://${addressOf(target)}`,
      weight: Math.ceil(target.weight * 1000),
    }))
  const secure = (tls ?? cert_resolver) !== undefined
  const cookie = { name: `meseta-${nameOf(service)}`, httpOnly: true, sameSite: 'lax', secure }
  return {
    loadBalancer: {
      passHostHeader: true,
      ...(servers.length > 0 && { servers }),
      ...(sticky && { sticky: { cookie } }),
    },
  }
}

/**
 * For TCP and UDP, Traefik takes turns in rounds as long as the sum of the weights, and the lightest
 * comes last. So the weights are small numbers for whole versions, not exact ones for instances.
 */
function addStream({ routers, services }: Sections, name: string, route: Route): void {
  const { kind, listen, tls, targets } = route
  const serving = targets.filter(({ weight }) => weight > 0)
  // Traefik refuses a service without servers.
  if (serving.length === 0) return
  const versions = [...Map.groupBy(serving, ({ version }) => String(version))].map(
    ([version, own]) => {
      const servers = own.map((target) => ({ address: addressOf(target) }))
      services[`${name}.v${version}`] = { loadBalancer: { servers } }
      const share = own.reduce((sum, { weight }) => sum + weight, 0)
      return { name: `${name}.v${version}`, weight: Math.max(1, Math.round(share)) }
    },
  )
  services[name] = { weighted: { services: versions } }
  routers[name] = {
    entryPoints: [`${kind}-${listen}`],
    ...(kind === 'tcp' && { rule: 'HostSNI(`*`)' }),
    service: name,
    ...(tls && { tls: {} }),
  }
}

function addressOf({ address, port }: RouteTarget): string {
  return `${address.includes(':') ? `[${address}]` : address}:${port}`
}

/** A wildcard stands for any number of labels, and Traefik's own for only one. */
function hostMatcher(host: string): string {
  if (!host.startsWith('*.')) return `Host(${quoted(host)})`
  return `HostRegexp(${quoted(`${host.slice(1).replaceAll('.', '\\.')}\\.?$`)})`
}

/** `/shop` matches `/shop` and `/shop/cart`, but not `/shopping`. @param prefix decoded */
function pathMatcher(prefix: string): string {
  // Traefik decodes the path of a request, except for characters that have a meaning in URLs.
  const path = prefix.replaceAll(/[%?#]/g, encodeURIComponent)
  if (path.endsWith('/')) return `PathPrefix(${quoted(path)})`
  return `(Path(${quoted(path)}) || PathPrefix(${quoted(`${path}/`)}))`
}

/** Any of the headers. The patterns are in RE2's syntax, which Traefik uses too. */
function headerMatcher(header: Readonly<Record<string, string>>): string {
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
function nameOf(service: string): string {
  return service.replaceAll(/[^\w/-]+/g, (others) => bytesOf(others, '%')).replaceAll('/', '~')
}

function bytesOf(text: string, prefix: string): string {
  return Buffer.from(text).toString('hex').replaceAll(/../g, `${prefix}$&`)
}
