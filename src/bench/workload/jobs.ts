/** The agents and the jobs of `meseta bench workload`. The same seed gives the same jobs. */
import type { Request } from '../../framework/placement.ts'
import type { Random } from '../../runtime/ports.ts'

/** The agents take these sizes in turn. */
export const agentCpus = [8, 16, 24, 48] as const

const taskCpus = [0.5, 1, 1, 2, 4]
const taskCounts = [1, 1, 2, 5, 10, 50]
const taskSeconds = [1, 2, 3, 5, 10]
/** Less than agents have, so CPUs are the dominant resource of every role. */
const memPerCpu = { least: 512, most: 2048 }

/** A number of equal tasks. */
export interface Job {
  /** When the job is due, counted from the start of the warm-up. */
  readonly submittedMs: number
  readonly tasks: number
  readonly each: Request
  readonly seconds: number
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

export function clusterCpus(agents: number): number {
  return sum(Array.from({ length: agents }, (_, at) => agentCpus[at % agentCpus.length]!))
}

/** Jobs that arrive independently of each other, and keep `cpus` busy on average. */
export function* jobsFor(cpus: number, random: Random): Generator<Job, never> {
  const mean = (values: readonly number[]) => sum(values) / values.length
  const pick = (values: readonly number[]) => values[random.int(values.length)]!
  const meanGapMs = (1000 * mean(taskCpus) * mean(taskCounts) * mean(taskSeconds)) / cpus
  let submittedMs = 0
  while (true) {
    submittedMs -= meanGapMs * Math.log(1 - random.next())
    const size = pick(taskCpus)
    const each: Request = {
      cpus: size,
      mem: Math.ceil(size * (memPerCpu.least + random.int(memPerCpu.most - memPerCpu.least))),
      publish: random.int(3) === 0 ? [{ container: 80 }] : [],
    }
    yield { submittedMs, tasks: pick(taskCounts), each, seconds: pick(taskSeconds) }
  }
}

/**
 * The role of each framework, and its part of the load. The n-th role asks for 1/n as much as the
 * first: with equal demands, even an unfair master would look fair.
 */
export function divideLoad(
  frameworks: number,
  roles: number,
): Array<{ readonly role: string; readonly part: number }> {
  const whole = sum(Array.from({ length: roles }, (_, at) => 1 / (at + 1)))
  return Array.from({ length: frameworks }, (_, index) => {
    const at = index % roles
    const members = Math.ceil((frameworks - at) / roles)
    return { role: `team-${at + 1}`, part: 1 / (at + 1) / whole / members }
  })
}
