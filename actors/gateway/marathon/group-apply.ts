/** Applies changes of groups. All apps are checked before any is changed. */
import { ApplyWork, RemoveService, type WorkChange } from '../../../protocol/work.ts'
import { nameOf } from '../../../src/workloads/import/marathon.ts'
import { type App, appOf, idOf, type Service } from './app-definition.ts'
import { type Dependencies, pathsOf } from './dependencies.ts'
import { newId } from './fields.ts'
import type { GroupPlan } from './group-plan.ts'
import { isBelow } from './paths.ts'
import { MarathonError } from './responses.ts'
import { documentFrom, mergedDocument, withPort, withVersionTime } from './service-documents.ts'
import { validationError } from './validate-body.ts'

type Documents = Record<string, Record<string, unknown>>

interface Prepared {
  readonly documents: Documents
  readonly changes: readonly WorkChange[]
}

/** Paths of the changed apps. */
export async function applyGroup(
  plan: GroupPlan,
  present: readonly Service[],
  deps: Dependencies,
): Promise<string[]> {
  const { documents, changes } = await prepare(plan, present, deps)
  const service: Documents = {}
  for (const { name, change } of changes) {
    const document = documents[name] ?? {}
    const isNew = change === 'create' || change === 'replace'
    if (change !== 'none') service[name] = isNew ? withVersionTime(document, deps) : document
  }
  if (Object.keys(service).length > 0)
    await deps.ask(ApplyWork, { apply_work: { work: { service } } })
  await removeAll(plan.removed, deps)
  const changed = plan.apps.filter(({ id }) => service[nameFor(id, present)] !== undefined)
  return [...changed.map(({ id }) => id), ...plan.removed.map(idOf)]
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
export async function stepsOf(
  plan: GroupPlan,
  present: readonly Service[],
  deps: Dependencies,
): Promise<object[]> {
  const { changes } = await prepare(plan, present, deps)
  const paths = new Map(plan.apps.map(({ id }) => [nameFor(id, present), id]))
  const made = changes.flatMap(({ name, change }) =>
    change === 'none' ? [] : { action: actions[change], app: paths.get(name) },
  )
  const removed = plan.removed.map((each) => ({ action: 'StopApplication', app: idOf(each) }))
  return [...made, ...removed].map((action) => ({ actions: [action] }))
}

async function prepare(
  { apps, removed }: GroupPlan,
  present: readonly Service[],
  deps: Dependencies,
): Promise<Prepared> {
  const pathOf = pathsOf(present)
  const names = new Map(present.map((each) => [idOf(each), each.state.name]))
  const documents: Documents = {}
  for (const { id } of apps) enter(id, names)
  const gone = new Set(removed.map(idOf))
  const staying = [...names.keys()].filter((id) => !gone.has(id))
  for (const app of apps) {
    const service = present.find((each) => idOf(each) === app.id)
    const next = withPort(app)
    const document =
      service === undefined
        ? documentFrom(next, undefined)
        : mergedDocument(service, appOf(service, pathOf), next, 'upgradeStrategy' in app)
    const after = dependenciesOf(app, staying).map((id) => names.get(id) as string)
    documents[names.get(app.id) as string] = { ...document, after }
  }
  if (apps.length === 0) return { documents, changes: [] }
  const apply_work = { work: { service: documents }, plan: true }
  return { documents, changes: (await deps.ask(ApplyWork, { apply_work })).apply_work.changes }
}

/** Chooses the name of a new service. */
function enter(id: string, names: Map<string, string>): void {
  if (names.has(id)) return
  const problems = newId(id, '/apps/id')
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

function nameFor(id: string, present: readonly Service[]): string {
  return present.find((each) => idOf(each) === id)?.state.name ?? nameOf(id)
}

/** Paths of the apps that the app waits for. A group stands for all of its apps. */
function dependenciesOf(app: App, staying: readonly string[]): string[] {
  const found = ((app.dependencies as readonly string[] | undefined) ?? []).flatMap((path) => {
    const apps = staying.filter((id) => id === path || isBelow(id, path))
    if (apps.length > 0) return apps
    const problem = `${app.id} depends on ${path}: there is no such app or group`
    throw validationError([{ path: '/dependencies', problem }])
  })
  return [...new Set(found)].filter((id) => id !== app.id)
}
