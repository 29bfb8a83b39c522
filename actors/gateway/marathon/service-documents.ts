/** Turns definitions of apps into documents for the scheduler. */

import { isDeepStrictEqual } from 'node:util'
import { mapValues } from '../../../src/base/map-values.ts'
import { secretUses } from '../../../src/workloads/import/marathon/index.ts'
import { asTable, type Ports } from '../../../src/workloads/network.ts'
import { type App, documentOf, type Service, stampOf } from './app-definition.ts'
import { validationError } from './validate-body.ts'

/** Refuses valid fields that contradict each other. */
export function documentFrom(app: App, stamp: string | undefined): Record<string, unknown> {
  const { cmd, args = [], healthChecks = [] } = app
  const document = documentOf(app, stamp)
  const refuse = (path: string, problem: string) => validationError([{ path, problem }])
  if (cmd && args.length > 0) throw refuse('/cmd', 'cannot be combined with args')
  if (healthChecks.length > 0 && document.health === undefined) {
    throw refuse('/healthChecks(0)', 'needs a command, or the portIndex of a port of the app')
  }
  for (const { path, name, isDefined, isValid } of secretUses(app)) {
    if (!isDefined)
      throw refuse(path, 'needs a secret that the field secrets defines with a source')
    if (!isValid) throw refuse(path, `has the source ${name}, which is not the name of a secret`)
  }
  return document
}

/**
 * The document of the service with the fields that differ between two definitions of its app.
 * Fields that only services have stay unchanged.
 */
export function mergedDocument(
  service: Service,
  present: App,
  next: App,
  hasStrategy: boolean,
): Record<string, unknown> {
  const { document } = service
  const stamp = stampOf(document)
  const before = documentOf(present, stamp)
  const after = documentFrom(next, stamp)
  const merged: Record<string, unknown> = { ...document }
  for (const field of new Set([...Object.keys(before), ...Object.keys(after)])) {
    if (!isDeepStrictEqual(before[field], after[field])) merged[field] = after[field]
  }
  // The app does not show the secrets that were given to its service, so they stay.
  const others = Object.entries(document.secrets ?? {}).filter(
    ([place]) => !Object.hasOwn(before.secrets ?? {}, place),
  )
  if (merged.secrets !== document.secrets)
    merged.secrets = { ...Object.fromEntries(others), ...(after.secrets as object) }
  if (merged.ports !== document.ports) {
    merged.ports = withPrivacyOf(document, before.ports as Ports, after.ports as Ports)
    delete merged.private_ports
  }
  // A script that changes the image may not know that the service has data.
  merged.storage ??= document.storage
  // The app's `cmd` or `args` may stand for both fields.
  if (merged.command !== document.command) merged.args = after.args
  const { surge: _, min_available: __, ...policy } = document.update
  merged.update = hasStrategy
    ? { ...policy, ...(after.update as object | undefined) }
    : document.update
  return merged
}

/** A free port stays as private as it is, unless a label of the app has decided that, or does so now. */
function withPrivacyOf(stored: Service['document'], before: Ports = {}, after: Ports = {}): Ports {
  return mapValues(after, (port, name) => {
    const own = stored.ports[name]
    const kept = own === 0 ? stored.private_ports : asTable(own).private
    const isLabelled = asTable(before[name]).private !== undefined
    if (kept === undefined || isLabelled || asTable(port).host) return port
    return { ...asTable(port), private: asTable(port).private ?? kept }
  })
}

/** Fields that replace each other. */
const exclusiveFields = [
  ['cmd', 'args'],
  ['ports', 'portDefinitions'],
  ['uris', 'fetch'],
]

export function withoutReplacedFields(app: App, change: Partial<App>): App {
  const gone = exclusiveFields.flatMap((pair) =>
    pair.some((field) => field in change) ? pair : [],
  )
  return Object.fromEntries(Object.entries(app).filter(([field]) => !gone.includes(field))) as App
}

export function withStamp(document: object, timeMs: number): Record<string, unknown> {
  const { env } = document as { env?: object }
  return { ...document, env: { ...env, MARATHON_APP_VERSION: new Date(timeMs).toISOString() } }
}
