/**
 * Protects against other websites. A browser sends requests of any page to any address, including
 * this gateway. Such requests have the page's `Origin` or, if the page's own host name was
 * redirected here, that name as `Host`. Scripts and images are the exception: they are requested
 * without `Origin`, and a page can suppress their `Referer` too.
 */
import { isIpAddress } from '../../../src/base/input/ip-address.ts'
import { Query } from './query.ts'

export interface OriginCheckOptions {
  /** Allowed host names besides `localhost` and IP addresses, without a port. */
  readonly hosts: readonly string[]
  /** As browsers write them: `https://dashboard.example`. */
  readonly origins: readonly string[]
  /** With logins, a page on another port of this host may be a team's, and is like any other site. */
  readonly hasLogins?: boolean
}

/** Why a request is refused; undefined if it is allowed. */
export function originProblem(
  headers: Headers,
  { hosts, origins }: OriginCheckOptions,
): string | undefined {
  const host = headers.get('host') ?? ''
  const name = hostName(host)
  // The owner of a name can point it here, but the owner of an address cannot.
  const trusted =
    isIpAddress(name) || name === 'localhost' || hosts.some((each) => same(each, name))
  if (host !== '' && !trusted) {
    return `The host ${JSON.stringify(name)} is not served here; allow it with --allowed-hosts.`
  }
  const origin = headers.get('origin')
  if (origin === null || origins.some((each) => same(each, origin))) return undefined
  if (same(origin, `http://${host}`) || same(origin, `https://${host}`)) return undefined
  return `Pages of ${JSON.stringify(origin)} may not call this gateway; allow them with --allowed-origins.`
}

/**
 * Why a page may not load the answer as a script, an image or the like; undefined if it may, or if
 * no page asks. For requests that have passed `originProblem`.
 */
export function embeddingProblem(
  { url, headers }: Pick<Request, 'url' | 'headers'>,
  options: OriginCheckOptions,
): string | undefined {
  const site = headers.get('sec-fetch-site')
  if (headers.has('origin') || site === 'same-origin' || site === 'none') return undefined
  if (isFromTrustedPage(headers, options)) return undefined
  // Browsers send Sec-Fetch headers only over HTTPS and to localhost. They always send their
  // User-Agent, which a page cannot change for a script.
  const isBrowser =
    site !== null || headers.has('referer') || /^Mozilla\//.test(headers.get('user-agent') ?? '')
  if (!isBrowser) return undefined
  const isEmbedded =
    headers.get('sec-fetch-mode') === 'no-cors' ||
    new Query({ url, method: 'GET' }).list('jsonp').length > 0
  if (!isEmbedded) return undefined
  const pages = options.hasLogins ? '--allowed-origins' : 'this host or of --allowed-origins'
  return `Only pages of ${pages} may load this, and they must send a Referer.`
}

/** Without logins any port of this host counts, because Mesos' web UI has a server of its own. */
export function isFromTrustedPage(
  headers: Headers,
  { hosts, origins, hasLogins }: OriginCheckOptions,
): boolean {
  const referer = headers.get('referer')
  if (referer === null || !URL.canParse(referer)) return false
  const { origin, host } = new URL(referer)
  const names = [hostName(headers.get('host') ?? ''), ...hosts]
  return (
    origins.some((each) => same(each, origin)) ||
    (!hasLogins && host !== '' && names.some((each) => same(each, hostName(host))))
  )
}

/** Without the port, and without the brackets of an IPv6 address. */
function hostName(host: string): string {
  const [, bracketed, plain = ''] = /^(?:\[([^\]]*)\]|([^:]*))(?::\d*)?$/.exec(host) ?? []
  return (bracketed ?? plain).toLowerCase()
}

function same(left: string, right: string): boolean {
  return left.toLowerCase() === right.toLowerCase()
}
