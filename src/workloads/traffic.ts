/** How clients reach a service, and how its number of instances follows the load. */
import { compilePattern } from '../input/regex.ts'
import {
  duration,
  type Field,
  flag,
  integer,
  list,
  mapOf,
  oneOf,
  optional,
  percent,
  type Read,
  table,
  text,
  withDefault,
  withRule,
} from './fields.ts'

/** A field that also accepts a short form. */
export function withShortForm<T>(field: Field<T>, full: (value: unknown) => unknown): Field<T> {
  return { ...field, read: (value) => field.read(full(value)) }
}

/** Text, or an RE2 pattern that must match the whole value. */
export const pattern = withRule(text('a text or a pattern'), (source) => {
  const compiled = compilePattern(source)
  return compiled.ok ? undefined : `is not a pattern: ${compiled.error}`
})

const host = text(
  'a host name, as in shop.example.com',
  /^(?:\*\.)?[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?$/,
)

/** A port number or host name alone is a complete route. */
export const route = withRule(
  withShortForm(
    table({
      kind: withDefault(oneOf('http', 'tcp'), 'http'),
      /** Name of the instances' port; default: the first one. */
      port: optional(text('the name of a port')),
      /** Port on which proxies serve only this service. */
      listen: optional(integer(1, 65_535)),
      /** Host names of the service on the shared port. */
      hosts: withDefault(list(host), []),
      /** Prefix of the paths that belong to the service. */
      path: withDefault(text('a path, as in /shop', /^\//), '/'),
      sticky: withDefault(flag(), false),
      /** Requests with one of these headers go to the canaries. */
      header: withDefault(
        mapOf(pattern, { takes: 'the name of a header', key: /^[\w!#$&'*+.^`|~-]+$/ }),
        {},
      ),
      /** Time between the last new request for an instance that must end, and its SIGTERM. */
      drain: withDefault(duration(), 5),
    }),
    (value) => {
      if (typeof value === 'number') return { listen: value }
      if (typeof value !== 'string') return value
      return /^\d+$/.test(value) ? { listen: value } : { hosts: [value] }
    },
  ),
  ({ kind, listen, hosts, path, header }) => {
    if (listen === undefined && hosts.length === 0 && path === '/')
      return 'needs listen, hosts or path'
    if (kind === 'http') return undefined
    if (listen === undefined) return 'of kind tcp needs listen'
    return hosts.length > 0 || path !== '/' || Object.keys(header).length > 0
      ? 'of kind tcp has no hosts, path and header'
      : undefined
  },
)
export type RouteDocument = Read<typeof route>

/** A bare percentage is the target for cpus. */
const target = withRule(
  withShortForm(table({ cpu: optional(percent()), mem: optional(percent()) }), (value) =>
    typeof value === 'object' ? value : { cpu: value },
  ),
  ({ cpu, mem }) => {
    if (cpu === undefined && mem === undefined) return 'needs cpu or mem'
    return [cpu, mem].includes(0) ? 'must be above 0 %' : undefined
  },
)

export const scale = withRule(
  table({
    min: withDefault(integer(1, 10_000), 1),
    max: integer(1, 10_000),
    /** Target for the average usage, relative to the instances' requests. */
    target: withDefault(target, { cpu: 70, mem: undefined }),
  }),
  ({ min, max }) =>
    min > max ? `has a min of ${min}, which is above its max of ${max}` : undefined,
)
export type ScaleDocument = Read<typeof scale>
