/**
 * Takes space from running tasks when old sandboxes have not made enough. It cuts the long outputs of
 * services first. Then it evicts the task that fills the disk, as the kubelet does. Volumes never count.
 */
import {
  type DiskSpace,
  diskSpace,
  isFull,
  isNearlyFull,
} from '../../../protocol/agent/disk-space.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { sleep } from '../../../src/base/time.ts'
import type { Context, Disk } from '../../../src/runtime/index.ts'
import { isLive } from '../phases.ts'
import { type AgentState, type Executor, executorsOf } from '../state.ts'
import { shutDownExecutor } from '../tasks/kill.ts'
import { end } from '../tasks/orders.ts'
import { gainMinOf } from './gain.ts'
import { isJob } from './jobs.ts'
import { runOf } from './paths.ts'
import { cutOutput, emptySandbox, longOutputs, type Output, sandboxBytes } from './sandbox-files.ts'

/** An evicted task may go on writing during its grace period. */
const GRACE_MS = 1000
/** On a full disk the agent cannot record the end of a task, so it waits no longer for that. */
const END_MS = 5000
const LOOK_MS = 100

interface Suspect {
  readonly executor: Executor
  readonly sandbox: string
  readonly isJob: boolean
  readonly requestedBytes: number
}

interface Culprit extends Suspect {
  readonly bytes: number
}

export async function spaceOf(disk: Disk, workDir: string): Promise<DiskSpace> {
  return diskSpace(workDir, await disk.space(workDir))
}

export function relieveDisk(state: AgentState, cx: Context, then: () => void): void {
  const { work_dir } = state.options
  const suspects = executorsOf(state)
    .filter(isLive)
    .map((executor) => suspectOf(state, executor))
  cx.job(
    () => cutOrBlame(suspects, work_dir, cx),
    (outcome) => {
      if (!outcome.ok)
        cx.log('warn', 'could not make room on the disk', { error: outcome.error.message })
      const culprit = outcome.ok ? outcome.value : undefined
      if (culprit === undefined || state.stop !== undefined || !isLive(culprit.executor)) then()
      else evict(state, culprit, cx, then)
    },
  )
}

function suspectOf(state: AgentState, executor: Executor): Suspect {
  const requestedMb = [executor, ...executor.tasks.values()]
    .flatMap(({ info }) => info.resources ?? [])
    .filter(({ name, disk }) => name === 'disk' && disk === undefined)
    .reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0)
  const { sandbox } = runOf(state, executor)
  return { executor, sandbox, isJob: isJob(executor), requestedBytes: requestedMb * mebibyte }
}

/** Resolves with the one to evict, if cutting outputs does not end the shortage. */
async function cutOrBlame(
  suspects: readonly Suspect[],
  workDir: string,
  cx: Pick<Context, 'ports' | 'log'>,
): Promise<Culprit | undefined> {
  const { disk } = cx.ports
  const logs: Output[] = []
  for (const { sandbox } of suspects.filter((each) => !each.isJob))
    logs.push(...(await longOutputs(disk, sandbox).catch(() => [])))
  let space = await spaceOf(disk, workDir)
  for (const output of logs.sort((a, b) => b.bytes - a.bytes)) {
    if (!isNearlyFull(space) || output.bytes < gainMinOf(space)) break
    await cut(output, cx)
    space = await spaceOf(disk, workDir)
  }
  if (!isNearlyFull(space)) return undefined
  const culprit = await findCulprit(suspects, space, disk)
  if (culprit === undefined) return undefined
  const outputs = await longOutputs(disk, culprit.sandbox).catch(() => [])
  const outputBytes = outputs.reduce((sum, { bytes }) => sum + bytes, 0)
  if (outputBytes < culprit.bytes / 2) return culprit
  for (const output of outputs) await cut(output, cx)
  return undefined
}

async function cut(output: Output, { ports, log }: Pick<Context, 'ports' | 'log'>): Promise<void> {
  const { path } = output
  await cutOutput(ports.disk, output).then(
    () => log('warn', 'the disk is nearly full: kept only the end of an output', { path }),
    ({ message }: Error) => log('warn', 'could not cut an output', { path, error: message }),
  )
}

/** Of those whose removal would end the shortage, the one that exceeds its request the most. */
async function findCulprit(
  suspects: readonly Suspect[],
  space: DiskSpace,
  disk: Disk,
): Promise<Culprit | undefined> {
  const culprits: Culprit[] = []
  for (const suspect of suspects) {
    const bytes = await sandboxBytes(disk, suspect.sandbox).catch(() => 0)
    // If it holds less than is free, something else has filled the disk.
    if (bytes > space.free && !isFull({ ...space, free: space.free + bytes }))
      culprits.push({ ...suspect, bytes })
  }
  const excessOf = ({ bytes, requestedBytes }: Culprit) => bytes - requestedBytes
  return culprits.sort((a, b) => excessOf(b) - excessOf(a))[0]
}

function evict(state: AgentState, culprit: Culprit, cx: Context, then: () => void): void {
  const { executor, sandbox, bytes } = culprit
  const size = `${Math.round(bytes / mebibyte)} MB`
  executor.eviction = `Evicted because the disk of its host was nearly full. Its files of ${size} were deleted, except for the end of its output`
  cx.log('warn', 'the disk is nearly full: evicting the task that fills it', { sandbox, size })
  if (executor.framework.terminating) end(state, executor, cx, GRACE_MS)
  else shutDownExecutor(state, executor, cx, GRACE_MS)
  state.moved = true
  const { disk, clock } = cx.ports
  cx.job(
    async () => {
      for (let ms = 0; ms < END_MS && isLive(executor); ms += LOOK_MS) await sleep(clock, LOOK_MS)
      await emptySandbox(disk, sandbox)
    },
    (outcome) => {
      if (!outcome.ok)
        cx.log('warn', 'could not empty a sandbox', { sandbox, error: outcome.error.message })
      then()
    },
  )
}
