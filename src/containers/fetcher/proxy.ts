/** Chooses the proxy for a download from the agent's variables, by curl's rules. Pure. */
import { BlockList, isIP } from 'node:net'

type Variables = Readonly<Record<string, string | undefined>>

/**
 * The proxy settings under both spellings of their names. Programs disagree on which spelling wins
 * and on `all_proxy`; with these variables they all use the same proxy.
 */
export function proxyVariables(env: Variables): Record<string, string> {
  const read = (name: string) => (env[name] || env[name.toUpperCase()])?.trim()
  const settings = {
    http_proxy: read('http_proxy') || read('all_proxy'),
    https_proxy: read('https_proxy') || read('all_proxy'),
    no_proxy: read('no_proxy'),
  }
  return Object.fromEntries(
    Object.entries(settings).flatMap(([name, value]) =>
      value ? [name, name.toUpperCase()].map((each) => [each, value]) : [],
    ),
  )
}

/** The address of the proxy, which may be invalid; undefined for a direct connection. */
export function proxyFor(url: URL, env: Variables): string | undefined {
  const { http_proxy, https_proxy, no_proxy = '' } = proxyVariables(env)
  const proxy = url.protocol === 'https:' ? https_proxy : http_proxy
  const exceptions = no_proxy.toLowerCase().match(/[^\s,]+/g) ?? []
  if (proxy === undefined || exceptions.some((each) => covers(each, url))) return undefined
  return proxy.includes('://') ? proxy : `http://${proxy}`
}

/** @param exception `*`, a domain, an IP address or a network; a domain or address may have a port */
function covers(exception: string, url: URL): boolean {
  if (exception === '*') return true
  const [, name = exception, port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(exception) ?? []
  const defaultPort = url.protocol === 'https:' ? '443' : '80'
  if (port !== undefined && port !== (url.port || defaultPort)) return false
  const host = bare(url.hostname)
  if (isIP(host) !== 0) return isInNetwork(host, bare(name))
  return `.${host}`.endsWith(`.${bare(name).replace(/^\*?\./, '')}`)
}

function bare(host: string): string {
  return host.replace(/[[\]]|\.$/g, '')
}

function isInNetwork(address: string, network: string): boolean {
  const [family, bitsMax] = isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const)
  const [, start = '', bits = bitsMax] = /^([^/]*)(?:\/(\d+))?$/.exec(network) ?? []
  if (isIP(start) !== isIP(address) || Number(bits) > bitsMax) return false
  const list = new BlockList()
  list.addSubnet(start, Number(bits), family)
  return list.check(address, family)
}
