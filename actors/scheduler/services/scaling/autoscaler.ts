/** Scales services with their load, which it gets from the agents. */

import { GetContainers } from '../../../../protocol/operator/index.ts'
import type { Reply } from '../../../../protocol/schemas/message.ts'
import type { ContainerState } from '../../../../protocol/v1/state.ts'
import { mebibyte } from '../../../../src/base/bytes.ts'
import { lastingAmounts } from '../../../../src/workloads/parts.ts'
import { readList } from '../../core/requests.ts'
import { afterEach, type Core, saveWorkload } from '../../core/state.ts'
import { ServiceWorkload, serviceWorkloads } from '../workload.ts'
import { type Estimate, scaledCount, type Usage } from './autoscale-policy.ts'
import { setCount } from './indexes.ts'

const POLL_MS = 15_000
const TIMEOUT_MS = 5000
interface Reading {
  /** Cpu seconds since the container started. */
  readonly used: number
  readonly at: number
}

export function startAutoscaler(state: Core): void {
  const { cx } = state
  const estimates = new Map<string, Estimate[]>()
  let before = new Map<string, Reading>()
  const poll = () => {
    const workloads = serviceWorkloads(state).filter(followsLoad)
    for (const record of estimates.keys())
      if (!workloads.some((workload) => workload.record === record)) estimates.delete(record)
    const agents = new Set(
      workloads.flatMap(({ document }) => document.members.map(({ agent_id }) => agent_id)),
    )
    const now = new Map<string, Reading>()
    const usages = new Map<string, Usage>()
    const measureOn = (agent: string, done: () => void) => {
      const take = ({ get_containers }: Reply<typeof GetContainers>) => {
        for (const each of get_containers.containers) measure(state, each, before, now, usages)
        done()
      }
      readList(cx, GetContainers, done, take, { agent, timeoutMs: TIMEOUT_MS })
    }
    afterEach(agents, measureOn, () => {
      before = now
      for (const workload of workloads) scale(state, workload, usages, estimates)
      cx.after('scale', POLL_MS, poll)
    })
  }
  cx.after('scale', POLL_MS, poll)
}

function followsLoad({ document: service }: ServiceWorkload): boolean {
  const { scale } = service.document
  return scale !== undefined && scale.demand === undefined
}

function scale(
  state: Core,
  workload: ServiceWorkload,
  usages: ReadonlyMap<string, Usage>,
  estimates: Map<string, Estimate[]>,
): void {
  // It was removed or changed while the agents were asked.
  if (state.workloads.get(workload.record) !== workload || !followsLoad(workload)) return
  const { document: service } = workload
  const own = estimates.getOrInsert(workload.record, [])
  const known = service.members.flatMap((task) =>
    task.ending === true ? [] : (usages.get(task.task_id) ?? []),
  )
  const count = scaledCount(service, known, own, state.cx.now())
  if (count === service.count) return
  state.cx.log('info', `${service.name} is scaled by its load`, { from: service.count, to: count })
  setCount(service, count)
  saveWorkload(state, workload)
}

export function measure(
  state: Pick<Core, 'tasks'>,
  { executor_id, resource_statistics: statistics }: ContainerState,
  before: ReadonlyMap<string, Reading>,
  now: Map<string, Reading>,
  usages: Map<string, Usage>,
): void {
  // Each instance has its own executor, with the id of its main task.
  const id = executor_id?.value ?? ''
  const known = state.tasks.get(id)
  if (known === undefined || statistics === undefined) return
  // Starting often takes much CPU. If that counted as load, each new instance would call for more.
  if (known.workload instanceof ServiceWorkload && !known.task.was_available) return
  const { cpus, mem } = lastingAmounts(known.workload.templateOf(known.task))
  const { timestamp: at, cpus_user_time_secs: user, cpus_system_time_secs: system = 0 } = statistics
  const last = before.get(id)
  if (user !== undefined) now.set(id, { used: user + system, at })
  const isMeasured = user !== undefined && last !== undefined && at > last.at
  if (!isMeasured) return
  const cpu = Math.max(0, user + system - last.used) / (at - last.at)
  const memory = (statistics.mem_rss_bytes ?? 0) / mebibyte
  usages.set(id, { cpu: (100 * cpu) / (cpus || 1), mem: (100 * memory) / (mem || 1) })
}
