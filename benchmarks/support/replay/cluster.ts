/** Submits a workload to a whole cluster in memory, with the calls of `meseta apply` and `meseta job start`. */
import { WorkWorld } from '../../../test/support/work-world.ts'
import { type Job, sum, type Workload } from './workload.ts'

const STEP_MS = 10_000
/** A cluster that runs nothing for this long, although jobs wait, will not start them. */
const STALL_SECONDS = 3600

/**
 * The second at which the last task of each job starts.
 * @param progress is told how many jobs have started
 * @throws if the scheduler refuses a job, or never starts one
 */
export async function scheduleByMeseta(
  { agents, size, jobs }: Workload,
  seed: number,
  progress: (started: number) => void = () => undefined,
): Promise<number[]> {
  const resources = `cpus:${size.cpus};mem:${size.mem};disk:1000000;ports:[20000-32000]`
  const cluster = await WorkWorld.start({ agents, resources, seed })
  // Nothing of it runs unless its clock advances, so it needs no stop.
  const { world } = cluster
  const zeroMs = world.clock.monotonic()
  const now = () => (world.clock.monotonic() - zeroMs) / 1000
  const launched = jobs.map(() => 0)
  const starts = new Map<number, number>()
  let busyUntil = 0

  const launch = (index: number) => {
    const job = jobs[index] as Job
    launched[index] = (launched[index] ?? 0) + 1
    busyUntil = Math.max(busyUntil, now() + job.seconds)
    if (launched[index] === job.tasks) progress(starts.set(index, now()).size)
    return { runMs: job.seconds * 1000 }
  }
  for (let agent = 1; agent <= agents; agent++)
    world.ports(`a${agent}`).processes.script(
      ({ args }) => indexIn(args) >= 0,
      ({ args }) => launch(indexIn(args)),
    )

  for (const [index, job] of jobs.entries()) {
    await world.advance(Math.max(0, Math.ceil((job.submitted - now()) * 1000)))
    await submit(cluster, job, index)
  }
  busyUntil = Math.max(busyUntil, now())
  while (starts.size < jobs.length && now() < busyUntil + STALL_SECONDS)
    await world.advance(STEP_MS)
  if (starts.size < jobs.length)
    throw new Error(`${jobs.length - starts.size} jobs still wait, although nothing runs`)
  if (sum(launched) > sum(jobs.map(({ tasks }) => tasks)))
    throw new Error('a task has started twice')
  return jobs.map((_, index) => starts.get(index) as number)
}

async function submit(cluster: WorkWorld, job: Job, index: number): Promise<void> {
  const name = `${job.role}/job${index}`
  const document = {
    command: `replayed-job ${index}`,
    ...job.size,
    ...(job.tasks > 1 && { count: job.tasks, together: true }),
    ...(job.timeLimit !== undefined && { time_limit: job.timeLimit }),
  }
  await cluster.apply({ job: { [name]: document } })
  const answer = await cluster.call({ type: 'START_JOB', start_job: { name } })
  if (answer?.start_job === undefined)
    throw new Error(`cannot start ${name}: ${answer?.error?.message ?? 'no answer'}`)
}

/** The index of the job that a command line belongs to; NaN for other programs. */
function indexIn(args: readonly string[]): number {
  return Number(/replayed-job (\d+)/.exec(args.at(-1) ?? '')?.[1])
}
