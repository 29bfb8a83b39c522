/** What a change of services and jobs will do, before it is made. */

import { GetQuota } from '../../protocol/operator/index.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import type { WorkChange } from '../../protocol/work/index.ts'
import { qualifyName, roleOfName, shortName } from '../../protocol/work/names.ts'
import { visibleAgents } from '../cluster/agents.ts'
import { mapAtOnce, schedulerCallsAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import type { AnsweredChange } from '../workloads/changes.ts'
import { differencesOf } from '../workloads/differences.ts'
import { Constraints, SpreadCounts } from '../workloads/fit/constraints.ts'
import { Vacancy } from '../workloads/fit/vacancy.ts'
import {
  type JobDocument,
  renamed,
  type ServiceDocument,
  templateFields,
  type WorkloadDocuments,
} from '../workloads/spec.ts'
import { usesStorage } from '../workloads/storage.ts'
import { tomlKey, tomlValue } from '../workloads/toml-text.ts'
import { advisedName, describeJob, describeService, listInstances, roleOf } from './client.ts'
import { type FileChange, renderFileChange, withFileChanges } from './file-changes.ts'
import { Capacity, findNoRoom, outageWarning, quotaWarning, type RoleDemand } from './fitting.ts'
import type { PackedWork } from './local-files.ts'
import { namesWarnings } from './service-names.ts'

export interface PlannedChange extends AnsweredChange {
  readonly differences?: readonly FieldChange[]
}

export interface FieldChange extends FileChange {
  /** It replaces the instances of a service. */
  readonly restarts: boolean
}

/** A name from an answer, in a form that `--role` does not move into another role. */
export function exactName(client: ClusterClient, fullName: string): string {
  return roleOf(client) === undefined ? fullName : qualifyName(fullName, '*')
}

/** Adds old and new values to the scheduler's plan, and warns of what the agents have no room for. */
export async function explainChanges(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
  /** With these, the differences describe each file. */
  local?: PackedWork['files'],
): Promise<PlannedChange[]> {
  const agents = await visibleAgents(client)
  const capacity = new Capacity(agents)
  const namesWarning = namesWarnings(agents)
  return mapAtOnce(changes, schedulerCallsAtOnce, async (change) => {
    const { kind, name, fields } = change
    const document = documentFor(documents, change)
    const present = fields.length > 0 ? await presentDocument(client, change) : undefined
    const excess = capacity.findUnplaceable(document)
    const isRolling = kind === 'service' && change.change === 'replace'
    const wanted = { ...document, count: document.count ?? present?.count }
    const warnings = [
      excess ??
        (isRolling ? await noRoomFor(client, name, wanted as ServiceDocument, agents) : undefined),
      excess !== undefined && isRolling
        ? outageWarning(name, wanted as ServiceDocument)
        : undefined,
      noBreakWarning(document),
      kind === 'service' && change.change !== 'none'
        ? namesWarning(document as ServiceDocument)
        : undefined,
      ...(change.warnings ?? []),
    ].filter((each) => each !== undefined)
    // The scheduler knows which fields count: for example, a missing count stays as it is.
    const changed = fieldChanges(present, wanted, kind).filter(({ path: [field = ''] }) =>
      fields.includes(field),
    )
    const sides = { before: present ?? {}, after: wanted }
    const differences =
      local === undefined
        ? changed
        : await withFileChanges(client, exactName(client, name), changed, sides, local)
    return {
      ...change,
      ...(warnings.length > 0 && { warnings }),
      ...(differences.length > 0 && { differences }),
    }
  })
}

/** Warns of each service and job that exceeds the limit of its role. */
export async function withQuotaWarnings(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
): Promise<readonly AnsweredChange[]> {
  const quotas = await visibleQuotas(client, changes)
  if (quotas.length === 0) return changes
  const services: RoleDemand[] = []
  const warned: AnsweredChange[] = []
  for (const change of changes) {
    const { kind, name, warnings = [] } = change
    const document = documentFor(documents, change)
    const keepsCount = document.count === undefined && change.change !== 'create'
    const { count } = keepsCount ? await presentDocument(client, change) : document
    const role = roleOfName(name) ?? '*'
    const demand = { role, document, count: countAtOnce(kind, { ...document, count }) }
    const warning = quotaWarning(demand, services, quotas)
    if (kind === 'service') services.push(demand)
    warned.push(warning === undefined ? change : { ...change, warnings: [warning, ...warnings] })
  }
  return warned
}

/** A new `place` restarts nothing, so instances stay on hosts that it no longer allows. */
export async function withPlaceWarnings(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
): Promise<readonly AnsweredChange[]> {
  const warned: AnsweredChange[] = []
  for (const change of changes) {
    const { kind, name, fields, warnings = [] } = change
    const isDue = kind === 'service' && change.change === 'change' && fields.includes('place')
    const warning =
      isDue && (await placeWarning(client, name, documentFor(documents, change) as ServiceDocument))
    warned.push(warning ? { ...change, warnings: [...warnings, warning] } : change)
  }
  return warned
}

async function placeWarning(client: ClusterClient, fullName: string, document: ServiceDocument) {
  // A global service leaves such hosts by itself.
  if (document.mode === 'global') return undefined
  const instances = await listInstances(client, exactName(client, fullName))
  const agents = new Map((await visibleAgents(client)).map((a) => [a.agent_info.id?.value, a]))
  const constraints = new Constraints(document.place)
  const counts = new SpreadCounts([])
  for (const { index, agent_id, hostname, state } of instances) {
    const agent = agents.get(agent_id)
    if (agent === undefined || state === 'ending') continue
    const host = new Vacancy(agent)
    if (constraints.broken(host, counts) !== undefined) {
      const name = advisedName(client, fullName)
      const isTied = usesStorage(document) || document.place.same_host !== undefined
      const command = isTied ? `move ${name} ${index}` : `restart ${name}`
      return `keeps its instances where they run, although its new place does not allow instance ${index} on ${hostname}. To move it: meseta service ${command}`
    }
    counts.add(Object.fromEntries(constraints.attributes.map((a) => [a, host.valueOf(a) ?? ''])))
  }
  return undefined
}

/** None if the master does not tell. Only named roles have a quota. */
async function visibleQuotas(
  client: ClusterClient,
  changes: ReadonlyArray<Pick<WorkChange, 'name'>>,
) {
  if (changes.every(({ name }) => roleOfName(name) === undefined)) return []
  return (await client.master(GetQuota).catch(ignoreRefusal))?.get_quota.status.configs ?? []
}

/** The tasks of an array can take turns. */
function countAtOnce(kind: WorkChange['kind'], document: object): number {
  if (kind === 'job') {
    const { together, count } = document as JobDocument
    return together ? count : 1
  }
  const { scale, count = 1 } = document as ServiceDocument
  return scale?.min ?? count
}

/** A warning if instances with this document cannot replace the present ones. */
export async function noRoomFor(
  client: ClusterClient,
  fullName: string,
  document: ServiceDocument,
  agents: readonly AgentState[],
): Promise<string | undefined> {
  const instances = await listInstances(client, exactName(client, fullName))
  const quotas = await visibleQuotas(client, [{ name: fullName }])
  const own = quotas.filter(({ role }) => fullName.startsWith(`${role}/`))
  return findNoRoom(document, instances, agents, own)
}

/** The scheduler answers with full names, in which it may have filled in or dropped the role. */
export function documentNamed<T>(all: Readonly<Record<string, T>>, name: string): T | undefined {
  const short = shortName(name)
  const given =
    [name, short].find((each) => Object.hasOwn(all, each)) ??
    byShortName
      .getOrInsertComputed(all, () => Map.groupBy(Object.keys(all), shortName))
      .get(short)?.[0]
  return given === undefined ? undefined : all[given]
}

const byShortName = new WeakMap<object, Map<string, string[]>>()

/** With the names in its `after` as the scheduler has them. */
export function documentFor(
  documents: Partial<WorkloadDocuments>,
  { kind, name }: WorkChange,
): ServiceDocument | JobDocument {
  const all = documents[kind] ?? {}
  const own = { service: {}, job: {}, [kind]: { [name]: documentNamed<unknown>(all, name) } }
  return renamed(own, (each) => each)[kind][name] as ServiceDocument | JobDocument
}

async function presentDocument(client: ClusterClient, { kind, name }: WorkChange) {
  const describe = kind === 'job' ? describeJob : describeService
  const { document } = await describe(client, exactName(client, name))
  return document as Partial<ServiceDocument | JobDocument>
}

/** It is valid there, so it is not an error, but a shell does not split words at it. */
function noBreakWarning({ command, env }: ServiceDocument | JobDocument): string | undefined {
  const hasNoBreakSpace = (text: string) => /[\u00a0\u2007\u202f]/.test(text)
  if (typeof command === 'string' && hasNoBreakSpace(command))
    return 'has a no-break space in its command, where a shell does not separate words'
  return Object.keys(env).some(hasNoBreakSpace)
    ? 'has a no-break space in the name of a variable'
    : undefined
}

export function fieldChanges(
  before: unknown,
  after: unknown,
  kind: WorkChange['kind'] = 'service',
): FieldChange[] {
  return differencesOf(before, after).map((each) => ({
    ...each,
    restarts: kind === 'service' && templateFields.some((field) => field === each.path[0]),
  }))
}

/** Longer values are easier to compare below each other. */
const inlineMax = 60

/** Indented, as `cpus: 0.5 -> 1  (restarts instances)`. */
export function renderFieldChanges(changes: readonly FieldChange[]): string {
  const text = (value: unknown) => (value === undefined ? '(not set)' : tomlValue(value))
  return changes
    .map((change) => {
      const field = change.path.map(tomlKey).join('.')
      const [before, after] = [text(change.old), text(change.new)]
      const effect = change.restarts ? '  (restarts instances)' : ''
      if (change.lines !== undefined) return renderFileChange(change, effect)
      return before.length + after.length <= inlineMax
        ? `  ${field}: ${before} -> ${after}${effect}\n`
        : `  ${field}:${effect}\n    - ${before}\n    + ${after}\n`
    })
    .join('')
}
