/** What a container calls itself, and how it resolves other names. The fields mean what they do in Docker. */
import { HOST_GATEWAY } from '../../protocol/v1/container-names.ts'
import { isIpAddress } from '../base/input/ip-address.ts'
import { type Field, list, mapOf, optional, text, type Values, withRule } from './fields.ts'

const DOMAIN = /^(?=.{1,253}$)\w[\w-]*(?:\.\w[\w-]*)*\.?$/
/** The kernel's limit. */
const HOSTNAME_MAX = 64

const domain = text('a domain, as in example.org', DOMAIN)

const hostname = withRule(text('a host name, as in web or mail.example.org', DOMAIN), (name) =>
  name.length > HOSTNAME_MAX ? `has more than ${HOSTNAME_MAX} characters` : undefined,
)

/** The zone of an IPv6 address would name a device of the host. */
const isAddress = (value: string): boolean => isIpAddress(value) && !value.includes('%')

const server = withRule(text('an IP address'), (value) =>
  isAddress(value) ? undefined : `is not an IP address: ${value}`,
)

const address = withRule(text(`an IP address, or ${HOST_GATEWAY}`), (value) =>
  value === HOST_GATEWAY || isAddress(value)
    ? undefined
    : `is neither an IP address nor ${HOST_GATEWAY}: ${value}`,
)

const addresses: Field<string | readonly string[]> = {
  isText: true,
  read: (value) => (Array.isArray(value) ? list(address) : address).read(value),
}

export const hostNameFields = {
  /** Default: the host's name; with `all_ports`, the name of the instance. */
  hostname: optional(hostname),
  /** Follows the host name in its full form. */
  domainname: optional(domain),
  /** More lines for /etc/hosts: one address or several, by name. */
  extra_hosts: optional(
    mapOf(addresses, {
      takes: 'a host name',
      key: DOMAIN,
      whole: 'a table, as in { "db.example.org" = "10.0.0.7" }',
    }),
  ),
  /** The name servers for all names but service names. Default: the host's name servers. */
  dns: optional(list(server)),
  /** The domains in which to look for short names. Default: the host's domains. */
  dns_search: optional(list(domain)),
}

export interface WithHostNames extends Partial<Values<typeof hostNameFields>> {
  readonly image?: string | undefined
  readonly all_ports?: boolean | undefined
}

function firstUsed(given: WithHostNames): string | undefined {
  const fields = Object.keys(hostNameFields) as Array<keyof typeof hostNameFields>
  return fields.find((field) => given[field] !== undefined)
}

/** Whether its tasks have `names` in their containers. */
export function hasContainerNames(given: WithHostNames): boolean {
  return given.all_ports === true || firstUsed(given) !== undefined
}

/** The end of a sentence. */
export function validateHostNames(given: WithHostNames): string | undefined {
  const field = firstUsed(given)
  if (field !== undefined && given.image === undefined) return `has ${field}, but no image`
  return given.domainname !== undefined && given.hostname === undefined && !given.all_ports
    ? 'has a domainname, but no host name of its own: add hostname'
    : undefined
}
