/** Makes the user's own `meseta up` the default cluster. */
import Type from 'typebox'
import { findLocalCluster } from '../adapters/nats/local-clusters.ts'
import * as option from './option.ts'
import { resolveSettings, type Sources, section } from './settings.ts'

const { text } = option
/** The settings of a connection without their defaults. */
const given = section(
  undefined,
  Type.Object({
    nats_url: text('', '', { flag: 'nats' }),
    nats_credentials: text(''),
    nats_ca: text(''),
    nats_cert: text(''),
    cluster: text(''),
  }),
)

export interface LocalConnection {
  readonly nats_url: string
  readonly nats_credentials: string
  readonly cluster: string
}

/** Undefined if no such cluster runs, or if the user has named a broker or a login. */
export function localConnection(sources: Sources): LocalConnection | undefined {
  const { cluster, ...broker } = resolveSettings(given, sources)
  if (Object.values(broker).some((value) => value !== '')) return undefined
  const found = findLocalCluster(cluster || undefined, sources.env)
  if (found === undefined) return undefined
  const { nats_url, nats_credentials = '' } = found
  return { nats_url, nats_credentials, cluster: found.cluster }
}
