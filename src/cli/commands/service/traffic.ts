/** `meseta service routes` and `traffic`: the routes of services through proxies. */
import {
  type Route,
  splitRoute,
  type UnservedPort,
  unservedText,
} from '../../../../protocol/network/routes.ts'
import { GetRoutes, ShareTraffic } from '../../../../protocol/work/index.ts'
import { usage } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { certificateWarnings } from '../../../proxy/certificate.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { percent } from '../../../workloads/fields.ts'
import { viewCommand } from '../../options/cluster-command.ts'
import { command } from '../../options/command.ts'

export const routes = viewCommand({
  name: 'routes',
  summary: 'List the routes of services, and the traffic of each version.',
  about:
    'Warns about shadowed routes, ports that a proxy cannot open, and certificates. With -o json, prints the routing table of the proxies: every instance with its address, port and share in percent.',
  examples: [
    ['meseta service routes', 'all services with a route'],
    ['meseta service routes -o json', 'for a custom proxy'],
  ],
  async render({ client, options, terminal }) {
    // Only JSON can feed a proxy.
    const purpose = options.output === 'json' ? {} : { for_proxy: false }
    const { get_routes } = await callScheduler(client, GetRoutes, purpose)
    const { routes, shadowed = [], unserved = [] } = get_routes
    const warnings = shadowed.map(
      ({ service, at, by }) =>
        `warning: ${service} gets no traffic at ${at}: it is shadowed by ${by}`,
    )
    for (const port of unserved) warnings.push(`warning: ${port.service} ${unservedText(port)}`)
    const rules = routes.flatMap(splitRoute)
    for (const { service, tls } of rules)
      for (const warning of certificateWarnings(tls, Date.now()))
        warnings.push(`warning: ${service}: ${warning}`)
    // Routes may share a secret.
    const lines = [...new Set(warnings)]
    const isTable = ['table', 'wide'].includes(options.output)
    const rows = isTable ? rules : routes
    const table = renderListing(listing(unserved), rows, options.output, terminal)
    if (isTable) return table + lines.map((line) => `${line}\n`).join('')
    for (const line of lines) terminal.note(line)
    return table
  },
})

export const traffic = command({
  name: 'traffic',
  operands: '<name> [shares...]',
  summary: "Divide a service's traffic among its versions.",
  about:
    'Versions without a share divide the rest. Without any shares, traffic is distributed evenly over all instances. The shares apply until the next update.',
  examples: [
    ['meseta service traffic web 4=5%', '5 % for version 4, the rest for the others'],
    ['meseta service traffic web 3=50% 4=50%', '50 % for each'],
    ['meseta service traffic web', 'evenly over all instances again'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  run: ({ options, operands: [name = '', ...texts], terminal }) => {
    const shares = Object.fromEntries(texts.map(shareIn))
    return withCluster(options, async (client) => {
      await callScheduler(client, ShareTraffic, { share_traffic: { name, shares } })
      const told = Object.entries(shares).map(
        ([version, share]) => `${share} % for version ${version}`,
      )
      terminal.out(`${name}: ${told.join(', ') || 'evenly over all instances'}\n`)
    })
  },
})

function shareIn(text: string): readonly [version: string, share: number] {
  const [, version, given = ''] = /^(\d{1,9})=(.+)$/.exec(text) ?? []
  const share = percent().read(given)
  if (version !== undefined && share.ok) return [version, share.value]
  throw usage(`a share must be VERSION=PERCENT, as in 4=5%, not ${text}`)
}

/** `shop.example.com/cart`, `port 8080`. */
function addressOf({ listen, addresses, hosts, path }: Route): string {
  const shared = hosts.length === 0 && path === '/' ? [] : [`${hosts.join(', ')}${path}`]
  const on = addresses === undefined ? '' : ` on ${addresses.join(' and ')}`
  return [...(listen === undefined ? [] : [`port ${listen}${on}`]), ...shared].join(', ')
}

/** `3: 95 %, 4: 5 %` */
function sharesOf({ targets }: Route): string {
  const sums = new Map<number, number>()
  for (const { version, weight } of targets) sums.set(version, (sums.get(version) ?? 0) + weight)
  const all = [...sums].sort(([a], [b]) => a - b)
  return all.map(([version, sum]) => `${version}: ${Math.round(sum * 10) / 10} %`).join(', ')
}

/** `shop-cert until 2031-05-01` */
function tlsOf({ tls, cert_resolver }: Route): string {
  if (tls === undefined) return cert_resolver === undefined ? '-' : `resolver ${cert_resolver}`
  if (tls.certificate === undefined) return `${tls.secret}, not usable`
  const day = new Date(tls.certificate.not_after * 1000).toISOString().slice(0, 10)
  return `${tls.secret} until ${day}`
}

/** A share of the traffic means little where a proxy accepts none. */
function trafficOf(route: Route, unserved: readonly UnservedPort[]): string {
  const isOwn = ({ service, port, protocol }: UnservedPort) =>
    service === route.service &&
    port === (route.listen ?? port) &&
    (protocol === 'udp') === (route.kind === 'udp')
  const hosts = new Set(unserved.filter(isOwn).map(({ hostname }) => hostname))
  return hosts.size > 0 ? `not served on ${[...hosts].join(', ')}` : sharesOf(route) || '-'
}

const listing = (unserved: readonly UnservedPort[]): Listing<Route> => ({
  empty: 'No service has a route. Add one with the field "route" in its document.',
  name: ({ service }) => service,
  columns: [
    { title: 'SERVICE', value: ({ service }) => service },
    { title: 'KIND', value: ({ kind }) => kind },
    { title: 'REACHED AT', value: addressOf },
    { title: 'INSTANCES', value: ({ targets }) => String(targets.length), right: true },
    { title: 'TRAFFIC BY VERSION', value: (route) => trafficOf(route, unserved) },
    { title: 'TLS', value: tlsOf },
  ],
})
