/**
 * The catalogue of errors. Every expected failure has a stable code, a message, and advice for the
 * reader. Programs use the codes and never parse messages. `docs/reference/errors.md` is generated from this.
 */
import Type, { type Static } from 'typebox'
import { type Err, err } from './result.ts'

/** One kind of error. `{name}` in the message is replaced by the detail of that name. */
interface Entry {
  readonly message: string
  /** What the reader can do. */
  readonly advice: string
}

export const errors = {
  INVALID_MESSAGE: {
    message: '{problem}',
    advice: 'Nothing was changed. Resolve this problem, and try again.',
  },
  TOO_LARGE: {
    message: 'The message is {size} bytes; the limit is {limit}.',
    advice:
      'Split it into several messages, put bulk data in files that tasks fetch, or request a list in pages.',
  },
  PAGE_EXPIRED: {
    message: 'The list that this page belongs to has expired.',
    advice:
      'Start again from the first page, and request each page within 30 seconds of the one before.',
  },
  UNSUPPORTED_CALL: {
    message: 'The call {type} is not supported here.',
    advice: 'Use one of: {supported}.',
  },
  DENIED: {
    message: '{principal} may not {action}.',
    advice: 'Ask an operator for permission, or use other credentials.',
  },
  RATE_LIMITED: {
    message: 'Too many calls from {sender}: {limit} are already waiting.',
    advice:
      'Slow down, and combine changes into one call where possible. An operator can raise the limit with --rate-limits.',
  },
  SESSION_FAILED: {
    message: 'No command can run beside the task: {reason}.',
    advice: 'Look at the task with: meseta task info. The log of its agent may say more.',
  },
  INPUT_CLOSED: {
    message: 'The command of this task has no input that can be written to.',
    advice:
      'Start it with `container.stdin` or `tty_info`. To run a command beside it: meseta task exec.',
  },
  NO_LEADER: {
    message: 'The cluster {cluster} has no leading master.',
    advice:
      'Wait for the election to finish, or start masters until a majority of the log replicas is up.',
  },
  NOT_LEADING: {
    message: 'This master is not the leader.',
    advice: 'Send the call again on the same subject: the leader serves it.',
  },
  NO_RESPONDERS: {
    message: 'Nothing is listening on {subject}.',
    advice: 'Check the cluster name, and that the component that serves this subject is running.',
  },
  TIMEOUT: {
    message: 'No answer on {subject} within {timeoutMs} ms.',
    advice: 'The call may have taken effect: check before you repeat it.',
  },
  CONNECTION_FAILED: {
    message: 'Could not connect to the NATS server at {server}.',
    advice:
      'Check that the server is running and the address is right; "meseta up" starts one, with --install-broker if this machine has no nats-server.',
  },
  NOT_FOUND: {
    message: 'There is no {kind} {id}.',
    advice: 'List the existing ones, and check the name or id.',
  },
  AMBIGUOUS_ID: {
    message: '{id} is ambiguous, it matches {count}: {candidates}.',
    advice: 'Give more characters of the id.',
  },
  UNKNOWN_FRAMEWORK: {
    message: 'The framework {framework_id} is not known.',
    advice:
      'Subscribe before any other call. After a failover, every framework has to subscribe to the new leader.',
  },
  NOT_SUBSCRIBED: {
    message: 'The framework {framework_id} is not subscribed.',
    advice: 'Send SUBSCRIBE with this framework id, then repeat the call.',
  },
  FRAMEWORK_REMOVED: {
    message: 'Framework has been removed',
    advice:
      'Its tasks were killed. To start as a new framework, subscribe without an id, or with reuse_id.',
  },
  FRAMEWORK_FAILED_OVER: {
    message: 'Framework failed over',
    advice: 'Another instance subscribed under this id. Stop, or subscribe to take over from it.',
  },
  INVALID_FRAMEWORK: {
    message: '{problem}',
    advice: 'Correct the framework_info and subscribe again.',
  },
  OFFER_STALE: {
    message: 'The offer {offer_id} is no longer valid: {reason}.',
    advice:
      'Wait for new offers, then launch the tasks of this call again: none of them was started.',
  },
  INVALID_OFFERS: {
    message: '{problem}',
    advice: 'Name each offer once; all offers in a call must be for one role on one agent.',
  },
  INVALID_TASK: {
    message: '{problem}',
    advice: 'Correct the task and launch it on a new offer.',
  },
  NOT_AVAILABLE: {
    message: '{problem}',
    advice: 'Request less, or free resources that tasks or frameworks hold, and try again.',
  },
  CONFLICT: {
    message: '{problem}',
    advice: 'Check the current state, resolve the conflict or wait until it clears, and try again.',
  },
  INVALID_RESOURCES: {
    message: '{problem}',
    advice:
      '"meseta agent info" shows what the agent has. To change a volume, first end the tasks that use it.',
  },
  UNKNOWN_AGENT: {
    message: 'The agent {agent_id} is not registered.',
    advice: 'It may be restarting or unreachable; check the list of agents.',
  },
  AGENT_DISCONNECTED: {
    message: 'The agent {agent_id} is disconnected.',
    advice: 'Wait until it registers again; the master then sends what it missed.',
  },
  NOT_ACCEPTED: {
    message: 'The registration was refused: {reason}.',
    advice: 'Fix the stated cause; an agent that was marked gone needs an empty work directory.',
  },
  OLD_COPY: {
    message:
      'The work directory of the agent {agent_id} is an outdated copy: its disk_age is {disk_age}, but it had reached {known}.',
    advice:
      'Its records of tasks, reservations and volumes are out of date. Start a new agent on an empty work directory, and mark the old one gone.',
  },
  UNKNOWN_EXECUTOR: {
    message: 'The executor {executor_id} of framework {framework_id} is not known here.',
    advice: 'An executor can only talk to the agent that started it. Exit.',
  },
  UNKNOWN_TASK: {
    message:
      'The master knows no task {task_id} of this framework. It forgets ended tasks after a while.',
    advice: "Check the id, or pass the task's status, which names its agent.",
  },
  TASK_NOT_STARTED: {
    message: 'The task {task_id} has no sandbox on {hostname} yet.',
    advice: 'Ask again when the task runs.',
  },
  NO_SANDBOX: {
    message:
      'The task {task_id} has no sandbox on {hostname}: it has never started there, or the agent has removed its files.',
    advice:
      'Read files soon after a task ends. An agent removes them after its gc_delay, or earlier if its disk fills up.',
  },
  INCOMPATIBLE_AGENT: {
    message: 'The agent cannot continue as {agent_id}: {difference}.',
    advice:
      'Reboot the host; it then starts as a new agent. Without a reboot: start it with its previous settings, write the new ones while it runs, and end its tasks with "meseta agent drain HOST --gone --yes". Its next start is as a new agent. Both ways keep its volumes and reservations, so these must fit into the new resources.',
  },
  STALE_EPOCH: {
    message: 'The sender was the leader in epoch {epoch}; the current epoch is {current}.',
    advice: 'Nothing to do: the former leader steps down by itself.',
  },
  MAILBOX_FULL: {
    message: 'The mailbox of {pid} is full ({limit} messages).',
    advice: 'Send more slowly, or wait for answers before you send more.',
  },
  NO_ACTOR: {
    message: 'There is no actor {pid}.',
    advice: 'It has ended or never started. Check the address, and try again if it is restarting.',
  },
  ACTOR_FAILED: {
    message: 'The actor {pid} failed: {reason}.',
    advice: 'Its supervisor restarts it; the log has the cause.',
  },
  NOT_UNDERSTOOD: {
    message: 'The actor {pid} does not handle {type}.',
    advice: 'Check the address, and that both nodes run the same release.',
  },
  ACTOR_DIED: {
    message: 'The actor {pid} ended before it answered: {reason}.',
    advice:
      'Check whether the request took effect, then send it again: the supervisor restarts the actor.',
  },
  DISCONNECTED: {
    message: 'The node {node} is unreachable, or messages to it were lost.',
    advice: 'The request may have taken effect: check before you repeat it.',
  },
  CONNECTION_CLOSED: {
    message: 'The connection is closed.',
    advice: 'Connect again: this client was closed before or during the request.',
  },
  INVALID_REPLY: {
    message: '{problem}',
    advice: 'Something other than Meseta, or a much newer release, replies on this subject.',
  },
  LAUNCH_FAILED: {
    message: 'The container could not be started: {reason}.',
    advice: 'Check the command, its user and the sandbox; the agent log has the details.',
  },
  STORAGE_FAILED: {
    message: 'The storage at {path} cannot be used: {reason}.',
    advice:
      'Free space or repair the disk, then restart: everything that was confirmed is on disk. If the storage is corrupt at every start, move it aside and begin with an empty directory.',
  },
  MISSING_CAPABILITY: {
    message:
      'The registry requires masters with the capability {missing}; this one has {capabilities}.',
    advice:
      'Start masters of the version that wrote it. To downgrade, first use them to undo what requires the capability.',
  },
  LOG_NOT_ELECTED: {
    message: 'No new writer was elected for the log {log}: {reason}.',
    advice:
      'Retry after a random delay; if it keeps failing, check that a quorum of replicas is voting. If most are lost for good, save the rest with --stale of "meseta backup save" or "meseta store save".',
  },
  LOG_LEASED: {
    message: 'The log {log} is leased to {holder} for another {remaining_ms} ms.',
    advice: 'Retry after that time; the holder may extend its lease in the meantime.',
  },
  LOG_NOT_WRITER: {
    message: 'Epoch {epoch} cannot write to the log {log}: {reason}.',
    advice:
      'Get elected again and read the log to its end: entries whose append got no answer may be in it.',
  },
  LOG_POSITION: {
    message: 'Position {position} of the log {log} cannot be used: {reason}.',
    advice:
      'Follow the reason if it names a step. A reader that gets `details.begin` must discard what it has read, and start again there. A replica that is behind must catch up.',
  },
  LOG_BUSY: {
    message: 'The log {log} has {limit} {what} waiting.',
    advice: 'Wait for answers before sending more.',
  },
  STATE_FULL: {
    message: 'The state has reached its limit of {limit} variables.',
    advice:
      'Raise `variablesMax` in the module, and give its nodes more memory. Retry or discard the given-up messages that `meseta entity stuck` lists. Or remove variables or entities: a removed entity makes room once 10 minutes have passed and its keys have expired (after `keysMs`, by default 24 hours; a lower value also applies to stored keys).',
  },
  ENTITY_EXISTS: {
    message: '{entity} already exists',
    advice: 'Nothing was changed. To repeat a creation safely, give it a key.',
  },
  ENTITY_ENDED: {
    message: '{entity} {how} without meeting the condition',
    advice:
      'A watcher may skip states, so wait for a condition that lasts, or for an emitted event.',
  },
  ENTITY_FAILED: {
    message: '{entity} threw in {turn}: {reason}',
    advice: 'Nothing was changed. The log of the service has the stack.',
  },
  ENTITY_UNREADABLE: {
    message: '{entity} cannot be loaded: {reason}',
    advice:
      'Its stored state is untouched. Update the service to a version that can read or migrate it.',
  },
  ENTITY_SET_ASIDE: {
    message: '{entity} is set aside: {reason}',
    advice:
      'Its stored state is untouched. Update the service with corrected code, or run `meseta entity resume`. Then send the request again with the same key.',
  },
  ENTITY_LIMIT: {
    message: '{entity} has reached a limit: {reason}.',
    advice:
      'Nothing was changed. If its state is full, requests that make it smaller still work. If an answer is too large, give the type a smaller `view`. If its keys are full, lower `keysMs`. Otherwise spread the data or the requests over more entities.',
  },
  ANSWER_NOT_KEPT: {
    message: 'The request with this key has already succeeded.',
    advice:
      'Its type has `keepAnswers: false`, or the entity was erased, so the first answer is gone. Read the entity to get its current state.',
  },
  ENTITY_UNAVAILABLE: {
    message: '{entity} is not available: {reason}',
    advice: 'The request may or may not have taken effect. Send it again with the same key.',
  },
  LOG_ENSEMBLE: {
    message:
      '{node} is configured with {replicas} replicas and a quorum of {quorum}; this replica is not.',
    advice:
      'Configure all replicas of a log with the same list and the same quorum; until then they do not vote.',
  },
  USAGE: {
    message: '{problem}',
    advice: 'See --help of the command.',
  },
  INTERNAL: {
    message: 'Internal error: {reason}.',
    advice: 'This is a bug in Meseta. Please report it with the log from around this time.',
  },
} as const satisfies Record<string, Entry>

/** A stable error code. */
export type ErrorCode = keyof typeof errors

/** Values for the placeholders of a message, and other details for programs. */
export type Details = Readonly<Record<string, unknown>>

/** An error as plain data, as pure functions return it and messages carry it. */
export interface Failure {
  readonly code: ErrorCode
  readonly message: string
  readonly details?: Details
}

/** The error in a reply. Unknown codes of newer peers are accepted. */
export const ErrorBody = Type.Object({
  code: Type.String(),
  message: Type.String(),
  details: Type.Optional(
    Type.Unsafe<Record<string, unknown>>(Type.Object({}, { additionalProperties: true })),
  ),
})
export type ErrorBody = Static<typeof ErrorBody>

/** The answer to a request that was refused. */
export const ErrorReply = Type.Object({ error: ErrorBody })
export type ErrorReply = Static<typeof ErrorReply>

/** Maximum length of a placeholder's value, since some come from outside. */
const detailLengthMax = 500

/**
 * Creates an error from the catalogue.
 * @example failure('OFFER_STALE', { offer_id: 'O1', reason: 'it was rescinded' })
 */
export function failure(code: ErrorCode, details?: Details): Failure {
  const message = render(errors[code].message, details)
  return details ? { code, message, details } : { code, message }
}

/** The same as a failed result. */
export function fail(code: ErrorCode, details?: Details): Err<Failure> {
  return err(failure(code, details))
}

/** The reply document for a failure. */
export function errorReply({ code, message, details }: Failure): ErrorReply {
  return { error: details ? { code, message, details } : { code, message } }
}

/** Advice for an error; empty for a code that is not in the catalogue. */
export function advice(code: string, details?: Details): string {
  return Object.hasOwn(errors, code) ? render(errors[code as ErrorCode].advice, details) : ''
}

/** An error from the catalogue as an exception, for places where no value can be returned. */
export class MesetaError extends Error {
  readonly code: ErrorCode
  readonly details: Details

  constructor(code: ErrorCode, details: Details = {}, options?: ErrorOptions) {
    super(render(errors[code].message, details), options)
    this.name = 'MesetaError'
    this.code = code
    this.details = details
  }
}

/** Who receives an error, if the message does not say so; for the documentation. */
const notes: Partial<Record<ErrorCode, string>> = {
  NOT_FOUND:
    'Operators get this for an unknown task, framework, agent or file; `details.kind` says which.',
  UNKNOWN_TASK: 'Sent to a framework that asks for the files of a task; operators get NOT_FOUND.',
  UNKNOWN_FRAMEWORK: 'Sent to the framework itself; operators get NOT_FOUND.',
}

/** Codes that replies no longer carry but programs may name, and what happens instead. */
const unused: Partial<Record<ErrorCode, string>> = {
  INVALID_TASK: 'the task ends as TASK_ERROR',
  LAUNCH_FAILED: 'the task ends as TASK_FAILED with REASON_CONTAINER_LAUNCH_FAILED',
  STALE_EPOCH: 'messages from a former leader are ignored',
  ACTOR_FAILED: 'callers waiting for an actor that fails get ACTOR_DIED',
}

/** The catalogue as a page of the documentation (Markdown). */
export function errorPage(): string {
  const codes = Object.keys(errors) as ErrorCode[]
  const rows = codes
    .filter((code) => unused[code] === undefined)
    .map((code) => {
      const { message, advice } = errors[code]
      const note = notes[code] === undefined ? '' : `\n${notes[code]}\n`
      return `## ${code}\n\n> ${message}\n\n${advice}\n${note}`
    })
  const rest = Object.entries(unused).map(([code, instead]) => `- \`${code}\`: ${instead}`)
  const end = ['## Codes that are not in use', '', 'No reply carries these codes.', '', ...rest, '']
  const intro = [
    '# Errors',
    '',
    'Every refusal carries one of these codes. A reply with an error is',
    '`{"error": {"code": "...", "message": "...", "details": {...}}}`; `details` has the values in braces below.',
    'Codes are stable, messages are not: programs look at `code` only.',
    'Generated from `protocol/errors.ts`; `npx tsx docs/generate/index.ts --write` brings it up to date.',
    '',
  ]
  return [...intro, ...rows, ...end].join('\n')
}

function render(template: string, details: Details = {}): string {
  return template.replaceAll(/\{(\w+)\}/g, (placeholder, name: string) => {
    if (!Object.hasOwn(details, name)) return placeholder
    const given = details[name]
    const value = typeof given === 'number' && name.endsWith('_ms') ? Math.ceil(given) : given
    const text = Array.isArray(value) ? value.join(', ') : String(value)
    return text.length > detailLengthMax ? `${text.slice(0, detailLengthMax)}...` : text
  })
}
