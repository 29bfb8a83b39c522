/**
 * `POST /api/v1/executor` of an agent: SUBSCRIBE opens a stream of events, and all other calls are
 * answered at once.
 */

import { LRUCache } from 'lru-cache'
import { type Call, type CallOf, validateCall } from '../../../protocol/agent/executor.ts'
import { GetAgentState, GetContainers } from '../../../protocol/operator/index.ts'
import { allocatedRole } from '../../../src/security/acl/index.ts'
import { authorize } from '../access/viewers.ts'
import { agentCaller } from '../cluster/ask-agent.ts'
import type { GatewayContext } from '../context.ts'
import {
  CallRefused,
  checked,
  empty,
  refused,
  refusing,
  streamResponse,
} from '../http/responses.ts'
import { executorStatus } from '../http/status-codes.ts'
import type { Wire } from '../v1/protobuf/index.ts'
import { answerWire, readCall } from '../v1/requests.ts'
import { type ExecutorSubscription, executorStream } from './executor-stream.ts'

/** What is known of executors that have subscribed here. A forgotten one is looked up again. */
const knownMax = 100_000

export class Executors {
  readonly #agent: string
  readonly #context: GatewayContext
  readonly #known = new LRUCache<string, ExecutorSubscription>({ max: knownMax })

  constructor(agent: string, context: GatewayContext) {
    this.#agent = agent
    this.#context = context
  }

  async answer(request: Request): Promise<Response> {
    const document = await readCall(request, 'executor.Call', this.#context)
    // Its ids have no meaning, and may be any text.
    if (document.type === 'HEARTBEAT') return empty(202)
    // Some clients leave out the body of SUBSCRIBE, which is empty for a new executor.
    const call = checked(validateCall({ ...document, subscribe: document.subscribe ?? {} }))
    const answer =
      call.type === 'SUBSCRIBE'
        ? this.#subscribe(call, answerWire(request.headers))
        : this.#forward(call)
    return answer.catch(refusing(executorStatus))
  }

  async #forward(call: Call): Promise<Response> {
    const { address } = this.#known.get(keyOf(call)) ?? (await this.#find(call))
    const { cluster, subjects } = this.#context
    await cluster.call(subjects.executorCall(address), call)
    return empty(202)
  }

  /**
   * Tries the known container first: a restarted agent waits only seconds for all its executors,
   * and listing its containers for each of them would take longer.
   */
  async #subscribe(call: CallOf<'SUBSCRIBE'>, wire: Wire): Promise<Response> {
    const known = this.#known.get(keyOf(call))
    if (known === undefined) return this.#open(call, wire, await this.#find(call))
    try {
      return await this.#open(call, wire, known)
    } catch (error) {
      if (!(error instanceof CallRefused)) throw error
      // The executor may be the successor of the known one.
      const found = await this.#find(call)
      if (found === known) throw error
      return this.#open(call, wire, found)
    }
  }

  async #open(call: CallOf<'SUBSCRIBE'>, wire: Wire, known: ExecutorSubscription) {
    const { cluster, options } = this.#context
    // Only the newest stream of an executor counts.
    known.output?.end()
    const output = cluster.traffic.stream('executor')
    known.output = output
    const { mark } = known
    const marked = mark === undefined ? call : { ...call, subscribe: { ...call.subscribe, mark } }
    const { call_timeout_ms: timeoutMs } = options
    await cluster.stream<void>(output, (id, begun, refused) =>
      executorStream(id, { call: marked, wire, known, output, timeoutMs, begun, refused }),
    )
    return streamResponse(output.body, { 'content-type': wire })
  }

  /** The container of an executor, which HTTP calls do not name. */
  async #find(call: Call): Promise<ExecutorSubscription> {
    const framework = call.framework_id.value
    const executor = call.executor_id.value
    const { get_containers } = await agentCaller(this.#agent, this.#context)(GetContainers, {})
    const container = get_containers.containers.find(
      (each) => each.framework_id?.value === framework && each.executor_id?.value === executor,
    )?.container_id.value
    if (container === undefined)
      throw refused('UNKNOWN_EXECUTOR', { framework_id: framework, executor_id: executor })
    const known = this.#known.get(keyOf(call))
    if (known?.address.container === container) return known
    await this.#authorize(call)
    const address = { agent: this.#agent, framework, executor, container }
    const found = { address, output: undefined, mark: undefined }
    this.#known.set(keyOf(call), found)
    return found
  }

  /**
   * A login may speak for an executor that it could have launched. Agents do not check that, but
   * their lists already leave out the executors of other teams.
   */
  async #authorize({ framework_id, executor_id }: Call): Promise<void> {
    if (this.#context.principal === undefined) return
    const { get_state } = await agentCaller(this.#agent, this.#context)(GetAgentState, {})
    const framework = get_state.get_frameworks.frameworks.find(
      ({ framework_info }) => framework_info.id?.value === framework_id.value,
    )?.framework_info
    const executor = get_state.get_executors.executors.find(
      ({ executor_info: info }) =>
        info.framework_id?.value === framework_id.value &&
        info.executor_id.value === executor_id.value,
    )?.executor_info
    authorize(this.#context, 'use_role', allocatedRole(executor))
    authorize(this.#context, 'run_tasks', executor?.command?.user ?? framework?.user ?? '')
  }
}

function keyOf({ framework_id, executor_id }: Call): string {
  return `${framework_id.value}\n${executor_id.value}`
}
