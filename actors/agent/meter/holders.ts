/** Adds what tasks and executors have held and used to the sums of the days. */
import type { TaskUsage } from '../../../protocol/v1/status.ts'
import type { Context } from '../../../src/runtime/index.ts'
import {
  type Account,
  type Amounts,
  addRow,
  bounded,
  DAY_MS,
  DAYS_MAX,
  dayOf,
  noAmounts,
  ROWS_MAX,
  type Rows,
} from '../../../src/usage/rows.ts'
import { isLive } from '../phases.ts'
import { type AgentTask, type Executor, isCustom } from '../state.ts'
import { accountOf, heldIn } from './accounts.ts'
import type { Holder, Mark, Meter } from './state.ts'

export type Source = Omit<Holder, keyof Mark | 'doubtedUntilMs'> & { readonly key: string }

/** Ids contain no `/`. */
export function keyOf({ container }: Executor, task?: AgentTask): string {
  return task === undefined ? container : `${container}/${task.info.task_id.value}`
}

export function taskSource(task: AgentTask): Source {
  const { executor, info } = task
  return {
    key: keyOf(executor, task),
    account: accountOf(executor.framework.info, info),
    held: heldIn(info.resources),
    container() {
      if (executor.command) return executor.container
      if (isCustom(executor)) return undefined
      const ids = task.statuses.map(({ container_status }) => container_status?.container_id)
      return ids.findLast((id) => id?.parent !== undefined)?.value
    },
    isLive: () => isLive(task) && isLive(executor),
    isKnown: () => executor.tasks.get(info.task_id.value) === task,
  }
}

/** The tasks of a custom executor run in its container, so their CPU time is counted here. */
export function executorSource(executor: Executor): Source {
  const { framework, info, tasks } = executor
  const [first] = tasks.values()
  return {
    key: keyOf(executor),
    account: accountOf(framework.info, first?.info ?? info),
    held: heldIn(info.resources),
    container: () => (isCustom(executor) ? executor.container : undefined),
    isLive: () => isLive(executor),
    isKnown: () => framework.executors.get(info.executor_id.value) === executor,
  }
}

export function begin(meter: Meter, { key, ...source }: Source, cx: Context): void {
  const untilMs = meter.hostMs + cx.monotonic()
  const mark = { seconds: 0, cpuSeconds: 0, untilMs, hasEnded: false }
  meter.holders.set(key, { ...source, ...mark, doubtedUntilMs: 0 })
}

export function countTask(meter: Meter, { account }: Source, cx: Context): void {
  add(meter, dayOf(timeOfDay(meter, cx)), account, { ...noAmounts, tasks: 1 })
}

/** Counts a running holder up to now. */
export function advance(
  meter: Meter,
  holder: Holder,
  cpuSeconds: number | undefined,
  cx: Context,
): void {
  if (cx.monotonic() >= holder.doubtedUntilMs)
    credit(meter, holder, uncounted(meter, holder, cx), cpuSeconds, cx)
}

/** Counts the rest. Only its own figures tell how long a task ran while the agent was down. */
export function end(meter: Meter, holder: Holder, usage: TaskUsage | undefined, cx: Context): void {
  const seconds = uncounted(meter, holder, cx)
  const measured = Math.min(seconds, Math.max(0, (usage?.duration_secs ?? 0) - holder.seconds))
  const isDoubted = cx.monotonic() < holder.doubtedUntilMs
  credit(meter, holder, isDoubted ? measured : seconds, usage?.cpu_secs, cx)
  holder.hasEnded = true
}

function uncounted(meter: Meter, { untilMs }: Holder, cx: Context): number {
  return Math.max(0, meter.hostMs + cx.monotonic() - untilMs) / 1000
}

/** Spreads the time that has just passed over its days. */
function credit(meter: Meter, holder: Holder, seconds: number, cpu = 0, cx: Context): void {
  const { account, held } = holder
  // A sample of processes falls when one of them ends without its parent.
  const used = Math.max(0, cpu - holder.cpuSeconds)
  holder.seconds += seconds
  holder.cpuSeconds += used
  holder.untilMs = meter.hostMs + cx.monotonic()
  if (seconds + used === 0) return
  const toMs = timeOfDay(meter, cx)
  const fromMs = toMs - Math.min(seconds * 1000, DAYS_MAX * DAY_MS)
  const first = dayOf(fromMs)
  const last = dayOf(toMs)
  for (let day = first; day <= last; day++) {
    const withinMs = Math.min(toMs, (day + 1) * DAY_MS) - Math.max(fromMs, day * DAY_MS)
    const part = first === last ? 1 : withinMs / (toMs - fromMs)
    add(meter, day, account, {
      tasks: 0,
      cpu_secs: held.cpus * seconds * part,
      cpu_used_secs: used * part,
      mem_mb_secs: held.mem * seconds * part,
      gpu_secs: held.gpus * seconds * part,
    })
  }
}

function timeOfDay({ leaderMs }: Meter, cx: Context): number {
  return leaderMs === undefined ? cx.now() : leaderMs + cx.monotonic()
}

function add({ open }: Meter, day: number, account: Account, amounts: Amounts): void {
  const rows: Rows = open.get(day) ?? new Map()
  addRow(rows, account, amounts)
  open.set(day, rows.size > 2 * ROWS_MAX ? bounded(rows) : rows)
  if (open.size > DAYS_MAX + 1) open.delete(Math.min(...open.keys()))
}
