/** The document of a service (spec.ts). */

import type { Result } from '../../protocol/result.ts'
import { backup, validateBackup } from './backup.ts'
import { type Budget, limit } from './budget.ts'
import {
  duration,
  type FieldError,
  integer,
  list,
  normalized,
  oneOf,
  optional,
  percent,
  type Read,
  table,
  text,
  withDefault,
  withRule,
  withShortForm,
} from './fields.ts'
import { lifecycle, validateLifecycle } from './lifecycle.ts'
import { validateSize } from './limits.ts'
import { isTable } from './literal.ts'
import { stateReplicas, validateState, withNodeMemory } from './module.ts'
import { projectNetworks, validateProjectNetworks } from './project-networks.ts'
import { reachableFrom } from './reachable-from.ts'
import { scale } from './scale.ts'
import { defaultSurge } from './shared-files.ts'
import { namedStorage, ownStorage, storage, validateStorage } from './storage.ts'
import { handling, NAME_TAKES, template, validateTemplate } from './task-spec.ts'
import { route, routes, validateRoutes } from './traffic.ts'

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
  /** Maximum number of instances beyond `count`, or a percentage of it. Default: `defaultSurge`. */
  surge: optional(limit),
  /** Instances that stay available during any change: a number or percentage; default: all. */
  min_available: optional(limit),
  /** How long an instance must run to count as available. */
  healthy_after: withDefault(duration(), 10),
  /** An update without progress for this long has failed. */
  deadline: withDefault(duration(), 600),
  /** Number of consecutive failures of one new instance after which the update has failed. */
  failures: withDefault(integer(1), 3),
  /** `revert` pauses instead once the new version has run on the service's data. */
  on_failure: withDefault(oneOf('revert', 'always-revert', 'pause'), 'revert'),
})
const updateDefaults = valueFrom(update.read({}))

/** A stored document may be applied again, as after `service export`. */
function withoutIgnoredSurge(given: unknown): unknown {
  if (!isTable(given) || given.ignores_surge !== true) return given
  const { ignores_surge: _, surge: __, ...others } = given
  return others
}

const fields = table({
  ...serviceTemplate,
  ...handling,
  /** Default: the current count, or 1. */
  count: optional(integer(0, 10_000)),
  /** `global`: one instance on every host that matches `place`. Default: `replicated`. */
  mode: optional(oneOf('replicated', 'global')),
  /** More names by which the tasks of its role reach it. */
  aliases: optional(list(text(`a name: ${NAME_TAKES}, or several joined by "."`, ALIAS))),
  /** The other teams and projects that may connect to it. */
  reachable_from: optional(reachableFrom),
  /** The networks that it joins in its Compose file. */
  project_networks: optional(projectNetworks),
  /** Adjusts the count to the load, or to the demand of an engine. */
  scale: optional(scale),
  /** How clients reach it through proxies. */
  route: optional(route),
  routes: optional(routes),
  /** Its data in the backups of the cluster. */
  backup: optional(backup),
  ...lifecycle,
  update: withDefault(withShortForm(update, withoutIgnoredSurge), updateDefaults),
})
type Given = Read<typeof fields>

export type ServiceDocument = Omit<Given, 'update'> & {
  readonly update: Given['update'] & Pick<Budget, 'surge'>
}

function withSurge(given: Given): ServiceDocument {
  const { surge = defaultSurge(given) } = given.update
  return { ...given, update: { ...given.update, surge } }
}

function validateCanaries(given: ServiceDocument): string | undefined {
  return ownStorage(given) !== undefined && given.update.canary > 0
    ? 'has storage, which canaries cannot share: leave out update.canary'
    : undefined
}

function validateMode(given: ServiceDocument): string | undefined {
  const { mode, count, scale, update, place } = given
  if (mode !== 'global') return undefined
  if (count !== undefined || scale !== undefined)
    return `is global, so its hosts decide its count: leave out ${scale ? 'scale' : 'count'}`
  if (place.same_host !== undefined)
    return 'is global, so it cannot stay on one host: leave out place.same_host'
  if (namedStorage(given).size > 0)
    return 'is global, but named storage is on one host: give each instance its own, as in storage = "1GB"'
  return update.canary > 0
    ? 'is global, so no canary can run beside its instances: leave out update.canary'
    : undefined
}

export const service = withRule(
  { ...normalized(withNodeMemory(fields), withSurge), fields: fields.fields },
  (document) =>
    validateTemplate(document) ??
    validateProjectNetworks(document) ??
    validateStorage(document) ??
    validateCanaries(document) ??
    validateMode(document) ??
    validateState(document) ??
    validateBackup(document) ??
    validateRoutes(document) ??
    validateLifecycle(document) ??
    validateSize(document),
)
export type Template = Pick<ServiceDocument, keyof typeof serviceTemplate>

/** The names of the fields of a template. */
export const templateFields = Object.keys(serviceTemplate) as ReadonlyArray<keyof Template>

function valueFrom<T>(read: Result<T, readonly FieldError[]>): T {
  if (!read.ok) throw new Error('a field without a value has no default')
  return read.value
}
