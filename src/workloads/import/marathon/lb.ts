/** Converts the labels by which Marathon-lb publishes an app (`HAPROXY_0_VHOST`) to a route. Pure. */

type Labels = Readonly<Record<string, string>>

export interface ConvertedLabels {
  /** Undefined: it was not published, or on a port only, which clients must choose anew. */
  readonly route?: Readonly<Record<string, unknown>>
  readonly notes: readonly string[]
}

/** `ports`: names of the app's ports, in order. */
export function routeFromLabels(labels: Labels, ports: readonly string[]): ConvertedLabels {
  const names = Object.keys(labels).filter((name) => name.startsWith('HAPROXY_'))
  if (names.length === 0) return { notes: [] }
  const indexes = [...new Set(names.flatMap((name) => /^HAPROXY_(\d+)_/.exec(name)?.[1] ?? []))]
  const [index] = indexes.filter((each) => labels[`HAPROXY_${each}_VHOST`] !== undefined)
  const port = ports[Number(index)]
  if (index === undefined || port === undefined) {
    return { notes: ['labels: HAPROXY_ has no host name: publish a port with route.listen'] }
  }
  const label = (name: string) => labels[`HAPROXY_${index}_${name}`]
  const used = new Set(['GROUP', ...['VHOST', 'PATH', 'STICKY'].map((name) => `${index}_${name}`)])
  const others = names.filter((name) => !used.has(name.slice('HAPROXY_'.length)))
  const path = label('PATH')
  return {
    route: {
      hosts: (label('VHOST') ?? '').split(',').map((host) => host.trim()),
      ...(path?.startsWith('/') && { path }),
      ...(label('STICKY') === 'true' && { sticky: true }),
      port,
    },
    notes: others.map((name) => `labels: ${name} is left out: see the fields of route`),
  }
}
