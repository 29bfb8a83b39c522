/** A master with agents that obey at once, and frameworks that run as many tasks as a test wants. */
import type { MasterOptions } from '../../actors/master/index.ts'
import { KillTask, RunTasks } from '../../protocol/agent/index.ts'
import type { Resource } from '../../protocol/v1/index.ts'
import { gangLabel } from '../../protocol/v1/task.ts'
import {
  type Document,
  launch,
  type MasterWorld,
  masterWorld,
  scalar,
  type TestAgent,
  type TestFramework,
  task,
} from './master-world.ts'

export const GRACE_MS = 5000
const STEP_MS = 500

/** A framework that launches its waiting tasks in order, and requests them. */
export class Tenant {
  readonly framework: TestFramework
  readonly name: string
  /** The cpus of each waiting task. */
  waiting: number[] = []
  /** Added to each request, such as `together`. Undefined: it sends none. */
  request: object | undefined = {}
  /** The gang that the tasks launched from now on belong to. */
  gang: string | undefined
  /** It launches a killed task again. */
  restarts = false
  /** What it does with offers. */
  answer: 'launch' | 'decline' | 'hold' = 'launch'
  /** By task id. */
  readonly running = new Map<string, { agent: TestAgent; cpus: number }>()
  #launched = 0

  constructor(framework: TestFramework, name: string) {
    this.framework = framework
    this.name = name
  }

  get cpus(): number {
    return [...this.running.values()].reduce((sum, { cpus }) => sum + cpus, 0)
  }

  /** Inverse offers that have not been rescinded. */
  get inverseOffers(): Document[] {
    const rescinds = this.framework.of('RESCIND_INVERSE_OFFER')
    const ended = rescinds.map((event) => event.rescind_inverse_offer.inverse_offer_id.value)
    return this.framework
      .of('INVERSE_OFFERS')
      .flatMap((event) => event.inverse_offers.inverse_offers)
      .filter(({ id }) => !ended.includes(id.value))
  }

  async want(...cpus: number[]): Promise<void> {
    this.waiting = cpus
    if (cpus.length === 0) await this.framework.call('SUPPRESS')
    else {
      await this.#request()
      await this.framework.call('REVIVE')
    }
  }

  async answerOffers(agents: readonly TestAgent[]): Promise<void> {
    if (this.answer === 'hold') return
    const { offers } = this.framework
    const cpusOf = ({ resources }: Document) =>
      resources.find(({ name }: Resource) => name === 'cpus')?.scalar.value ?? 0
    const places = offers.reduce(
      (sum, each) => sum + Math.floor(cpusOf(each) / this.waiting[0]!),
      0,
    )
    const isIncomplete = 'together' in (this.request ?? {}) && places < this.waiting.length
    for (const offer of offers) {
      const agent = agents.find(({ id }) => id === offer.agent_id.value)!
      const tasks = []
      let free = this.answer === 'decline' || isIncomplete ? 0 : cpusOf(offer)
      while (this.waiting[0]! <= free) {
        const cpus = this.waiting.shift()!
        const id = `${this.name}-${++this.#launched}`
        free -= cpus
        this.running.set(id, { agent, cpus })
        const labels = { labels: [{ key: gangLabel, value: this.gang ?? '' }] }
        tasks.push({ ...task(id, offer, [scalar('cpus', cpus)]), ...(this.gang && { labels }) })
      }
      if (tasks.length > 0 && this.waiting.length === 0) await this.framework.call('SUPPRESS')
      else if (tasks.length > 0) await this.#request()
      await this.framework.accept(offer, [launch(...tasks)], tasks.length > 0 ? 0 : 1)
    }
  }

  async #request(): Promise<void> {
    if (this.request === undefined) return
    const requests = [...new Set(this.waiting)].map((cpus) => ({
      resources: [scalar('cpus', cpus)],
      count: this.waiting.filter((each) => each === cpus).length,
      ...this.request,
    }))
    await this.framework.call('REQUEST', { request: { requests } })
  }
}

export class BusyCluster {
  readonly master: MasterWorld
  readonly agents: TestAgent[] = []
  readonly tenants: Tenant[] = []
  /** The kills that agents were told of, as `batch-4 for prod`. */
  readonly kills: string[] = []
  readonly #handled = new Set<object>()

  private constructor(master: MasterWorld) {
    this.master = master
  }

  /** One agent for each number of cpus. */
  static async start(options: Partial<MasterOptions>, ...cpus: number[]): Promise<BusyCluster> {
    const patient = { agent_ping_timeout_ms: 3_600_000, preemption_grace_ms: GRACE_MS }
    const cluster = new BusyCluster(await masterWorld({ ...patient, ...options }))
    for (const each of cpus) await cluster.addAgent([scalar('cpus', each)])
    return cluster
  }

  async addAgent(resources: Resource[]): Promise<TestAgent> {
    const agent = await this.master.agent(`a${this.agents.length + 1}`, resources)
    this.agents.push(agent)
    return agent
  }

  /** A framework without any waiting tasks. */
  async tenant(role: string, name = role.replaceAll('/', '-')): Promise<Tenant> {
    const capabilities = [{ type: 'MULTI_ROLE' as const }]
    const info = { name, id: { value: name }, roles: [role], capabilities, checkpoint: true }
    const tenant = new Tenant(await this.master.framework(info), name)
    await tenant.want()
    await tenant.answerOffers(this.agents)
    this.tenants.push(tenant)
    return tenant
  }

  /** A framework that has started these tasks, one after the other. */
  async occupant(role: string, ...cpus: number[]): Promise<Tenant> {
    const tenant = await this.tenant(role)
    for (const each of cpus) {
      await tenant.want(each)
      await this.pass(STEP_MS)
    }
    return tenant
  }

  async quota(role: string, guarantee: number, limit?: number): Promise<void> {
    const limits = limit === undefined ? {} : { limits: { cpus: { value: limit } } }
    const quota_configs = [{ role, guarantees: { cpus: { value: guarantee } }, ...limits }]
    await this.master.operate({
      type: 'UPDATE_QUOTA',
      update_quota: { force: true, quota_configs },
    })
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      await this.master.world.settle()
      for (const tenant of this.tenants) await tenant.answerOffers(this.agents)
      for (const agent of this.agents) await this.#obey(agent)
      await this.master.world.advance(STEP_MS)
    }
  }

  async end(tenant: Tenant, id: string, state: 'TASK_FINISHED' | 'TASK_KILLED'): Promise<void> {
    const { agent, cpus } = tenant.running.get(id)!
    tenant.running.delete(id)
    await agent.update(tenant.framework, id, state)
    if (tenant.restarts) await tenant.want(...tenant.waiting, cpus)
  }

  /** By agent: the reason and message of `meseta framework why`. */
  async why({ name: value }: Tenant): Promise<string[]> {
    const call = { type: 'EXPLAIN_OFFERS', explain_offers: { framework_id: { value } } }
    const { explanations } = (await this.master.operate(call)).explain_offers
    return explanations.map(({ reason, message }: Document) => `${reason}: ${message}`)
  }

  async #obey(agent: TestAgent): Promise<void> {
    const isNew = (body: object) => !this.#handled.has(body) && !!this.#handled.add(body)
    const ownerOf = (id: string) => this.tenants.find(({ running }) => running.has(id))
    for (const { tasks } of agent.got(RunTasks).filter(isNew)) {
      for (const { value } of tasks.map(({ task_id }) => task_id)) {
        const timestamp = this.master.world.clock.now() / 1000
        const owner = ownerOf(value)
        if (owner) await agent.update(owner.framework, value, 'TASK_RUNNING', { timestamp })
      }
    }
    for (const { task_id, preempted_for } of agent.got(KillTask).filter(isNew)) {
      const owner = ownerOf(task_id.value)
      if (preempted_for !== undefined) this.kills.push(`${task_id.value} for ${preempted_for}`)
      if (owner) await this.end(owner, task_id.value, 'TASK_KILLED')
    }
  }
}
