/**
 * A master, an agent and a gateway in memory, with a framework, its executor and an operator that
 * speak any encoding. `check` says whether the cluster has coped with what they sent.
 */
import Value from 'typebox/value'
import agentModule, { type AgentOptions } from '../../actors/agent/index.ts'
import {
  fromProtobuf,
  type TopMessage,
  toProtobuf,
} from '../../actors/gateway/v1/protobuf/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { Node } from '../../src/runtime/index.ts'
import type { Connection } from '../../src/runtime/ports.ts'
import { gatewayWorld } from './gateway-world.ts'
import { type Document, type MasterWorld, masterWorld } from './master-world.ts'
import { assert } from './suite.ts'

/** The first two are on NATS, the others go through the gateway. */
export const encodings = ['json', 'msgpack', 'http-json', 'http-protobuf'] as const
export type Encoding = (typeof encodings)[number]

export const framework_id = { value: 'shop' }
export const executor_id = { value: 'worker' }
/** The command of the executor. */
export const executorCommand = 'executor'

export function bytesOf(encoding: Encoding, message: TopMessage, call: object): Uint8Array {
  if (encoding === 'http-protobuf') return toProtobuf(message, call)
  return encode(call, encoding === 'msgpack' ? 'msgpack' : 'json')
}

export class ExtremeCluster {
  /** Events of the framework and of its executor, oldest first. */
  readonly events: Document[] = []
  readonly executorEvents: Document[] = []
  agentId = { value: '' }
  readonly #master: MasterWorld
  readonly #connection: Connection
  #agent: Node | undefined
  #executorSubject: string | undefined
  #streamId = ''
  #requests = 0

  static async start(maxPayload: number): Promise<ExtremeCluster> {
    const master = await masterWorld({}, { broker: { maxPayload } })
    const { world } = master
    const connection = await world.run(world.broker.transport('client').connect({ name: 'client' }))
    const cluster = new ExtremeCluster(master, connection)
    await cluster.#startAgent()
    await gatewayWorld(master)
    return cluster
  }

  private constructor(master: MasterWorld, connection: Connection) {
    this.#master = master
    this.#connection = connection
    connection.subscribe('meseta.framework.*.event', ({ data }) => {
      // Those of a stream over HTTP count only if they arrive there.
      const event = documentOf(data)
      if (this.#streamId === '' && event.offers?.compact === undefined) this.events.push(event)
    })
    master.world.ports('a').processes.script(
      ({ env }) => 'MESETA_EXECUTOR_CALL' in env,
      ({ env }) => {
        this.#executorSubject = env.MESETA_EXECUTOR_CALL
        connection.subscribe(env.MESETA_EXECUTOR_EVENT ?? '', ({ data }) =>
          this.executorEvents.push(documentOf(data)),
        )
        return {}
      },
    )
  }

  get world(): MasterWorld['world'] {
    return this.#master.world
  }

  get updates(): Document[] {
    return this.events.flatMap(({ update }) => update?.status ?? [])
  }

  get hasExecutor(): boolean {
    return this.#executorSubject !== undefined
  }

  /** The newest offer, if one arrives within two allocation intervals. */
  async offer(): Promise<Document | undefined> {
    const newest = () => this.events.findLast(({ offers }) => offers)?.offers.offers[0]
    if (newest() === undefined) await this.world.advance(2000)
    return newest()
  }

  /** These four resolve with the words of the refusal; undefined if the call was accepted. */
  schedule(encoding: Encoding, call: Document): Promise<string | undefined> {
    const subject = `meseta.framework.${framework_id.value}.call`
    return this.#send(encoding, 'scheduler.Call', call, subject, '/api/v1/scheduler')
  }

  execute(encoding: Encoding, call: Document): Promise<string | undefined> {
    const path = `/agents/${this.agentId.value}/api/v1/executor`
    return this.#send(encoding, 'executor.Call', call, this.#executorSubject ?? '', path)
  }

  operate(encoding: Encoding, call: Document): Promise<string | undefined> {
    return this.#send(encoding, 'master.Call', call, 'meseta.master.call', '/api/v1')
  }

  operateAgent(encoding: Encoding, call: Document): Promise<string | undefined> {
    const { value } = this.agentId
    const subject = `meseta.agent.${value}.call`
    return this.#send(encoding, 'agent.Call', call, subject, `/agents/${value}/api/v1`)
  }

  /** Acknowledges statuses for some seconds. */
  async acknowledgeAll(encoding: Encoding): Promise<void> {
    for (let second = 0, read = 0; second < 4; second++) {
      await this.world.advance(1000)
      const updates = this.updates.slice(read)
      read += updates.length
      for (const { agent_id, task_id, uuid } of updates.filter((each) => each.uuid).slice(0, 50)) {
        const acknowledge = { agent_id, task_id, uuid }
        await this.schedule(encoding, { type: 'ACKNOWLEDGE', framework_id, acknowledge })
      }
    }
  }

  /** The tasks that have not been acknowledged as ended, read in pages. */
  async tasks(): Promise<Document[]> {
    return (await this.#pages('GET_TASKS')).flatMap(({ get_tasks }) => get_tasks.tasks)
  }

  /**
   * Nothing has crashed, operators can read the state, and all of it survives a restart of the
   * agent and a failover of the master.
   */
  async check({ keepsAgent = true } = {}): Promise<void> {
    this.#checkLogs()
    assert.is((await this.#master.operate({ type: 'GET_MASTER' })).get_master.epoch, 1)
    await this.#pages('GET_STATE')
    const state = await this.#fetch('/state', {})
    assert.is(state.status, 200, (await this.world.run(state.text())).slice(0, 300))
    await this.restart({ keepsAgent })
    await this.#pages('GET_STATE')
    this.#checkLogs()
  }

  /** Kills the agent and the master, and waits until the agent has registered again. */
  async restart({ keepsAgent = true } = {}): Promise<void> {
    await this.world.crash(this.#agent!)
    await this.#master.failOver()
    await this.#startAgent(keepsAgent)
  }

  #checkLogs(): void {
    const errors = ['m', 'a', 'g'].flatMap((node) =>
      this.world.troubles(node).filter(({ level }) => level === 'error'),
    )
    assert.is(errors.length, 0, JSON.stringify(errors[0])?.slice(0, 2000))
  }

  async #pages(type: string): Promise<Document[]> {
    const pages = [await this.#master.operate({ type, page_size: 1000 })]
    for (;;) {
      const { error, next_page_token: page_token } = pages.at(-1)
      assert.is(error, undefined, `${type}: ${error?.message}`)
      if (page_token === undefined) return pages
      pages.push(await this.#master.operate({ type, page_token }))
    }
  }

  async #startAgent(mustRegister = true): Promise<void> {
    const { world, operate } = this.#master
    const given = { work_dir: '/a', resources: 'cpus:4;mem:1024;disk:1000;ports:[31000-31009]' }
    const options = Value.Default(agentModule.options, given) as AgentOptions
    const context = { ports: world.ports('a'), cluster: 'meseta', node: 'a' }
    const children = await world.run(Promise.resolve(agentModule.children(options, context)))
    this.#agent = await world.start('a', { children })
    for (let second = 0; second < 20; second++) {
      await world.advance(1000)
      const [agent] = (await operate({ type: 'GET_AGENTS', page_size: 1 })).get_agents.agents
      if (agent === undefined) continue
      this.agentId = agent.agent_info.id
      return
    }
    this.#checkLogs()
    assert.not(mustRegister, 'the agent does not register')
  }

  async #send(
    encoding: Encoding,
    message: TopMessage,
    call: Document,
    subject: string,
    path: string,
  ): Promise<string | undefined> {
    const body = bytesOf(encoding, message, call)
    if (encoding === 'json' || encoding === 'msgpack') return this.#request(subject, body)
    const isScheduler = message === 'scheduler.Call'
    const type = encoding === 'http-json' ? 'application/json' : 'application/x-protobuf'
    const stream = isScheduler && call.type !== 'SUBSCRIBE' && { 'mesos-stream-id': this.#streamId }
    const headers = { 'content-type': type, accept: type, ...stream }
    const response = await this.#fetch(path, { method: 'POST', headers, body: body.slice() })
    if (!response.ok) {
      const words = await this.world.run(response.text())
      assert.is.not(response.status, 500, words.slice(0, 2000))
      return words
    }
    if (isScheduler && call.type === 'SUBSCRIBE') {
      this.#streamId = response.headers.get('mesos-stream-id') ?? ''
      void this.#read(response, encoding)
    }
    return undefined
  }

  #fetch(path: string, init: RequestInit): Promise<Response> {
    const request = new Request(`http://127.0.0.1:5050${path}`, init)
    return this.world.run(this.world.ports('g').http.fetch(request), 120_000)
  }

  /** The gateway writes one record at a time. */
  async #read(response: Response, encoding: Encoding): Promise<void> {
    for await (const record of response.body ?? []) {
      const bytes = record.subarray(record.indexOf(10) + 1)
      const read = encoding === 'http-protobuf' && fromProtobuf('scheduler.Event', bytes)
      if (read && !read.ok) throw new Error(read.error)
      this.events.push(read ? read.value : documentOf(bytes))
    }
  }

  async #request(subject: string, data: Uint8Array): Promise<string | undefined> {
    let answer: Document
    const inbox = `answers.${++this.#requests}`
    this.#connection.subscribe(inbox, (delivery) => {
      answer = delivery.noResponders ? { error: { message: 'nobody' } } : documentOf(delivery.data)
    })
    this.#connection.publish(subject, data, inbox)
    await this.world.until(() => answer !== undefined).finally(() => this.#checkLogs())
    assert.is.not(answer.error?.code, 'INTERNAL', answer.error?.message)
    return answer.error?.message
  }
}

function documentOf(data: Uint8Array): Document {
  const decoded = decode(data)
  if (!decoded.ok) throw new Error(decoded.error)
  return decoded.value.value
}
