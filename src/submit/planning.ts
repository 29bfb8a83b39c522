/** What a change of services and jobs will do, before it is made. */

import type { AgentState } from '../../protocol/v1/state.ts'
import type { WorkChange } from '../../protocol/work/index.ts'
import { qualifyName, shortName } from '../../protocol/work/names.ts'
import { idOf, visibleAgents } from '../cluster/agents.ts'
import { mapAtOnce, schedulerCallsAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { AnsweredChange } from '../workloads/changes.ts'
import { differencesOf } from '../workloads/differences.ts'
import { attributeOf, placesOf } from '../workloads/fit/attributes.ts'
import { Constraints, SpreadCounts } from '../workloads/fit/constraints.ts'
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

/** Adds old and new values to the scheduler's plan, and the warnings that only the command gives. */
export async function explainChanges(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
  /** With these, the differences describe each file. */
  local?: PackedWork['files'],
): Promise<PlannedChange[]> {
  const namesWarning = namesWarnings(await visibleAgents(client))
  return mapAtOnce(changes, schedulerCallsAtOnce, async (change) => {
    const { kind, name, fields } = change
    const document = documentFor(documents, change)
    const present = fields.length > 0 ? await presentDocument(client, change) : undefined
    const wanted = { ...document, count: document.count ?? present?.count }
    const warnings = [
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

/** A new `place` restarts nothing, so instances stay on hosts that it no longer allows. */
export async function withPlaceWarnings(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  changes: readonly AnsweredChange[],
): Promise<readonly AnsweredChange[]> {
  const warned: AnsweredChange[] = []
  let agents: Agents | undefined
  for (const change of changes) {
    const { kind, name, fields, warnings = [] } = change
    const isDue = kind === 'service' && change.change === 'change' && fields.includes('place')
    if (isDue) agents ??= new Map((await visibleAgents(client)).map((each) => [idOf(each), each]))
    const document = () => documentFor(documents, change) as ServiceDocument
    const warning = isDue && agents && (await placeWarning(client, name, document(), agents))
    warned.push(warning ? { ...change, warnings: [...warnings, warning] } : change)
  }
  return warned
}

type Agents = ReadonlyMap<string, AgentState>

async function placeWarning(
  client: ClusterClient,
  fullName: string,
  document: ServiceDocument,
  agents: Agents,
) {
  // A global service leaves such hosts by itself.
  if (document.mode === 'global') return undefined
  const instances = await listInstances(client, exactName(client, fullName))
  const constraints = new Constraints(document.place)
  const counts = new SpreadCounts([])
  for (const { index, agent_id, hostname, state } of instances) {
    const info = agents.get(agent_id)?.agent_info
    if (info === undefined || state === 'ending') continue
    const host = { region: undefined, valueOf: (name: string) => attributeOf(info, name) }
    if (constraints.broken(host, counts) !== undefined) {
      const name = advisedName(client, fullName)
      const isTied = usesStorage(document) || document.place.same_host !== undefined
      const command = isTied ? `move ${name} ${index}` : `restart ${name}`
      return `keeps its instances where they run, although its new place does not allow instance ${index} on ${hostname}. To move it: meseta service ${command}`
    }
    counts.add(placesOf(constraints.attributes, info))
  }
  return undefined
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
      const before = text(change.old)
      const after = text(change.new)
      const effect = change.restarts ? '  (restarts instances)' : ''
      if (change.lines !== undefined) return renderFileChange(change, effect)
      return before.length + after.length <= inlineMax
        ? `  ${field}: ${before} -> ${after}${effect}\n`
        : `  ${field}:${effect}\n    - ${before}\n    + ${after}\n`
    })
    .join('')
}
