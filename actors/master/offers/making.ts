/** Creates offers from allocations, and handles their time-outs and declines. */
import { type Allocation, agentOfShare, type Share } from '../../../protocol/allocator/index.ts'
import type { CallOf } from '../../../protocol/scheduler/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Filters, OfferId } from '../../../protocol/v1/index.ts'
import { contains, isShared, resources } from '../../../src/resources/index.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import { reportDrop } from '../books/dropped-calls.ts'
import {
  canSplice,
  encodeCompactOffers,
  encodeEvent,
  encodeOffers,
  offerDocument,
} from '../books/encoding.ts'
import { encodeJsonOffers } from '../books/encoding-json.ts'
import { silenceSubject } from '../books/events.ts'
import {
  addOffers,
  declineOffers,
  isWatched,
  rescindOffers,
  returnShares,
} from '../books/offers.ts'
import {
  type Agent,
  type Framework,
  isActive,
  isInService,
  type MasterState,
  type Offer,
  type OfferBatch,
} from '../books/state.ts'
import { ignored, mismatch } from '../faults/fields.ts'
import { awaitOverdue, recentWaitOf } from './lending.ts'

/** Maximum number of offers in one event: a few milliseconds of work. */
const WHOLE_OFFERS_MAX = 128
const COMPACT_OFFERS_MAX = 250
/** Maximum payload, which every broker accepts (NATS' default limit is 1 MiB). */
const EVENT_BYTES_MAX = 512 * 1024
/** How long other frameworks get the resources of an offer that could not be sent. */
const UNSENDABLE_SECONDS = 60

/**
 * ALLOCATION: makes one offer for each share. Shares whose framework or agent has left are
 * returned. Many shares take several turns, and the allocator gets its answer after the last one.
 */
export function makeOffers(
  state: MasterState,
  { shares }: Payload<typeof Allocation>,
  cx: Context,
): void {
  const allocator = cx.hold()
  inSlices(offering(state, shares, cx), cx, () => {
    if (state.options.offer_timeout_ms > 0) awaitTimeout(state, cx)
    awaitOverdue(state, cx)
    cx.answer(allocator, { backlog_ms: recentWaitOf(state, cx.monotonic()) })
  })
}

/** Each step publishes its offers, so every offer in the books has been sent. */
function* offering(
  state: MasterState,
  shares: readonly Share[],
  cx: Context,
): Generator<void, void> {
  const batches = new Map<string, Share[]>()
  for (const share of shares) {
    const batch = batches.get(share.framework_id)
    if (batch === undefined) batches.set(share.framework_id, [share])
    else batch.push(share)
  }
  for (const [id, all] of batches) {
    for (let at = 0; at < all.length;) {
      const framework = state.frameworks.get(id)
      const most = compactStreamOf(state, framework, cx) ? COMPACT_OFFERS_MAX : WHOLE_OFFERS_MAX
      offerTo(state, framework, all.slice(at, at + most), cx)
      at += most
      yield
    }
  }
}

/** Operators who watch offers get the same bytes as the framework, and could not read compact ones. */
function compactStreamOf(state: MasterState, framework: Framework | undefined, cx: Context) {
  return isWatched(state, cx) ? undefined : framework?.compact
}

function offerTo(
  state: MasterState,
  framework: Framework | undefined,
  given: readonly Share[],
  cx: Context,
): void {
  if (framework === undefined || !isActive(framework)) {
    returnShares(state, given, undefined, cx)
    return
  }
  const agents: Agent[] = []
  const shares: Share[] = []
  const unwanted: Share[] = []
  // Agents of a kind have the same list, so most need no search for volumes.
  let withoutVolumes: Share['resources'] | undefined
  for (const share of given) {
    const agent = agentOfShare(state, share)
    if (share.resources !== withoutVolumes && !share.resources.some(isShared))
      withoutVolumes = share.resources
    const isUsable =
      agent !== undefined &&
      isInService(state, agent) &&
      (share.resources === withoutVolumes || !hasDestroyedVolume(share, agent))
    if (isUsable) {
      agents.push(agent)
      shares.push(share)
    } else unwanted.push(share)
  }
  returnShares(state, unwanted, undefined, cx)
  if (shares.length > 0) publishOffers(state, { framework, agents, shares }, cx)
}

/** A shared volume can be destroyed while an allocation of it is on its way. */
function hasDestroyedVolume(share: Share, { total }: Agent): boolean {
  return share.resources.some((each) => isShared(each) && !contains(total, resources([each])))
}

/** Books and sends a batch. If the event has no subscriber, its offers end at once (frameworks/liveness.ts). */
function publishOffers(state: MasterState, batch: OfferBatch, cx: Context): void {
  const { framework, agents, shares } = batch
  const stream = compactStreamOf(state, framework, cx)
  const compact = stream?.write(batch)
  const data = compact ? encodeCompactOffers(state, framework, compact) : encodeWhole(state, batch)
  if (data.length <= Math.min(cx.maxPayload, shares.length > 1 ? EVENT_BYTES_MAX : Infinity)) {
    addOffers(state, batch, cx)
    cx.publish(framework.eventSubject, data, { reply: silenceSubject(state, framework) })
    count(state, 'master/events_sent/offers')
    if (!compact && isWatched(state, cx))
      cx.publish(state.subjects.offers(framework.id), data.slice())
    return
  }
  if (compact) stream?.withdraw(compact)
  if (shares.length === 1) {
    const fields = { framework: framework.id, agent: agents[0]!.id, bytes: data.length }
    cx.log('warn', 'an offer is too large for the broker', fields)
    returnShares(state, shares, UNSENDABLE_SECONDS, cx)
    return
  }
  const middle = shares.length >> 1
  for (const half of [[0, middle], [middle]]) {
    const smaller = { framework, agents: agents.slice(...half), shares: shares.slice(...half) }
    publishOffers(state, smaller, cx)
  }
}

function encodeWhole(state: MasterState, batch: OfferBatch): Uint8Array {
  const { framework, agents, shares } = batch
  if (framework.format === 'json') return encodeJsonOffers(state, batch)
  if (agents.every((agent) => canSplice(framework, agent))) return encodeOffers(state, batch)
  const { prefix, nextSerial } = state.offers
  const offers = shares.map((share, index) =>
    offerDocument({ id: prefix + (nextSerial + index), framework, agent: agents[index]!, share }),
  )
  return encodeEvent(state, framework, { offers })
}

/** A single timer for all offers, because they are stored in the order of their creation. */
function awaitTimeout(state: MasterState, cx: Context): void {
  const [oldest] = state.offers.values()
  if (oldest === undefined) return
  const dueMs = oldest.createdMs + state.options.offer_timeout_ms
  cx.after('offer time-out', Math.max(0, dueMs - cx.monotonic()), () => {
    const overdue: Offer[] = []
    for (const offer of state.offers.values()) {
      if (offer.createdMs + state.options.offer_timeout_ms > cx.monotonic()) break
      overdue.push(offer)
    }
    rescindOffers(state, overdue, cx)
    awaitTimeout(state, cx)
  })
}

export function decline(
  state: MasterState,
  framework: Framework,
  { decline: { offer_ids = [], offer_ranges = [], filters } }: CallOf<'DECLINE'>,
  cx: Context,
): undefined {
  const before = state.offers.size
  declineOffers(state, framework, offer_ids, offer_ranges, refuseSeconds(filters), cx)
  if (before - state.offers.size < offer_ids.length)
    reportForeignId(state, framework, 'DECLINE', 'decline.offer_ids', offer_ids, cx)
}

/** An answer may cross the end of its offer, so only an id that no master has made is a mistake. */
export function reportForeignId(
  state: MasterState,
  framework: Framework,
  call: string,
  field: string,
  ids: readonly OfferId[],
  cx: Context,
): void {
  const index = ids.findIndex(({ value }) => !/-O\d+$/.test(value))
  if (index < 0) return
  const problem = mismatch('must be the id of an offer', ids[index]!.value)
  reportDrop(state, framework, ignored(call, `${field}[${index}].value`, problem), cx)
}

/**
 * As in Mesos: absent, negative and unparsable values mean 5 s, 0 means no filter, and the maximum
 * is a year.
 */
export function refuseSeconds(filters: Filters | undefined): number | undefined {
  const seconds = filters?.refuse_seconds ?? REFUSE_SECONDS_DEFAULT
  if (seconds === 0) return undefined
  return seconds > 0 ? Math.min(seconds, REFUSE_SECONDS_MAX) : REFUSE_SECONDS_DEFAULT
}

const REFUSE_SECONDS_DEFAULT = 5
const REFUSE_SECONDS_MAX = 365 * 24 * 3600
