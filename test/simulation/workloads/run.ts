/**
 * One run of the scheduler of services and jobs in a simulated cluster: start, chaos, heal, a gang
 * amid endless small work, services in roles with limits, and a large instance beside an array.
 * The rules of the cluster are checked
 * as in any other run.
 */

import Value from 'typebox/value'
import schedulerModule from '../../../actors/scheduler/index.ts'
import { defaultCluster } from '../../../protocol/subjects.ts'
import { operatorsHost } from '../air.ts'
import type { Cluster } from '../cluster.ts'
import { begin } from '../faults.ts'
import { Violation } from '../history.ts'
import { SimulatedHost } from '../host.ts'
import type { Outcome, RunOptions } from '../outcome.ts'
import { runStory } from '../story.ts'
import { watch } from '../watchers.ts'
import { Owners } from './owners.ts'
import { serviceNames, type WorkPlan } from './plan.ts'
import { elementMsMax, Programs } from './programs.ts'
import {
  checkBudget,
  checkOvertaken,
  checkRevertTarget,
  checkSpread,
  checkStart,
  type KnownVersion,
} from './rules.ts'
import { jobs, largeCpus, User } from './user.ts'

/** For anything that must happen without faults. It exceeds the longest back-off. */
const settledMs = 600_000
const lookMs = 2000

export function runWork(plan: WorkPlan, options: RunOptions = {}): Promise<Outcome> {
  return runStory(plan.cluster, options, (cluster) => new WorkRun(plan, cluster).phases())
}

class WorkRun {
  readonly #plan: WorkPlan
  readonly #cluster: Cluster
  readonly #hosts: ReadonlyMap<string, SimulatedHost>
  readonly #programs: Programs
  /** Ids of the tasks that the scheduler has reported as available. */
  readonly #available = new Set<string>()
  #user!: User

  constructor(plan: WorkPlan, cluster: Cluster) {
    this.#plan = plan
    this.#cluster = cluster
    const schedulers = plan.schedulers.map((name) => [name, this.#schedulerHost(name)] as const)
    this.#hosts = new Map([...cluster.hosts, ...schedulers])
    const { clock, agents, mark, trace } = cluster
    this.#programs = new Programs(clock, agents, {
      stopping: (instance) => {
        trace.note(instance.service, 'stops', instance.taskId)
        if (!this.#available.has(instance.taskId)) return
        // A check times out while the agent's disk hangs. The store's check also fails when a peer is down, so it still counts.
        const hasTimedOut =
          instance.service !== 'store' && watch(cluster).turnedUnhealthy.has(instance.taskId)
        if (hasTimedOut && !plan.isCalm) return
        mark(`an available instance of ${instance.service} is stopped`)
        const budget = plan.budgets[instance.service as keyof WorkPlan['budgets']]
        const now = { nowMs: clock.monotonic(), isCalm: plan.isCalm }
        cluster.reporting(() => checkBudget(instance, this.#programs.instances, budget, now))
      },
      starting: (key, element, earlier) =>
        cluster.reporting(() => checkStart(key, element, earlier)),
    })
  }

  #schedulerHost(name: string): SimulatedHost {
    const { clock, broker, air, trace, plan } = this.#cluster
    const given = {
      work_dir: '/s',
      replicas: this.#plan.schedulers.join(','),
      lease_ms: plan.leaseMs,
    }
    const options = Value.Default(schedulerModule.options, given) as never
    return new SimulatedHost({
      name,
      seed: plan.seed,
      clock,
      broker,
      restartMs: 1000,
      supervision: schedulerModule.supervision,
      program: (ports) =>
        schedulerModule.children(options, { ports, cluster: defaultCluster, node: name }),
      commitMs: () => plan.weather.commitMs,
      diskMs: () => plan.weather.diskMs,
      ioMs: air.ioMs,
      arrived: (subject, data) => air.arrived(name, subject, data),
      onLife: () => trace.note(name, 'starts', ''),
      onEvent: (_, what) => trace.note(name, 'fails', what),
      log: {
        write: (level, message, fields) => {
          if (level === 'trace') return
          trace.note(
            name,
            'logs',
            `${level} ${message} ${JSON.stringify({ ...fields, stack: undefined })}`,
          )
          // A supervisor restarts the actor, so no other rule would notice.
          if (/^(Type|Reference|Range)Error/.test(String(fields?.stack)))
            this.#cluster.trouble ??= new Violation('S5', `${name}: ${fields?.stack}`)
        },
      },
    })
  }

  async phases(): Promise<void> {
    const { broker, clock } = this.#cluster
    const connection = await broker.transport(operatorsHost).connect({ name: operatorsHost })
    const user = new User(this.#plan, clock, connection)
    this.#user = user
    for (const host of this.#hosts.values()) host.start()
    if (this.#plan.ownedJobs.length > 0) return this.#jobsOfEntities()
    const service = Object.fromEntries(
      serviceNames.map((name) => [name, user.documentOf(name, 'good')]),
    )
    await user.change('APPLY_WORK', { work: { service, job: jobs } })
    await this.#until('the services start', () => this.#unsettledService())
    await this.#chaos()
    await this.#until('every call is answered', async () => user.waiting > 0 && 'a call waits')
    await this.#until('every service returns to a good version', () => this.#unsettledService())
    await this.#until('every accepted run finishes', () => this.#unfinishedRun())
    await this.#gangAmidSmallWork()
    await this.#growWithinLimits()
    await this.#largeServiceAmidSmallWork()
  }

  async #jobsOfEntities(): Promise<void> {
    const user = this.#user
    const owners = new Owners(this.#plan.ownedJobs, user, this.#programs)
    await this.#until('a scheduler leads', async () => !(await user.get('GET_JOBS', {})) && 'none')
    owners.start()
    await this.#chaos()
    await this.#until('every entity has its result', async () => {
      owners.check()
      return owners.obstacle()
    })
    // One failed job and one other may stay.
    await this.#until('released jobs are removed', async () => {
      const listed = (await user.get('GET_JOBS', {}))?.jobs
      return !(listed?.length <= 2) && JSON.stringify(listed)
    })
  }

  async #chaos(): Promise<void> {
    const cluster = this.#cluster
    const { clock, plan, trace } = cluster
    const ends = new Set<() => void>()
    cluster.disturb()
    for (const fault of plan.faults) {
      clock.setTimeout(() => {
        const end = begin({ ...cluster, hosts: this.#hosts }, fault)
        ends.add(end)
        clock.setTimeout(() => ends.delete(end) && end(), fault.forMs)
      }, fault.at)
    }
    for (const action of this.#plan.actions) {
      clock.setTimeout(() => {
        trace.note(operatorsHost, 'asks', JSON.stringify(action))
        void this.#user.act(action)
      }, action.at)
    }
    const endMs = clock.monotonic() + plan.chaosMs
    await this.#until('the chaos ends', async () => clock.monotonic() <= endMs && 'it goes on')
    cluster.heal()
    for (const end of ends) end()
    ends.clear()
  }

  /** W4: small runs keep coming, and would take whatever is free. */
  async #gangAmidSmallWork(): Promise<void> {
    const user = this.#user
    for (let runs = 0; runs < 3; runs++) await user.submit('array')
    await user.pass(lookMs)
    await user.submit('gang')
    const gang = user.submissions.at(-1)?.token
    await this.#until('a gang starts amid small work', async () => {
      if (this.#programs.elements.has(`${gang} 0`)) return false
      await user.submit('array')
      return 'it waits'
    })
    await this.#until('the small work finishes', () => this.#unfinishedRun())
  }

  /** W6: an instance with storage grows beside an array, which would take whatever comes free on its host. */
  async #largeServiceAmidSmallWork(): Promise<void> {
    const { clock } = this.#cluster
    const user = this.#user
    const started = () => this.#programs.instances.filter(({ service }) => service === 'large')
    await user.deployLarge(0.5)
    await this.#until(
      'a service with storage starts',
      async () => this.#programs.up('large').length === 0 && 'it waits',
    )
    await user.flood()
    await user.pass(lookMs)
    await user.deployLarge(largeCpus)
    await this.#until('a large instance starts amid small work', async () => {
      const [former, grown] = started()
      if (grown === undefined)
        checkOvertaken(
          clock.monotonic() - (former?.endedMs ?? Number.POSITIVE_INFINITY),
          elementMsMax,
        )
      return grown === undefined && 'it waits'
    })
  }

  /** W5: all hosts have room, but a role is offered only one of them at a time. */
  async #growWithinLimits(): Promise<void> {
    const { teams, cluster } = this.#plan
    const hosts = cluster.agents.map(({ name }) => name)
    await this.#user.setLimits(teams)
    for (const step of [0, 1]) {
      await this.#user.grow(teams, step)
      for (const { role, counts } of teams) {
        const name = `${role}/app`
        const alive = () =>
          this.#programs.instances.filter((each) => each.service === name && !each.endedMs)
        await this.#until(
          `${name} grows`,
          async () => alive().length !== counts[step] && 'it waits',
        )
        checkSpread(name, alive(), hosts)
      }
    }
  }

  /** @param obstacle says what is still missing */
  async #until(what: string, obstacle: () => Promise<string | false>): Promise<void> {
    const { clock } = this.#cluster
    const endMs = clock.monotonic() + settledMs
    for (let missing = await obstacle(); missing !== false; missing = await obstacle()) {
      if (clock.monotonic() > endMs) {
        const lists = serviceNames.map((name) => this.#user.get('GET_INSTANCES', { name }))
        const instances = JSON.stringify(await Promise.all(lists))
        throw new Violation('W4', `not in time: ${what}; ${missing}; ${instances}`)
      }
      await Promise.all([this.#user.pass(lookMs), ...serviceNames.map((name) => this.#look(name))])
    }
  }

  async #look(name: string): Promise<void> {
    const [before, listed] = await Promise.all(
      ['GET_SERVICE', 'GET_INSTANCES'].map((type) => this.#user.get(type, { name })),
    )
    for (const { task_id, state } of listed?.instances ?? [])
      if (state === 'available') this.#available.add(task_id)
    const targetOf = (answer: typeof before) =>
      answer?.service.state === 'reverting' ? answer.service.version : answer?.reverts_to
    const target = targetOf(before)
    if (target === undefined) return
    const versions: KnownVersion[] =
      (await this.#user.get('GET_VERSIONS', { name }))?.versions ?? []
    // Otherwise the versions may be newer than the target.
    if (targetOf(await this.#user.get('GET_SERVICE', { name })) !== target) return
    if (versions.some(({ outcome }) => outcome?.state === 'failed'))
      this.#cluster.mark('a revert has a failed version to skip')
    const version = versions.find(({ number }) => number === target)
    if (version !== undefined) checkRevertTarget(name, version, this.#plan.isCalm)
  }

  /** Each must run exactly its instances. A bad version that delayed news let pass is replaced. */
  async #unsettledService(): Promise<string | false> {
    for (const name of serviceNames) {
      const { service, document } = (await this.#user.get('GET_SERVICE', { name })) ?? {}
      const isBad = document !== undefined && document.env.QUALITY !== 'good'
      if (isBad && !this.#plan.isCalm && service.state !== 'updating')
        await this.#user.deploy(name, 'good')
      const alive = this.#programs.instances.filter(
        (each) => each.service === name && each.endedMs === undefined,
      )
      const good = this.#programs.up(name).filter(({ quality }) => quality === 'good')
      const { count } = this.#plan.budgets[name]
      if (service?.state !== 'running' || alive.length !== count || good.length !== count)
        return JSON.stringify({ service, alive })
    }
    return false
  }

  /** W3: nothing is lost in silence. After faults, the outcome of a task may be reported as unknown. */
  async #unfinishedRun(): Promise<string | false> {
    for (const { job, token, run } of this.#user.submissions) {
      const indexes = Array.from({ length: jobs[job].count }, (_, index) => index)
      const open = indexes.filter((index) => {
        const attempts = this.#programs.elements.get(`${token} ${index}`) ?? []
        return !attempts.some(({ hasFinished }) => hasFinished)
      })
      if (open.length === 0) continue
      const state = (await this.#user.get('GET_RUN', { name: job, run }))?.run
      const isReported =
        state?.state === 'failed' &&
        /may have succeeded/.test(state.reason) &&
        (job === 'gang' || state.progress.failed >= open.length)
      if (this.#plan.isCalm || !isReported) return `${token}: ${JSON.stringify(state)}`
    }
    return false
  }
}
