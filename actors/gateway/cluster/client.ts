/**
 * Connects HTTP requests, which are not actors, with the cluster. They use the context of the
 * gateway's actor, so that their subscriptions and requests end with that actor. All waiting requests
 * are then refused. A step that throws fails only its own request.
 */

import { onBehalfOf } from '../../../protocol/access/speaker.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { SchedulerCalls } from '../../../src/cluster/scheduler-calls.ts'
import type { ChildSpec, Context, Outcome, Pid } from '../../../src/runtime/index.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import { type Audit, type AuditEntry, auditOfNode } from '../../../src/security/audit/index.ts'
import type { ResponseStream } from '../http/response-stream.ts'
import { CallRefused, refused } from '../http/responses.ts'
import { TrafficMetrics } from '../metrics/traffic.ts'
import { AgentAddresses } from './addresses.ts'
import { answerIn } from './answers.ts'
import { redetectLeader } from './redetect-leader.ts'
import { Retries } from './retries.ts'

/** Access to the cluster, as the gateway itself or on behalf of a login. */
export type Cluster = Omit<OwnCluster, 'onExit'>

/** Makes the actor of a stream, which calls `begun` or `refused` to answer the request. */
type StreamActor<T> = (
  id: string,
  begun: (value: T) => void,
  refused: (error: CallRefused) => void,
) => Omit<ChildSpec, 'restart'>

/** The part of a document that a login may see. */
export type Shown = <Document>(document: Document) => Document

/** The same access, with the login in all calls. */
export function clusterOnBehalfOf(cluster: Cluster, principal: string, shown?: Shown): Cluster {
  const { traffic, agents, offerIds, retries, scheduler, clock } = cluster
  return {
    traffic,
    agents,
    offerIds,
    retries,
    scheduler,
    clock,
    get underWay() {
      return cluster.underWay
    },
    run: (step) => cluster.run(step),
    stream: (output, actorOf) => cluster.stream(output, actorOf),
    audit: (entry) => cluster.audit({ ...entry, by: principal }),
    call: (subject, call, timeoutMs) =>
      cluster
        .call(subject, onBehalfOf(call, principal), timeoutMs)
        .then<Record<string, unknown>>(shown),
  }
}

export class OwnCluster {
  /** For the gateway's own work. */
  readonly traffic = new TrafficMetrics()
  readonly agents = new AgentAddresses()
  /** How the ids of the last compact offers begin, for `shortenIds`. */
  readonly offerIds: { prefix?: string } = {}
  readonly retries: Retries
  readonly scheduler: SchedulerCalls
  readonly clock: Clock
  readonly #cx: Context
  readonly #timeoutMs: number
  readonly #detector: Pid
  readonly #audit: Audit
  readonly #masterCall: string
  readonly #waiting = new Set<(error: CallRefused) => void>()
  /** What ends each stream, by its actor. */
  readonly #streams = new Map<Pid, () => void>()
  #ended = false

  constructor(cx: Context, timeoutMs: number, detector: Pid) {
    this.#cx = cx
    this.#timeoutMs = timeoutMs
    this.#detector = detector
    this.#audit = auditOfNode(cx)
    this.#masterCall = subjects(cx.cluster).masterCall
    this.clock = cx.ports.clock
    this.retries = new Retries(this.clock)
    this.scheduler = new SchedulerCalls(this.clock, cx.random, 0)
    cx.subscribe(subjects(cx.cluster).events('agent'), ({ data }) => this.agents.hear(data))
    cx.job(async (signal) => signal.addEventListener('abort', () => this.#end()))
  }

  /** Number of calls that wait for an answer. */
  get underWay(): number {
    return this.#waiting.size
  }

  /**
   * Calls `step`, whose effects the gateway's actor carries out in its next turn. Rejects with
   * CallRefused if the actor ends before `settle` is called.
   */
  run<T>(
    step: (cx: Context, settle: (value: T) => void, refuse: (error: CallRefused) => void) => void,
  ): Promise<T> {
    if (this.#ended) return Promise.reject(ended())
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const refuse = (error: unknown) => {
      this.#waiting.delete(reject)
      reject(error)
    }
    const settle = (value: T) => {
      this.#waiting.delete(reject)
      resolve(value)
    }
    this.#waiting.add(reject)
    try {
      step(this.#cx, settle, refuse)
    } catch (error) {
      refuse(error)
    }
    return promise
  }

  /**
   * Starts the actor that writes one client's stream. However that actor ends, the stream ends with
   * it. Rejects with CallRefused if the stream has not begun by then.
   */
  async stream<T>(output: ResponseStream, actorOf: StreamActor<T>): Promise<T> {
    try {
      return await this.run<T>((cx, begun, refuse) => {
        this.#streams.set(cx.spawn(actorOf(cx.newId(), begun, refuse)), () => {
          output.end()
          refuse(refused('CONNECTION_CLOSED'))
        })
      })
    } catch (error) {
      output.end()
      throw error
    }
  }

  /** A child of the gateway has ended. */
  onExit(child: Pid): void {
    this.#streams.get(child)?.()
    this.#streams.delete(child)
  }

  /** Records what the gateway does or refuses by itself. Masters and agents record its calls. */
  audit(entry: AuditEntry): void {
    this.run<void>((_, settle) => settle(this.#audit(entry))).catch(() => undefined)
  }

  /** Sends a call. Resolves with the answer; rejects with CallRefused. */
  async call(
    subject: string,
    call: object,
    timeoutMs = this.#timeoutMs,
  ): Promise<Record<string, unknown>> {
    // Encoded here, because the garbage collector keeps what a pending request refers to for long.
    const data = encode(call)
    const outcome = await this.run<Outcome<Uint8Array>>((cx, settle, refuse) => {
      const limit = cx.maxPayload
      if (data.length > limit) refuse(refused('TOO_LARGE', { size: data.length, limit }))
      else cx.request(subject, data, { timeoutMs }, settle)
    })
    if (!outcome.ok && subject === this.#masterCall && !this.#ended)
      redetectLeader(this.#detector, outcome.error, this.#cx)
    const answer = answerIn<Record<string, unknown>>(outcome)
    if (!answer.ok) throw answer.error
    return answer.value
  }

  #end(): void {
    this.#ended = true
    for (const reject of this.#waiting) reject(ended())
    this.#waiting.clear()
    for (const child of this.#streams.keys()) this.onExit(child)
  }
}

function ended(): CallRefused {
  return new CallRefused({ code: 'CONNECTION_CLOSED', message: 'The gateway is stopping.' })
}
