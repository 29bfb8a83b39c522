/** Turns a part of a log into jobs for a cluster of equal agents. */
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { JobLog, LoggedJob } from './swf.ts'

export interface Size {
  readonly cpus: number
  /** In MB. */
  readonly mem: number
}

/** Times are in seconds of the replay. */
export interface Job {
  readonly submitted: number
  readonly seconds: number
  readonly timeLimit: number | undefined
  readonly role: string
  /** More than one are a gang. */
  readonly tasks: number
  /** Of each task. */
  readonly size: Size
}

export interface Workload {
  readonly agents: number
  /** Of each agent. */
  readonly size: Size
  /** In the order of their submission. */
  readonly jobs: readonly Job[]
  /** The log's times are divided by this. */
  readonly speedup: number
  /** Numbers of the log's jobs that cannot be replayed. */
  readonly leftOut: { readonly incomplete: number; readonly tooLarge: number }
}

/** The options of the command, which ../options.ts explains. */
export interface Choices {
  readonly jobs: number
  readonly skip?: number | undefined
  readonly agents?: number | undefined
  readonly cpus?: number | undefined
  readonly mem?: number | undefined
  readonly load?: number | undefined
  readonly speedup?: number | undefined
}

/** Each agent is a whole node in this process. */
const AGENTS_MAX = 200
/** What a task gets if its memory is unknown or ignored. */
const TASK_MEM_MIN = 32
/** The mean run time at the default speedup. A replay costs CPU time for each of its seconds. */
const MEAN_SECONDS = 120

type CompleteJob = LoggedJob & Readonly<Record<'submitted' | 'seconds' | 'processors', number>>

export function workloadOf(log: JobLog, choices: Choices): Result<Workload> {
  const cluster = clusterOf(log, choices)
  if (!cluster.ok) return cluster
  const { agents, size } = cluster.value
  const complete = log.jobs.filter(isComplete).sort((a, b) => a.submitted - b.submitted)
  const shapeOf = (job: CompleteJob) => split(job, size, choices.mem !== undefined)
  const fitting = complete.filter((job) => {
    const shape = shapeOf(job)
    return shape.tasks <= agents * tasksIn(size, shape.size)
  })
  const leftOut = {
    incomplete: log.jobs.length - complete.length,
    tooLarge: complete.length - fitting.length,
  }
  const { skip = 0 } = choices
  const chosen = fitting.slice(skip, skip + choices.jobs)
  const first = chosen[0]
  const last = chosen.at(-1)
  if (first === undefined || last === undefined)
    return err(
      `no job is left to replay: ${leftOut.incomplete} lack a submit time, a run time or processors, ` +
        `${leftOut.tooLarge} exceed the cluster, and --skip drops ${fitting.length}`,
    )
  const meanSeconds = sum(chosen.map(({ seconds }) => seconds)) / chosen.length
  const speedup = choices.speedup ?? Math.max(1, Math.round(meanSeconds / MEAN_SECONDS))
  const jobs = chosen.map((job): Job => {
    const seconds = Math.max(1, Math.round(job.seconds / speedup))
    return {
      submitted: (job.submitted - first.submitted) / speedup,
      seconds,
      // Many logged jobs ran a little longer than their limit, and must not be killed for that.
      timeLimit: job.timeLimit && Math.max(seconds + 1, Math.ceil(job.timeLimit / speedup)),
      role: `user${job.user ?? ''}`,
      ...shapeOf(job),
    }
  })
  const workload = { agents, size, jobs, speedup, leftOut }
  if (choices.load === undefined) return ok(workload)
  if (last.submitted === first.submitted)
    return err('--load needs jobs with different submit times')
  const stretch = loadOf(workload) / choices.load
  return ok({
    ...workload,
    jobs: jobs.map((job) => ({ ...job, submitted: job.submitted * stretch })),
  })
}

/** The percentage of the CPUs that the jobs ask for, from the first submission to the last. */
export function loadOf({ agents, size, jobs }: Workload): number {
  const cpuSeconds = sum(jobs.map((job) => job.seconds * job.tasks * job.size.cpus))
  return (100 * cpuSeconds) / (agents * size.cpus * (jobs.at(-1)?.submitted ?? 0))
}

/** How many tasks of a size fit into a room. */
export function tasksIn(room: Size, task: Size): number {
  return Math.max(0, Math.floor(Math.min(room.cpus / task.cpus, room.mem / task.mem)))
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

function clusterOf(
  { nodes, processors }: JobLog,
  choices: Choices,
): Result<Pick<Workload, 'agents' | 'size'>> {
  const divide = (by: number | undefined) => processors && by && Math.ceil(processors / by)
  // Older logs have only MaxNodes, because each of their nodes had one processor.
  const cpus = choices.cpus ?? divide(nodes ?? choices.agents) ?? (nodes && 1)
  const agents = choices.agents ?? divide(cpus) ?? nodes
  if (agents === undefined || cpus === undefined)
    return err("the log does not state its cluster's MaxNodes; give --agents N and --cpus N")
  if (agents > AGENTS_MAX)
    return err(
      `a replay has at most ${AGENTS_MAX} agents, not ${agents}; ` +
        'choose a smaller cluster, as in --agents 8 --cpus 16 --load 80',
    )
  return ok({ agents, size: { cpus, mem: choices.mem ?? cpus * TASK_MEM_MIN } })
}

function isComplete(job: LoggedJob): job is CompleteJob {
  return job.submitted !== undefined && job.seconds !== undefined && job.processors !== undefined
}

/** Splits a job into the fewest equal tasks that each fit an agent. */
function split(job: CompleteJob, agent: Size, countsMemory: boolean): Pick<Job, 'tasks' | 'size'> {
  const memPerCpu = countsMemory ? (job.memoryKiBPerProcessor ?? 0) / 1024 : 0
  const cpusMax = Math.max(1, tasksIn(agent, { cpus: 1, mem: memPerCpu }))
  const tasks = Math.ceil(job.processors / cpusMax)
  const cpus = Math.ceil(job.processors / tasks)
  return { tasks, size: { cpus, mem: Math.max(TASK_MEM_MIN, Math.ceil(cpus * memPerCpu)) } }
}
