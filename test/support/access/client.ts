/** Sends the requests of the access table to a running cluster, with any of its logins. */
import { readFileSync } from 'node:fs'
import { Agent, type IncomingMessage, request } from 'node:http'
import { connect, credsAuthenticator, type NatsConnection } from 'nats'
import { subjects } from '../../../protocol/subjects.ts'
import { privateInbox } from '../../../src/adapters/nats/inboxes.ts'
import type { Role } from '../../../src/security/broker/roles.ts'
import {
  confidential,
  limitedRoles,
  name,
  type Target,
  unplaceable,
  volumeCopyCallRows,
} from '../access-table.ts'
import { until } from '../wait.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers, looked into by tests
export type Answer = any

export interface Login {
  readonly name: string
  readonly role: Role
  /** Its `.creds` file. */
  readonly credentials: string
}

/** A running cluster that has the rules of the table. Logins are tried in their order. */
export interface Described {
  readonly brokers: readonly string[]
  readonly caFile: string
  readonly logins: readonly Login[]
  readonly gateway: string
  /** By login. `screen` is read-only. */
  readonly tokens: ReadonlyMap<string, string>
  /** The logins that teams limit. */
  readonly members?: { readonly inTeam: string; readonly withoutTeam: readonly string[] }
}

/**
 * `unreachable`, `needs a login`, `denied`, `fails` for another reason, `answered`, `shows the
 * task`, or an unexpected error.
 */
export type Outcome = string

export const of = subjects('meseta')
export const timeoutMs = 120_000

/** Only the calls that copy volumes have their fields at the top. */
export const callOf = (type: string, fields: object | undefined) => ({
  type,
  ...(type in volumeCopyCallRows ? fields : fields && { [type.toLowerCase()]: fields }),
})

export function logIn({ brokers, caFile }: Described, login: Login): Promise<NatsConnection> {
  const isPrivate = login.role === 'master' || login.role === 'agent'
  return connect({
    timeout: 20_000,
    servers: [...brokers],
    ...(isPrivate && { inboxPrefix: `${privateInbox}.${login.name}` }),
    tls: { caFile },
    authenticator: credsAuthenticator(readFileSync(login.credentials)),
    ignoreClusterUpdates: true,
    // Otherwise each request maps a stack to the sources.
    noAsyncTraces: true,
  })
}

export class Client {
  readonly cluster: Described
  target: Target = { agent: '', framework: '', task: '', container: '' }
  readonly #connections = new Map<string, NatsConnection>()
  /** Marathon's id of the update that `restoreWork` has begun. */
  #deployment = ''
  /** It gives up an idle connection before the gateway does. */
  readonly #agent = new Agent({ keepAlive: true, timeout: 1000 })

  constructor(cluster: Described) {
    this.cluster = cluster
  }

  async connect(): Promise<void> {
    for (const login of this.cluster.logins) {
      // The broker drops a client whose handshake takes two seconds, as it may on a busy machine.
      const what = `the login of ${login.name}`
      this.#connections.set(
        login.name,
        await until(() => logIn(this.cluster, login), { what, timeoutMs }),
      )
    }
    // The master disconnects frameworks that nobody listens to.
    this.connectionOf('admin').subscribe('meseta.framework.*.event', { callback() {} })
  }

  /** Creates what the rows are about, and waits until each part of the cluster serves it. */
  async prepare(): Promise<void> {
    const work = {
      service: { [confidential]: { command: 'exec sleep 600', ports: ['http'] } },
      job: { [confidential]: unplaceable },
    }
    const isApplied = async () => !(await this.asAdmin(of.workCall, 'APPLY_WORK', { work })).error
    await until(isApplied, { what: 'the scheduler', timeoutMs })
    await this.findTarget()
    for (const line of ['GET /v2/apps', 'GET /agents/{agent}/state', 'GET /ui/live?at=/tasks']) {
      const shows = async () => (await this.overHttp('operator', line)) === 'shows the task'
      await until(shows, { what: `${line} to show the task`, timeoutMs })
    }
    const limits = { cpus: { value: 1 } }
    const lifted = ['legal', 'press'].map((role) => ({ role }))
    const quota_configs = [...limitedRoles.map((role) => ({ role, limits })), ...lifted]
    await this.asAdmin(of.masterCall, 'UPDATE_QUOTA', { quota_configs })
  }

  async close(): Promise<void> {
    this.#agent.destroy()
    for (const connection of this.#connections.values()) await connection.close()
  }

  connectionOf(login: string): NatsConnection {
    return this.#connections.get(login) as NatsConnection
  }

  async request(login: string, subject: string, call: object): Promise<Answer> {
    const options = { timeout: timeoutMs }
    return (await this.connectionOf(login).request(subject, JSON.stringify(call), options)).json()
  }

  asAdmin(subject: string, type: string, fields?: object): Promise<Answer> {
    return this.request('admin', subject, callOf(type, fields))
  }

  /** Waits until the confidential service runs a task other than `ended`. */
  async findTarget(ended?: string): Promise<void> {
    const running = async () => {
      const { get_instances } = await this.asAdmin(of.workCall, 'GET_INSTANCES', {
        name: confidential,
      })
      const [{ task_id = '', state = 'starting' } = {}] = get_instances.instances
      if (task_id === ended || state === 'starting') return undefined
      const { get_tasks } = await this.asAdmin(of.masterCall, 'GET_TASKS')
      return get_tasks.tasks.find((task: Answer) => task.task_id.value === task_id)
    }
    const task = await until(running, { what: 'the task of the service', timeoutMs })
    this.target = {
      agent: task.agent_id.value,
      framework: task.framework_id.value,
      task: task.task_id.value,
      container: task.statuses.at(-1).container_status.container_id.value,
    }
  }

  /** Undoes earlier changes. The service is left in an update from version 1 to 2. */
  async restoreWork(): Promise<void> {
    const { services } = (await this.asAdmin(of.workCall, 'GET_SERVICES')).get_services
    for (const service of services.filter((each: Answer) => each.name !== confidential))
      await this.asAdmin(of.workCall, 'REMOVE_SERVICE', { name: service.name })
    await this.asAdmin(of.workCall, 'REMOVE_JOB', { name: 'fresh' })
    const apply = (work: object) => this.asAdmin(of.workCall, 'APPLY_WORK', { work })
    // Whoever sets this secret changes the job.
    const job = { ...unplaceable, secrets: { KEY: name } }
    await apply({ service: { [name]: { ...unplaceable, count: 0 } }, job: { [name]: job } })
    await apply({ service: { [name]: { ...unplaceable, count: 1, mem: 48 } } })
    const { deployments } = (await this.asAdmin(of.workCall, 'GET_SERVICE', { name })).get_service
    this.#deployment = `${name}.${Math.round(deployments.at(-1).started * 1000)}`
  }

  /** Adds the group `books`. Going back to its first version removes the second app. */
  async addGroup(): Promise<void> {
    const env = {
      MARATHON_APP_ID: '/books/first',
      MARATHON_APP_VERSION: '2020-01-01T00:00:00.000Z',
    }
    const work = { service: { 'books-first': { command: 'true', count: 0, env } } }
    await this.asAdmin(of.workCall, 'APPLY_WORK', { work })
    await this.overHttp('operator', 'POST /v2/apps', {
      id: '/books/old',
      cmd: 'true',
      instances: 0,
    })
  }

  async overBroker(login: string, subject: string, call: object): Promise<Outcome> {
    try {
      const answer = await this.request(login, subject, call)
      if (answer.error === undefined) return answered(JSON.stringify(answer))
      return answer.error.code === 'DENIED' ? 'denied' : 'fails'
    } catch (error) {
      return (error as Answer).code === 'PERMISSIONS_VIOLATION' ? 'unreachable' : String(error)
    }
  }

  async overHttp(login: string, line: string, body?: unknown, more = {}): Promise<Outcome> {
    const sandbox = `/frameworks/${this.target.framework}/executors/${this.target.task}/runs/latest`
    const values: Record<string, string> = { ...this.target, sandbox, deployment: this.#deployment }
    const filled = (text: string) =>
      text.replaceAll(/\{(\w+)\}/g, (_, key) => values[key] as string)
    const [method = '', path = ''] = filled(line).split(' ')
    const isForm = body instanceof URLSearchParams
    const token = this.cluster.tokens.get(login)
    const content = body === undefined ? '' : isForm ? `${body}` : filled(JSON.stringify(body))
    const headers = {
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
      ...(content && {
        'content-type': `application/${isForm ? 'x-www-form-urlencoded' : 'json'}`,
      }),
      ...more,
    }
    // `fetch` takes several times as long.
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      request(`${this.cluster.gateway}${path}`, { method, headers, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(content),
    )
    const text = await firstRecord(response, (body as Answer)?.type)
    const { statusCode: status = 0 } = response
    if (status === 401) return 'needs a login'
    if (status === 403 || text.includes('You may not see this page')) return 'denied'
    if (status === 429 || (status >= 500 && status !== 501)) return `${status} ${text}`
    return status < 300 ? answered(text) : 'fails'
  }
}

const answered = (text: string): Outcome =>
  text.includes(confidential) ? 'shows the task' : 'answered'

/** The whole body, or the beginning of a stream. */
async function firstRecord(response: IncomingMessage, call: string | undefined): Promise<string> {
  if (response.statusCode === 200 && call === 'ATTACH_CONTAINER_OUTPUT') {
    response.destroy()
    return ''
  }
  const isEvents = response.headers['content-type'] === 'text/event-stream'
  let text = ''
  for await (const chunk of response) {
    text += chunk.toString('latin1')
    // A page that takes long follows in a later event.
    text = text.replace(/^.*(currently unavailable|Loading the state|Connecting to the).*\n\n/, '')
    const [size = ''] = /^\d+\n/.exec(text) ?? []
    const isWhole = isEvents
      ? text.includes('\n\n')
      : call === 'SUBSCRIBE' && size !== '' && text.length >= size.length + Number(size)
    if (isWhole) break
  }
  return text
}
