/** The services of a Compose project, how they depend on each other, and what each becomes. */
import { oneOf } from '../../fields.ts'
import { modeOf, resourcesOf } from './deploy.ts'
import { Mounts } from './mounts.ts'
import { type Port, portsOf, type Route } from './ports.ts'
import type { Project } from './project.ts'
import { environmentOf, type Fields, healthOf, imageOf, processOf } from './task.ts'
import { wellKnownPorts } from './undeclared-ports.ts'
import type { Findings, Value } from './value.ts'

export interface Dependency {
  readonly at: Value
  readonly key: string
  readonly condition: 'service_started' | 'service_healthy' | 'service_completed_successfully'
}

/** One service of the file. */
export interface Member {
  readonly key: string
  readonly value: Value
  readonly image: string
  readonly env: Readonly<Record<string, string>>
  readonly health: Fields | undefined
  /** What any task has. */
  readonly task: Fields
  readonly mounts: Mounts
  readonly ports: readonly Port[]
  readonly routes: readonly Route[]
  readonly dependencies: readonly Dependency[]
  /** `bridge`, `host` or `none`. */
  readonly net: string
  /** The service whose network it joins. */
  readonly joins: string | undefined
  /** Its restart policy, if the file has one: `no`, `always` or `on-failure[:N]`. */
  readonly restart: { readonly at: Value; readonly policy: string } | undefined
}

export type Kind = 'service' | 'job' | 'init' | 'sidecar'

/** Compose also allows dots, and signs at the ends. */
export function nameOf(key: string): string {
  return key.replaceAll('.', '-').replace(/^[_-]+|[_-]+$/g, '')
}

export function memberOf(key: string, value: Value, project: Project, images?: string): Member {
  const { findings } = project
  const mounts = new Mounts(value, project)
  const image = findings.attempt(() => imageOf(key, value, project, images)) ?? ''
  const env = findings.attempt(() => environmentOf(value, project)) ?? {}
  const unlessEmpty = <T>(entries: Iterable<readonly [string, T]>) =>
    [...entries].length > 0 ? Object.fromEntries(entries) : undefined
  const task = {
    image,
    ...findings.attempt(() => processOf(value)),
    ...findings.attempt(() => resourcesOf(value)),
    env: unlessEmpty(Object.entries(env)),
    secrets: unlessEmpty(mounts.secrets),
    files: unlessEmpty(mounts.files),
    volumes: mounts.volumes.length > 0 ? mounts.volumes : undefined,
  }
  return {
    ...{ key, value, image, env, task, mounts },
    health: findings.attempt(() => healthOf(value, project)),
    ...portsOf(value, findings),
    dependencies: findings.attempt(() => dependenciesOf(value, project)) ?? [],
    ...(findings.attempt(() => networkOf(value, project)) ?? { net: 'bridge', joins: undefined }),
    restart: findings.attempt(() => restartOf(value)),
  }
}

function checkActive(key: string, at: Value, { services, inactive }: Project): void {
  if (services.has(key)) return
  const profile = inactive.get(key)?.get('profiles')?.items()[0]?.text()
  throw at.error(
    profile === undefined
      ? `names ${key}, which is not a service of the project`
      : `names ${key}, whose profile is not active: add --profile ${profile}`,
  )
}

const condition = oneOf('service_started', 'service_healthy', 'service_completed_successfully')

function dependenciesOf(service: Value, project: Project): Dependency[] {
  const linked = (service.get('links')?.items() ?? []).map((at): Dependency => {
    return { at, key: at.text().replace(/:.*/, ''), condition: 'service_started' }
  })
  const listed = (service.get('depends_on')?.entries() ?? []).flatMap(([key, at]) => {
    const own = { at, key, condition: at.get('condition')?.as(condition) ?? 'service_started' }
    if (at.get('required')?.flag() ?? true) return [own]
    project.findings.warn(at.at, 'is not required, so the service does not wait for it')
    return []
  })
  const all = [...linked, ...listed]
  for (const { key, at } of all) checkActive(key, at, project)
  return all
}

function networkOf(service: Value, project: Project): Pick<Member, 'net' | 'joins'> {
  const mode = service.get('network_mode')
  const [, joins] = /^service:(.+)$/.exec(mode?.text() ?? '') ?? []
  if (mode === undefined || mode.text() === 'default') return { net: 'bridge', joins }
  if (joins === undefined) return { net: mode.as(oneOf('bridge', 'host', 'none')), joins }
  checkActive(joins, mode, project)
  return { net: 'bridge', joins }
}

function restartOf(service: Value): Member['restart'] {
  const [own, swarm] = [
    service.get('restart'),
    service.get('deploy', 'restart_policy', 'condition'),
  ]
  const at = swarm ?? own
  if (at === undefined) return undefined
  if (/^(?:no|none|false)$/.test(at.text())) return { at, policy: 'no' }
  if (/^(?:always|any|unless-stopped)$/.test(at.text())) return { at, policy: 'always' }
  if (/^on-failure(?::\d+)?$/.test(at.text())) return { at, policy: at.text() }
  throw at.error(`must be no, always, on-failure or unless-stopped, not ${at.text()}`)
}

export function isAwaited({ condition }: Dependency): boolean {
  return condition === 'service_completed_successfully'
}

/**
 * Only the file's word makes a service a job: `restart: "no"` is also Compose's default, and some
 * files give it to servers.
 */
export function kindOf(member: Member, all: readonly Member[]): Kind {
  const { key, value, image, mounts, joins, restart, ports, health } = member
  const users = all.flatMap(({ dependencies }) => dependencies).filter((each) => each.key === key)
  const hasData = mounts.storage.some(({ source }) => source !== undefined)
  if (users.some(isAwaited)) return hasData || joins !== undefined ? 'init' : 'job'
  if (joins !== undefined) return 'sidecar'
  if (modeOf(value) === 'replicated-job') return 'job'
  const isUsed = users.length > 0 || all.some((other) => other.joins === key)
  const isServer = isUsed || ports.length > 0 || health !== undefined
  const hasCommand = value.has('command') || value.has('entrypoint')
  const isKnownServer = !hasCommand && wellKnownPorts(image).length > 0
  return restart?.policy === 'no' && !isServer && !isKnownServer && !hasData ? 'job' : 'service'
}

/** The other names by which the project reaches a service. */
export function aliasesOf(
  { key, value }: Member,
  all: readonly Member[],
  project: Project,
): string[] {
  const hostname = value.get('hostname')
  if (hostname !== undefined)
    project.findings.warn(hostname.at, "is a name of the service, but not the container's own")
  const ofNetworks = (value.get('networks')?.entries() ?? []).flatMap(
    ([, network]) => network.get('aliases')?.items() ?? [],
  )
  const ofLinks = all
    .flatMap((other) => other.value.get('links')?.items() ?? [])
    .map((link) => link.text().split(':'))
    .flatMap(([name, alias]) => (name === key && alias ? [alias] : []))
  const own = [value.get('container_name'), hostname, ...ofNetworks].flatMap(
    (each) => each?.text() ?? [],
  )
  return [...new Set([key, ...own, ...ofLinks])].filter((name) => name !== nameOf(key))
}

/** Meseta has one network, so it says where the file keeps services apart. */
export function checkNetworks(members: readonly Member[], { top, findings }: Project): void {
  for (const [, network] of top.get('networks')?.entries() ?? []) {
    network.get('name')
    if (network.has('driver') && !/^(?:bridge|overlay)$/.test(network.get('driver')!.text()))
      findings.warn(
        network.at,
        "has a driver, which is not converted: services use their host's bridge",
      )
  }
  for (const member of members) checkAddresses(member, members, findings)
  const networksOf = ({ value }: Member) =>
    value
      .get('networks')
      ?.entries()
      .map(([name]) => name) ?? ['default']
  const connected = members.filter(({ net, joins }) => net === 'bridge' && joins === undefined)
  for (const one of connected) {
    const own = networksOf(one)
    const apart = connected.find((other) => !networksOf(other).some((name) => own.includes(name)))
    const at = one.value.get('networks')?.at
    if (apart === undefined || apart === one || at === undefined) continue
    findings.warn(
      at,
      `does not keep ${one.key} apart from ${apart.key}: all services reach each other`,
    )
    return
  }
}

function checkAddresses({ value }: Member, all: readonly Member[], findings: Findings): void {
  for (const [, network] of value.get('networks')?.entries() ?? []) {
    const address = network.get('ipv4_address')
    if (address === undefined) continue
    const user = all.find(({ task }) =>
      JSON.stringify(task)
        .split(/[^\d.]/)
        .includes(address.text()),
    )
    if (user === undefined) findings.warn(address.at, 'is not converted: addresses are not fixed')
    else findings.refuse(address.at, `cannot be kept, but ${user.key} uses it: use the name there`)
  }
}
