/** Transitions of frameworks. */

import {
  ActivateFramework,
  AddFramework,
  DeactivateFramework,
  type FrameworkOptions,
  RemoveFramework,
  ReviveOffers,
  SuppressOffers,
  UpdateFrameworkOptions,
} from '../../../protocol/allocator/index.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import { FairMap } from '../../../src/base/fair.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { ownerOfFramework } from '../../../src/security/acl/owners.ts'
import { rolesOf, type Subscription } from '../frameworks/validation.ts'
import { CompactWriter } from './compact-offers.ts'
import { count } from './counters.ts'
import { frameworkDocument } from './documents.ts'
import { announce } from './events.ts'
import { endExecutors } from './executors.ts'
import { grantsFor } from './grants.ts'
import { endInverseOffersOf, forgetInverseAnswers } from './inverse-offers.ts'
import { endOffers, rescindOffers } from './offers.ts'
import { operationsOf } from './operations.ts'
import type { Framework, MasterState } from './state.ts'
import { endTasks } from './tasks.ts'
import { type OpenFramework, open } from './write.ts'

/** Adds a framework that only agents have reported so far. */
export function recoverFramework(state: MasterState, info: FrameworkInfo, cx: Context): Framework {
  const framework = newFramework(state, info)
  addToAllocator(state, framework, cx)
  announceFramework(state, 'FRAMEWORK_ADDED', framework, cx)
  return framework
}

function newFramework(state: MasterState, info: FrameworkInfo): Framework {
  const id = info.id?.value || newFrameworkId(state)
  const framework: OpenFramework = {
    id,
    callSubject: state.subjects.frameworkCall(id),
    eventSubject: state.subjects.frameworkEvent(id),
    ...described(id, info),
    suppressedRoles: [],
    constraints: undefined,
    phase: 'recovered',
    format: 'msgpack',
    compact: undefined,
    streamId: '',
    registeredMs: undefined,
    reregisteredMs: undefined,
    tasks: new Map(),
    unreachable: new FairMap(state.options.max_unreachable_tasks_per_framework),
    completed: new FairMap(state.options.max_completed_tasks_per_framework),
    acknowledged: new Map(),
    operations: new Map(operationsOf(state, id)),
    offers: open(state).offers.newList(),
    answerMs: 0,
    offersTaken: 0,
    losses: [],
    failedOperations: [],
    drops: { count: 0, latest: new Map() },
    reportsDrops: false,
    isRestricted: false,
    dropEvents: { endMs: 0, count: 0 },
    acquiring: undefined,
    probe: undefined,
    rounds: 0,
    reconciliations: [],
  }
  open(state).frameworks.set(id, framework)
  open(state).completedFrameworks.delete(id)
  return framework
}

function newFrameworkId(state: MasterState): string {
  return `${state.info.id}-${String(open(state).nextFramework++).padStart(4, '0')}`
}

function described(
  id: string,
  info: FrameworkInfo,
): Pick<Framework, 'info' | 'capabilities' | 'roles'> {
  const capabilities = new Set((info.capabilities ?? []).map(({ type }) => type ?? 'UNKNOWN'))
  return {
    info: { ...info, id: { value: id } },
    capabilities,
    roles: rolesOf(info),
  }
}

function addToAllocator(state: MasterState, framework: Framework, cx: Context): void {
  const body = { framework: optionsOf(state, framework), active: false, used: [] }
  cx.send(state.allocator, AddFramework, body)
}

function optionsOf(state: MasterState, framework: Framework): FrameworkOptions {
  const { id, info, constraints } = framework
  return {
    framework_id: id,
    roles: [...framework.roles],
    suppressed_roles: [...framework.suppressedRoles],
    capabilities: [...framework.capabilities],
    ...(info.offer_filters && { offer_filters: info.offer_filters }),
    ...(constraints && { offer_constraints: constraints }),
    ...grantsFor(state, framework),
  }
}

/** What a SUBSCRIBE says besides its fields. */
export type Subscriber = Pick<Framework, 'format' | 'isRestricted'>

/**
 * Subscribes a framework, which is new if it is not `known`. It gets offers once it listens
 * (frameworks/liveness.ts).
 */
export function subscribeFramework(
  state: MasterState,
  known: Framework | undefined,
  subscription: Subscription,
  { format, isRestricted }: Subscriber,
  cx: Context,
): Framework {
  const framework = open(known ?? newFramework(state, subscription.framework_info))
  const firstTime = framework.registeredMs === undefined
  if (firstTime) framework.registeredMs = cx.now()
  else framework.reregisteredMs = cx.now()
  framework.phase = 'subscribing'
  framework.format = format
  framework.isRestricted = isRestricted
  framework.answerMs = 0
  const { compact_offers } = subscription
  framework.compact = compact_offers && new CompactWriter(state.offers, compact_offers.cache_size)
  framework.reportsDrops = subscription.report_dropped_calls === true
  framework.streamId = `${state.epoch}-${++open(state).nextStream}`
  // Agents checkpoint every task, so a running framework may begin to rely on that.
  if (subscription.framework_info.checkpoint)
    framework.info = { ...framework.info, checkpoint: true }
  describe(framework, subscription)
  if (known === undefined) addToAllocator(state, framework, cx)
  else updateAllocator(state, framework, cx)
  announceFramework(state, firstTime ? 'FRAMEWORK_ADDED' : 'FRAMEWORK_UPDATED', framework, cx)
  return framework
}

/** Changes a subscribed framework. Returns whether its agents must be notified. */
export function updateFramework(
  state: MasterState,
  framework: Framework,
  subscription: Subscription,
  cx: Context,
): boolean {
  const former = JSON.stringify(framework.info)
  describe(open(framework), subscription)
  const lost = [...framework.offers].filter(({ share }) => !framework.roles.includes(share.role))
  rescindOffers(state, lost, cx)
  updateAllocator(state, framework, cx)
  if (JSON.stringify(framework.info) === former) return false
  announceFramework(state, 'FRAMEWORK_UPDATED', framework, cx)
  return true
}

/** Keeps user and checkpoint. */
function describe(framework: OpenFramework, subscription: Subscription): void {
  const { framework_info, suppressed_roles = [], offer_constraints } = subscription
  const { checkpoint: _, ...info } = framework_info
  const { user, checkpoint } = framework.info
  const next = { ...info, user, ...(checkpoint !== undefined && { checkpoint }) }
  Object.assign(framework, described(framework.id, next))
  framework.suppressedRoles = suppressed_roles
  framework.constraints = offer_constraints
}

export function updateAllocator(state: MasterState, framework: Framework, cx: Context): void {
  cx.send(state.allocator, UpdateFrameworkOptions, { framework: optionsOf(state, framework) })
}

/** Implements SUPPRESS and REVIVE. Without roles, all roles of the framework. */
export function suppressFramework(
  state: MasterState,
  framework: Framework,
  roles: readonly string[],
  suppressed: boolean,
  cx: Context,
): void {
  const concerned = roles.length === 0 ? framework.roles : roles
  const others = framework.suppressedRoles.filter((role) => !concerned.includes(role))
  open(framework).suppressedRoles = suppressed ? [...others, ...concerned] : others
  const message = suppressed ? SuppressOffers : ReviveOffers
  cx.send(state.allocator, message, { framework_id: framework.id, roles: [...roles] })
}

/** The framework is listening, and gets offers. */
export function connectFramework(state: MasterState, framework: Framework, cx: Context): void {
  open(framework).phase = 'connected'
  cx.send(state.allocator, ActivateFramework, { framework_id: framework.id })
}

/** An event had no subscriber. Stops offers until the framework proves that it listens. */
export function markSuspect(state: MasterState, framework: Framework, cx: Context): void {
  open(framework).phase = 'subscribing'
  rescindOffers(state, [...framework.offers], cx)
  cx.send(state.allocator, DeactivateFramework, { framework_id: framework.id })
}

/** The framework no longer listens. Its tasks continue during its failover time-out. */
export function disconnectFramework(state: MasterState, framework: Framework, cx: Context): void {
  // Set first, because otherwise it would be notified of each ended offer.
  open(framework).phase = 'disconnected'
  open(framework).compact = undefined
  rescindOffers(state, [...framework.offers], cx)
  endInverseOffersOf(state, framework, cx)
  const { id } = framework
  cx.send(state.allocator, DeactivateFramework, { framework_id: id })
  const body = { framework_id: { value: id } }
  const event = { type: 'FRAMEWORK_DISCONNECTED', framework_disconnected: body } as const
  announce(state, 'framework', id, event, cx)
}

/** Removes a framework and everything that belongs to it. */
export function removeFramework(state: MasterState, framework: Framework, cx: Context): void {
  const { id, info, registeredMs, completed } = framework
  endOffers(state, [...framework.offers], cx)
  endInverseOffersOf(state, framework, cx)
  forgetInverseAnswers(state, id)
  endExecutors(state, id)
  endTasks(state, framework, cx)
  cx.send(state.allocator, RemoveFramework, { framework_id: id })
  open(state).frameworks.delete(id)
  const ended = { info, registeredMs, unregisteredMs: cx.now(), tasks: [...completed.values()] }
  open(state).completedFrameworks.set(id, ended, ownerOfFramework(state.access.acls, info))
  count(state, 'master/frameworks_removed')
  const event = { type: 'FRAMEWORK_REMOVED', framework_removed: { framework_info: info } } as const
  announce(state, 'framework', id, event, cx)
}

function announceFramework(
  state: MasterState,
  type: 'FRAMEWORK_ADDED' | 'FRAMEWORK_UPDATED',
  framework: Framework,
  cx: Context,
): void {
  const body = { framework: frameworkDocument(framework) }
  const event =
    type === 'FRAMEWORK_ADDED' ? { type, framework_added: body } : { type, framework_updated: body }
  announce(state, 'framework', framework.id, event, cx)
}
