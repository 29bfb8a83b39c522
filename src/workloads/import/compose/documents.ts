/** Puts a service of Compose, its init tasks and its sidecars into one of our documents. */

import { mapValues } from '../../../base/map-values.ts'
import { duration } from '../../fields.ts'
import { isTable } from '../../literal.ts'
import { onePullPolicy, type PullPolicies } from '../../pull-policy.ts'
import { MAIN_PART } from '../../task-spec.ts'
import { countOf, gpusOf, modeOf, placeOf, updateOf } from './deploy.ts'
import type { Kind, Member } from './members.ts'
import type { OwnStorage } from './mounts.ts'
import { projectNetworksOf, reachableFromOf } from './networks.ts'
import { hostNamesOf, labelsOf } from './options.ts'
import { type Dependency, isAwaited } from './outline.ts'
import { type Port, portFields, type Route } from './ports.ts'
import type { Project } from './project.ts'
import { labels, nameOf } from './site.ts'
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
    const sidecars = inOrder(ofKind('sidecar').filter(({ joins }) => joins === main.key))
    const init = [] as Member[]
    const seen = new Set<Member>()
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

/** Each one comes after those that it depends on. */
function inOrder(members: readonly Member[]): Member[] {
  const seen = new Set<Member>()
  const visit = (member: Member): Member[] => {
    if (seen.has(member)) return []
    seen.add(member)
    return [...members.filter((other) => dependsOn(member, other)).flatMap(visit), member]
  }
  return members.flatMap(visit)
}

function dependsOn({ dependencies }: Member, other: Member): boolean {
  return dependencies.some(({ key }) => key === other.key)
}

/**
 * Those that start after the main task, as all do in Docker. The others start first, because the
 * main task or its health check may need them, and the failure of one task ends all.
 */
export function lateMembers({ main, init, sidecars }: Group): Member[] {
  const late: Member[] = []
  for (const each of [...init, ...sidecars].filter((member) => !dependsOn(main, member))) {
    const needsMain =
      main.health === undefined || init.includes(each)
        ? dependsOn(each, main) || (sidecars.includes(each) && each.health !== undefined)
        : each.dependencies.some((on) => on.key === main.key && on.condition === 'service_healthy')
    // Init tasks come first, so one that needs a sidecar has its turn among the late ones.
    const needsSidecar = init.includes(each) && sidecars.some((other) => dependsOn(each, other))
    if (needsMain || needsSidecar || late.some((other) => dependsOn(each, other))) late.push(each)
  }
  return late
}

/** The other groups that it waits for, with the last line that says so. */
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

/** The tasks of an instance see all of it. An anonymous volume gives way to anything else at its path. */
export function storageOf(group: Group): OwnStorage[] {
  const all = membersOf(group)
  const isTaken = (target: string) =>
    all.some(({ mounts: { own, named, files, volumes } }) => {
      const isNamed = own.some((each) => each.target === target && each.source !== undefined)
      const isOfHost = volumes.some((each) => each.split(':')[1] === target)
      return isNamed || isOfHost || named.has(target) || files.has(target)
    })
  return all
    .flatMap(({ mounts }) => mounts.own)
    .filter(({ source, target }) => source !== undefined || !isTaken(target))
}

/** How a group stands among the others. */
export interface Links {
  readonly after: readonly unknown[]
  readonly aliases: readonly string[]
  readonly ports: readonly Port[]
  /** Fields of `place`. */
  readonly place: { readonly same_host?: string; readonly host?: string }
  readonly labels: Fields
  /** Others wait for its success. */
  readonly isStep: boolean
  /** Leaves out the fields that a stored document without labels lacks. */
  readonly isEarlier: boolean
  /** Leaves what the file does not say as it is stored. */
  readonly isAsBefore: boolean
  /** Whether the document may have `project_networks`. */
  readonly hasNetworks: boolean
}

/** Docker's time between the stop signal and SIGKILL, in seconds. */
const KILL_GRACE = 10

function graceOf({ value }: Member): number {
  return value.get('stop_grace_period')?.as(duration()) ?? KILL_GRACE
}

export function documentOf(group: Group, links: Links, project: Project): Fields {
  const { findings } = project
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
  const late = lateMembers(group)
  const taskOf = (member: Member) => ({
    ...member.task,
    ...(!links.isEarlier && { ...member.options, after_main: late.includes(member) || undefined }),
  })
  const healthOf = ({ health }: Member) =>
    health && links.isEarlier ? { ...health, start_interval: undefined } : health
  const policies = pullPoliciesOf(group)
  const document = {
    ...taskOf(main),
    gpus: gpusOf(value, findings),
    net: main.net,
    ...(!links.isEarlier && identityOf(group, links, project)),
    ...(links.hasNetworks && networkFields(group, links, project)),
    health: healthOf(main),
    place: placeWith(placeOf(value, findings), links.place),
    kill_grace: Math.max(...[main, ...(links.isEarlier ? [] : sidecars)].map(graceOf)),
    // Any change would run the job of an earlier release again.
    pull_policy: links.isEarlier && group.kind === 'job' ? undefined : policies,
    ...(group.kind === 'job' ? jobFields : serviceFields)(group, links, findings),
    reachable_from: group.kind === 'job' ? undefined : reachableFromOf(project),
    init: parts(init, taskOf, preStartOf({ ...main, task: taskOf(main) }, findings)),
    sidecar: parts(sidecars, (each) => ({
      ...taskOf(each),
      health: healthOf(each),
      restart: sidecarRestartOf(each, links, findings),
    })),
  }
  return withOwnFields(JSON.parse(JSON.stringify(document)), value.get('x-meseta')?.plain() ?? {})
}

function networkFields({ kind, main }: Group, { isAsBefore }: Links, project: Project): Fields {
  const project_networks = projectNetworksOf(main, project)
  if (kind === 'service') return { project_networks }
  // Any change would run the job of an earlier release again.
  const lacksThem = main.stored !== undefined && main.stored.document.project_networks === undefined
  return isAsBefore && lacksThem ? {} : { project_networks }
}

function pullPoliciesOf(group: Group): PullPolicies | undefined {
  const all = membersOf(group).map(
    (each) => [each === group.main ? MAIN_PART : nameOf(each.key), pullPolicyOf(each)] as const,
  )
  if (new Set(all.map(([, policy]) => policy)).size === 1) return all[0]?.[1]
  return Object.fromEntries(all.flatMap(([task, policy]) => (policy ? [[task, policy]] : [])))
}

/** Undefined for the default. An image that Compose would build must come from a registry all the same. */
function pullPolicyOf({ value }: Member): string | undefined {
  const given = value.get('pull_policy')
  const text = given?.text().toLowerCase() ?? ''
  const isBuilt = text === 'build' || (text === 'never' && value.has('build'))
  if (isBuilt || ['', 'missing', 'if_not_present'].includes(text)) return undefined
  const after = text === 'refresh' && `every_${value.get('pull_refresh_after')?.text() ?? '0s'}`
  return given?.as(onePullPolicy, after || text)
}

function identityOf(group: Group, links: Links, { name, findings }: Project): Fields {
  const { key, value } = group.main
  return {
    ...namesOf(group, findings),
    labels: Object.assign(labelsOf(value), ...membersOf(group).map((each) => each.labels), {
      ...links.labels,
      [labels.project]: name,
      [labels.service]: key,
    }),
  }
}

/**
 * Without `all_ports` and `hostname`, a container has the name of its host. A service with data keeps
 * that, because programs such as RabbitMQ name their data after it.
 */
function namesOf(group: Group, findings: Findings): Fields {
  const { value, net, stored, mounts } = group.main
  const names = hostNamesOf(value, findings)
  const own = { all_ports: net === 'bridge' || undefined, ...names }
  if (stored === undefined) {
    if (mounts.isInherited && names.hostname === undefined && net === 'bridge')
      findings.warn(
        value.at,
        "continues with existing data. If Meseta 0.3.0 ran it, it had its host's name: if the data depends on that, set hostname",
      )
    return own
  }
  const { all_ports, hostname, storage, volumes = [], net: formerNet } = stored.document
  const hasData =
    storage !== undefined || (volumes as string[]).some((each) => !each.endsWith(':ro'))
  if (stored.kind !== 'service' || !hasData || (all_ports ?? hostname) !== undefined) return own
  if (names.hostname !== undefined) {
    findings.warn(
      value.get('hostname')!.at,
      "takes the place of its host's name when the service next changes: a program that names its data after that will not find it",
    )
    return own
  }
  if (formerNet !== 'bridge') return own
  if (names.domainname !== undefined)
    findings.warn(
      value.get('domainname')!.at,
      "needs a hostname: the service keeps its host's name",
    )
  return { ...names, domainname: undefined }
}

/** A constraint of the file on the host has the last word. */
function placeWith(written: Fields | undefined, { same_host, host }: Links['place']) {
  if ((same_host ?? host) === undefined) return written
  const on = host === undefined ? written?.on : { host, ...(written?.on as Fields) }
  return { ...written, on, same_host }
}

/** Each step is the main task with another command, and maybe another image. */
function preStartOf({ value, task, env }: Member, findings: Findings): Fields {
  const steps = (value.get('pre_start')?.items() ?? []).map((step, index) => {
    step.get('per_replica')
    findings.warn(step.at, 'becomes an init task: it runs whenever an instance starts')
    const image = step.get('image')?.text()
    const command = step.get('command')
    const more = step.get('environment')?.plain() ?? {}
    const pairs = Array.isArray(more)
      ? more.map((each) => each.split(/=(.*)/s))
      : Object.entries(more)
    const fields = {
      ...task,
      ...(image !== undefined && { image: `docker://${image}`, user: undefined }),
      command: undefined,
      args: command && wordsOf(command, findings),
      env: { ...env, ...Object.fromEntries(pairs.filter(([, text]) => typeof text === 'string')) },
      ...(step.has('user') && { user: step.get('user')?.text() }),
      ...(step.has('working_dir') && { workdir: step.get('working_dir')?.text() }),
    }
    return [`pre-start-${index + 1}`, fields]
  })
  return Object.fromEntries(steps)
}

/** As in Docker, a program that has exited starts again only if the file says so. */
function restartOf({ restart }: Member): { restart?: string; restart_max?: number | undefined } {
  const { policy = 'no', attempts } = restart ?? {}
  if (policy === 'always') return {}
  return policy === 'no' ? { restart: 'never' } : { restart: policy, restart_max: attempts }
}

/** A new value would replace the instances, so a running sidecar keeps its own while `isAsBefore`. */
function sidecarRestartOf(member: Member, { isAsBefore, isEarlier }: Links, findings: Findings) {
  const { restart, stored } = member
  if (restart?.attempts !== undefined)
    findings.warn(restart.at.at, 'has no limit: a sidecar that fails restarts its whole instance')
  if (isEarlier) return undefined
  const wanted = restartOf(member).restart
  return isAsBefore && wanted === 'never' ? (stored?.task.restart ?? wanted) : wanted
}

const RETRIES_MAX = 100

function jobFields(group: Group, { isAsBefore }: Links, findings: Findings): Fields {
  const { value, restart, stored } = group.main
  for (const { at, source } of storageOf(group))
    if (source !== undefined)
      findings.refuse(at.at, "is an instance's own storage, which a job cannot mount")
  const { policy, attempts = RETRIES_MAX } = restart ?? {}
  // Any change would run the job again.
  const usual = isAsBefore && policy === undefined ? (stored?.document.retries ?? 0) : 0
  const retries = policy === 'on-failure' ? Math.min(attempts, RETRIES_MAX) : usual
  return { count: countOf(value), retries, overlap: 'replace' }
}

function serviceFields(group: Group, links: Links, findings: Findings): Fields {
  const { after, aliases, ports, isStep, isEarlier } = links
  const { value, net, health, restart, mounts } = group.main
  const mayEnd = !isEarlier && !value.get('x-meseta')?.has('scale')
  const mustEnd = isStep && restart?.policy === 'always'
  const isGlobal = modeOf(value) === 'global'
  const storage = storageOf(group)
  for (const { at, source } of storage) {
    if (source !== undefined && (isGlobal || countOf(value) > 1))
      findings.warn(at.at, 'is not shared: each instance gets a volume of its own')
  }
  const isWriting = membersOf(group).some(({ mounts }) => mounts.isWriting)
  const folders = [...storage.map((each) => [each.target, each.megabytes]), ...mounts.named]
  const routes = routesOf(group).map(({ fields }) => fields)
  return {
    ...(isGlobal ? { mode: 'global' } : { count: countOf(value) }),
    ...(net === 'bridge' && ports.length > 0 && { ports: portFields(ports) }),
    ...(routes.length > 1 ? { routes } : { route: routes[0] }),
    ...(aliases.length > 0 && { aliases }),
    ...(after.length > 0 && { after }),
    ...(mayEnd && (mustEnd ? { restart: 'on-failure' } : restartOf(group.main))),
    ...(folders.length > 0 && { storage: Object.fromEntries(folders) }),
    update: updateOf(value, health !== undefined, isWriting || net === 'host', findings),
  }
}

/** Tables of which `x-meseta` may set a part. */
const merged = [
  'env',
  'files',
  'labels',
  'limits',
  'place',
  'ports',
  'secrets',
  'storage',
  'update',
]

/** `x-meseta` has fields of our own documents. */
function withOwnFields(document: Fields, given: unknown): Fields {
  const own = typed(given) as Fields
  const result: Record<string, unknown> = { ...document }
  for (const [name, value] of Object.entries(own)) {
    const present = result[name]
    const isMerged = merged.includes(name) && isTable(present) && isTable(value)
    result[name] = isMerged ? { ...present, ...value } : value
  }
  if ('restart' in own && !('restart_max' in own)) delete result.restart_max
  if ('route' in own && !('routes' in own)) delete result.routes
  if ('routes' in own && !('route' in own)) delete result.route
  return result
}

/** After interpolation, every value is text. Fields that want text turn these back. */
function typed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(typed)
  if (isTable(value)) return mapValues(value, typed)
  return /^(?:true|false|0|[1-9]\d{0,8})$/.test(String(value)) ? JSON.parse(String(value)) : value
}
