/**
 * The meter counts what tasks and executors hold, by the monotonic clock, and the CPU time that they
 * use. It keeps the sums on disk until a master has them. It does not depend on status updates,
 * because the tasks of a removed framework have none.
 */
import type { UsageDay } from '../../../protocol/master/usage.ts'
import { enteredAt, isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import { readUtf8OrEmpty } from '../../../src/runtime/disk-text.ts'
import type { Context, Disk, StoreOperation } from '../../../src/runtime/index.ts'
import { rowsOf } from '../../../src/usage/rows.ts'
import { putMeter } from '../disk/checkpoints.ts'
import type { AgentHandlers } from '../machine.ts'
import { containersOf } from '../operator/containers.ts'
import { type AgentState, type AgentTask, type Executor, executorsOf, isCustom } from '../state.ts'
import {
  advance,
  begin,
  countTask,
  end,
  executorSource,
  keyOf,
  type Source,
  taskSource,
} from './holders.ts'
import type { Meter, MeterRecord } from './state.ts'

const READ_MS = 60_000
/** A custom executor reports no CPU time at its end, so its last reading must be recent. */
const READ_CUSTOM_MS = 10_000
/** Ends that come together share a write. */
const AFTER_END_MS = 1000
/** How long a restarted agent may take to find out that a task has ended. */
const DOUBT_MS = 5000
/** Beyond this number of unacknowledged batches, the open sums grow instead. */
const BATCHES_MAX = 4

export const metering: AgentHandlers = {
  COLLECT_USAGE(state, { time_ms }, cx) {
    const { meter } = state
    const held = cx.hold()
    meter.leaderMs = time_ms - cx.monotonic()
    if (!hasUsage(state)) {
      cx.answer(held, { batches: [] })
      return
    }
    // While the disk is full, the master gives up on the earlier ones.
    if (meter.collectors.push((batches) => cx.answer(held, { batches })) > BATCHES_MAX)
      meter.collectors.shift()
    read(state, cx)
  },
  ACKNOWLEDGE_USAGE({ meter }, { sequence }) {
    meter.batches = meter.batches.filter((batch) => batch.sequence > sequence)
  },
}

export function hasUsage({ meter }: AgentState): boolean {
  return meter.open.size + meter.batches.length > 0 || isRunning(meter)
}

function isRunning({ holders }: Meter): boolean {
  for (const { hasEnded } of holders.values()) if (!hasEnded) return true
  return false
}

export function meterExecutor(state: AgentState, executor: Executor, cx: Context): void {
  if (executor.command) for (const task of executor.tasks.values()) meterTask(state, task, cx)
  else begin(state.meter, executorSource(executor), cx)
  readWithin(state, isCustom(executor) ? READ_CUSTOM_MS : READ_MS, cx)
}

export function meterTask(state: AgentState, task: AgentTask, cx: Context): void {
  const source = taskSource(task)
  // A task is given again to an executor that has not received it.
  if (state.meter.holders.get(source.key)?.isKnown()) return
  begin(state.meter, source, cx)
  countTask(state.meter, source, cx)
}

/** An executor's status. Figures from a framework's own program are not trusted. */
export function meterStatus(
  state: AgentState,
  executor: Executor,
  status: TaskStatus,
  cx: Context,
): void {
  const task = executor.tasks.get(status.task_id.value)
  if (task === undefined || !isTerminal(status.state)) return
  finish(state, keyOf(executor, task), isCustom(executor) ? undefined : status.usage, cx)
  // The executor may exit with its last task. A reading visits every process, so most ends share one.
  if (!isCustom(executor) || cx.monotonic() < state.meter.promptFromMs) return
  state.meter.promptFromMs = cx.monotonic() + AFTER_END_MS
  readWithin(state, 0, cx)
}

export function meterExecutorEnd(state: AgentState, executor: Executor, cx: Context): void {
  for (const task of [undefined, ...executor.tasks.values()])
    finish(state, keyOf(executor, task), undefined, cx)
}

function finish(state: AgentState, key: string, usage: TaskStatus['usage'], cx: Context): void {
  const holder = state.meter.holders.get(key)
  if (holder === undefined || holder.hasEnded) return
  end(state.meter, holder, usage, cx)
  readWithin(state, AFTER_END_MS, cx)
}

function readWithin(state: AgentState, delayMs: number, cx: Context): void {
  const { meter } = state
  if (meter.dueMs <= cx.monotonic() + delayMs) return
  meter.dueMs = cx.monotonic() + delayMs
  cx.after('meter', delayMs, () => read(state, cx))
}

/** Measures what runs, and writes the sums. Collectors get only what is on disk. */
function read(state: AgentState, cx: Context): void {
  const { meter } = state
  const isClosed = () => state.stop === 'CLOSING' || state.phase === 'TERMINATING'
  if (meter.isReading || isClosed()) return
  meter.isReading = true
  meter.dueMs = Number.POSITIVE_INFINITY
  const collectors = meter.collectors.splice(0)
  const hasCustom = executorsOf(state).some(isCustom)
  // A command reports its own CPU time at its end, which is no reason to visit all other processes.
  const measures = collectors.length > 0 || hasCustom || untilMeasuring(meter, cx) <= AFTER_END_MS
  if (measures) meter.measuredMs = cx.monotonic()
  cx.job(
    async () => (measures ? cpuTimes(state, cx) : new Map<string, number>()),
    (times) => {
      if (isClosed()) return
      count(meter, times.ok ? times.value : new Map(), cx)
      if (collectors.length > 0) seal(meter)
      const record = meterRecord(state)
      cx.job(
        () => state.store.commit([record]),
        (written) => {
          if (isClosed()) return
          if (!written.ok) throw written.error
          meter.isReading = false
          for (const answer of collectors) answer(meter.batches)
          if (meter.collectors.length > 0 || meter.dueMs <= cx.monotonic()) read(state, cx)
          else if (isRunning(meter)) {
            const isAnyCustom = executorsOf(state).some(isCustom)
            readWithin(state, isAnyCustom ? READ_CUSTOM_MS : untilMeasuring(meter, cx), cx)
          }
        },
      )
    },
  )
}

function untilMeasuring({ measuredMs }: Meter, cx: Context): number {
  return Math.max(AFTER_END_MS, measuredMs + READ_MS - cx.monotonic())
}

/** By the id of the container. */
async function cpuTimes(state: AgentState, cx: Context): Promise<Map<string, number>> {
  const containers = await containersOf(state, { show_nested: true }, cx)
  return new Map(
    containers.map(({ container_id, resource_statistics: used }) => [
      container_id.value,
      (used?.cpus_user_time_secs ?? 0) + (used?.cpus_system_time_secs ?? 0),
    ]),
  )
}

function count(meter: Meter, times: ReadonlyMap<string, number>, cx: Context): void {
  for (const [key, holder] of meter.holders) {
    if (!holder.isLive() || !holder.isKnown()) holder.hasEnded = true
    if (!holder.hasEnded) advance(meter, holder, times.get(holder.container() ?? ''), cx)
    // Until then its mark keeps a restarted agent from counting it again.
    else if (!holder.isKnown()) meter.holders.delete(key)
  }
}

function openDays({ open }: Meter): UsageDay[] {
  return [...open].map(([day, rows]) => ({ day, rows: [...rows.values()] }))
}

function seal(meter: Meter): void {
  if (meter.open.size === 0 || meter.batches.length >= BATCHES_MAX) return
  meter.batches.push({ sequence: ++meter.sequence, days: openDays(meter) })
  meter.open.clear()
}

function meterRecord({ meter, info }: AgentState): StoreOperation {
  const { sequence, batches, holders } = meter
  const marks = [...holders].map(
    ([key, { seconds, cpuSeconds, untilMs, hasEnded }]) =>
      [key, { seconds, cpuSeconds, untilMs, hasEnded }] as const,
  )
  return putMeter({ agent: info.id?.value ?? '', sequence, batches, open: openDays(meter), marks })
}

/** Writes the last ends, and closes the agent's store. */
export async function closeStore(state: AgentState): Promise<void> {
  // Not awaited: on a full disk only the closing ends the wait.
  if (state.restored && state.meter.open.size > 0)
    state.store.commit([meterRecord(state)]).catch(() => undefined)
  await state.store.close()
}

/** Since the host has booted, in ms; undefined on systems that do not tell. */
export async function readUptime(disk: Disk): Promise<number | undefined> {
  return Number.parseFloat(await readUtf8OrEmpty('/proc/uptime', disk)) * 1000 || undefined
}

/** Continues with the tasks and executors that the agent has recovered. */
export function recoverMeter(
  state: AgentState,
  record: MeterRecord | undefined,
  uptimeMs: number | undefined,
  cx: Context,
): void {
  const { meter } = state
  const nowMs = uptimeMs ?? cx.now()
  meter.hostMs = nowMs - cx.monotonic()
  meter.sequence = record?.sequence ?? 0
  // Under another id, a master could not tell whether they are counted.
  if (record !== undefined && record.agent === state.info.id?.value) meter.batches = record.batches
  for (const { day, rows } of record?.open ?? []) meter.open.set(day, rowsOf(rows))
  const marks = new Map(record?.marks)
  const resume = ({ key, ...source }: Source, statuses: readonly TaskStatus[]) => {
    const ageMs = cx.now() - (enteredAt(statuses[0]) ?? cx.now() / 1000) * 1000
    const untilMs = Math.max(0, nowMs - Math.max(0, ageMs))
    const mark = marks.get(key) ?? { seconds: 0, cpuSeconds: 0, untilMs, hasEnded: false }
    const holder = { ...source, ...mark, doubtedUntilMs: cx.monotonic() + DOUBT_MS }
    meter.holders.set(key, holder)
    if (!holder.hasEnded && !holder.isLive()) end(meter, holder, statuses.at(-1)?.usage, cx)
  }
  for (const executor of executorsOf(state)) {
    const tasks = [...executor.tasks.values()]
    if (!executor.command) resume(executorSource(executor), tasks[0]?.statuses.slice(0, 1) ?? [])
    for (const task of tasks) {
      const source = taskSource(task)
      if (!marks.has(source.key)) countTask(meter, source, cx)
      resume(source, task.statuses)
    }
  }
  if (meter.holders.size > 0) readWithin(state, DOUBT_MS, cx)
}
