/** Runs the isolators in order, and destroys them in reverse (see isolator.ts). */
import { err, ok, type Result } from '../../protocol/result.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { ResourceStatistics } from '../../protocol/v1/state.ts'
import { signalNumber } from '../../src/containers/signals.ts'
import { type Mount, type Ports, parseGroup, recordSuffixes } from '../../src/runtime/index.ts'
import type { ContainerConfig } from './config.ts'
import { confinementProblem } from './confinement.ts'
import { cpuTimesOf } from './group-usage.ts'
import { hasOwnNetwork } from './host/networks.ts'
import type { HostSupport } from './host/support.ts'
import type { Isolator, IsolatorContext, LaunchInfo, Limitation } from './isolator.ts'
import { account } from './isolators/account.ts'
import { checks } from './isolators/checks.ts'
import { devices } from './isolators/devices.ts'
import { disk } from './isolators/disk.ts'
import { docker } from './isolators/docker.ts'
import { fetch } from './isolators/fetch.ts'
import { files } from './isolators/files.ts'
import { firewall } from './isolators/firewall.ts'
import { gpus } from './isolators/gpus.ts'
import { image } from './isolators/image.ts'
import { imageVolumes } from './isolators/image-volumes.ts'
import { limits } from './isolators/limits.ts'
import { linux } from './isolators/linux.ts'
import { measuredLimits } from './isolators/measured-limits.ts'
import { nameFiles } from './isolators/name-files.ts'
import { names } from './isolators/names.ts'
import { network } from './isolators/network.ts'
import { networkPolicy } from './isolators/network-policy.ts'
import { privileges } from './isolators/privileges.ts'
import { quota } from './isolators/quota.ts'
import { secrets } from './isolators/secrets.ts'
import { volumes } from './isolators/volumes.ts'
import { type ContainerPaths, planPath, setupPath } from './paths.ts'
import { isolatorConfig, type Plan, readPlan } from './plan.ts'
import { pause, readText, writeText } from './record.ts'

/** Each isolator knows only its own configuration. */
// biome-ignore lint/suspicious/noExplicitAny: each isolator gets the configuration that it planned.
const isolators: readonly Isolator<any>[] = [
  ...[quota, secrets, volumes, fetch, files, image, imageVolumes],
  ...[limits, privileges, measuredLimits, account, disk, gpus, network, networkPolicy],
  ...[names, nameFiles, linux, devices, firewall, docker, checks],
]
/** Docker handles the rest itself. */
const dockerIsolators = new Set<unknown>([quota, secrets, fetch, disk, firewall, docker, checks])

const removalsMax = 250

/** How often to try to destroy an isolator, and the first pause, which doubles, ms. */
const cleanupAttemptsMax = 6
const cleanupPauseMs = 50

/** Plans the isolators for a program, or returns what this agent cannot do. */
export function planOf(
  containerConfig: ContainerConfig,
  support: HostSupport,
  run: ContainerPaths,
): Result<Plan> {
  const missing = unsupported(containerConfig.container)
  if (missing !== undefined) return err(`this agent does not support ${missing}`)
  const forbidden = confinementProblem(containerConfig, support)
  if (forbidden !== undefined) return err(forbidden)
  const plan: Array<readonly [string, unknown]> = []
  const isDocker = containerConfig.container?.type === 'DOCKER'
  for (const isolator of isolators) {
    if (isDocker && !dockerIsolators.has(isolator)) continue
    const config = isolator.plan(containerConfig, support, run)
    if (!config.ok) return err(config.error)
    if (config.value !== undefined) plan.push([isolator.name, config.value])
  }
  return ok(plan)
}

/** What this agent cannot do for the program, checked before its sandbox exists. */
export function containerProblem(
  containerConfig: ContainerConfig,
  support: HostSupport,
): string | undefined {
  const plan = planOf(containerConfig, support, { sandbox: '/sandbox', control: '/sandbox' })
  return plan.ok ? undefined : plan.error
}

/** Returns what the isolators add to the start of the process. */
export async function prepareIsolators(plan: Plan, context: IsolatorContext): Promise<LaunchInfo> {
  const { run, ports, signal } = context
  if (isolatorsOf(plan).some(([{ isFileless }]) => !isFileless))
    await ports.disk.makeDirectory(setupPath(run), 0o755)
  await writeText(ports.disk, planPath(run), `${JSON.stringify(plan)}\n`)
  let added: LaunchInfo = {}
  for (const [isolator, config] of isolatorsOf(plan)) {
    signal.throwIfAborted()
    const prepared = await isolator.prepare?.(config, context, added)
    const { mounts = [], relativeMounts = [], env = {}, ...more } = prepared ?? {}
    const all = mounts.reduce(withMount, added.mounts ?? [])
    const relative = [...(added.relativeMounts ?? []), ...relativeMounts]
    added = {
      ...added,
      ...more,
      env: { ...added.env, ...env },
      ...(all.length > 0 && { mounts: all }),
      ...(relative.length > 0 && { relativeMounts: relative }),
    }
  }
  signal.throwIfAborted()
  return added
}

/** A mount goes before those inside it, which it would hide otherwise. One that decides on devices replaces its earlier self. */
function withMount(mounts: readonly Mount[], mount: Mount): readonly Mount[] {
  const isSame = ({ source, target, readOnly }: Mount) =>
    source === mount.source && target === mount.target && readOnly === mount.readOnly
  if (mount.opensDevices !== undefined && mounts.some(isSame))
    return mounts.map((each) => (isSame(each) ? mount : each))
  const inside = mounts.findIndex(({ target }) => target.startsWith(`${mount.target}/`))
  return mounts.toSpliced(inside < 0 ? mounts.length : inside, 0, mount)
}

/** The plan of a running container after a resize. It keeps all of its isolators. */
export function updatedPlan(plan: Plan, next: Plan): Plan {
  return isolatorsOf(plan).map(([isolator, config]) => {
    const wanted = isolatorConfig(next, isolator.name)
    if (wanted === undefined) return [isolator.name, config]
    return [isolator.name, isolator.change?.(config, wanted) ?? wanted]
  })
}

/** Applies a changed plan. */
export async function updateIsolators(
  plan: Plan,
  run: ContainerPaths,
  ports: Ports,
): Promise<void> {
  for (const [isolator, config] of isolatorsOf(plan)) await isolator.update?.(config, run, ports)
}

/** The isolators that watch a limit, and how often to check them. */
export function limitWatchesOf(
  plan: Plan,
): Array<{ readonly name: string; readonly everyMs: number }> {
  return isolatorsOf(plan).flatMap(([{ name, watch }, config]) =>
    watch === undefined ? [] : [{ name, everyMs: watch.everyMs(config) }],
  )
}

/** @param name of an isolator; without it, all that matter after the end of a container */
export async function limitationOf(
  plan: Plan,
  run: ContainerPaths,
  ports: Ports,
  name?: string,
): Promise<Limitation | undefined> {
  for (const [isolator, config] of isolatorsOf(plan)) {
    const { watch } = isolator
    if (name === undefined ? !watch?.atEnd : isolator.name !== name) continue
    const limitation = await watch?.exceeded(config, run, ports)
    if (limitation !== undefined) return limitation
  }
  return undefined
}

/**
 * The usage that the control groups of a container and its isolators report. A failed isolator does
 * not hide the others.
 */
export async function containerUsage(
  run: ContainerPaths,
  ports: Ports,
): Promise<Partial<ResourceStatistics>> {
  const plan = await readPlan(run, ports)
  const group = parseGroup(await readText(`${run.control}${recordSuffixes.pid}`, ports))
  const all = [
    group === undefined ? undefined : cpuTimesOf(group, ports),
    ...isolatorsOf(plan).map(async ([isolator, config]) => isolator.usage?.(config, run, ports)),
  ]
  const reported = await Promise.allSettled(all)
  return Object.assign(
    {},
    ...reported.map((each) => (each.status === 'fulfilled' ? each.value : {})),
  )
}

/** Continues after a failure, and rejects with the first one. */
export async function destroyIsolators(
  plan: Plan,
  run: ContainerPaths,
  ports: Ports,
): Promise<void> {
  const failures: unknown[] = []
  for (const [isolator, config] of isolatorsOf(plan).reverse())
    await destroyIsolator(isolator, config, run, ports).catch((error: unknown) =>
      failures.push(error),
    )
  if (failures.length > 0) throw failures[0]
  if (plan.length > 0) await removeSetup(run, ports)
}

/**
 * Tries again after a failure: processes that were just killed may still use a mount, and two actors
 * may destroy a container at the same time.
 */
async function destroyIsolator<Config>(
  isolator: Isolator<Config>,
  config: Config,
  run: ContainerPaths,
  ports: Ports,
  attempt = 1,
): Promise<void> {
  try {
    await isolator.destroy?.(config, run, ports)
  } catch (error) {
    if (attempt === cleanupAttemptsMax) throw error
    await pause(ports, cleanupPauseMs * 2 ** (attempt - 1))
    await destroyIsolator(isolator, config, run, ports, attempt + 1)
  }
}

/** Processes that were just killed may still write there. */
export async function removeSetup(
  run: ContainerPaths,
  ports: Ports,
  attempts = removalsMax,
): Promise<void> {
  try {
    await ports.disk.removeTree(setupPath(run))
    await ports.disk.removeTree(planPath(run))
  } catch (error) {
    if (attempts === 1) throw error
    await pause(ports)
    await removeSetup(run, ports, attempts - 1)
  }
}

function isolatorsOf(plan: Plan) {
  return plan.flatMap(([name, config]) => {
    const isolator = isolators.find((each) => each.name === name)
    return isolator === undefined ? [] : [[isolator, config] as const]
  })
}

/** What a task cannot have on this agent; undefined if there is nothing. */
function unsupported(container: ContainerInfo | undefined): string | undefined {
  if (container === undefined) return undefined
  const { type, linux_info = {}, tty_info, hostname, mesos } = container
  // The docker isolator checks these.
  if (type === 'DOCKER') return undefined
  if (tty_info !== undefined) return 'a terminal for the command'
  const { image_user, stop_signal = 'SIGTERM', workdir } = container
  if (stop_signal !== 'image' && signalNumber(stop_signal) === undefined)
    return `the stop signal '${stop_signal}'`
  if (workdir !== undefined && workdir !== 'image' && !workdir.startsWith('/'))
    return `the relative workdir '${workdir}'`
  if (mesos?.image !== undefined) return undefined
  if (image_user) return `image_user ${imageless}`
  if (stop_signal === 'image') return `the image's stop signal ${imageless}`
  if (workdir !== undefined) return `a workdir ${imageless}`
  const { share_pid_namespace, ipc_mode, shm_size, seccomp } = linux_info
  // In the network of the host, Mesos ignores it.
  if (hostname !== undefined && (hasOwnNetwork(container) || container.names !== undefined))
    return `a host name of its own ${imageless}`
  if (share_pid_namespace === false || ipc_mode === 'PRIVATE')
    return `namespaces of its own ${imageless}`
  if (shm_size !== undefined) return `linux_info.shm_size ${imageless}`
  if (seccomp !== undefined && !seccomp.unconfined) return `a seccomp profile ${imageless}`
  return undefined
}

const imageless = 'for a task without an image'
