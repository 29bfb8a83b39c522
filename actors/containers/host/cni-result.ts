/** Reads what CNI plugins print (https://www.cni.dev/docs/spec/#section-5-result-types). Pure. */
import type { NetworkInfo } from '../../../protocol/v1/container.ts'
import { withoutPrefix } from './networks.ts'

export interface PluginResult {
  /** Those without a `sandbox` are on the host. */
  readonly interfaces?: ReadonlyArray<{ readonly name?: string; readonly sandbox?: string }> | null
  readonly ips?: ReadonlyArray<{
    readonly address: string
    readonly gateway?: string
    readonly interface?: number
  }> | null
  /** The format before CNI 0.3. */
  readonly ip4?: { readonly ip: string } | null
  readonly ip6?: { readonly ip: string } | null
  readonly dns?: Dns | null
}

interface Dns {
  readonly nameservers?: readonly string[] | null
  readonly domain?: string
  readonly search?: readonly string[] | null
  readonly options?: readonly string[] | null
}

/** The document on a plugin's standard output; undefined if there is anything else. */
export function documentIn<Document = PluginResult>(output: string): Document | undefined {
  try {
    return output.trimStart().startsWith('{') ? JSON.parse(output) : undefined
  } catch {
    return undefined
  }
}

/** A plugin that fails prints a document. One that crashes only leaves its log. */
export function failureIn(output: string, log: string): string {
  const { msg, details } = documentIn<{ msg?: string; details?: string }>(output) ?? {}
  const lastLine = (text: string) => text.trim().split('\n').at(-1)
  return [msg, details].filter(Boolean).join(': ') || lastLine(log) || lastLine(output) || ''
}

/** The part of the last plugin's result that the status reports. */
export function networkInfo(wanted: NetworkInfo, result: PluginResult = {}): NetworkInfo {
  const { interfaces, ips, ip4, ip6 } = result
  const own = ips?.filter(({ interface: index = -1 }) => {
    const device = interfaces?.[index]
    return device === undefined || Boolean(device.sandbox)
  })
  const given = own?.map(({ address }) => address) ?? [ip4, ip6].flatMap((each) => each?.ip ?? [])
  return {
    ...wanted,
    ip_addresses: given.map((address) => ({
      protocol: address.includes(':') ? ('IPv6' as const) : ('IPv4' as const),
      ip_address: withoutPrefix(address),
    })),
  }
}

/**
 * The resolv.conf of a container with these networks; undefined if they say nothing about names.
 * @param usual the file that it would have otherwise, whose name servers stay unless there are others
 */
export function resolverConfig(
  results: readonly PluginResult[],
  usual: string,
): string | undefined {
  const all = (values: (dns: Dns) => readonly string[] | string | null | undefined) => [
    ...new Set(results.flatMap(({ dns }) => values(dns ?? {}) || [])),
  ]
  const servers = all(({ nameservers }) => nameservers)
  // To a resolver, a domain is a search list with one entry.
  const search = all(({ search, domain }) => (search?.length ? search : domain))
  const options = all(({ options }) => options)
  if (servers.length + search.length + options.length === 0) return undefined
  const isReplaced = (line: string) => search.length > 0 && /^(search|domain)\s/.test(line)
  const lines =
    servers.length > 0
      ? servers.map((server) => `nameserver ${server}`)
      : usual.split('\n').filter((line) => line !== '' && !isReplaced(line))
  if (search.length > 0) lines.push(`search ${search.join(' ')}`)
  if (options.length > 0) lines.push(`options ${options.join(' ')}`)
  return `${lines.join('\n')}\n`
}
