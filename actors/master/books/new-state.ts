/** The initial state of a master. */

import { LRUCache } from 'lru-cache'
import { subjects } from '../../../protocol/subjects.ts'
import type { RateLimits } from '../../../protocol/v1/rate-limits.ts'
import { FairMap } from '../../../src/base/fair.ts'
import { Durations } from '../../../src/base/metrics/percentiles.ts'
import { emptyContents } from '../../../src/registry/index.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { noLists } from '../../../src/runtime/paging/index.ts'
import { noPolicy } from '../../../src/security/acl/index.ts'
import { version } from '../../../src/version.ts'
import type { Access } from '../access/index.ts'
import { newAdmissions } from '../agents/admission.ts'
import { domainOf, type MasterOptions } from '../options.ts'
import { Interned } from './interning.ts'
import { OfferTable } from './offer-table.ts'
import type { MasterState } from './state.ts'
import type { OpenState } from './write.ts'

export interface MasterArgs {
  readonly options: MasterOptions
  /** Parsed from `options.rate_limits`. */
  readonly rates: RateLimits
  readonly access: Access
  /** Nodes of all masters, including this one. */
  readonly masters: readonly string[]
  readonly registrar: Pid
  readonly allocator: Pid
}

/**
 * Number of unreachable agents whose addresses are remembered, to recognise their late requests.
 */
const SILENT_AGENTS_MAX = 100_000

/** Number of accepted offers that are remembered, to recognise repeated calls. */
const ACCEPTED_OFFERS_MAX = 10_000

/** Number of taken offers that can still be accepted. */
const TAKEN_OFFERS_MAX = 20_000

/** Number of nodes whose reports are kept. They must fit into one message. */
const HEALTH_REPORTS_MAX = 500

export function newState(
  { options, rates, access, masters, registrar, allocator }: MasterArgs,
  cx: Context,
): MasterState {
  const domain = domainOf(options)
  const id = cx.newId()
  const state: OpenState = {
    options,
    rates,
    access,
    policy: noPolicy,
    masters,
    subjects: subjects(cx.cluster),
    registrar,
    allocator,
    // Clients reach the master only through the broker, so it has no address.
    info: {
      id,
      ip: 0,
      port: 0,
      hostname: options.hostname || cx.host.hostname,
      pid: cx.self,
      version,
      ...(domain !== undefined && { domain }),
    },
    startMs: cx.now(),
    electedMs: 0,
    incompleteUntilMs: 0,
    lastEvent: 0,
    epoch: 0,
    registry: emptyContents(),
    agents: new Map(),
    agentsBySlot: [],
    freeSlots: [],
    agentsByPid: new Map(),
    agentsByName: new Map(),
    // With `maxSize` the table grows as needed. With `max` it would allocate its full size at once.
    silent: new LRUCache({ maxSize: SILENT_AGENTS_MAX, sizeCalculation: () => 1 }),
    transitions: new Map(),
    frameworks: new Map(),
    completedFrameworks: new FairMap(options.max_completed_frameworks),
    offers: new OfferTable(id),
    inverseOffers: new Map(),
    notices: new Map(),
    counters: new Map(),
    registryWrites: new Durations(() => cx.monotonic()),
    interned: new Interned(),
    admissions: newAdmissions(),
    removals: { waiting: new Map(), nextMs: 0 },
    pings: new Map(),
    agentVitals: new WeakMap(),
    healthReports: new LRUCache({ max: HEALTH_REPORTS_MAX }),
    kills: new WeakMap(),
    victims: new WeakMap(),
    executorsSeenMs: new WeakMap(),
    agentsWithVictims: new WeakSet(),
    drainStarts: new WeakMap(),
    accepted: new LRUCache({ maxSize: ACCEPTED_OFFERS_MAX, sizeCalculation: () => 1 }),
    taken: new LRUCache({ maxSize: TAKEN_OFFERS_MAX, sizeCalculation: () => 1 }),
    awaitsOverdue: false,
    backlogUntilMs: 0,
    offersWatchedUntilMs: 0,
    dropLines: { info: { endMs: 0, count: 0 }, warn: { endMs: 0, count: 0 } },
    misacknowledged: new WeakMap(),
    lists: noLists(),
    surveys: { underWay: false, waiting: [] },
    metering: {
      collectedMs: new WeakMap(),
      waiting: [],
      rows: 0,
      reports: [],
    },
    nextAgent: 0,
    nextFramework: 0,
    nextStream: 0,
  }
  return state
}
