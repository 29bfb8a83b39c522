/**
 * The fields `module` and `state_replicas`: a task that is an actor node. For the scheduler, `module` is a path
 * in the task's `files`. A command that finds any other path sends the module, and rewrites both fields.
 */
import {
  duration,
  type Field,
  integer,
  list,
  normalized,
  orNone,
  text,
  withRule,
  withShortForm,
} from './fields.ts'
import { isTable, plainValue } from './literal.ts'
import { isBelow, normalPath, type TaskFiles } from './task-files.ts'

const path = text('the path of a module, as in ./shop.mjs', /^[^\0\n]+$/)

export const module = normalized(path, normalPath)

/** As in an import, a path begins with a dot or a slash. The command sends all of these with the module, and removes the field. */
export const moduleInclude = list(
  text('the name of a package, or a path as in ./views', /^[^\0\n]+$/),
)

export function isIncludedPath(entry: string): boolean {
  return /^(?:\.\.?(?:\/|$)|\/)/.test(entry)
}

export const stateReplicas = withRule(integer(1, 7), (count) =>
  count % 2 === 0
    ? `must be odd: ${count} replicas survive no more failures than ${count - 1}`
    : undefined,
)

/** A node takes about 100 MB before its actors do anything. */
const NODE_MEM = 256

/** Gives a document with a module a default for `mem` that a node can live with. */
export function withNodeMemory<T>(document: Field<T>): Field<T> {
  const has = (value: unknown) => (plainValue(value) ?? undefined) !== undefined
  return withShortForm(document, (given) =>
    isTable(given) && has(given.module) && !has(given.mem) ? { ...given, mem: NODE_MEM } : given,
  )
}

interface WithModule {
  readonly module?: string | undefined
  readonly files?: TaskFiles | undefined
}

/** The path of a module that is not among the task's files. */
export function localModuleOf({ module, files = {} }: WithModule): string | undefined {
  if (module === undefined) return undefined
  const isSent = Object.keys(files).some((each) => each === module || isBelow(module, each))
  return isSent ? undefined : module
}

/** In the sandbox. It exists while the node is ready. */
export const READY_FILE = '.ready'

/** It never ends a node: one that waits for its broker or for other replicas would gain nothing from a restart. */
const readiness = {
  command: ['test', '-e', READY_FILE],
  http: undefined,
  tcp: undefined,
  port: undefined,
  interval: 2,
  start_interval: undefined,
  timeout: 10,
  failures: 0,
  grace: 60,
}

/** The health check of a service's instances. */
export function healthOf<Health>(
  template: { readonly health?: Health | undefined } & WithModule,
): Health | typeof readiness | undefined {
  return template.health ?? (template.module === undefined ? undefined : readiness)
}

/** Whether the document's own check must wait for the node's replica too. */
export function needsReadyFile(template: object): boolean {
  const { health, state_replicas } = template as Partial<StateParts>
  return health !== undefined && state_replicas !== undefined
}

export const hangTimeout = orNone(
  withRule(duration(), (seconds) => (seconds < 1 ? 'must be at least 1s, or "none"' : undefined)),
)

const HANG_TIMEOUT_VARIABLE = 'MESETA_START_HANG_TIMEOUT_MS'
/** Repeats the timeout if the document has not chosen it. The node then applies it only to entities. */
export const DEFAULT_HANG_TIMEOUT_VARIABLE = 'MESETA_DEFAULT_HANG_TIMEOUT_MS'
const DEFAULT_HANG_TIMEOUT_MS = '30000'

interface WithHangTimeout {
  readonly hang_timeout?: number | 'none' | undefined
  readonly env?: Readonly<Record<string, unknown>> | undefined
}

/** Tells a node when to give up. */
export function hangVariables(
  { hang_timeout, env = {} }: WithHangTimeout,
  kind: 'service' | 'job',
): Record<string, string> {
  if (hang_timeout === 'none' || HANG_TIMEOUT_VARIABLE in env) return {}
  if (hang_timeout !== undefined)
    return { [HANG_TIMEOUT_VARIABLE]: `${Math.round(hang_timeout * 1000)}` }
  // A job may well compute for hours in one turn.
  if (kind === 'job') return {}
  return {
    [HANG_TIMEOUT_VARIABLE]: DEFAULT_HANG_TIMEOUT_MS,
    [DEFAULT_HANG_TIMEOUT_VARIABLE]: DEFAULT_HANG_TIMEOUT_MS,
  }
}

interface StateParts extends WithModule {
  readonly state_replicas: number | undefined
  readonly storage: Readonly<Record<string, unknown>> | undefined
  readonly health: unknown
  readonly scale: unknown
  readonly mode: string | undefined
}

/** An error in the combination of `state_replicas` with other fields: the end of a sentence. */
export function validateState(given: StateParts): string | undefined {
  if (given.state_replicas === undefined) return undefined
  if (given.module === undefined) return 'has state_replicas, but no module'
  if (typeof given.storage?.data !== 'number')
    return 'has state_replicas, which need the storage named data: add storage = "1GB"'
  if (given.scale !== undefined || given.mode === 'global')
    return `has state_replicas, which need a fixed count: leave out ${given.scale ? 'scale' : 'mode'}`
  return undefined
}
