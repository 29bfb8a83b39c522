/** Converts a project of Docker Compose to services and jobs. docs/start/compose.md has the rules. */
import type { Field } from '../../fields.ts'
import { job, service } from '../../spec.ts'
import type { Imported } from '../imported.ts'
import {
  documentOf,
  type Group,
  groupsOf,
  membersOf,
  needsOf,
  routesOf,
  storageOf,
} from './documents.ts'
import { aliasesOf, checkNetworks, kindOf, type Member, memberOf, nameOf } from './members.ts'
import { isExternal, type SecretSource, secretName } from './mounts.ts'
import type { Project } from './project.ts'
import { type ExposedPorts, PortFinder } from './reaching.ts'
import { reportUnread } from './unconverted.ts'
import type { Findings, Value } from './value.ts'

export type { SecretSource } from './mounts.ts'
export { type Port, parsePorts, withPortsOf } from './ports.ts'
export { type ComposeFile, isCompose, loadProject, type Project } from './project.ts'
export { ComposeError, findingText, type Location } from './value.ts'

export interface Converted extends Omit<Imported, 'notes'> {
  readonly at: Value
  /** The services that must be available before it starts, and the jobs that must have succeeded. */
  readonly needs: readonly string[]
}

export interface Conversion {
  /** Each comes after those that it needs. Paths in `files` begin at the project's directory. */
  readonly work: readonly Converted[]
  readonly secrets: readonly SecretSource[]
}

export interface ConversionOptions {
  /** The registry or the directory that has the images of services with `build`. */
  readonly images?: string | undefined
  readonly exposedBy: ExposedPorts
}

/** Adds every difference and error to the findings of the project. */
export async function convertProject(
  project: Project,
  { images, exposedBy }: ConversionOptions,
): Promise<Conversion> {
  const { findings } = project
  const members = [...project.services].flatMap(
    ([key, value]) => findings.attempt(() => memberOf(key, value, project, images)) ?? [],
  )
  const kinds = new Map(
    members.map((each) => [each, findings.attempt(() => kindOf(each, members)) ?? 'service']),
  )
  const groups = ordered(groupsOf(kinds), findings)
  findings.attempt(() => checkNetworks(members, project))
  checkGroups(groups, members, findings)
  const finder = new PortFinder(members, project, exposedBy)
  const convert = async (group: Group): Promise<Converted[]> => {
    const { kind, main } = group
    const needed = [...needsOf(group, groups).keys()]
    const namesOf = (all: readonly Group[]) => all.map((each) => nameOf(each.main.key))
    const after = namesOf(needed.filter((each) => each.kind === 'service'))
    const aliases = findings.attempt(() => aliasesOf(main, members, project)) ?? []
    const ports = await finder.portsOf(group, aliases)
    const document = findings.attempt(() => documentOf(group, { after, aliases, ports }, findings))
    if (document === undefined) return []
    const [name, at, needs] = [nameOf(main.key), main.value, namesOf(needed)]
    return [{ kind, name, document, at, needs }]
  }
  const work = (await Promise.all(groups.map(convert))).flat()
  // What an error has cut short would be reported twice.
  if (!findings.hasErrors) for (const each of work) validate(each, findings)
  reportUnread(project)
  const secrets = new Map(
    members.flatMap(({ mounts }) => mounts.secretSources).map((each) => [each.name, each]),
  )
  return { work, secrets: [...secrets.values()] }
}

/** The names that any profile may have applied. This needs none of the files that they use. */
export function namesIn({ services, inactive, top }: Project) {
  const secrets = (top.get('secrets')?.entries() ?? []).filter(([, each]) => !isExternal(each))
  return {
    work: [...services.keys(), ...inactive.keys()].map(nameOf),
    secrets: secrets.map(([key, definition]) => secretName(key, definition)),
  }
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

function ordered(groups: readonly Group[], findings: Findings): Group[] {
  const done = new Set<Group>()
  const visit = (group: Group, trail: readonly Group[]) => {
    if (done.has(group)) return
    for (const [other, { at }] of needsOf(group, groups)) {
      if (trail.includes(other)) findings.refuse(at.at, `waits for ${group.main.key} in turn`)
      else visit(other, [...trail, group])
    }
    done.add(group)
  }
  for (const group of groups) visit(group, [])
  return [...done]
}

/** What only one service can have, and what a service expects of another. */
function checkGroups(
  groups: readonly Group[],
  members: readonly Member[],
  findings: Findings,
): void {
  const holders = new Map<string, string>()
  const earlier = (thing: string, holder: string) => {
    if (!holders.has(thing)) holders.set(thing, holder)
    return holders.get(thing) === holder ? undefined : holders.get(thing)
  }
  for (const group of groups) {
    const { key, value } = group.main
    const twin = earlier(`name ${nameOf(key).toLowerCase()}`, key)
    if (twin !== undefined) findings.refuse(value.at, `would have the same name as ${twin}`)
    for (const { at, claim, fields } of routesOf(group)) {
      const other = earlier(`port ${claim}`, `${key}:${fields.port.slice('tcp'.length)}`)
      if (other !== undefined)
        findings.refuse(at.at, `publishes ${fields.listen}, which leads to ${other}`)
    }
    for (const { at, source, target } of storageOf(group)) {
      const other = source && earlier(`volume ${source}`, `${key} at ${target}`)
      if (other)
        findings.refuse(
          at.at,
          `shares ${source} with ${other}, but storage belongs to one path of one service: mount a directory that all hosts share`,
        )
    }
    for (const { value } of group.sidecars)
      findings.warn(
        value.at,
        `becomes a sidecar of ${key}: it starts before ${key}, and restarts with it`,
      )
    for (const { value } of group.init)
      findings.warn(value.at, `becomes an init task of ${key}: it runs whenever an instance starts`)
  }
  for (const member of members) {
    if (!groups.some((group) => membersOf(group).includes(member)))
      findings.refuse(member.value.at, 'joins the network of a service that has none of its own')
    for (const { at, key, condition } of member.dependencies) {
      const other = members.find((each) => each.key === key)
      if (condition === 'service_healthy' && other?.health === undefined)
        findings.warn(
          at.at,
          "has no healthcheck in the file, and the image's is not used: it counts as healthy once it runs",
        )
    }
  }
}
