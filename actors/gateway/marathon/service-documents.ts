/** Turns definitions of apps into documents for the scheduler. */
import { isDeepStrictEqual } from 'node:util'
import { type App, documentOf, type Service, versionOf } from './app-definition.ts'
import { currentTime, type Dependencies } from './dependencies.ts'
import { validationError } from './validate-body.ts'

/** As in Marathon, an app without ports has one. */
export function withPort(app: App): App {
  const isTold = app.ports !== undefined || app.portDefinitions !== undefined
  return isTold ? app : { ...app, portDefinitions: [{ port: 0, name: 'default' }] }
}

/** Refuses valid fields that contradict each other. */
export function documentFrom(app: App, version: string | undefined): Record<string, unknown> {
  const { cmd, args = [], container, healthChecks = [] } = app as App & Together
  const document = documentOf(app, version)
  const refuse = (path: string, problem: string) => validationError([{ path, problem }])
  if (args.length > 0) {
    if (cmd) throw refuse('/cmd', 'cannot be combined with args')
    if (container?.docker?.image)
      throw refuse('/args', 'is not a complete command for an image: use cmd')
  }
  if (healthChecks.length > 0 && document.health === undefined) {
    throw refuse('/healthChecks(0)', 'needs a command, or the portIndex of a port of the app')
  }
  return document
}

interface Together {
  readonly cmd?: string
  readonly args?: readonly string[]
  readonly container?: { readonly docker?: { readonly image?: string } }
  readonly healthChecks?: readonly object[]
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
  const version = versionOf(service)
  const before = documentOf(present, version)
  const after = documentFrom(next, version)
  const merged: Record<string, unknown> = { ...document }
  for (const field of new Set([...Object.keys(before), ...Object.keys(after)])) {
    if (!isDeepStrictEqual(before[field], after[field])) merged[field] = after[field]
  }
  const { surge: _, min_available: __, ...policy } = document.update
  merged.update = hasStrategy
    ? { ...policy, ...(after.update as object | undefined) }
    : document.update
  return merged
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

export function withVersionTime(document: object, deps: Dependencies): Record<string, unknown> {
  const { env } = document as { env?: object }
  return { ...document, env: { ...env, MARATHON_APP_VERSION: currentTime(deps) } }
}
