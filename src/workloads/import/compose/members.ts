/** The services of a Compose project, and what each becomes. */

import { modeOf, type Reserved, resourcesOf } from './deploy.ts'
import { healthOf, memoOf } from './images.ts'
import { isExternal } from './mount-list.ts'
import type { Mounts } from './mounts.ts'
import { networksOf } from './networks.ts'
import { containerOptionsOf } from './options.ts'
import { awaiting, type Outline } from './outline.ts'
import { type Port, portsOf, type Route } from './ports.ts'
import type { Project } from './project.ts'
import { type ImageConfig, labels, nameOf } from './site.ts'
import { environmentOf, type Fields, processOf } from './task.ts'
import type { Findings, Value } from './value.ts'

/** One service of the file. */
export interface Member extends Outline {
  readonly env: Readonly<Record<string, string>>
  readonly health: Fields | undefined
  /** What any task has. */
  readonly task: Fields
  /** The options of its container. */
  readonly options: Fields
  /** What a later conversion must know of it. */
  readonly labels: Readonly<Record<string, string | undefined>>
  readonly mounts: Mounts
  readonly ports: readonly Port[]
  readonly routes: readonly Route[]
}

export type Kind = 'service' | 'job' | 'init' | 'sidecar'

export function memberOf(
  outline: Outline,
  project: Project,
  given: { mounts: Mounts; config: ImageConfig | undefined; reserved: Reserved },
): Member {
  const { key, value, image } = outline
  const { mounts, config, reserved } = given
  const { findings } = project
  const env = findings.attempt(() => environmentOf(value, project)) ?? {}
  const unlessEmpty = <T>(entries: Iterable<readonly [string, T]>) =>
    [...entries].length > 0 ? Object.fromEntries(entries) : undefined
  const task = {
    image,
    ...findings.attempt(() => processOf(value, findings)),
    ...findings.attempt(() => resourcesOf(value, reserved)),
    env: unlessEmpty(Object.entries(env)),
    secrets: unlessEmpty(mounts.secrets),
    files: unlessEmpty(mounts.files),
    volumes: mounts.volumes.length > 0 ? mounts.volumes : undefined,
    storage: unlessEmpty(mounts.named),
  }
  return {
    ...outline,
    env,
    task,
    mounts,
    options: findings.attempt(() => containerOptionsOf(value, mounts.tmpfs, findings)) ?? {},
    labels: { ...mounts.labels, [labels.image(key)]: memoOf(config) },
    health: findings.attempt(() => healthOf(value, config)),
    ...portsOf(value, findings),
  }
}

/**
 * What runs already keeps its kind.
 * @param runsJobs false for a document, in which no service can wait for a job
 */
export function kindOf(member: Member, all: readonly Member[], runsJobs: boolean): Kind {
  const { key, value, mounts, joins, restart, stored } = member
  const isStep = awaiting(key, all).length > 0
  if (joins !== undefined) return isStep ? 'init' : 'sidecar'
  if (modeOf(value) === 'replicated-job') return 'job'
  if (!isStep) return stored?.kind === 'job' && restart?.policy === 'no' ? 'job' : 'service'
  if (stored?.kind === 'service') return 'service'
  // Only the tasks of an instance see the storage that it has for itself.
  if (mounts.own.some(({ source }) => source !== undefined)) return 'init'
  return !runsJobs && mounts.named.size > 0 ? 'service' : 'job'
}

/** The other names by which the project reaches a service. */
export function aliasesOf({ key, value }: Member, all: readonly Member[]): string[] {
  const ofNetworks = (value.get('networks')?.entries() ?? []).flatMap(
    ([, network]) => network.get('aliases')?.items() ?? [],
  )
  const ofLinks = all
    .flatMap((other) => other.value.get('links')?.items() ?? [])
    .map((link) => link.text().split(':'))
    .flatMap(([name, alias]) => (name === key && alias ? [alias] : []))
  const own = [value.get('container_name'), value.get('hostname'), ...ofNetworks].flatMap(
    (each) => each?.text() || [],
  )
  return [...new Set([key, ...own, ...ofLinks])].filter((name) => name !== nameOf(key))
}

/** Networks keep only projects apart here, so it says where the file does more with them. */
export function checkNetworks(members: readonly Member[], { top, findings }: Project): void {
  for (const [name, network] of top.get('networks')?.entries() ?? []) {
    if (!members.some((member) => networksOf(member).includes(name))) {
      network.plain()
      continue
    }
    checkSubnets(network, members, findings)
    for (const key of ['name', 'internal', 'attachable', 'ipam', 'labels'])
      network.get(key)?.plain()
    if (isExternal(network))
      findings.warn(
        network.at,
        'is external: the services of another project have names such as db.PROJECT.meseta.internal here',
      )
    if (network.has('driver') && !/^(?:bridge|overlay)$/.test(network.get('driver')!.text()))
      findings.warn(
        network.at,
        "has a driver, which is not converted: services use their host's bridge",
      )
  }
  for (const member of members) checkAddresses(member, members, findings)
  const connected = members.filter(({ net, joins }) => net === 'bridge' && joins === undefined)
  for (const one of connected) {
    const own = networksOf(one)
    const apart = connected.find((other) => !networksOf(other).some((name) => own.includes(name)))
    const at = one.value.get('networks')?.at
    if (apart === undefined || apart === one || at === undefined) continue
    findings.warn(
      at,
      `does not keep ${one.key} apart from ${apart.key}: the services of a project reach each other`,
    )
    return
  }
}

/** Programs often trust a proxy by the range of its addresses. */
function checkSubnets(network: Value, all: readonly Member[], findings: Findings): void {
  for (const range of network.get('ipam', 'config')?.items() ?? []) {
    const subnet = range.get('subnet')
    const user = subnet && all.find(({ task }) => JSON.stringify(task).includes(subnet.text()))
    if (user !== undefined)
      findings.warn(
        subnet!.at,
        `is not kept, but ${user.key} names it: name the range of the agent's bridge there`,
      )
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
