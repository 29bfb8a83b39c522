/**
 * Measures one decision of the scheduler's queue on a full cluster: 10,000 agents with 10 tasks each, and
 * 100 jobs of 10 roles that do not fit. Every agent has an idle CPU, a job has passed them all, and each
 * fifth is a gang, so they search for room and reserve as much as they may.
 *
 * npx tsx benchmarks/queue.ts [--quick] [--json]
 *
 * The reference is one sum over all running tasks, which a decision without the books would need.
 */
import Table from 'cli-table3'
import { addAmounts, noAmounts } from '../src/workloads/fit/amounts.ts'
import { QueueModel } from './support/queue-model.ts'
import { median } from './support/statistics.ts'

const isQuick = process.argv.includes('--quick')
const AGENTS = isQuick ? 200 : 10_000
const TASKS_PER_AGENT = 10
const BLOCKED_JOBS = 100
const ROLES = 10
const ROUNDS = isQuick ? 5 : 200

function fullCluster(limit: number | undefined): QueueModel {
  const model = new QueueModel(AGENTS, { cpus: TASKS_PER_AGENT + 1 })
  const fill = (tasksPerAgent: number) => {
    for (let task = 0; task < AGENTS * tasksPerAgent; task++) {
      model.nowMs++
      const name = `r${task % ROLES}/array-${task % 100}`
      model.start({ name, cpus: 1, ...(limit && { limit }) }, `a${task % AGENTS}`)
    }
  }
  fill(TASKS_PER_AGENT / 2)
  for (let job = 0; job < BLOCKED_JOBS; job++) {
    const gang = job % 5 === 4 && ({ kind: 'gang', count: 8 } as const)
    model.submit({ name: `r${job % ROLES}/large-${job}`, cpus: 6, ...gang })
  }
  model.decide()
  fill(TASKS_PER_AGENT / 2)
  const small = model.submit({ name: `r${ROLES - 1}/array-${ROLES - 1}`, cpus: 1 })
  model.decide(new Map([[small, 'a0']]))
  return model
}

function timed(step: () => void): number[] {
  const times = Array.from({ length: 2 * ROUNDS }, () => {
    const beginMs = performance.now()
    step()
    return performance.now() - beginMs
  })
  // The first half warms up.
  return times.slice(ROUNDS).sort((a, b) => a - b)
}

function measure(limit: number | undefined) {
  const model = fullCluster(limit)
  const times = timed(() => {
    model.nowMs += 100
    model.decide()
  })
  const sums = timed(() => {
    const sum = noAmounts()
    for (const { workload, task } of model.books.all.tasks)
      addAmounts(sum, workload.templateOf(task))
  })
  return {
    timeLimits: limit !== undefined,
    reservations: model.decision.reservations.length,
    decisionMs: median(times),
    decisionMsP99: times[Math.floor(times.length * 0.99)] as number,
    sumMs: median(sums),
  }
}

const figures = [measure(undefined), measure(3600)]
if (process.argv.includes('--json')) {
  const size = { agents: AGENTS, tasks: AGENTS * TASKS_PER_AGENT, blockedJobs: BLOCKED_JOBS }
  process.stdout.write(`${JSON.stringify({ benchmark: 'queue', ...size, figures }, null, 2)}\n`)
} else {
  const head = ['time limits', 'reservations', 'decision ms', 'p99', 'sum of all tasks ms', 'ratio']
  const table = new Table({ head, style: { head: [], border: [] } })
  for (const { timeLimits, reservations, decisionMs, decisionMsP99, sumMs } of figures) {
    const numbers = [decisionMs, decisionMsP99, sumMs, decisionMs / sumMs]
    table.push([timeLimits ? 'yes' : 'no', reservations, ...numbers.map((each) => each.toFixed(1))])
  }
  process.stdout.write(`${table.toString()}\n`)
}
