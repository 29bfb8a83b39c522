/**
 * A minimal scheduler without the SDK, so that a benchmark measures the cluster, not the framework.
 * Over NATS it needs only `nats` and `msgpackr`, and many schedulers share one connection.
 */
import { Packr, Unpackr } from 'msgpackr'
import {
  type AgentPart,
  type AllocationPart,
  type CompactOffers,
  OfferCache,
  shortenIds,
} from '../../protocol/scheduler/compact-offers.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { Offer, OfferOperation } from '../../protocol/v1/offer.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import type { NatsConnection } from './bare-nats.ts'
import { BenchError } from './failure.ts'

export interface LightEvents {
  /** It asks for compact offers. Its offers then share their parts, and must not be changed. */
  readonly isCompact?: boolean
  /** Includes the event's size in bytes, for comparison with other ways to send the same amount. */
  readonly offers?: (offers: readonly Offer[], scheduler: LightScheduler, bytes: number) => void
  /** The status is acknowledged afterwards. */
  readonly update?: (status: TaskStatus, scheduler: LightScheduler) => void
  /** Hears of an ERROR event, a lost stream, and what the others throw. Default: the process crashes. */
  readonly failed?: (error: unknown) => void
}

export interface LightScheduler {
  readonly id: string
  decline(offers: readonly Offer[], refuseSeconds: number): void
  accept(
    offers: readonly Offer[],
    operations: readonly OfferOperation[],
    refuseSeconds: number,
  ): void
  suppress(): void
  revive(): void
  /** Ends the framework. Resolves when the master has accepted the call. */
  teardown(): Promise<void>
  /** Stops listening, without a word to the master. */
  close(): void
}

/** The events that a scheduler reads. */
export type LightEvent =
  | {
      readonly type: 'OFFERS'
      readonly offers: { readonly offers?: readonly Offer[]; readonly compact?: CompactOffers }
    }
  | { readonly type: 'UPDATE'; readonly update: { readonly status: TaskStatus } }
  | { readonly type: 'ERROR'; readonly error: { readonly message: string } }

/** A way to the master for one framework. */
export interface Channel {
  /** Sends SUBSCRIBE, and resolves when the master has accepted it. */
  subscribe(
    call: object,
    hear: (event: LightEvent, bytes: number) => void,
    fail: (error: unknown) => void,
  ): Promise<void>
  send(call: object): void
  /** Resolves when the master has accepted the call. */
  request(call: object): Promise<unknown>
  close(): void
}

const packr = new Packr({ useRecords: false, variableMapSize: true })
const unpackr = new Unpackr({ useRecords: false, mapsAsObjects: true })
const decoder = new TextDecoder()
const codecs = {
  msgpack: {
    write: (call: object) => packr.pack(call),
    read: (data: Uint8Array) => unpackr.unpack(data),
  },
  json: {
    write: (call: object) => Buffer.from(JSON.stringify(call)),
    read: (data: Uint8Array) => JSON.parse(decoder.decode(data)),
  },
}
const replyTimeoutMs = 60_000

export function natsChannel(
  nats: NatsConnection,
  cluster: string,
  id: string,
  format: keyof typeof codecs = 'msgpack',
): Channel {
  const { write, read } = codecs[format]
  const names = subjects(cluster)
  const subject = names.frameworkCall(id)
  let stream_id: string | undefined
  let close = () => {}
  const pack = (call: object) => write(stream_id === undefined ? call : { ...call, stream_id })
  const request = async (call: object) => {
    const { data } = await nats.request(subject, pack(call), { timeout: replyTimeoutMs })
    const reply = read(data)
    if (reply.error !== undefined) throw new BenchError(`${id}: ${reply.error.message}`)
    return reply
  }
  return {
    async subscribe(call, hear) {
      // It listens first, so that it misses no event.
      const subscription = nats.subscribe(names.frameworkEvent(id), {
        callback: (_error, { data }) => hear(read(data), data.length),
      })
      close = () => subscription.unsubscribe()
      stream_id = (await request(call)).stream_id
    },
    send: (call) => nats.publish(subject, pack(call)),
    request,
    close: () => close(),
  }
}

/** Subscribes a framework under its own id, over NATS. */
export function lightScheduler(
  nats: NatsConnection,
  cluster: string,
  id: string,
  events: LightEvents,
  role?: string,
): Promise<LightScheduler> {
  return subscribeOn(natsChannel(nats, cluster, id), id, events, role)
}

export async function subscribeOn(
  channel: Channel,
  id: string,
  events: LightEvents,
  role = 'bench',
): Promise<LightScheduler> {
  const { failed = crash } = events
  const framework_id = { value: id }
  let isEnding = false
  const send = (type: string, fields: object) => channel.send({ type, framework_id, ...fields })
  const cache = new OfferCache<AgentPart, AllocationPart, Offer>({
    agent: (part) => part,
    allocation: (part) => part,
    offer: (value, agent, allocation) =>
      Object.assign({ id: { value }, framework_id }, agent, allocation),
  })
  let idPrefix: string | undefined
  const withOffers = (offers: readonly Offer[], refuse_seconds: number, prefix?: string) => ({
    ...shortenIds(
      offers.map((offer) => offer.id),
      prefix,
    ),
    filters: { refuse_seconds },
  })
  const scheduler: LightScheduler = {
    id,
    decline: (offers, refuseSeconds) =>
      send('DECLINE', { decline: withOffers(offers, refuseSeconds, idPrefix) }),
    accept: (offers, operations, refuseSeconds) =>
      send('ACCEPT', { accept: { ...withOffers(offers, refuseSeconds), operations } }),
    suppress: () => send('SUPPRESS', { suppress: {} }),
    revive: () => send('REVIVE', { revive: {} }),
    async teardown() {
      isEnding = true
      await channel.request({ type: 'TEARDOWN', framework_id })
      channel.close()
    },
    close: () => channel.close(),
  }
  const hear = (event: LightEvent, bytes: number) => {
    try {
      if (event.type === 'OFFERS') {
        const { compact } = event.offers
        const offers = compact ? cache.read(compact) : event.offers.offers
        if (offers === undefined) throw new BenchError(`${id}: an event with offers was lost`)
        idPrefix = compact?.id_prefix
        events.offers?.(offers, scheduler, bytes)
      } else if (event.type === 'UPDATE') {
        const { status } = event.update
        events.update?.(status, scheduler)
        const { agent_id, task_id, uuid } = status
        if (uuid !== undefined) send('ACKNOWLEDGE', { acknowledge: { agent_id, task_id, uuid } })
      } else if (event.type === 'ERROR' && !isEnding)
        throw new BenchError(`${id}: ${event.error.message}`)
    } catch (error) {
      failed(error)
    }
  }
  const framework_info = {
    id: framework_id,
    user: 'root',
    name: id,
    roles: [role],
    capabilities: [
      { type: 'MULTI_ROLE' },
      { type: 'RESERVATION_REFINEMENT' },
      { type: 'GPU_RESOURCES' },
    ],
  }
  const subscribe = { framework_info, ...(events.isCompact && { compact_offers: {} }) }
  const call = { type: 'SUBSCRIBE', framework_id, subscribe }
  await channel.subscribe(call, hear, failed)
  return scheduler
}

/** Outside the client library, which would catch it. */
function crash(error: unknown): void {
  queueMicrotask(() => {
    throw error
  })
}
