/** What frameworks have done on a benchmark's cluster, by the metrics of its master. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { GetMetrics } from '../../protocol/operator/index.ts'
import type { Reply } from '../../protocol/schemas/message.ts'
import { defaultCluster, subjects } from '../../protocol/subjects.ts'
import { terminalTaskStates } from '../../protocol/v1/status.ts'
import { readList } from '../base/paging.ts'
import { BenchError } from './failure.ts'
import type { Testbed } from './testbed.ts'

/** Totals since the master's start. */
export interface Counters {
  readonly offers: number
  readonly offers_declined: number
  readonly accepts: number
  readonly tasks_launched: number
  readonly tasks_finished: number
  /** Tasks that the master refused, and those that ended in another way than TASK_FINISHED or TASK_KILLED. */
  readonly tasks_failed: number
  readonly calls_refused: number
}

export interface Sample {
  readonly counters: Counters
  readonly tasksRunning: number
  readonly offersHeld: number
}

export async function sampleMaster({ nats }: Testbed): Promise<Sample> {
  const { get_metrics } = (await readList(async (paging) => {
    const call = encode({ type: 'GET_METRICS', ...paging })
    const answer = await nats
      .request(subjects(defaultCluster).masterCall, call, { timeout: 60_000 })
      .catch(({ message }) => {
        throw new BenchError(`the master does not answer: ${message}`)
      })
    const decoded = decode(answer.data)
    if (!decoded.ok) throw new BenchError(`the master's metrics: ${decoded.error}`)
    return decoded.value.value as object
  })) as Reply<typeof GetMetrics>
  const values = new Map(get_metrics.metrics.map(({ name, value }) => [name, value ?? 0]))
  const sum = (...names: string[]) =>
    names.reduce((total, name) => total + (values.get(`master/${name}`) ?? 0), 0)
  const ended = sum(
    ...[...terminalTaskStates].map((name) => name.toLowerCase().replace('task', 'tasks')),
  )
  const live = sum('tasks_staging', 'tasks_starting', 'tasks_running', 'tasks_killing')
  return {
    counters: {
      offers: sum('offers_made'),
      offers_declined: sum('offers_declined'),
      accepts: sum('calls/accept'),
      tasks_launched: ended + live,
      tasks_finished: sum('tasks_finished'),
      tasks_failed: ended - sum('tasks_finished', 'tasks_killed'),
      calls_refused: sum('calls_refused'),
    },
    tasksRunning: live,
    offersHeld: sum('outstanding_offers'),
  }
}
