/** The document of a service (spec.ts). */
import type { Result } from '../../protocol/result.ts'
import { limit } from './budget.ts'
import {
  amount,
  duration,
  type FieldError,
  integer,
  list,
  mapOf,
  oneOf,
  optional,
  percent,
  type Read,
  table,
  text,
  type Values,
  withDefault,
  withRule,
} from './fields.ts'
import { validateSize } from './limits.ts'
import { isTable } from './literal.ts'
import { stateReplicas, validateState, withNodeMemory } from './module.ts'
import { partsOf } from './parts.ts'
import { scale } from './scale.ts'
import {
  handling,
  NAME_TAKES,
  name,
  PATH_IN_IMAGE,
  template,
  validateTemplate,
} from './task-spec.ts'
import { type Routed, route, routes, validateRoutes, withShortForm } from './traffic.ts'

/**
 * Data that outlives its instance: size in MB by directory in the instance's sandbox, or by path in
 * its image. A size alone belongs to `data`.
 */
const storage = withRule(
  withShortForm(
    mapOf(amount('disk', 1), {
      takes: 'the name of a directory, or a path in the image as in /var/lib/data',
      key: new RegExp(`^[A-Za-z0-9][\\w.-]*$|${PATH_IN_IMAGE.source}`, 'u'),
    }),
    (value) =>
      isTable(value) ? withoutLastSlashes(value) : Array.isArray(value) ? value : { data: value },
  ),
  (folders) => (Object.keys(folders).length === 0 ? 'does not name a directory' : undefined),
)

function withoutLastSlashes(sizes: object): object {
  const entries = Object.entries(sizes)
  return Object.fromEntries(entries.map(([path, size]) => [path.replace(/^(\/.+)\/$/, '$1'), size]))
}

const ALIAS = /^(?=.{1,200}$)[A-Za-z0-9][\w-]{0,63}(?:\.[A-Za-z0-9][\w-]{0,63})*$/

const serviceTemplate = {
  ...template,
  storage: optional(storage),
  /** How many of the first instances keep a replica of the module's replicated state. */
  state_replicas: optional(stateReplicas),
}

const update = table({
  /** Number of new instances that run beside all old ones until they are promoted. */
  canary: withDefault(integer(0), 0),
  /** Their share of the traffic; default: like any other instance. */
  traffic: optional(percent()),
  /** Maximum number of instances beyond `count`, or a percentage of it. */
  surge: withDefault(limit, 1),
  /** Instances that stay available during any change: a number or percentage; default: all. */
  min_available: optional(limit),
  /** How long an instance must run to count as available. */
  healthy_after: withDefault(duration(), 10),
  /** An update without progress for this long has failed. */
  deadline: withDefault(duration(), 600),
  /** Number of consecutive failures of one new instance after which the update has failed. */
  failures: withDefault(integer(1), 3),
  on_failure: withDefault(oneOf('revert', 'pause'), 'revert'),
})
const updateDefaults = valueFrom(update.read({}))

interface ServiceParts extends Values<typeof serviceTemplate>, Routed {
  readonly count: number | undefined
  readonly mode: string | undefined
  readonly scale: Read<typeof scale> | undefined
  readonly update: Read<typeof update>
}

function validateService(given: ServiceParts): string | undefined {
  return (
    validateStorage(given) ?? validateMode(given) ?? validateState(given) ?? validateRoutes(given)
  )
}

/** What the sandbox of an instance with init tasks or sidecars contains. */
const GROUP_FOLDERS = ['shared', 'tasks', 'containers']

function validateStorage(given: ServiceParts): string | undefined {
  const { storage, image, update } = given
  if (storage === undefined) return undefined
  if (update.canary > 0) return 'has storage, which canaries cannot share: leave out update.canary'
  const folders = Object.keys(storage)
  const path = folders.find((folder) => folder.startsWith('/'))
  if (path !== undefined && image === undefined)
    return `has storage at ${path}, but no image: name a directory of its sandbox, as in data`
  const taken = folders.find((folder) => GROUP_FOLDERS.includes(folder))
  return taken !== undefined && partsOf(given).length > 0
    ? `has storage named ${taken}, which its init tasks and sidecars need: choose another name`
    : undefined
}

function validateMode({ mode, count, scale, update }: ServiceParts): string | undefined {
  if (mode !== 'global') return undefined
  if (count !== undefined || scale !== undefined)
    return `is global, so its hosts decide its count: leave out ${scale ? 'scale' : 'count'}`
  return update.canary > 0
    ? 'is global, so no canary can run beside its instances: leave out update.canary'
    : undefined
}

export const service = withRule(
  withNodeMemory(
    table({
      ...serviceTemplate,
      ...handling,
      /** Default: the current count, or 1. */
      count: optional(integer(0, 10_000)),
      /** `global`: one instance on every host that matches `place`. Default: `replicated`. */
      mode: optional(oneOf('replicated', 'global')),
      /** More names by which the tasks of its role reach it. */
      aliases: optional(list(text(`a name: ${NAME_TAKES}, or several joined by "."`, ALIAS))),
      /** Adjusts the count to the load, or to the demand of an engine. */
      scale: optional(scale),
      /** How clients reach it through proxies. */
      route: optional(route),
      routes: optional(routes),
      /** Its instances wait until these services have an available one. */
      after: withDefault(list(name), []),
      update: withDefault(update, updateDefaults),
    }),
  ),
  (document) => validateTemplate(document) ?? validateService(document) ?? validateSize(document),
)
export type ServiceDocument = Read<typeof service>
export type Template = Pick<ServiceDocument, keyof typeof serviceTemplate>

/** The names of the fields of a template. */
export const templateFields = Object.keys(serviceTemplate) as ReadonlyArray<keyof Template>

function valueFrom<T>(read: Result<T, readonly FieldError[]>): T {
  if (!read.ok) throw new Error('a field without a value has no default')
  return read.value
}
