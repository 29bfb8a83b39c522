/** The user of a simulated scheduler: applies documents, submits runs, and looks at the results. */
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { defaultCluster, subjects } from '../../../protocol/subjects.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import type { Clock, Connection } from '../../../src/runtime/ports.ts'
import { Requests } from '../../../src/runtime/remote/requests.ts'
import { operatorsHost } from '../air.ts'
import {
  type Action,
  healthyAfterMs,
  type ServiceName,
  type Team,
  teamAmounts,
  type WorkPlan,
} from './plan.ts'
import type { Quality } from './programs.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers, looked into by rules
type Answer = any

const timeoutMs = 5000
const retryMs = 500

export const jobs = {
  array: { command: 'compute', count: 5, cpus: 1, retries: 100, concurrency: 100, keep: 1000 },
  /** Needs most of every host. */
  gang: { command: 'compute', count: 3, cpus: 3, retries: 100, together: true, keep: 1000 },
}

/** What the other services leave of any host, and more than two tasks of an array free. */
export const largeCpus = 2.5

export class User {
  /** The runs that the scheduler has accepted. */
  readonly submissions: Array<{ job: keyof typeof jobs; token: string; run: number }> = []
  /** Number of changes that wait for their answer. */
  waiting = 0
  readonly #plan: WorkPlan
  readonly #clock: Clock
  readonly #requests: Requests
  #ids = 0

  constructor(plan: WorkPlan, clock: Clock, connection: Connection) {
    this.#plan = plan
    this.#clock = clock
    this.#requests = new Requests(connection, clock, operatorsHost)
  }

  /** `web` needs `api`, and that needs `store`. Each document differs from all before it. */
  documentOf(name: ServiceName, quality: Quality): object {
    const { count, ...budget } = this.#plan.budgets[name]
    const needs = { store: undefined, api: 'store', web: 'api' }[name]
    // Every version of the store can read the data of any other, so it need not pause for a person.
    const onFailure = name === 'store' && { on_failure: 'always-revert' }
    return {
      command: 'serve',
      count,
      after: needs ?? [],
      env: { QUALITY: quality, BUILD: ++this.#ids, ...(needs && { NEEDS: needs }) },
      health: { command: name === 'store' ? 'is-complete' : 'is-up', interval: 2, failures: 0 },
      update: {
        ...budget,
        ...onFailure,
        healthy_after: healthyAfterMs / 1000,
        deadline: 60,
        failures: 2,
      },
      ...(name === 'store' && { storage: 10 }),
      ...(name === 'api' && { place: { max_per: { host: 1 } } }),
    }
  }

  async act(action: Action): Promise<void> {
    if (action.type === 'submit') await this.submit(action.job)
    else if (action.type === 'deploy') await this.deploy(action.service, action.quality)
    else await this.change(`${action.type.toUpperCase()}_SERVICE`, { name: action.service })
  }

  async deploy(name: ServiceName, quality: Quality): Promise<void> {
    await this.change('APPLY_WORK', {
      work: { service: { [name]: this.documentOf(name, quality) } },
    })
  }

  async deployLarge(cpus: number): Promise<void> {
    const large = {
      command: 'serve',
      env: { QUALITY: 'good' },
      cpus,
      storage: 10,
      update: { healthy_after: 1 },
    }
    await this.change('APPLY_WORK', { work: { service: { large } } })
  }

  /** Starts an array that keeps the cluster full until the world ends. */
  async flood(): Promise<void> {
    const flood = { ...jobs.array, count: 1000, cpus: 0.5 }
    await this.change('APPLY_WORK', { work: { job: { flood } } })
    await this.change('START_JOB', { name: 'flood', env: { TOKEN: 'flood' } })
  }

  async setLimits(teams: readonly Team[]): Promise<void> {
    const quota_configs = teams.map(({ role, limits }) => ({
      role,
      limits: mapValues(limits, (value) => ({ value })),
    }))
    const call = { type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs } }
    const isDone = (answer: Answer) => answer !== undefined && answer.error === undefined
    while (!isDone(await this.#send(call, subjects(defaultCluster).masterCall)))
      await this.pass(retryMs)
  }

  /** Gives the service of each team the count of this step. */
  async grow(teams: readonly Team[], step: number): Promise<void> {
    const documents = teams.map(({ role, hasStorage, counts }) => [
      `${role}/app`,
      {
        command: 'serve',
        count: counts[step],
        env: { QUALITY: 'good' },
        ...teamAmounts,
        ...(hasStorage && { storage: 10 }),
      },
    ])
    await this.change('APPLY_WORK', { work: { service: Object.fromEntries(documents) } })
  }

  async submit(job: keyof typeof jobs): Promise<void> {
    const token = `${job}-${++this.#ids}`
    const answer = await this.change('START_JOB', { name: job, env: { TOKEN: token } })
    if (answer !== undefined) this.submissions.push({ job, token, run: answer.run.number })
  }

  /** Repeats a change until it is answered, as the commands do. Undefined: it was refused. */
  async change(type: string, fields: object): Promise<Answer> {
    const call = { type, [type.toLowerCase()]: fields, request_id: `request-${++this.#ids}` }
    this.waiting++
    // Faults rarely lose just the answer, so the user also sends every other submission twice.
    if (type === 'START_JOB' && this.submissions.length % 2 === 1) await this.#send(call)
    let answer = await this.#send(call)
    while (answer === undefined) {
      await this.pass(retryMs)
      answer = await this.#send(call)
    }
    this.waiting--
    return answer[type.toLowerCase()]
  }

  /** Asks once. Undefined without an answer. */
  async get(type: string, fields: object): Promise<Answer> {
    return (await this.#send({ type, [type.toLowerCase()]: fields }))?.[type.toLowerCase()]
  }

  pass(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.setTimeout(resolve, ms))
  }

  #send(call: object, subject = subjects(defaultCluster).workCall): Promise<Answer> {
    return new Promise((resolve) => {
      this.#requests.request(subject, encode(call), timeoutMs, (outcome) => {
        const decoded = outcome.ok ? decode(outcome.value) : undefined
        resolve(decoded?.ok ? decoded.value.value : undefined)
      })
    })
  }
}
