/**
 * Messages between frameworks and the leading master: Mesos v1's scheduler API, field for field.
 *
 * Calls go to `frameworkCall(id)`, and events arrive on `frameworkEvent(id)` (see subjects.ts). A
 * call sent as a request is answered with an empty document when it is accepted, or with an
 * `ErrorReply`. Events report its results.
 */
import Type, { type Static, type TProperties } from 'typebox'
import { accepted } from '../schemas/calls.ts'
import { type AnyOf, type Member, member, validator } from '../schemas/family.ts'
import { Bytes, Double, Int32, named, Uint64 } from '../schemas/schema.ts'
import { MasterInfo } from '../v1/agent.ts'
import { KillPolicy } from '../v1/command.ts'
import {
  Filters,
  FrameworkInfo,
  OfferConstraints,
  Request,
  UnsatisfiableRequest,
} from '../v1/framework.ts'
import {
  AgentId,
  ExecutorId,
  FrameworkId,
  frameworkIdProblem,
  OfferId,
  OperationId,
  TaskId,
  wrongIdField,
} from '../v1/ids.ts'
import { InverseOffer, Offer, OfferOperation } from '../v1/offer.ts'
import { ResourceProviderId } from '../v1/resources.ts'
import { OperationStatus, TaskStatus } from '../v1/status.ts'
import { CompactOffers, CompactOffersCapability, OfferRanges } from './compact-offers.ts'
import { DroppedCall } from './dropped-calls.ts'
import { ListTaskFilesCall, ReadTaskFileCall, wrongTaskFileId } from './task-files.ts'

export { DroppedCall }

// --- Calls ---

/** The answer to an accepted call. */
export const Accepted = accepted

/**
 * One subscription of one instance. Meseta only: two instances of a framework share its subjects,
 * so each recognises its events by this field. A call with a replaced stream is refused; a call
 * without the field is accepted.
 */
const StreamId = Type.Optional(Type.String())

const subscribed = Type.Object({
  framework_id: FrameworkId,
  /** How often the master sends HEARTBEAT. Subscribe again after three intervals without an event. */
  heartbeat_interval_seconds: Type.Optional(Double),
  master_info: Type.Optional(MasterInfo),
  /** Meseta only. What the master preempts for; absent if it does not. */
  preemption: Type.Optional(Type.Enum(['guarantees', 'shares'])),
  /** COMPAT(0.9.0): its scheduler sets `never_preempts` only if this is true. It comes with `preemption`. */
  preemption_optional: Type.Optional(Type.Boolean()),
  /** Meseta only. The longest that room is kept for a large task; absent if that is a day. */
  nomination_timeout_ms: Type.Optional(Type.Number()),
})

const subscribeReply = Type.Object({
  type: Type.Optional(Type.Literal('SUBSCRIBED')),
  /** As in the event SUBSCRIBED. */
  subscribed: Type.Optional(subscribed),
  framework_id: FrameworkId,
  stream_id: StreamId,
  /** Subject for all further calls. */
  call_subject: Type.String(),
  /**
   * Subject of the events. Subscribe to it before the first offers, because SUBSCRIBED arrives
   * there too.
   */
  event_subject: Type.String(),
  /** The epoch of the answering master. */
  epoch: Type.Optional(Uint64),
})
/** The answer to SUBSCRIBE: the framework's id and subjects. */
export interface SubscribeReply extends Static<typeof subscribeReply> {}
export const SubscribeReply = named<SubscribeReply>('SubscribeReply', subscribeReply)

const framework = { framework_id: FrameworkId, stream_id: StreamId }

/** A call of a subscribed framework. */
function call<const Name extends string, Fields extends TProperties>(
  name: Name,
  doc: string,
  fields: Fields,
): Member<Name, typeof framework & Fields, typeof Accepted> {
  return member(name, doc, { ...framework, ...fields }, Accepted)
}

const subscription = {
  framework_info: FrameworkInfo,
  suppressed_roles: Type.Optional(Type.Array(Type.String())),
  offer_constraints: Type.Optional(OfferConstraints),
}
const forOffers = {
  offer_ids: Type.Optional(Type.Array(OfferId)),
  filters: Type.Optional(Filters),
}
const forInverseOffers = Type.Object({
  inverse_offer_ids: Type.Optional(Type.Array(OfferId)),
  filters: Type.Optional(Filters),
})
const forRoles = Type.Optional(Type.Object({ roles: Type.Optional(Type.Array(Type.String())) }))

export const SubscribeCall = member(
  'SUBSCRIBE',
  'Registers a framework, or an instance that takes over from another one under its id.',
  {
    framework_id: Type.Optional(FrameworkId),
    subscribe: Type.Object({
      ...subscription,
      /** As in REQUEST, for the first offers. */
      requests: Type.Optional(Type.Array(Request)),
      /**
       * Meseta only: if the framework with this id was removed, start a new one with the id. A
       * framework's login allows no other id. Set it only until the first SUBSCRIBE has succeeded.
       */
      reuse_id: Type.Optional(Type.Boolean()),
      /** Meseta only: the subscriber can read `offers.compact`. */
      compact_offers: Type.Optional(CompactOffersCapability),
      /** Meseta only: the subscriber wants the event CALL_DROPPED. */
      report_dropped_calls: Type.Optional(Type.Boolean()),
    }),
  },
  SubscribeReply,
)

export const TeardownCall = call('TEARDOWN', 'Ends the framework and kills its tasks.', {})

export const AcceptCall = call(
  'ACCEPT',
  'Uses offers of one agent to launch tasks, reserve resources or create volumes. Declines the rest.',
  {
    accept: Type.Object({
      ...forOffers,
      operations: Type.Optional(Type.Array(OfferOperation)),
    }),
  },
)

export const DeclineCall = call('DECLINE', 'Declines offers for a while.', {
  decline: Type.Object({
    ...forOffers,
    /** Meseta only: further offers, by the numbers in their ids. */
    offer_ranges: Type.Optional(OfferRanges),
  }),
})

export const AcceptInverseOffersCall = call(
  'ACCEPT_INVERSE_OFFERS',
  'Promises to leave the agents before their maintenance begins.',
  { accept_inverse_offers: forInverseOffers },
)

export const DeclineInverseOffersCall = call(
  'DECLINE_INVERSE_OFFERS',
  'Refuses to leave the agents.',
  { decline_inverse_offers: forInverseOffers },
)

export const ReviveCall = call(
  'REVIVE',
  'Clears the filters and the suppression of the named roles, or of all.',
  { revive: forRoles },
)

export const SuppressCall = call(
  'SUPPRESS',
  'Stops offers to the named roles (or to all) until REVIVE.',
  { suppress: forRoles },
)

export const KillCall = call('KILL', 'Kills a task.', {
  kill: Type.Object({
    task_id: TaskId,
    agent_id: Type.Optional(AgentId),
    kill_policy: Type.Optional(KillPolicy),
  }),
})

export const ShutdownCall = call('SHUTDOWN', 'Shuts an executor down.', {
  shutdown: Type.Object({ executor_id: ExecutorId, agent_id: AgentId }),
})

export const AcknowledgeCall = call(
  'ACKNOWLEDGE',
  "Acknowledges a status update, which releases the task's next one.",
  { acknowledge: Type.Object({ agent_id: AgentId, task_id: TaskId, uuid: Bytes }) },
)

export const AcknowledgeOperationStatusCall = call(
  'ACKNOWLEDGE_OPERATION_STATUS',
  'Acknowledges the status of an operation.',
  {
    acknowledge_operation_status: Type.Object({
      agent_id: Type.Optional(AgentId),
      resource_provider_id: Type.Optional(ResourceProviderId),
      uuid: Bytes,
      operation_id: OperationId,
    }),
  },
)

export const ReconcileCall = call(
  'RECONCILE',
  'Asks for the state of the named tasks, or of all known ones.',
  {
    reconcile: Type.Object({
      tasks: Type.Optional(
        Type.Array(Type.Object({ task_id: TaskId, agent_id: Type.Optional(AgentId) })),
      ),
    }),
  },
)

export const ReconcileOperationsCall = call(
  'RECONCILE_OPERATIONS',
  'Asks for the status of the named operations, or of all known ones.',
  {
    reconcile_operations: Type.Object({
      operations: Type.Optional(
        Type.Array(
          Type.Object({
            operation_id: OperationId,
            agent_id: Type.Optional(AgentId),
            resource_provider_id: Type.Optional(ResourceProviderId),
          }),
        ),
      ),
    }),
  },
)

const executorMessage = Type.Object({ agent_id: AgentId, executor_id: ExecutorId, data: Bytes })

export const MessageCall = call('MESSAGE', 'Sends data to an executor, delivered at most once.', {
  message: executorMessage,
})

const requestReply = Type.Object({
  /**
   * Requests that no current agent can satisfy. They stay in effect, because a suitable agent may
   * join.
   */
  unsatisfiable: Type.Optional(Type.Array(UnsatisfiableRequest)),
})
/** The answer to REQUEST. */
export interface RequestReply extends Static<typeof requestReply> {}
export const RequestReply = named<RequestReply>('RequestReply', requestReply)

export const RequestCall = member(
  'REQUEST',
  'Describes the next tasks. The framework is offered only matching resources until its next REQUEST or subscription. An empty list removes the restriction.',
  {
    ...framework,
    request: Type.Object({
      requests: Type.Optional(Type.Array(Request)),
      /** Only checks the requests. The previous ones stay in effect. */
      dry_run: Type.Optional(Type.Boolean()),
      /**
       * Whether these tasks wait, so that the master may preempt others for them. Default: true,
       * except with `dry_run`. With both, the tasks wait and offers are not restricted.
       */
      waiting: Type.Optional(Type.Boolean()),
    }),
  },
  RequestReply,
)

export const UpdateFrameworkCall = call(
  'UPDATE_FRAMEWORK',
  "Changes the framework's description, roles and constraints.",
  { update_framework: Type.Object(subscription) },
)

/** Meseta only. Mesos detects this by the closed HTTP connection. */
export const DisconnectCall = member(
  'DISCONNECT',
  "Ends one subscription. The framework's failover time-out starts, and its tasks keep running.",
  {
    ...framework,
    /** The subscription to end. Refused if another instance has taken over since. */
    stream_id: Type.String(),
  },
  Accepted,
)

/** All calls, in the order in which a framework makes them. */
export const schedulerCalls = [
  SubscribeCall,
  TeardownCall,
  AcceptCall,
  DeclineCall,
  AcceptInverseOffersCall,
  DeclineInverseOffersCall,
  ReviveCall,
  SuppressCall,
  KillCall,
  ShutdownCall,
  AcknowledgeCall,
  AcknowledgeOperationStatusCall,
  ReconcileCall,
  ReconcileOperationsCall,
  MessageCall,
  RequestCall,
  UpdateFrameworkCall,
  DisconnectCall,
  ReadTaskFileCall,
  ListTaskFilesCall,
] as const

/** Any call; `type` tells which. */
export type Call = AnyOf<typeof schedulerCalls>

/** The call of one type: `CallOf<'ACCEPT'>`. */
export type CallOf<Type extends Call['type']> = Extract<Call, { type: Type }>

/** Validates a decoded value of either format as a call. */
export const validateCall = validator(schedulerCalls, { noun: 'call', rule: callProblem })

/** Bytes of the UUID in an acknowledgement. */
const uuidBytes = 16

/** What is wrong with a call that has passed the check of its schema. */
export function callProblem(call: Call): string | undefined {
  return brokenRule(call)?.join(': ')
}

type BrokenRule = [field: string, expected: string]

/** The same in two parts. */
export function brokenRule(call: Call): BrokenRule | undefined {
  if (call.framework_id) {
    const problem = frameworkIdProblem(call.framework_id.value)
    if (problem) return ['framework_id.value', problem]
  }
  switch (call.type) {
    case 'SUBSCRIBE':
      return otherId('subscribe', call.framework_id, call.subscribe.framework_info.id)
    case 'UPDATE_FRAMEWORK':
      return otherId('update_framework', call.framework_id, call.update_framework.framework_info.id)
    case 'ACKNOWLEDGE':
      return (
        wrongUuid('acknowledge', call.acknowledge) ?? wrongIdField('acknowledge', call.acknowledge)
      )
    case 'ACKNOWLEDGE_OPERATION_STATUS':
      return wrongUuid('acknowledge_operation_status', call.acknowledge_operation_status)
    case 'KILL':
      return wrongIdField('kill', call.kill)
    case 'SHUTDOWN':
      return wrongIdField('shutdown', call.shutdown)
    case 'MESSAGE':
      return wrongIdField('message', call.message)
    case 'READ_TASK_FILE':
    case 'LIST_TASK_FILES':
      return wrongTaskFileId(call)
    default:
      // Invalid ids within ACCEPT fail task by task at the launch; other calls only look ids up.
      return undefined
  }
}

function wrongUuid(payload: string, { uuid }: { uuid: Uint8Array }): BrokenRule | undefined {
  return uuid.length === uuidBytes ? undefined : [`${payload}.uuid`, `must have ${uuidBytes} bytes`]
}

/** Both must be absent, or present and equal. */
function otherId(
  payload: string,
  outer: FrameworkId | undefined,
  inner: FrameworkId | undefined,
): BrokenRule | undefined {
  if (outer?.value === inner?.value) return undefined
  return [`${payload}.framework_info.id`, 'must be the same as framework_id']
}

// --- Events ---

/**
 * An event. `epoch` numbers the masters' terms. Ignore events with a lower epoch than one already
 * seen, and those with the `stream_id` of another instance.
 */
function event<const Name extends string, Fields extends TProperties>(
  name: Name,
  doc: string,
  fields: Fields,
) {
  return member(name, doc, { epoch: Type.Optional(Uint64), stream_id: StreamId, ...fields })
}

export const SubscribedEvent = event('SUBSCRIBED', 'The framework is subscribed.', {
  subscribed,
})

export const OffersEvent = event('OFFERS', 'Offers resources to the framework.', {
  offers: Type.Object({
    offers: Type.Optional(Type.Array(Offer)),
    /** Meseta only: instead of `offers`, for a subscription with `compact_offers`. */
    compact: Type.Optional(CompactOffers),
  }),
})

export const InverseOffersEvent = event('INVERSE_OFFERS', 'Requests to give back agents.', {
  inverse_offers: Type.Object({ inverse_offers: Type.Optional(Type.Array(InverseOffer)) }),
})

export const RescindEvent = event('RESCIND', 'An offer is no longer valid.', {
  rescind: Type.Object({ offer_id: OfferId }),
})

export const RescindInverseOfferEvent = event(
  'RESCIND_INVERSE_OFFER',
  'An inverse offer is no longer valid.',
  { rescind_inverse_offer: Type.Object({ inverse_offer_id: OfferId }) },
)

export const UpdateEvent = event(
  'UPDATE',
  'The status of a task. Acknowledge it exactly if it has a uuid.',
  { update: Type.Object({ status: TaskStatus }) },
)

export const UpdateOperationStatusEvent = event(
  'UPDATE_OPERATION_STATUS',
  'The status of an operation. Acknowledge it exactly if it has a uuid.',
  { update_operation_status: Type.Object({ status: OperationStatus }) },
)

export const MessageEvent = event('MESSAGE', 'Data from an executor, delivered at most once.', {
  message: executorMessage,
})

export const FailureEvent = event(
  'FAILURE',
  'An executor ended (all three fields), or an agent was lost (agent_id alone).',
  {
    failure: Type.Object({
      agent_id: Type.Optional(AgentId),
      executor_id: Type.Optional(ExecutorId),
      /** The wait status: the exit code times 256, or the number of the signal; -1 if unknown. */
      status: Type.Optional(Int32),
    }),
  },
)

export const ErrorEvent = event('ERROR', 'The subscription has ended. This is the last event.', {
  error: Type.Object({
    message: Type.String(),
    /**
     * Meseta only: FRAMEWORK_REMOVED if an operator tore the framework down, RATE_LIMITED if calls
     * were dropped because too many were waiting.
     */
    code: Type.Optional(Type.String()),
  }),
})

export const HeartbeatEvent = event(
  'HEARTBEAT',
  'Sent regularly, so that both sides notice a lost connection.',
  {},
)

export const CallDroppedEvent = event(
  'CALL_DROPPED',
  'The master has dropped a call or ignored a part of one. Only for a subscription with report_dropped_calls.',
  { call_dropped: DroppedCall },
)

/** The events that every subscription gets. */
export const schedulerEvents = [
  SubscribedEvent,
  OffersEvent,
  InverseOffersEvent,
  RescindEvent,
  RescindInverseOfferEvent,
  UpdateEvent,
  UpdateOperationStatusEvent,
  MessageEvent,
  FailureEvent,
  ErrorEvent,
  HeartbeatEvent,
] as const

/** With those that a subscription must ask for. */
export const allSchedulerEvents = [...schedulerEvents, CallDroppedEvent] as const
export type AnyEvent = AnyOf<typeof allSchedulerEvents>

/** An event that every subscription gets; `type` tells which. */
export type Event = AnyOf<typeof schedulerEvents>

/** The event of one type: `EventOf<'OFFERS'>`. */
export type EventOf<Type extends Event['type']> = Extract<Event, { type: Type }>

/** Validates a decoded value of either format as an event. */
export const validateEvent = validator(schedulerEvents, { noun: 'event' })
