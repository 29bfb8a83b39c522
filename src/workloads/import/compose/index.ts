/** Converts a project of Docker Compose to services and jobs. docs/start/compose.md has the rules. */

import { type Field, oneOf } from '../../fields.ts'
import { job, service } from '../../spec.ts'
import type { Imported } from '../imported.ts'
import { reservedBy } from './deploy.ts'
import { shownPath } from './disk.ts'
import { documentOf, type Group, groupsOf, membersOf, needsOf } from './documents.ts'
import type { SecretSource } from './grants.ts'
import { checkGroups, ordered } from './groups.ts'
import { reasonToSpread } from './hosts.ts'
import { type ImageConfigs, readImages } from './images.ts'
import { aliasesOf, checkNetworks, kindOf, memberOf } from './members.ts'
import { definedName, isExternal, isMadeUpName, type Mount, mountsOf } from './mount-list.ts'
import { Mounts } from './mounts.ts'
import { reachableFromOf } from './networks.ts'
import { checkDatabases } from './open-databases.ts'
import { awaiting, type Dependency, isAwaited, type Outline, outlineOf } from './outline.ts'
import { checkOwnData, volumeLabels } from './own-data.ts'
import { type Port, portName, withOpenPortsOf, withPortsOf } from './ports.ts'
import type { Project } from './project.ts'
import { declaredPorts, PortFinder } from './reaching.ts'
import { hasLiveMounts, isOfEarlierRelease, labelOf, labels, nameOf, type Site } from './site.ts'
import { Stores } from './stores.ts'
import type { Fields } from './task.ts'
import { reportUnread } from './unconverted.ts'
import { Findings, type Value } from './value.ts'

export { isMissing } from './disk.ts'
export { deletablePaths, leftStorage } from './own-data.ts'
export { isCompose, loadProject, type Project } from './project.ts'
export type { ClusterFacts, Site } from './site.ts'
export { findingText, type Location, warningLines } from './value.ts'

export interface Converted extends Omit<Imported, 'notes'> {
  readonly at: Value
  /** What it waits for: services, and jobs that must have succeeded. */
  readonly needs: readonly string[]
  /** The services among those that need not be healthy. */
  readonly needsStarted: readonly string[]
  /**
   * The document without what its running version does not know of: the fields that an earlier
   * release did not convert, or what its image says. Neither is a reason to replace instances.
   */
  readonly asBefore?: Fields | undefined
}

export interface Conversion {
  /** Each comes after those that it needs. Paths in `files` begin at the project's directory. */
  readonly work: readonly Converted[]
  readonly secrets: readonly SecretSource[]
  /** The paths on the command's machine that instances mount. */
  readonly livePaths: readonly string[]
  /** Sentences on where the project runs, and on the ports that were found. */
  readonly notes: readonly string[]
}

/** Adds every difference and error to the findings of the project. */
export async function convertProject(project: Project, site: Site): Promise<Conversion> {
  const { findings, services, top } = project
  findings.attempt(() => top.get('x-meseta', 'folders')?.as(oneOf('live', 'copy')))
  findings.attempt(() => top.get('x-meseta', 'folder_writes')?.as(oneOf('keep', 'discard')))
  findings.attempt(() => reachableFromOf(project))
  const outlines = [...services].flatMap(
    ([key, value]) => findings.attempt(() => outlineOf(key, value, project, site)) ?? [],
  )
  const configs = await readImages(outlines, project, site)
  const conversion = convert(project, site, outlines, configs, false)
  // What an error has cut short would be reported twice.
  if (!findings.hasErrors) for (const each of conversion.work) validate(each, findings)
  if (!findings.hasErrors) checkVolumeNames(project, site)
  reportUnread(project)
  const before = findings.hasErrors ? [] : convertAsBefore(project, site, outlines, configs)
  const work = conversion.work.map((each) => {
    const asBefore = before.find(({ kind, name }) => kind === each.kind && name === each.name)
    const isSame = JSON.stringify(asBefore?.document) === JSON.stringify(each.document)
    const isStored = site.cluster?.[each.kind].has(each.name)
    return isSame || !isStored ? each : { ...each, asBefore: asBefore?.document }
  })
  return { ...conversion, work }
}

/** In Docker, all projects that give a volume the same `name` share it. */
function checkVolumeNames({ top, findings }: Project, { cluster }: Site): void {
  for (const [, volume] of top.get('volumes')?.entries() ?? []) {
    const name = volume.get('name')?.text()
    if (name === undefined || cluster?.storage.has(name)) continue
    const other = cluster?.visibleStorage.find((each) => each.endsWith(`/${name}`))
    if (other !== undefined)
      findings.warn(
        volume.at,
        `does not share the data of ${other}: for that, apply both files as one project`,
      )
  }
}

function convertAsBefore(project: Project, site: Site, all: Outline[], configs: ImageConfigs) {
  if (all.every(({ stored }) => stored === undefined)) return []
  const known = new Map(configs)
  for (const { key, stored } of all)
    if (stored !== undefined && labelOf(stored.document, labels.image(key)) === undefined)
      known.set(key, { ExposedPorts: configs.get(key)?.ExposedPorts })
  const outlines = all.map((each) =>
    isOfEarlierRelease(each.stored)
      ? { ...each, dependencies: each.dependencies.filter(({ isWeak }) => !isWeak) }
      : each,
  )
  return convert({ ...project, findings: new Findings() }, site, outlines, known, true).work
}

function convert(
  project: Project,
  { cluster }: Site,
  outlines: readonly Outline[],
  configs: ImageConfigs,
  isAsBefore: boolean,
): Conversion {
  const { findings } = project
  const reason = reasonToSpread(project, cluster)
  const isOneHost = reason === undefined
  const listed = outlines.flatMap(
    ({ key }) => findings.attempt(() => mountsOf(key, project, configs)) ?? [],
  )
  const stores = new Stores(project, outlines, listed, { isOneHost, cluster })
  const reserved = reservedBy(isOneHost, cluster?.isMemoryLimited ?? false)
  const members = outlines.flatMap((outline) => {
    const own = listed.filter(({ key }) => key === outline.key)
    const read = () => {
      const mounts = new Mounts(outline, own, stores, project)
      return memberOf(outline, project, { mounts, config: configs.get(outline.key), reserved })
    }
    return findings.attempt(read) ?? []
  })
  const kindFor = (each: (typeof members)[number]) =>
    findings.attempt(() => kindOf(each, members, cluster !== undefined)) ?? 'service'
  const groups = ordered(groupsOf(new Map(members.map((each) => [each, kindFor(each)]))), findings)
  findings.attempt(() => checkNetworks(members, project))
  checkGroups(groups, members, findings)
  checkDatabases(members, project)
  for (const { kind, main } of groups)
    if (kind === 'service') checkFormerRestart(main, cluster, project, findings)
  if (cluster !== undefined) checkOwnData(listed, stores, cluster, findings)
  let finder: PortFinder | undefined
  const found = new Map<Group, Port[]>()
  const work = groups.flatMap((group): Converted[] => {
    const { kind, main } = group
    const name = nameOf(main.key)
    const at = main.value
    const needed = [...needsOf(group, groups)]
    const after = needed
      .filter(([other]) => other.kind === 'service')
      .map(([other, dependency]) => entryOfAfter(nameOf(other.main.key), dependency, isOneHost))
    const aliases = findings.attempt(() => aliasesOf(main, members)) ?? []
    // Such fields may name a port that the file does not declare.
    const own = at.get('x-meseta')
    const namesPort = own?.isTable && ['route', 'routes', 'health'].some((key) => own.has(key))
    if (!isOneHost || namesPort) {
      finder ??= new PortFinder(members, project, configs)
      const ports = findings.attempt(() => finder!.find(group, aliases))
      if (ports !== undefined) found.set(group, ports)
    }
    const ports = [...declaredPorts(group), ...(found.get(group) ?? [])]
    const isLive = (isOneHost ? members : membersOf(group)).some(
      ({ mounts }) => Object.keys(mounts.labels).length > 0,
    )
    const place = {
      ...(isOneHost && { same_host: project.name }),
      ...(isLive && { host: stores.liveHosts }),
    }
    const isEarlier = isAsBefore && isOfEarlierRelease(main.stored)
    const isStep = awaiting(main.key, members).length > 0
    const labels = cluster === undefined ? {} : volumeLabels(group, cluster, isAsBefore)
    const hasNetworks = !isEarlier && !cluster?.lacksNetworks
    const links = {
      labels,
      after,
      aliases,
      ports,
      place,
      isStep,
      isEarlier,
      isAsBefore,
      hasNetworks,
    }
    const made = findings.attempt(() => documentOf(group, links, project))
    if (made === undefined) return []
    const present = isOneHost ? undefined : cluster?.[kind].get(name)
    const whole = withPortsOf(kind === 'service' ? present : undefined, made)
    const document = isEarlier && present ? withOpenPortsOf(present, whole) : whole
    const needs = needed.map(([other]) => nameOf(other.main.key))
    const needsStarted = after.flatMap((each) =>
      typeof each !== 'string' && each.on === 'start' ? each.service : [],
    )
    return [{ kind, name, document, at, needs, needsStarted }]
  })
  const secrets = new Map(
    members.flatMap(({ mounts }) => mounts.secretSources).map((each) => [each.name, each]),
  )
  const livePaths = [...new Set(members.flatMap(({ mounts }) => mounts.livePaths))]
  const isPinned = cluster?.hasOtherHosts && members.some(({ mounts }) => hasLiveMounts(mounts))
  return {
    work,
    secrets: [...secrets.values()],
    livePaths,
    notes: [
      ...(isOneHost ? [] : notesOnPorts(reason, found, work)),
      ...(isPinned && livePaths.length > 0 ? [noteOnPin(listed, stores, findings)] : []),
    ],
  }
}

/**
 * The scheduler cannot tell that the file lacks `restart`, because the document has a value in any case.
 * It does not see a file that is refused here, so this names a missing `reachable_from` too.
 */
function checkFormerRestart(
  { key, value, restart }: Outline,
  cluster: Site['cluster'],
  project: Project,
  findings: Findings,
): void {
  const noted = cluster?.formerDefaults?.get(nameOf(key)) ?? []
  const own = value.get('x-meseta')
  const has = (field: string): boolean => Boolean(own?.isTable && own.has(field))
  if (!noted.some(({ field }) => field === 'restart')) return
  if (restart !== undefined || has('restart') || has('scale')) return
  const saysWho =
    has('reachable_from') || findings.attempt(() => reachableFromOf(project)) !== undefined
  const lacking = saysWho ? ['restart'] : ['restart', 'reachable_from']
  for (const { field, keep, take } of noted.filter(({ field }) => lacking.includes(field)))
    findings.refuse(
      value.at,
      `does not set ${field}, whose default has changed since it was applied. To keep it as it is, add '${keep}'. To take the new default, add '${take}'`,
    )
}

/** Names only the steps that are still to do. */
function noteOnPin(mounts: readonly Mount[], stores: Stores, findings: Findings): string {
  const live = mounts.filter((each) => findings.attempt(() => stores.of(each).kind) === 'live')
  const pathsOf = (some: readonly Mount[]) =>
    [...new Set(some.map(({ source }) => shownPath(source)))].join(', ')
  const folders = live.filter(({ type }) => type === 'folder')
  const written = pathsOf(folders.filter(({ isReadOnly }) => !isReadOnly))
  const absolute = pathsOf(live.filter(({ type }) => type === 'path'))
  const lacksSetting = folders.length > 0 && !stores.wantsCopies
  const steps = [
    lacksSetting && 'write "x-meseta: { folders: copy }" at the top of the file',
    written && `mount ${written} with :ro, or use named volumes instead`,
    absolute && `replace ${absolute} with named volumes`,
  ].filter(Boolean)
  return `The project stays on this machine, because it mounts ${pathsOf(live)}. To let it move, ${steps.join('; ')}.`
}

/** From another host, a name leads only to available instances, so their start is not enough. */
function entryOfAfter(service: string, dependency: Dependency, isOneHost: boolean) {
  if (isAwaited(dependency)) return { service, on: 'success' }
  const isStarted = dependency.condition === 'service_started' && isOneHost
  return isStarted ? { service, on: 'start' } : service
}

function notesOnPorts(
  reason: string,
  found: ReadonlyMap<Group, readonly Port[]>,
  work: readonly Converted[],
): string[] {
  const added = [...found].flatMap(([group, ports]) => {
    const declared = declaredPorts(group).map(portName)
    const texts = ports
      .filter((port) => !declared.includes(portName(port)))
      .map(({ number, protocol }) => (protocol === 'tcp' ? `${number}` : `${number}/${protocol}`))
    return [...new Set(texts)].map((text) => `${group.main.key}:${text}`)
  })
  const without = [...found.keys()]
    .map(({ main }) => nameOf(main.key))
    .filter((name) => work.some((each) => each.name === name && isPortless(each.document)))
  return [
    `The project may run on several hosts, because ${reason}.`,
    ...(added.length > 0 ? [`Ports found beside those in the file: ${added.join(', ')}.`] : []),
    ...(without.length > 0
      ? [
          `warning: no port is known of ${without.join(', ')}. If other services connect to one, list the port in expose`,
        ]
      : []),
    ...(work.some(({ document }) => document.route ?? document.routes)
      ? ['A service sees the addresses of its clients only through a proxy on its own host.']
      : []),
  ]
}

function isPortless({ ports = {} }: Fields): boolean {
  return Object.keys(ports as Fields).length === 0
}

/** The names that any profile may have applied. This needs none of the files that they use. */
export function namesIn({ services, inactive, top }: Project) {
  const named = (section: string, external: boolean) =>
    (top.get(section)?.entries() ?? [])
      .filter(([, each]) => isExternal(each) === external)
      .map(([key, definition]) => definedName(key, definition))
  const own = named('volumes', false)
  const external = named('volumes', true)
  return {
    work: [...services.keys(), ...inactive.keys()].map(nameOf),
    secrets: named('secrets', false),
    mountsStorage: (name: string) => [...own, ...external].includes(name) || isMadeUpName(name),
    /** Whether named storage is the project's own. */
    hasStorage: (name: string) =>
      !external.includes(name) && (own.includes(name) || isMadeUpName(name)),
  }
}

/** Whether a conversion of this project made a stored document. */
export function isMadeBy({ name }: Project, document: Fields): boolean {
  return labelOf(document, labels.project) === name
}

function validate({ kind, document, at }: Converted, findings: Findings): void {
  const read = ((kind === 'job' ? job : service) as Field<unknown>).read(document)
  for (const { path, problem } of read.ok ? [] : read.error) {
    const own = at.get('x-meseta')
    const place = own?.has(path[0] ?? '') ? own : at
    findings.refuse(
      place.at,
      path.length === 0 ? problem : `has ${path.join('.')}, which ${problem}`,
    )
  }
}
