/**
 * Submits the work of a plan to a cluster in memory, as its users would, and records what happens.
 *
 * No node or network fails. The rules see only the processes on the hosts and the answers of
 * `meseta queue`, and share no code with the scheduler. That command refreshes the scheduler's
 * view, so in some worlds nobody runs it.
 */
import { crc32 } from 'node:zlib'
import type { QueueEntry, WorkCall } from '../../../protocol/work/index.ts'
import type { Behaviour } from '../../../src/adapters/index.ts'
import { forgetPids } from '../../../src/runtime/pid.ts'
import type { SpawnOptions } from '../../../src/runtime/ports.ts'
import { quotaConfig } from '../../support/allocation.ts'
import { WorkWorld } from '../../support/work-world.ts'
import { watchAssertions } from '../assertions.ts'
import { assertionRule, type Failure, type Outcome, type RunOptions } from '../outcome.ts'
import { frameworkOf } from './framework.ts'
import type { History, Look, Task } from './history.ts'
import { type Amounts, graceS, type QueuePlan, runTimeOf, type Work } from './plan.ts'
import { judge } from './rules.ts'
import { situationsOf } from './situations.ts'
import { eventsOf, storyOf } from './story.ts'

const lookS = 2

/** @param rule the one that the outcome is about, if it is broken. Default: the first that is. */
export async function runQueue(
  plan: QueuePlan,
  { until = plan.endS, print }: RunOptions = {},
  rule?: string,
): Promise<Outcome> {
  forgetPids()
  const watched: { trouble: Error | undefined } = { trouble: undefined }
  const unwatch = watchAssertions(watched)
  const history = await record(plan, Math.min(until, plan.endS)).finally(unwatch)
  const findings = judge(history).sort((a, b) => Number(b.rule === rule) - Number(a.rule === rule))
  const failures = findings.map(
    ({ rule, reason, atS }): Failure => ({ rule, reason, atMs: atS * 1000, phase: 'run' }),
  )
  const simulatedMs = history.endS * 1000
  if (watched.trouble !== undefined) {
    const reason = watched.trouble.message
    failures.unshift({ rule: assertionRule, reason, atMs: simulatedMs, phase: 'run' })
  }
  const events = eventsOf(history)
  for (const line of events) print?.(line)
  return {
    failure: failures[0],
    others: failures.slice(1),
    hash: crc32(events.join('\n')).toString(16).padStart(8, '0'),
    simulatedMs,
    faults: history.tasks.filter(({ end }) => end === 'crashed').length,
    situations: situationsOf(history),
    lines: failures.length > 0 ? storyOf(history, findings[0]) : [],
  }
}

async function record(plan: QueuePlan, endS: number): Promise<History> {
  const cluster = await WorkWorld.start({
    agents: plan.hosts.length,
    seed: plan.timing,
    ioMs: plan.ioMs ?? 0,
    resources: (index) => `${textOf(plan.hosts[index - 1]!.size)};disk:8192`,
    attributes: (index) => `model:${plan.hosts[index - 1]!.model}`,
    master: { preemption: plan.preemption, preemption_grace_ms: graceS * 1000 },
  })
  await setRoles(cluster, plan)
  return new Recording(plan, cluster).run(endS)
}

async function setRoles(cluster: WorkWorld, { roles }: QueuePlan): Promise<void> {
  const quota_configs = roles.map(({ name, guarantee, limit }) =>
    quotaConfig(name, textOf(guarantee), textOf(limit)),
  )
  const weight_infos = roles.map(({ name, weight }) => ({ role: name, weight }))
  for (const call of [
    { type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs } },
    { type: 'UPDATE_WEIGHTS', update_weights: { weight_infos } },
  ])
    accepted(await cluster.request('meseta.master.call', call))
  // So that all agents have registered.
  await cluster.world.advance(3000)
}

class Recording {
  readonly #plan: QueuePlan
  readonly #cluster: WorkWorld
  readonly #zeroMs: number
  readonly #tasks: Task[] = []
  readonly #looks: Look[] = []
  /** Of the tasks that run. */
  readonly #crashes = new Map<Task, () => void>()

  constructor(plan: QueuePlan, cluster: WorkWorld) {
    this.#plan = plan
    this.#cluster = cluster
    this.#zeroMs = cluster.world.clock.now()
    for (const { name } of plan.hosts)
      cluster.world.ports(name).processes.script(
        ({ args }) => args.at(-1)?.startsWith('work ') === true,
        (options) => this.#behaviour(name, options),
      )
  }

  get #nowS(): number {
    return (this.#cluster.world.clock.now() - this.#zeroMs) / 1000
  }

  async run(endS: number): Promise<History> {
    const plan = this.#plan
    for (let atS = 0; atS < endS; atS++) {
      for (const work of plan.work) {
        if (work.atS === atS) await this.#submit(work, 1)
        if (work.updateS === atS) await this.#submit(work, 2)
        if (work.crashS === atS) [...this.#crashes].find(([task]) => task.work === work)?.[1]()
      }
      if (plan.isWatched && atS % lookS === 1) await this.#look()
      await this.#cluster.world.advance(Math.max(0, (atS + 1 - this.#nowS) * 1000))
    }
    return { plan, tasks: this.#tasks, looks: this.#looks, endS }
  }

  /** Its command is `work NAME VERSION`. That of a framework's task ends with its index. */
  #behaviour(host: string, { args, env }: SpawnOptions): Behaviour {
    const [, name, version, index = env.MESETA_INDEX ?? 0] = args.at(-1)!.split(' ')
    const work = this.#plan.work.find((each) => each.name === name)!
    const isUpdated = version === '2'
    const task: Task = { work, host, isUpdated, startS: this.#nowS, endS: Number.POSITIVE_INFINITY }
    const onSignal = () => {
      if (work.savingS === undefined) return 'end'
      task.toldS ??= this.#nowS
      task.end = 'killed'
      return { afterMs: work.savingS * 1000, exitCode: 143 }
    }
    return {
      program: (exit) => this.#program(task, Number(index), exit),
      get onTerminate() {
        return onSignal()
      },
    }
  }

  #program(task: Task, index: number, exit: (code: number) => void): () => void {
    const { clock } = this.#cluster.world
    const { work, isUpdated } = task
    const endAs = (end: 'finished' | 'crashed') => () => {
      task.end = end
      exit(end === 'finished' ? 0 : 1)
    }
    const timer = clock.setTimeout(endAs('finished'), runTimeOf(work, index) * 1000)
    this.#tasks.push(task)
    this.#crashes.set(task, endAs('crashed'))
    return () => {
      clock.clearTimeout(timer)
      this.#crashes.delete(task)
      task.endS = this.#nowS
      const count = (updated: boolean) =>
        [...this.#crashes.keys()].filter((each) => each.work === work && each.isUpdated === updated)
          .length
      const isSurplus = !isUpdated && count(true) > 0 && count(true) + count(false) >= work.count
      task.end ??= isSurplus ? 'replaced' : 'killed'
    }
  }

  async #submit(work: Work, version: number): Promise<void> {
    const { kind, size, count, model, limitS, savingS, owner } = work
    const command = `work ${work.name} ${version}`
    if (kind === 'framework') {
      const children = [frameworkOf(work, (index) => `${command} ${index}`)]
      return void (await this.#cluster.world.start(work.name, { children }))
    }
    const name = `${work.role}/${work.name}`
    const document = {
      command,
      ...size,
      count,
      class: work.class,
      ...(model !== undefined && { place: { on: { model } } }),
      ...(limitS !== undefined && { [work.limitsRun ? 'time_limit' : 'task_time_limit']: limitS }),
      ...(savingS !== undefined && { kill_grace: savingS + 10 }),
      ...(kind === 'gang' && { together: true }),
      ...(kind === 'service' && { update: { healthy_after: 1 } }),
    }
    const documents = { [kind === 'service' ? 'service' : 'job']: { [name]: document } }
    await this.#call({ type: 'APPLY_WORK', apply_work: { work: documents } }, owner)
    if (kind !== 'service') await this.#call({ type: 'START_JOB', start_job: { name } }, owner)
  }

  async #look(): Promise<void> {
    const queue: QueueEntry[] = (await this.#call({ type: 'GET_QUEUE' })).get_queue.queue
    const entries = queue.map(({ name, position, starts_by, preempts_at, reasons = [] }) => ({
      work: this.#plan.work.find((each) => name === `${each.role}/${each.name}`)!,
      startsByS: starts_by === undefined ? undefined : starts_by - this.#zeroMs / 1000,
      preemptsAtS: preempts_at && preempts_at - this.#zeroMs / 1000,
      position,
      reasons,
    }))
    this.#looks.push({ atS: this.#nowS, entries })
  }

  async #call(call: WorkCall, login?: string) {
    return accepted(await this.#cluster.call(call, login))
  }
}

function accepted<T extends { error?: { message: string } }>(answer: T): T {
  if (answer?.error !== undefined) throw new Error(`a call is refused: ${answer.error.message}`)
  return answer
}

function textOf(amounts: Partial<Amounts>): string {
  const given = Object.entries(amounts).filter(([, amount]) => amount > 0)
  return given.map(([name, amount]) => `${name}:${amount}`).join(';')
}
