/** Jobs without a cluster: the test takes the place of the agents and of the scheduler's loop. */
import { applyJob } from '../../actors/scheduler/jobs/changes.ts'
import type { Job, Run } from '../../actors/scheduler/jobs/job.ts'
import { decide, settle } from '../../actors/scheduler/jobs/reconciler.ts'
import { requestRun, taskEnded } from '../../actors/scheduler/jobs/runs.ts'
import { job as field } from '../../src/workloads/spec.ts'

export class JobLab {
  readonly jobs = new Map<string, Job>()
  nowMs = Date.UTC(2026, 0, 1)
  /** `JOB RUN INDEX ATTEMPT` of each task, in the order of their launches. */
  readonly launched: string[] = []
  /** Maximum number of live tasks of a run. */
  room = Number.POSITIVE_INFINITY
  readonly lookUp = (name: string) => this.jobs.get(name)

  apply(documents: Readonly<Record<string, object>>): this {
    for (const [name, given] of Object.entries(documents)) {
      const read = field.read({ command: 'work', retries: 0, ...given })
      if (!read.ok) throw new Error(JSON.stringify(read.error))
      const { job } = applyJob(name, read.value, this.jobs.get(name), this.lookUp, ++this.nowMs)
      this.jobs.set(name, job)
    }
    return this.evaluate()
  }

  job(name: string): Job {
    return this.jobs.get(name) as Job
  }

  run(name: string, number: number): Run {
    return this.job(name).runs.find((run) => run.number === number) as Run
  }

  start(name: string, request: object = {}): this {
    requestRun(this.job(name), { cause: 'by hand', by_hand: true, ...request }, this.nowMs)
    return this.evaluate()
  }

  /** Ends a live task of a run. */
  end(name: string, number: number, outcome: 'finished' | 'failed' = 'finished', index = 0): this {
    const run = this.run(name, number)
    const task = run.members.find((each) => each.index === index)
    if (task === undefined) throw new Error(`task ${index} of ${name} ${number} does not run`)
    taskEnded(run, task, { outcome, reason: 'bad input' }, ++this.nowMs)
    return this.evaluate()
  }

  /** Launches what the jobs want. */
  evaluate(afterMs = 0): this {
    this.nowMs += afterMs
    const context = { nowMs: this.nowMs, schedule: undefined, job: this.lookUp }
    for (const job of this.jobs.values()) {
      while (settle(job, context));
      for (const [run, pending] of decide(job, context).pending) {
        for (const { index, version } of pending.slice(0, this.room - run.members.length)) {
          const task_id = `${job.name} ${run.number} ${index} ${version}`
          const place = { agent_id: 'a', host: 'a', places: {}, ports: {}, launched_ms: this.nowMs }
          run.members.push({ task_id, index, version, ...place, state: 'starting' })
          this.launched.push(task_id)
        }
      }
      while (settle(job, context));
    }
    return this
  }

  states(name: string): string[] {
    return this.job(name).runs.map(({ state }) => state)
  }

  causes(name: string): string[] {
    return this.job(name).runs.map(({ cause }) => cause)
  }
}
