/**
 * Measures how long frameworks take to answer offers, by listening on the broker. It follows one
 * offer at a time and then pauses, because reading every message would slow the benchmark down.
 *
 * The master takes any subscriber of a framework's events for the framework. So the sampler listens
 * only to frameworks that have made a call since SUBSCRIBE. Otherwise the first offers could go out
 * before a new framework listens, and it would wait for ever.
 */
import { createHistogram } from 'node:perf_hooks'

import { defaultCluster, subjects } from '../../protocol/subjects.ts'
import type { NatsConnection } from './bare-nats.ts'
import { type Latency, latencyOf } from './measure.ts'
import { answersOffer, offerIdsIn, readCall, readEvent } from './scheduler-messages.ts'

/** As in `-o json`. */
export interface AnswerTimes {
  /** From an offer to its ACCEPT or DECLINE. Null if none was answered. */
  readonly answer_ms: Latency | null
  /** Sampled offers that had no answer within 10 s, and were not rescinded. */
  readonly offers_unanswered: number
}

const answerMs = 10_000
const leastPauseMs = 50
const longestPauseMs = 1000
const names = subjects(defaultCluster)

export class AnswerSampler {
  readonly #nats: NatsConnection
  readonly #nanoseconds = createHistogram()
  /** The ids of the frameworks that are known to listen. */
  readonly #listening = new Set<string>()
  #unanswered = 0
  #subscriptions: Array<{ unsubscribe(): void }> = []
  #timer: NodeJS.Timeout | undefined

  constructor(nats: NatsConnection) {
    this.#nats = nats
    this.#sample()
  }

  figures(): AnswerTimes {
    const answer_ms = this.#nanoseconds.count > 0 ? latencyOf(this.#nanoseconds) : null
    return { answer_ms, offers_unanswered: this.#unanswered }
  }

  stop(): void {
    clearTimeout(this.#timer)
    for (const each of this.#subscriptions.splice(0)) each.unsubscribe()
  }

  #sample(): void {
    const begunMs = performance.now()
    let offer: { readonly id: string; readonly ms: number } | undefined
    let heartbeats = 0
    const pause = () => {
      this.stop()
      const ms = Math.min(longestPauseMs, Math.max(leastPauseMs, 9 * (performance.now() - begunMs)))
      this.#after(ms, () => this.#sample())
    }
    const hear = (data: Uint8Array, nowMs: number) => {
      const event = readEvent(data, offer ? ['RESCIND'] : ['OFFERS', 'HEARTBEAT'])
      if (event?.type === 'RESCIND' && event.rescind.offer_id.value === offer?.id) pause()
      if (offer !== undefined) return
      if (event?.type === 'HEARTBEAT' && ++heartbeats > 1) this.#awaitCall()
      if (event?.type !== 'OFFERS') return
      const ids = offerIdsIn(event)
      offer = { id: ids[Math.floor(Math.random() * ids.length)] ?? '', ms: nowMs }
      this.#after(answerMs, () => {
        this.#unanswered++
        this.#awaitCall()
      })
    }
    for (const id of this.#listening) this.#listen(names.frameworkEvent(id), hear)
    this.#listen(names.frameworkCalls, (data, nowMs, subject) => {
      const id = names.parseFrameworkCall(subject)
      if (id !== undefined && !this.#listening.has(id) && provesListening(data)) {
        this.#listening.add(id)
        this.#listen(names.frameworkEvent(id), hear)
      }
      const call = offer && readCall(data, ['ACCEPT', 'DECLINE'])
      if (!offer || !call || !answersOffer(call, offer.id)) return
      this.#nanoseconds.record(Math.max(1, Math.round((nowMs - offer.ms) * 1e6)))
      pause()
    })
  }

  /** While anybody listens to its events, the master cannot notice that a framework has gone. */
  #awaitCall(): void {
    this.stop()
    this.#listening.clear()
    this.#sample()
  }

  #listen(subject: string, hear: (data: Uint8Array, nowMs: number, subject: string) => void): void {
    if (this.#nats.isClosed()) return
    this.#subscriptions.push(
      this.#nats.subscribe(subject, {
        callback: (_, message) => hear(message.data, performance.now(), message.subject),
      }),
    )
  }

  #after(ms: number, act: () => void): void {
    this.#timer = setTimeout(act, ms).unref()
  }
}

function provesListening(data: Uint8Array): boolean {
  const call = readCall(data)
  return call !== undefined && call.type !== 'SUBSCRIBE'
}
