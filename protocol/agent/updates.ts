/**
 * Messages between an agent and its status-update manager, which keeps one durable stream for each
 * task: first in, first out, one status in flight.
 */
import Type from 'typebox'
import { message } from '../schemas/message.ts'
import { Bytes } from '../schemas/schema.ts'
import { FrameworkId, TaskId } from '../v1/ids.ts'
import { TaskState, TaskStatus, TaskStatusSource } from '../v1/status.ts'

const stream = { framework_id: FrameworkId, task_id: TaskId }

// ---- agent -> updates

/**
 * Requires `status.uuid`. A uuid that the stream already has changes nothing, and is answered
 * again.
 */
export const StoreUpdate = message(
  'STORE_UPDATE',
  'Stores a status, and forwards it when all earlier ones are acknowledged.',
  Type.Object({ framework_id: FrameworkId, status: TaskStatus }),
)

export const AcknowledgeStream = message(
  'ACKNOWLEDGE_STREAM',
  'Acknowledges the status in flight: the scheduler has processed it.',
  Type.Object({ ...stream, uuid: Bytes }),
)

export const PauseUpdates = message('PAUSE_UPDATES', 'Forward nothing.', Type.Object({}))

export const ResumeUpdates = message(
  'RESUME_UPDATES',
  'Forwards the first status of every stream now, or of every stream of one framework.',
  Type.Object({ framework_id: Type.Optional(FrameworkId) }),
)

export const CleanUpStreams = message(
  'CLEAN_UP_STREAMS',
  'Discards the streams of a framework that was removed.',
  Type.Object({ framework_id: FrameworkId }),
)

export const agentToUpdates = [
  StoreUpdate,
  AcknowledgeStream,
  PauseUpdates,
  ResumeUpdates,
  CleanUpStreams,
] as const

// ---- updates -> agent

/** Sent once, before anything else. */
export const StreamsRecovered = message(
  'STREAMS_RECOVERED',
  'The streams that were found on disk.',
  Type.Object({
    streams: Type.Array(
      Type.Object({
        ...stream,
        /** All stored statuses, oldest first. */
        statuses: Type.Array(TaskStatus),
        /** How many of the last ones are unacknowledged. */
        pending: Type.Integer({ minimum: 0 }),
      }),
    ),
  }),
)

export const UpdateStored = message(
  'UPDATE_STORED',
  'This status is durable.',
  Type.Object({ ...stream, uuid: Bytes, source: Type.Optional(TaskStatusSource) }),
)

export const ForwardUpdate = message(
  'FORWARD_UPDATE',
  'The first unacknowledged status of a stream, to be sent to the master.',
  Type.Object({ framework_id: FrameworkId, status: TaskStatus }),
)

export const StreamAcknowledged = message(
  'STREAM_ACKNOWLEDGED',
  'An acknowledgement is durable. `closed`: it was for the terminal status.',
  Type.Object({ ...stream, state: TaskState, closed: Type.Boolean() }),
)

export const AcknowledgementIgnored = message(
  'ACKNOWLEDGEMENT_IGNORED',
  'An acknowledgement was a repetition, or not for the status in flight.',
  Type.Object(stream),
)

export const updatesToAgent = [
  StreamsRecovered,
  UpdateStored,
  ForwardUpdate,
  StreamAcknowledged,
  AcknowledgementIgnored,
] as const
