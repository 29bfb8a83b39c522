/**
 * The optional features that a task needs from its agent. A feature is listed only if an agent
 * without it refuses the task (actors/containers/isolators/), or would ignore one of its fields.
 */
import { taskUser } from '../../../protocol/agent/task-user.ts'
import type { AgentInfo, agentFeatures } from '../../../protocol/v1/agent.ts'
import { imageSource } from '../../containers/images/index.ts'
import { imageOptionIn } from '../../containers/linux-options.ts'
import type { TaskSpec } from '../../framework/index.ts'
import { hasContainerNames } from '../host-names.ts'
import { needsReadyFile } from '../module.ts'
import { hasPrivatePort, networkOf } from '../network.ts'
import { partsOf, tasksOf } from '../parts.ts'
import type { JobDocument, Template } from '../spec.ts'
import { namedMounts, namedStorage } from '../storage.ts'
import { containerOf, limitsOf } from '../task-info.ts'
import type { Obstacle } from './obstacles.ts'

export type Feature = keyof typeof agentFeatures

/** The parts of a task, or of a group's executor, that may need a feature. */
export interface TaskParts {
  readonly container?: TaskSpec['container'] | undefined
  readonly limits?: TaskSpec['limits'] | undefined
  readonly volumes?: TaskSpec['volumes'] | undefined
}

/** What an agent needs to run all of these. */
export function featuresNeeded(all: readonly TaskParts[]): Feature[] {
  return [...new Set(all.flatMap(featuresOfTask))]
}

function featuresOfTask({ container, limits = {}, volumes = [] }: TaskParts): Feature[] {
  const { mesos, linux_info, network_infos = [], volumes: mounts = [] } = container ?? {}
  const images = [mesos, ...mounts].flatMap((each) => each?.image?.docker?.name ?? [])
  const networks = network_infos.flatMap(({ name = 'host' }) => (name === 'host' ? [] : name))
  const isLimited = (name: string) => Number.isFinite(Number(limits[name]?.value))
  // A link does for a writable directory in the sandbox.
  const isMounted = (path = '', isReadOnly = false) => isReadOnly || path.startsWith('/')
  return wantedAmong({
    images: images.length > 0,
    registry: images.map(imageSource).some((source) => source.ok && source.value.isRemote),
    network: networks.length > 0,
    bridge: networks.some((name) => name !== 'none'),
    mounts:
      volumes.some(({ path, readOnly }) => isMounted(path, readOnly)) ||
      mounts.some(
        ({ host_path, container_path, mode }) =>
          host_path !== undefined && isMounted(container_path, mode === 'RO'),
      ),
    capabilities: mesos?.image === undefined && linux_info?.bounding_capabilities !== undefined,
    options: imageOptionIn(linux_info) !== undefined || linux_info?.no_new_privileges === true,
    seccomp: linux_info?.seccomp?.default === true || linux_info?.seccomp?.profile !== undefined,
    init: linux_info?.init_process === true,
    container_names: container?.names !== undefined,
    cpus: isLimited('cpus'),
    mem: isLimited('mem'),
    pids: isLimited('pids'),
  })
}

/** The scheduler asks for each task that it places. */
const ofTemplates = new WeakMap<Template | JobDocument, readonly Feature[]>()

/** What an instance of a service or job needs, with its init tasks and sidecars. */
export function featuresOf(template: Template | JobDocument): readonly Feature[] {
  const known = ofTemplates.get(template)
  if (known !== undefined) return known
  const features = findFeatures(template)
  ofTemplates.set(template, features)
  return features
}

function findFeatures(template: Template | JobDocument): Feature[] {
  const name = networkOf(template)
  const network = name === undefined ? {} : { network_infos: [{ name }] }
  const tasks = tasksOf(template)
  const parts = tasks.map((task) => ({
    container: containerOf(task, network),
    limits: limitsOf(task),
  }))
  const ofInstance = wantedAmong({
    private_ports: hasPrivatePort(template),
    names: template.all_ports === true,
    container_names: hasContainerNames(template),
    start_interval: tasks.some(({ health }) => health?.start_interval !== undefined),
    ready_file: needsReadyFile(template),
    after_main: partsOf(template).some(({ task }) => task.after_main),
    time_warning: 'warn_signal' in template && template.warn_signal !== undefined,
    storage: namedStorage(template).size > 0,
    task_user: tasks.some(({ user }) => user === taskUser.name),
    mounts: tasks.flatMap(namedMounts).some(([, { read_only }]) => read_only),
  })
  return [...featuresNeeded(parts), ...ofInstance]
}

function wantedAmong(needed: Partial<Record<Feature, boolean>>): Feature[] {
  return (Object.keys(needed) as Feature[]).filter((name) => needed[name])
}

/** The first of these features that the agent lacks, with its reason. */
export function missingFeature(
  { features = [] }: Pick<AgentInfo, 'features'>,
  needed: readonly Feature[],
): Obstacle | undefined {
  const listed = features.map(({ name }) => name)
  for (const feature of asListed(listed, needed)) {
    const why = features.find(({ name }) => name === feature)?.missing
    if (why !== undefined) return { kind: 'feature', feature, why }
  }
  if (lacksTaskUser(listed, needed))
    return {
      kind: 'feature',
      feature: 'task_user',
      why: 'upgrade the agent, or give the document a user',
    }
  return undefined
}

/** The same check for an offer, which has only the names. */
export function missingInOffer(
  offer: Partial<Record<'missing_features' | 'declared_features', readonly string[]>>,
  needed: readonly Feature[],
): Obstacle | undefined {
  const { missing_features = [], declared_features = [] } = offer
  const missing = asListed([...missing_features, ...declared_features], needed).find((feature) =>
    missing_features.includes(feature),
  )
  if (missing !== undefined) return { kind: 'feature', feature: missing }
  return lacksTaskUser(declared_features, needed)
    ? { kind: 'feature', feature: 'task_user', why: 'upgrade it and the masters' }
    : undefined
}

// COMPAT(0.9.0): its agents close ports only if they have names.
function asListed(listed: readonly string[], needed: readonly Feature[]): readonly Feature[] {
  if (!needed.includes('private_ports') || listed.includes('private_ports')) return needed
  return needed.map((feature) => (feature === 'private_ports' ? 'names' : feature))
}

// COMPAT(0.9.0): its agents would fail such a task, and its masters do not tell which agents are newer.
function lacksTaskUser(listed: readonly string[], needed: readonly Feature[]): boolean {
  return needed.includes('task_user') && listed.length > 0 && !listed.includes('task_user')
}
