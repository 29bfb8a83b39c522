/**
 * Why work waits or has failed, and why a document is refused or gets a warning. Programs decide by
 * the code and the fields, because a message may be reworded. They must accept codes that they do not
 * know.
 */
import Type, { type Static } from 'typebox'
import { named, Uint32 } from '../schemas/schema.ts'

/** Each code, with what it means. The names in braces are its fields. */
export const reasonCodes = {
  AGENT_SILENT: 'the agents of some tasks do not answer',
  PREEMPTED: 'it has lost tasks to another role, or to a higher class',
  UPDATE_PAUSED: 'its update is paused',
  AWAITS_SERVICES: 'it waits for the {services} in its after',
  AWAITS_JOB: 'it waits for the {job} in its after',
  AWAITS_PART: 'the instance {index} waits for an init task or a sidecar',
  AWAITS_HEALTH: 'the instance {index} has not passed its first health check',
  UNHEALTHY: 'the instance {index} fails its health check',
  INSTANCE_FAILED: 'the instance {index} has failed, and will start again',
  UNFIT_HOSTS: 'a global service has no hosts, or does not fit on some',
  MOVING: 'instances move to other hosts',
  SCALING_FAILED: 'a command of scale fails',
  IDLE: 'it starts on demand',
  PORT_UNSERVED: 'a proxy cannot open one of its ports',

  AWAITS_TURN: 'the run waits for other runs of its job, or for its own tasks to end',
  BACKOFF: 'the run pauses after a failure',
  TASK_FAILED: 'a task of the run has failed',
  TASKS_FAILED: 'all tasks of an array have ended, and some have failed',
  RUN_ENDED: 'the run was missed, skipped or stopped, or has run out of time',

  AWAITS_OFFER: 'nothing is known to stand in its way',
  ROLE_REFUSED: 'the masters refuse its role',
  QUOTA_REACHED: 'its next task would exceed the quota of its role',
  FITS_NOWHERE: 'no agent could run it, even if it were idle',
  NO_ROOM: 'no agent has room for it now',
  NO_ROOM_BESIDE: 'the new instance {index} does not fit beside the old one',
  HOLDS_RESOURCES: 'it is next, and keeps what comes free, or the master keeps it on a {host}',
  PREEMPTS: 'it will preempt work of a lower class, or waits for that work to end',
  QUEUED_BEHIND: 'other work is before it',
  OFFERS_HELD: 'another framework leaves its offers unanswered',
  AWAITS_HEADROOM: 'a driver lacks room for its executors',
  AWAITS_SECRET_KEY: 'the key to the {secret} is missing',
  AWAITS_LOGIN: 'its tasks cannot get a login now',
  TIED_TO_HOST:
    'it must run on the {host} of its data, its {path} or its group, and does not fit there',

  DATA_IN_USE: 'the task {task_id} on a {host} still writes to its {storage} or {path}',
  DATA_IN_TRANSFER: 'its {storage}, or the data of the instance {index}, is being copied',
  DATA_IN_DOUBT: 'there may be newer data than a restored backup describes',
  AWAITS_DOCUMENT: 'its document from a restored backup may be older than its data',
  DATA_UNREACHABLE: 'the {host} with its data is down or out of service',
  DATA_LOST: 'its data is no longer on its {host}',
  DATA_UNRESTORED: 'a restore of its data has begun, and has not finished',
  NO_QUORUM: 'too few replicas of its state work',
  DATA_SPLIT: 'the data of its group is on several hosts',
  STORAGE_MISSING: 'its {storage} does not exist',

  // Refusals of documents.
  INVALID_FIELD: 'the {field} cannot have this value',
  FORMER_DEFAULT: 'the default of the {field} has changed, so the document must set it',
  STORAGE_LEFT: 'it would no longer get data that it has',
  NAME_IN_USE:
    'a command would replace a service or job that is meant to last, or a submission that has not run',
  NOT_PERMITTED: 'the login lacks the {action} that the {field}, or its {path}, needs',
  BEYOND_TEAM: 'the settings of the team do not allow the {field}',
  ROUTE_REFUSED: 'a route or a name would take traffic from another role',
  SHARE_EXCEEDED: 'the team would hold more than its share',
  DEPENDENCY_CYCLE: 'services or jobs would wait for each other',
  FILE_MISSING: 'the scheduler does not have a file that it needs',
  LOGIN_UNAVAILABLE: 'its tasks could never get their logins',

  // Warnings about documents, besides FITS_NOWHERE, NO_ROOM, QUOTA_REACHED and NO_ROOM_BESIDE.
  SECOND_WRITER: 'the {service}, of a {project}, already writes to its {storage} or {path}',
  SECRET_MISSING: 'the {secret} is not set',
  DEPENDENCY_MISSING: 'a {service} or {job} that it names does not exist',
  ROUTE_SHADOWED: 'the {service} had one of its routes first',
  CERTIFICATE: 'the certificate of a route has a problem',
  STORAGE_KEPT: 'its storage keeps its size, or its files keep their owner',
  GROUP_UNFIT: 'it has no room on the host of its group',
  UPDATE_AWAITS_ROOM:
    'an update ends an instance whose successor needs more than its {host} has free',
  QUORUM_AT_RISK: 'the loss of one host would stop its state',
  NEVER_STARTS: 'its schedule, its scale or its ulimits may keep it from starting',
  RULES_NOT_ENFORCED: 'the rules between tasks do not hold on a {host}, or for its user',
  ACCESS_UNCHANGED: 'its reachable_from, or an entry of it, has no effect',
  OTHER_OWNER: 'it replaces the document of another login',
} as const

export type ReasonCode = keyof typeof reasonCodes

const text = Type.Optional(Type.String())

const reason = Type.Object({
  code: Type.Unsafe<ReasonCode>(Type.String()),
  /** For people. */
  message: Type.String(),
  /** Of an instance. */
  index: Type.Optional(Uint32),
  task_id: text,
  host: text,
  /** A path of a host. */
  path: text,
  /** These are full names. */
  service: text,
  services: Type.Optional(Type.Array(Type.String())),
  job: text,
  secret: text,
  storage: text,
  /** Of Compose. */
  project: text,
})
export interface Reason extends Static<typeof reason> {}
export const Reason = named<Reason>('Work.Reason', reason)

/** Beside a field `reason`, which has their messages, joined by semicolons. */
export const reasons = Type.Optional(Type.Array(Reason))

const finding = Type.Object({
  ...reason.properties,
  /** The document. Absent: it is about the whole call. */
  kind: Type.Optional(Type.Enum(['service', 'job'])),
  name: text,
  /** Its place in the document, as in `user` or `sidecar.proxy.volumes`. */
  field: text,
  /** Of the ACLs, as in `run_tasks`. */
  action: text,
})
/** A refusal of a document, or a warning about it. */
export interface Finding extends Static<typeof finding> {}
export const Finding = named<Finding>('Work.Finding', finding)

/** In the `details` of an error of APPLY_WORK. */
export interface RefusalDetails {
  readonly refusals?: readonly Finding[]
}

export const failureFields = {
  /** A health check has failed: the task's check, or the check of `failed_part`. */
  unhealthy: Type.Optional(Type.Boolean()),
  /** The init task or sidecar whose end has caused it. */
  failed_part: text,
  /** The id of a volume whose directory the agent did not find. */
  missing_volume: text,
  /** It was killed for using more memory than it may. */
  out_of_memory: Type.Optional(Type.Boolean()),
}
const failureCause = Type.Object(failureFields)
/** What is known about the failure of a task, beside the text of its `reason`. */
export type FailureCause = Static<typeof failureCause>

/** Keys of the labels with which executors and agents say in a status what its message says. */
export const statusLabels = {
  /** Its value is the title of an init task or sidecar, as in `the sidecar web.proxy`. */
  waitsFor: 'waits_for',
  /** The id of the task of its group whose end has caused this one. */
  failedTask: 'failed_task',
  /** That task had failed its health check. */
  unhealthy: 'unhealthy',
  /** The id of the volume. */
  missingVolume: 'missing_volume',
} as const
