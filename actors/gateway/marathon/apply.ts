/** Applies definitions of apps. All are checked before any is changed. */
import {
  ApplyWork,
  RemoveService,
  ScaleService,
  type WorkChange,
} from '../../../protocol/work/index.ts'
import { newId } from '../../../src/workloads/import/marathon/fields.ts'
import { appsAt, fullPath, nameOf } from '../../../src/workloads/import/marathon/paths.ts'
import { type App, appOf, idOf, type Service, stampOf } from './app-definition.ts'
import type { Change } from './changes.ts'
import { type Dependencies, pathsOf } from './dependencies.ts'
import { type Action, lastDeployment } from './deployment-state.ts'
import { servicePortsOf, withServicePorts } from './ports.ts'
import { MarathonError } from './responses.ts'
import {
  documentFrom,
  mergedDocument,
  withoutReplacedFields,
  withStamp,
} from './service-documents.ts'
import { validationError } from './validate-body.ts'

export interface Definitions {
  /** With full paths as ids. */
  readonly apps: readonly App[]
  /**
   * What becomes of the fields that a definition lacks.
   * - `partial`: they stay
   * - `group`: they get their defaults, but those that only services have stay
   * - `whole`: they get their defaults
   */
  readonly mode: 'partial' | 'group' | 'whole'
  readonly removed?: readonly Service[]
}

type Documents = Record<string, Record<string, unknown>>

/** @param present all services */
export async function applyApps(
  definitions: Definitions,
  present: readonly Service[],
  deps: Dependencies,
): Promise<Change> {
  const { documents, changes } = await prepare(definitions, present, deps)
  const before = present.filter(({ state }) => Object.hasOwn(documents, state.name))
  const timeMs = nextVersionMs(before, deps)
  const service: Documents = {}
  const scaled: Array<{ name: string; count: number }> = []
  for (const { name, change, fields } of changes) {
    const document = documents[name] ?? {}
    // The time is a variable of the instances, so it changes only if they are replaced anyway.
    if (change === 'create' || change === 'replace') service[name] = withStamp(document, timeMs)
    else if (fields.join() === 'count') scaled.push({ name, count: document.count as number })
    else if (change !== 'none') service[name] = document
  }
  await applyDocuments(service, deps)
  for (const scale_service of scaled) await deps.ask(ScaleService, { scale_service })
  const { removed = [] } = definitions
  await removeAll(removed, deps)
  const created = changes.filter(({ change }) => change === 'create').map(({ name }) => name)
  return { before, created, removed }
}

/** Later than the versions of these services, even if the clocks of gateways differ. */
export function nextVersionMs(services: readonly Service[], { clock }: Dependencies): number {
  return services.reduce(
    (latest, each) => Math.max(latest, Math.round(lastDeployment(each).started * 1000) + 1),
    clock.now(),
  )
}

/** A blue-green deployment runs one program under two ids, and Marathon's API has no way to say so. */
const consent = { share_data: true }

export async function applyDocuments(service: object, { ask }: Dependencies): Promise<void> {
  if (Object.keys(service).length > 0)
    await ask(ApplyWork, { apply_work: { work: { service }, ...consent } })
}

export async function removeAll(
  services: readonly Service[],
  { ask }: Dependencies,
): Promise<void> {
  for (const { state } of services)
    await ask(RemoveService, { remove_service: { name: state.name } })
}

const actions = {
  create: 'StartApplication',
  replace: 'RestartApplication',
  change: 'ScaleApplication',
} as const

/** What the change would do, in Marathon's words. */
export async function plannedActions(
  definitions: Definitions,
  present: readonly Service[],
  deps: Dependencies,
): Promise<Action[]> {
  const { changes, names } = await prepare(definitions, present, deps)
  const paths = new Map([...names].map(([id, name]) => [name, id]))
  const made = changes.flatMap(({ name, change }) =>
    change === 'none' ? [] : { action: actions[change], app: paths.get(name) as string },
  )
  const { removed = [] } = definitions
  return [
    ...made,
    ...removed.map((each): Action => ({ action: 'StopApplication', app: idOf(each) })),
  ]
}

async function prepare(
  { apps, mode, removed = [] }: Definitions,
  present: readonly Service[],
  deps: Dependencies,
) {
  const pathOf = pathsOf(present)
  const services = new Map(present.map((each) => [idOf(each), each]))
  const names = new Map(present.map((each) => [idOf(each), each.state.name]))
  for (const { id } of apps) enter(id, names, mode === 'group' ? '/apps/id' : '/id')
  const gone = new Set(removed.map(idOf))
  const staying = [...names.keys()].filter((id) => !gone.has(id))
  const taken = new Set(present.flatMap(({ document }) => servicePortsOf(document)))
  const documents: Documents = {}
  for (const app of apps) {
    const service = services.get(app.id)
    const current = service && appOf(service, pathOf)
    const given =
      current && mode === 'partial' ? { ...withoutReplacedFields(current, app), ...app } : app
    // Fixed ports of the host are no reason to keep a service port.
    const hadOwn =
      service !== undefined && !(current?.requirePorts && current.portDefinitions?.length)
    const next = withServicePorts(given, hadOwn ? servicePortsOf(service.document) : [], taken)
    const document =
      service && current && mode !== 'whole'
        ? mergedDocument(service, current, next, 'upgradeStrategy' in app)
        : documentFrom(next, service && stampOf(service.document))
    const after =
      service && mode === 'partial' && app.dependencies === undefined
        ? service.document.after
        : dependenciesOf(next, staying, mode === 'group').map((id) => names.get(id) ?? nameOf(id))
    documents[names.get(app.id) as string] = { ...document, after }
  }
  const apply_work = { work: { service: documents }, plan: true, ...consent }
  const changes: readonly WorkChange[] =
    apps.length === 0 ? [] : (await deps.ask(ApplyWork, { apply_work })).apply_work.changes
  return { documents, changes, names }
}

/** Chooses the name of a new service. */
function enter(id: string, names: Map<string, string>, path: string): void {
  if (names.has(id)) return
  const problems = newId(id, path)
  if (problems.length > 0) throw validationError(problems)
  const name = nameOf(id)
  const [other] = [...names].find(([, each]) => each === name) ?? []
  if (other !== undefined)
    throw new MarathonError(
      409,
      `The service ${name} is already the app ${other}: choose another id.`,
    )
  names.set(id, name)
}

/** Paths of the apps that the app waits for. Single apps may arrive in any order. */
function dependenciesOf(app: App, staying: readonly string[], mustExist: boolean): string[] {
  const paths = (app.dependencies ?? []).map((path) => fullPath(path, '/'))
  const found = appsAt(paths, staying).filter((id) => id !== app.id)
  const missing = found.find((id) => !staying.includes(id))
  if (missing === undefined || !mustExist) return found
  const problem = `${app.id} depends on ${missing}: there is no such app or group`
  throw validationError([{ path: '/dependencies', problem }])
}
