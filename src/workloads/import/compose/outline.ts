/** What a service of Compose is and how it depends on others. This needs neither its image nor its volumes. */
import { oneOf } from '../../fields.ts'
import type { Project } from './project.ts'
import { type Site, type Stored, storedAs } from './site.ts'
import { imageOf } from './task.ts'
import type { Value } from './value.ts'

export interface Dependency {
  readonly at: Value
  readonly key: string
  readonly condition: 'service_started' | 'service_healthy' | 'service_completed_successfully'
  /** From `required: false` or `volumes_from`. */
  readonly isWeak?: boolean
}

interface Restart {
  readonly at: Value
  readonly policy: 'no' | 'always' | 'on-failure'
  /** The limit of `on-failure`. */
  readonly attempts?: number | undefined
}

export interface Outline {
  readonly key: string
  readonly value: Value
  readonly image: string
  readonly dependencies: readonly Dependency[]
  /** `bridge`, `host` or `none`. */
  readonly net: string
  /** The service whose network it joins. */
  readonly joins: string | undefined
  /** Its restart policy, if the file has one. */
  readonly restart: Restart | undefined
  readonly stored: Stored | undefined
}

export function outlineOf(key: string, value: Value, project: Project, site: Site): Outline {
  const { findings } = project
  const image = findings.attempt(() => imageOf(key, value, project, site.images)) ?? ''
  const stored = storedAs(key, site.cluster)
  const build = value.get('build')
  const former = stored?.task.image
  // Somebody else may have published an image under that name.
  if (
    build &&
    typeof former === 'string' &&
    !isOnDockerHub(former) &&
    isOnDockerHub(image) &&
    !site.images
  )
    findings.refuse(
      build.at,
      `runs ${former}, and would change to an image on Docker Hub: add --images as before, or begin its image with docker.io/`,
    )
  return {
    key,
    value,
    image,
    dependencies: findings.attempt(() => dependenciesOf(value, project)) ?? [],
    ...(findings.attempt(() => networkOf(value, project)) ?? { net: 'bridge', joins: undefined }),
    restart: findings.attempt(() => restartOf(value)),
    stored,
  }
}

/** Whether its name has no registry. */
function isOnDockerHub(image: string): boolean {
  return /^docker:\/\/(?![^/]*[.:][^/]*\/|localhost\/)/.test(image)
}

export function isAwaited({ condition }: Dependency): boolean {
  return condition === 'service_completed_successfully'
}

/** The services that wait for its success. */
export function awaiting(key: string, all: readonly Outline[]): Outline[] {
  return all.filter(({ dependencies }) =>
    dependencies.some((each) => each.key === key && isAwaited(each)),
  )
}

/** The service that a name means. `container:NAME` means the one with that `container_name`. */
export function serviceNamed(name: string, at: Value, { services, inactive }: Project): string {
  const [, container] = /^container:(.+)$/.exec(name) ?? []
  if (container !== undefined) {
    const found = [...services].find(([, each]) => each.get('container_name')?.text() === container)
    if (found !== undefined) return found[0]
    throw at.error(`names the container ${container}, which is not a service of the project`)
  }
  if (services.has(name)) return name
  const profile = inactive.get(name)?.get('profiles')?.items()[0]?.text()
  throw at.error(
    profile === undefined
      ? `names ${name}, which is not a service of the project`
      : `names ${name}, whose profile is not active: add --profile ${profile}`,
  )
}

/** The services whose volumes it mounts too. */
export function lendersOf(service: Value, project: Project) {
  return (service.get('volumes_from')?.items() ?? []).map((at) => ({
    at,
    key: serviceNamed(at.text().replace(/^service:|:r[ow]$/g, ''), at, project),
    isReadOnly: at.text().endsWith(':ro'),
  }))
}

const condition = oneOf('service_started', 'service_healthy', 'service_completed_successfully')

function dependenciesOf(service: Value, project: Project): Dependency[] {
  const started = { condition: 'service_started' } as const
  const linked = (service.get('links')?.items() ?? []).map((at): Dependency => {
    return { at, key: serviceNamed(at.text().replace(/:.*/, ''), at, project), ...started }
  })
  const lenders = lendersOf(service, project).map((each) => ({ ...each, ...started, isWeak: true }))
  const listed = (service.get('depends_on')?.entries() ?? []).flatMap(([key, at]) => {
    const own = { at, key, condition: at.get('condition')?.as(condition) ?? started.condition }
    const isWeak = at.get('required')?.flag() === false
    // Names outlast instances, so a service need not restart with what it depends on.
    at.get('restart')
    if (isWeak && !project.services.has(key)) return []
    return [{ ...own, key: serviceNamed(key, at, project), isWeak }]
  })
  return [...linked, ...lenders, ...listed]
}

function networkOf(service: Value, project: Project): Pick<Outline, 'net' | 'joins'> {
  const mode = service.get('network_mode')
  if (mode === undefined || /^(?:default|)$/.test(mode.text()))
    return { net: 'bridge', joins: undefined }
  if (!/^(?:service|container):./.test(mode.text()))
    return { net: mode.as(oneOf('bridge', 'host', 'none')), joins: undefined }
  return { net: 'bridge', joins: serviceNamed(mode.text().replace(/^service:/, ''), mode, project) }
}

function restartOf(service: Value): Outline['restart'] {
  const own = service.get('restart')
  const swarm = service.get('deploy', 'restart_policy', 'condition')
  const at = swarm ?? own
  if (at === undefined || at.text() === '') return undefined
  if (/^(?:no|none|false)$/.test(at.text())) return { at, policy: 'no' }
  if (/^(?:always|any|unless-stopped)$/.test(at.text())) return { at, policy: 'always' }
  const [isOnFailure, limit] = /^on-failure(?::(\d+))?$/.exec(at.text()) ?? []
  if (!isOnFailure)
    throw at.error(`must be no, always, on-failure or unless-stopped, not ${at.text()}`)
  const written = limit ?? service.get('deploy', 'restart_policy', 'max_attempts')?.count()
  // In Docker, 0 means no limit.
  return { at, policy: 'on-failure', attempts: Number(written) || undefined }
}
