/**
 * The life of one container: its isolators prepare it, and its command starts or is recovered,
 * receives signals, and reports its exit status. Then everything that was prepared is undone. A
 * plain container is not polled while the agent that started it lives. All functions record effects
 * through `cx`, and report results in a later turn.
 */

import { ok } from '../../protocol/result.ts'
import type { ContainerInfo, NetworkInfo } from '../../protocol/v1/container.ts'
import type { TaskUsage } from '../../protocol/v1/status.ts'
import {
  type Context,
  type Ports,
  ProcessError,
  type ProcessHandle,
} from '../../src/runtime/index.ts'
import { withAccess } from './access.ts'
import type { ContainerConfig } from './config.ts'
import { fileRequestsOf } from './file-requests.ts'
import type { HostSupport } from './host/support.ts'
import { withImageUser } from './image-user.ts'
import type { LaunchInfo, Limitation } from './isolator.ts'
import { networksOf } from './isolators/network.ts'
import { checkMounts } from './isolators/volumes.ts'
import { awaitDockerStart, dockerLaunch, dockerNetworks, dockerState } from './launchers/docker.ts'
import { ociLaunch } from './launchers/oci.ts'
import type { ContainerPaths } from './paths.ts'
import {
  destroyIsolators,
  limitationOf,
  limitWatchesOf,
  planOf,
  prepareIsolators,
  removeSetup,
  updatedPlan,
  updateIsolators,
} from './pipeline.ts'
import { isolatorConfig, type Plan, readPlan } from './plan.ts'
import {
  awaitEnd,
  destroyRecord,
  type ExitStatus,
  findProcess,
  readFirst,
  readUsage,
  retriesMax,
  retryMs,
} from './record.ts'
import { type Program, recordedOutput, spawnOptions } from './spawn.ts'
import {
  stopInImage,
  stopShellInDocker,
  stopSignalOf,
  stopUnderOldLauncher,
  withStopSignal,
} from './stop.ts'
import { fillStorage } from './storage.ts'
import { copyIntoStorage } from './storage-files.ts'
import { requireUser } from './user.ts'

export interface Container {
  readonly run: ContainerPaths
  readonly support: HostSupport | undefined
  /** The plan of its isolators. */
  plan: Plan
  /** Its own networks and addresses. */
  networks: readonly NetworkInfo[] | undefined
  /** Of its images, unless it was recovered. */
  digests?: LaunchInfo['digests']
  /** It exceeded this limit, and must end. */
  limitation: Limitation | undefined
  /** Set while its isolators prepare it. After an abort it does not start. */
  preparing: AbortController | undefined
  /** The watched process. */
  pid: number | undefined
  /** The command's process group, once it is known. */
  group: number | undefined
  /** COMPAT(0.9.0): an earlier agent has started it. */
  isAdopted?: boolean
  /** It was asked to end, so it lasts as long as any of its processes. */
  isStopping: boolean
  ended: boolean
}

/** Time for the launcher to read the usage of a killed command, before its control group is removed, ms. */
const remainsMs = 250

export function newContainer(run: ContainerPaths, support: HostSupport | undefined): Container {
  return {
    run,
    support,
    plan: [],
    networks: undefined,
    limitation: undefined,
    preparing: undefined,
    pid: undefined,
    group: undefined,
    isStopping: false,
    ended: false,
  }
}

/** The end of a container. */
export interface ContainerTermination {
  /** Undefined if the status was lost, or the command never started. */
  readonly status: ExitStatus
  /** Why it did not start. */
  readonly failure: string | undefined
  /** Why it had to end. */
  readonly limitation?: Limitation | undefined
  readonly usage?: TaskUsage | undefined
}

export interface ContainerEvents {
  /** Called when the command runs. */
  readonly started: () => void
  /** Called once, when it has ended or failed to start, and nothing of it is left. */
  readonly ended: (ending: ContainerTermination) => void
}

/** Starts the program. */
export function launch(
  container: Container,
  program: Program,
  cx: Context,
  events: ContainerEvents,
): void {
  const { run, support } = container
  const { ports } = cx
  const { containerConfig } = program
  const plan = support === undefined ? ok([]) : planOf(containerConfig, support, run)
  if (!plan.ok) {
    const { error } = plan
    cx.after('refuse', 0, () => end(container, { status: undefined, failure: error }, cx, events))
    return
  }
  container.plan = plan.value
  if (support === undefined || plan.value.length === 0) {
    start(container, program, {}, cx, events)
    return
  }
  const preparing = new AbortController()
  container.preparing = preparing
  const files = fileRequestsOf(containerConfig, cx)
  cx.job(
    async (died) => {
      const user = await requireUser(program.userRequest, ports.host)
      const signal = AbortSignal.any([died, preparing.signal])
      const context = { run, containerConfig, user, support, ports, signal }
      const prepared = await withImageUser(context, () =>
        prepareIsolators(plan.value, { ...context, requestFile: files?.request }),
      )
      await checkMounts(prepared, context)
      await copyIntoStorage(context, prepared)
      await fillStorage(context, prepared)
      return prepared
    },
    (outcome) => {
      files?.close()
      container.preparing = undefined
      if (outcome.ok && !preparing.signal.aborted) {
        start(container, program, outcome.value, cx, events)
        return
      }
      const failure = preparing.signal.aborted
        ? 'Command was killed before it was started'
        : (outcome as { error: Error }).error.message
      end(container, { status: undefined, failure }, cx, events)
    },
  )
}

function start(
  container: Container,
  program: Program,
  prepared: LaunchInfo,
  cx: Context,
  events: ContainerEvents,
): void {
  const { ports } = cx
  const { image, docker, digests, networks, env, ...rest } = prepared
  // Only the runtime of an image knows these.
  const { relativeMounts, storage, hostPaths, seccomp, edits, ...added } = rest
  container.networks = networks
  container.digests = digests
  cx.job(
    async () => {
      const { run, support } = container
      const user = await requireUser(program.userRequest, ports.host)
      const options = spawnOptions(run, withStopSignal(program), user, env)
      const plain = { ...options, measure: {}, ...added }
      if (docker !== undefined) {
        const handle = await ports.processes.spawn(
          await dockerLaunch(plain, docker, program, run, ports),
        )
        container.networks = await awaitDockerStart(run, handle, ports)
        return handle
      }
      if (image === undefined)
        return ports.processes.spawn(
          await withAccess(plain, run, program.containerConfig, support, ports),
        )
      const inImage = { ...prepared, image, crunVersion: support?.crunVersion }
      const launch = await ociLaunch(plain, inImage, program, run, ports.disk)
      if (!launch.ok) throw new ProcessError('SPAWN_FAILED', launch.error)
      return ports.processes.spawn(launch.value)
    },
    (outcome) => {
      if (outcome.ok) watch(container, outcome.value, cx, events)
      // It may run all the same if its launcher was killed before it could say so.
      else if (docker === undefined && (outcome.error as ProcessError).code === 'SPAWN_FAILED')
        recover(container, cx, events, outcome.error.message)
      else end(container, { status: undefined, failure: outcome.error.message }, cx, events)
    },
  )
}

/**
 * Finds a container that was launched before the agent restarted, or whose launcher was killed
 * during its start. Prevents any pending start.
 * @param failure why it did not start, if that turns out to be true
 */
export function recover(
  container: Container,
  cx: Context,
  events: ContainerEvents,
  failure = 'the agent restarted before it could start the container',
): void {
  const { run } = container
  cx.job(
    async () => {
      const found = await findProcess(run.control, cx.ports, recordedOutput(run))
      const plan = await readPlan(run, cx.ports)
      // The agent may have died while it wrote or removed the plan.
      const isOver = typeof found === 'string' || 'status' in found
      if (isOver && plan.length === 0) await removeSetup(run, cx.ports)
      const isDocker = isolatorConfig(plan, 'docker') !== undefined
      const state = isDocker ? await dockerState(run, cx.ports) : undefined
      const networks = state ? dockerNetworks(state) : await networksOf(run, cx.ports)
      return { found, plan, networks, usage: await readUsage(run.control, cx.ports) }
    },
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      const { found, plan, networks, usage } = outcome.value
      container.plan = plan
      container.networks = networks
      container.isAdopted = true
      const over = (status: ExitStatus, failure?: string) =>
        end(container, { status, failure, usage }, cx, events)
      if (found === 'NEVER_STARTED') over(undefined, failure)
      else if (found === 'LOST') over(undefined)
      else if ('status' in found) {
        events.started()
        over(found.status)
      } else watch(container, found, cx, events)
    },
  )
}

/**
 * Sends a signal to the command's process group. A command that is just starting gets it
 * afterwards, and one that is still being prepared does not start.
 */
export function signal(
  container: Container,
  name: 'SIGTERM' | 'SIGKILL' | number,
  cx: Context,
  retries = retriesMax,
): void {
  const { ended, preparing, run } = container
  if (ended) return
  const { ports } = cx
  if (preparing !== undefined) {
    cx.job(async () => preparing.abort())
    return
  }
  // During a stop, a daemon outside the group may be all that still runs.
  if (name === 'SIGKILL' && container.isStopping && retries === retriesMax)
    cx.after('remains', remainsMs, () => {
      if (!container.ended) cx.job(async () => ports.processes.endRemains(run.control))
    })
  cx.job(
    async () => {
      const group = container.group ?? (await readFirst(run, ports))?.pid
      if (group !== undefined && name !== 'SIGKILL')
        await ports.processes.keepRemains?.(run.control, name)
      return { group, hit: group !== undefined && ports.processes.kill(group, name, true) }
    },
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      if (outcome.value.hit) container.group = outcome.value.group
      else if (!container.ended && retries > 0)
        cx.after(`signal ${name}`, retryMs, () => signal(container, name, cx, retries - 1))
    },
  )
}

/** Asks the command to end, with the stop signal of its container. */
export function stop(container: Container, info: ContainerInfo | undefined, cx: Context): void {
  const wanted = info?.stop_signal
  container.isStopping = true
  if (info?.type === 'DOCKER' && !container.ended) {
    cx.job(
      () => stopShellInDocker(container.run, cx.ports),
      () => signal(container, 'SIGTERM', cx),
    )
    return
  }
  const plainly = () =>
    signal(container, wanted === undefined ? 'SIGTERM' : stopSignalOf(wanted), cx)
  if (info?.mesos?.image !== undefined) stopImage(container, cx, retriesMax)
  // COMPAT(0.9.0): its launcher may still run the command.
  else if (container.isAdopted && cx.ports.processes.endChildren !== undefined)
    cx.job(
      () => stopUnderOldLauncher(container.run, stopSignalOf(wanted), cx.ports),
      (outcome) => (outcome.ok && outcome.value ? undefined : plainly()),
    )
  else plainly()
}

function stopImage(container: Container, cx: Context, retries: number): void {
  if (container.ended) return
  cx.job(
    () => stopInImage(container.run, cx.ports),
    (outcome) => {
      const state = outcome.ok ? outcome.value : 'unknown'
      if (state === 'starting' && container.preparing === undefined && retries > 0)
        cx.after('stop', retryMs, () => stopImage(container, cx, retries - 1))
      else if (state !== 'sent') signal(container, 'SIGTERM', cx)
    },
  )
}

/** Adapts the limits of an executor whose tasks have changed. */
export function resize(container: Container, containerConfig: ContainerConfig, cx: Context): void {
  const { plan, support, run, ended, preparing } = container
  if (support === undefined || ended || preparing !== undefined || plan.length === 0) return
  const next = planOf(containerConfig, support, run)
  if (!next.ok) return
  const now = updatedPlan(plan, next.value)
  container.plan = now
  cx.job(
    () => updateIsolators(now, run, cx.ports),
    (outcome) => {
      if (outcome.ok || container.ended) return
      cx.log('warn', 'could not change the limits of a container', {
        sandbox: run.sandbox,
        error: outcome.error.message,
      })
    },
  )
}

function watch(
  container: Container,
  handle: ProcessHandle,
  cx: Context,
  events: ContainerEvents,
): void {
  container.pid = handle.pid
  events.started()
  for (const { name, everyMs } of limitWatchesOf(container.plan))
    watchBound(container, name, everyMs, cx)
  cx.job(
    () => awaitEnd(container.run.control, handle, cx.ports),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      end(container, { ...outcome.value, failure: undefined }, cx, events)
    },
  )
}

/** When memory runs out, the kernel may kill one process of a container and leave the others. */
function watchBound(container: Container, name: string, everyMs: number, cx: Context): void {
  cx.after(`limits ${name}`, everyMs, () =>
    cx.job(
      () => limitationOf(container.plan, container.run, cx.ports, name),
      (outcome) => {
        if (container.ended) return
        if (outcome.ok && outcome.value !== undefined) {
          container.limitation ??= outcome.value
          signal(container, 'SIGKILL', cx)
        } else watchBound(container, name, everyMs, cx)
      },
    ),
  )
}

/** Undoes the preparation, then reports the end. */
function end(
  container: Container,
  ending: ContainerTermination,
  cx: Context,
  events: ContainerEvents,
): void {
  const { plan, run } = container
  container.ended = true
  if (plan.length === 0) {
    events.ended(ending)
    return
  }
  cx.job(
    async () => {
      const limitation = container.limitation ?? (await limitationOf(plan, run, cx.ports))
      await destroyIsolators(plan, run, cx.ports)
      return limitation
    },
    (outcome) => {
      if (outcome.ok) events.ended({ ...ending, limitation: outcome.value })
      else {
        cx.log('error', 'could not clean up after a container', {
          sandbox: run.sandbox,
          error: outcome.error.message,
        })
        events.ended(ending)
      }
    },
  )
}

/**
 * Ensures that nothing of a container is alive or can still start, however far its start has come.
 */
export async function destroy(run: ContainerPaths, ports: Ports): Promise<void> {
  await destroyRecord(run.control, ports)
  await destroyIsolators(await readPlan(run, ports), run, ports)
}
