/** Puts a service of Compose, its init tasks and its sidecars into one of our documents. */
import { duration } from '../../fields.ts'
import { isTable } from '../../literal.ts'
import { countOf, gpusOf, modeOf, placeOf, updateOf } from './deploy.ts'
import { type Dependency, isAwaited, type Kind, type Member, nameOf } from './members.ts'
import type { Storage } from './mounts.ts'
import { type Port, portFields, type Route } from './ports.ts'
import { type Fields, wordsOf } from './task.ts'
import type { Findings } from './value.ts'

/** What runs together, in one instance or task. */
export interface Group {
  readonly kind: 'service' | 'job'
  readonly main: Member
  /** In the order in which they run. */
  readonly init: readonly Member[]
  readonly sidecars: readonly Member[]
}

export function membersOf({ main, init, sidecars }: Group): Member[] {
  return [main, ...init, ...sidecars]
}

export function groupsOf(kinds: ReadonlyMap<Member, Kind>): Group[] {
  const all = [...kinds.keys()]
  const ofKind = (wanted: Kind) => all.filter((each) => kinds.get(each) === wanted)
  return [...kinds].flatMap(([main, kind]) => {
    if (kind !== 'service' && kind !== 'job') return []
    const sidecars = ofKind('sidecar').filter(({ joins }) => joins === main.key)
    const [init, seen] = [[] as Member[], new Set<Member>()]
    const visit = ({ dependencies }: Member) => {
      for (const { key } of dependencies.filter(isAwaited)) {
        const found = ofKind('init').find((each) => each.key === key)
        if (found === undefined || seen.has(found)) continue
        seen.add(found)
        visit(found)
        init.push(found)
      }
    }
    for (const member of [main, ...sidecars]) visit(member)
    return [{ kind, main, init, sidecars }]
  })
}

/** The other groups that it waits for, with the line that says so. */
export function needsOf(group: Group, groups: readonly Group[]): Map<Group, Dependency> {
  const own = membersOf(group)
  const outer = own
    .flatMap(({ dependencies }) => dependencies)
    .filter(({ key }) => !own.some((each) => each.key === key))
  return new Map(
    outer.flatMap((dependency) =>
      groups
        .filter(({ main, sidecars }) =>
          [main, ...sidecars].some(({ key }) => key === dependency.key),
        )
        .map((other) => [other, dependency] as const),
    ),
  )
}

export function routesOf(group: Group): Route[] {
  const isServed = group.kind === 'service' && group.main.net === 'bridge'
  return isServed ? [group.main, ...group.sidecars].flatMap(({ routes }) => routes) : []
}

export function storageOf(group: Group): Storage[] {
  return membersOf(group).flatMap(({ mounts }) => mounts.storage)
}

export interface Links {
  readonly after: readonly string[]
  readonly aliases: readonly string[]
  readonly ports: readonly Port[]
}

/** Docker's time between the stop signal and SIGKILL, in seconds. */
const KILL_GRACE = 10

export function documentOf(group: Group, links: Links, findings: Findings): Fields {
  const { main, init, sidecars } = group
  const { value } = main
  for (const { at } of membersOf(group).flatMap(({ routes }) => routes)) {
    if (!routesOf(group).some((each) => each.at === at))
      findings.warn(
        at.at,
        'is not published: that needs a lasting service with a network of its own',
      )
  }
  const parts = (members: readonly Member[], fields: (member: Member) => Fields, more = {}) => {
    const all = {
      ...Object.fromEntries(members.map((each) => [nameOf(each.key), fields(each)])),
      ...more,
    }
    return Object.keys(all).length === 0 ? undefined : all
  }
  const document = {
    ...main.task,
    gpus: gpusOf(value, findings),
    net: main.net,
    health: main.health,
    place: placeOf(value, findings),
    kill_grace: value.get('stop_grace_period')?.as(duration()) ?? KILL_GRACE,
    ...(group.kind === 'job' ? jobFields(group, findings) : serviceFields(group, links, findings)),
    init: parts(init, ({ task }) => task, preStartOf(main, findings)),
    sidecar: parts(sidecars, ({ task, health }) => ({ ...task, health })),
  }
  return withOwnFields(JSON.parse(JSON.stringify(document)), value.get('x-meseta')?.plain() ?? {})
}

/** Each step is the main task with another command, and maybe another image. */
function preStartOf({ value, task, env }: Member, findings: Findings): Fields {
  const steps = (value.get('pre_start')?.items() ?? []).map((step, index) => {
    step.get('per_replica')
    findings.warn(step.at, 'becomes an init task: it runs whenever an instance starts')
    const [image, command] = [step.get('image')?.text(), step.get('command')]
    const more = step.get('environment')?.plain() ?? {}
    const pairs = Array.isArray(more)
      ? more.map((each) => each.split(/=(.*)/s))
      : Object.entries(more)
    const fields = {
      ...task,
      ...(image !== undefined && { image: `docker://${image}`, user: undefined }),
      command: undefined,
      args: command && wordsOf(command),
      env: { ...env, ...Object.fromEntries(pairs.filter(([, text]) => typeof text === 'string')) },
      ...(step.has('user') && { user: step.get('user')?.text() }),
      ...(step.has('working_dir') && { workdir: step.get('working_dir')?.text() }),
    }
    return [`pre-start-${index + 1}`, fields]
  })
  return Object.fromEntries(steps)
}

function jobFields(group: Group, findings: Findings): Fields {
  const { value, restart } = group.main
  for (const { at, source } of storageOf(group))
    if (source !== undefined) findings.refuse(at.at, 'needs storage, which a job cannot have')
  const [, limit = '100'] = /^on-failure(?::(\d+))?$/.exec(restart?.policy ?? '') ?? [
    undefined,
    '0',
  ]
  return { count: countOf(value), retries: Math.min(Number(limit), 100), overlap: 'replace' }
}

function serviceFields(group: Group, { after, aliases, ports }: Links, findings: Findings): Fields {
  const { value, net, health } = group.main
  for (const { restart } of [group.main, ...group.sidecars]) {
    if (restart !== undefined && restart.policy !== 'always')
      findings.warn(restart.at.at, 'is not converted: a service is restarted whenever it ends')
  }
  const isGlobal = modeOf(value) === 'global'
  const storage = storageOf(group)
  for (const { at, source } of storage) {
    if (source !== undefined && (isGlobal || countOf(value) > 1))
      findings.warn(at.at, 'is not shared: each instance gets a volume of its own')
  }
  const writesToHost = membersOf(group).some(({ mounts }) =>
    mounts.volumes.some((volume) => !volume.endsWith(':ro')),
  )
  const routes = routesOf(group).map(({ fields }) => fields)
  return {
    ...(isGlobal ? { mode: 'global' } : { count: countOf(value) }),
    ...(net === 'bridge' && ports.length > 0 && { ports: portFields(ports) }),
    ...(routes.length > 1 ? { routes } : { route: routes[0] }),
    ...(aliases.length > 0 && { aliases }),
    ...(after.length > 0 && { after }),
    ...(storage.length > 0 && {
      storage: Object.fromEntries(storage.map(({ target, megabytes }) => [target, megabytes])),
    }),
    update: updateOf(value, health !== undefined, writesToHost || net === 'host', findings),
  }
}

/** Tables of which `x-meseta` may set a part. */
const merged = ['env', 'files', 'limits', 'place', 'ports', 'secrets', 'storage', 'update']

/** `x-meseta` has fields of our own documents. */
function withOwnFields(document: Fields, given: unknown): Fields {
  const own = typed(given) as Fields
  const result: Record<string, unknown> = { ...document }
  for (const [name, value] of Object.entries(own)) {
    const present = result[name]
    const isMerged = merged.includes(name) && isTable(present) && isTable(value)
    result[name] = isMerged ? { ...present, ...value } : value
  }
  if ('route' in own && !('routes' in own)) delete result.routes
  if ('routes' in own && !('route' in own)) delete result.route
  return result
}

/** After interpolation, every value is text. Fields that want text turn these back. */
function typed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(typed)
  if (isTable(value))
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, typed(each)]))
  return /^(?:true|false|0|[1-9]\d{0,8})$/.test(String(value)) ? JSON.parse(String(value)) : value
}
