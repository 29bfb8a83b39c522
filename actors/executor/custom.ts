/**
 * A custom executor, one actor for each program with which a framework runs its tasks. It starts
 * the program, handles its calls, publishes its events, and destroys it when it does not register
 * or shut down in time. It is a child of the agent. If it crashes, the agent destroys the
 * container. The program outlives the agent and subscribes again.
 *
 * Heartbeats are published with a reply subject, so the broker reports when nobody listens. This is
 * only logged; the end of the container decides.
 */

import {
  agentToExecutor,
  ExecutorEnded,
  ExecutorIdle,
  ExecutorSubscribed,
  ReportData,
  ReportStatus,
} from '../../protocol/agent/container.ts'
import * as api from '../../protocol/agent/executor.ts'
import { decode, decodeLimits, encode } from '../../protocol/encoding/codec.ts'
import { errorReply, type Failure, fail, failure } from '../../protocol/errors.ts'
import { ok, type Result } from '../../protocol/result.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { sizeLimits } from '../../protocol/sizes.ts'
import { subjects } from '../../protocol/subjects.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import { defined } from '../../src/base/defined.ts'
import { type ChildSpec, type Context, type Delivery, statechart } from '../../src/runtime/index.ts'
import {
  type ContainerConfig,
  type ContainerEvents,
  launch,
  type Program,
  recover,
  resize,
  signal,
  teamConfigOf,
} from '../containers/index.ts'
import { launchesSeen, publish, publishLaunch } from './custom-events.ts'
import { customMachine } from './custom-machine.ts'
import { addressOf, type Cause, type CustomArgs, type CustomState } from './custom-state.ts'
import {
  argvOf,
  commandVariables,
  endpointVariables,
  executorVariables,
  idsOf,
  sdkVariables,
  userRequestOf,
} from './environment.ts'
import { httpLoginVariables, loginVariables, makeLogin, needsLogin, renewLogin } from './login.ts'

/** Pause between two requests to an executor that has not subscribed again, ms. */
const resubscribeMs = 250
/** How long a broker may take to deliver the last messages of an ended program, ms. */
const flushTimeoutMs = 1000
const limits = Object.freeze({ ...decodeLimits, bytesMax: sizeLimits.message })

const behaviour = statechart<CustomState, typeof agentToExecutor, CustomArgs>({
  label: 'custom executor',
  messages: agentToExecutor,
  machine: customMachine({ begin, registered, shutDown, finish }),
  handlers: {
    STATUS_TAKEN(state, { task_id, uuid }, cx) {
      publish(state, { type: 'ACKNOWLEDGED', acknowledged: { task_id, uuid } }, cx)
    },
    SEND_EVENT(state, { event }, cx) {
      sendEvent(state, event as api.Event, cx)
    },
    END_EXECUTOR(state, { max_grace_ms = Number.POSITIVE_INFINITY }, cx) {
      const graceMs = Math.min(state.args.context.shutdownGraceMs, max_grace_ms)
      const forceMs = cx.monotonic() + graceMs
      // A repeated request may shorten the grace period, but never extend it.
      if (forceMs >= state.forceMs) return
      state.forceMs = forceMs
      cx.after('force', graceMs, () => signal(state.container, 'SIGKILL', cx))
      cx.raise({ type: 'SHUTDOWN' })
    },
  },
})

/** The actor of a custom executor, a child of `args.owner`. */
export function customExecutor(args: CustomArgs): ChildSpec<CustomArgs> {
  return { id: `executor-${args.container_id}`, behaviour, args }
}

function sendEvent(state: CustomState, event: api.Event, cx: Context): void {
  if (event.type === 'HEARTBEAT') askToSubscribe(state, cx)
  else if (event.type === 'LAUNCH' || event.type === 'LAUNCH_GROUP') {
    const sent = publishLaunch(state, event, cx)
    for (const task of sent) state.tasks.set(task.task_id.value, task)
    if (sent.length > 0) resizeSoon(state, cx)
  } else {
    const message = publish(state, event, cx)
    if (message === undefined || event.type !== 'SUBSCRIBED') return
    // It would wait for this event for ever.
    destroy(state, { reason: 'REASON_CONTAINER_LAUNCH_FAILED', message }, cx)
  }
}

/** Once for a burst of tasks, because each change adds up the resources of all. */
function resizeSoon(state: CustomState, cx: Context): void {
  if (state.isResizing) return
  state.isResizing = true
  cx.after('resize', 0, () => {
    state.isResizing = false
    resize(state.container, containerConfigOf(state), cx)
  })
}

function begin(state: CustomState, cx: Context): void {
  const { args, container } = state
  const names = subjects(cx.cluster)
  const events: ContainerEvents = {
    started: () => undefined,
    ended(ending) {
      state.exit = ending
      afterPendingMessages(cx, () => cx.raise({ type: 'ENDED' }))
    },
  }
  cx.subscribe(names.executorCall(addressOf(state)), (delivery) => receive(state, delivery, cx))
  // Launches and updates may be lost. The executor cannot tell, if it uses another broker.
  cx.whenReconnected(() => {
    if (state.subscribed && state.exit === undefined) askToSubscribe(state, cx)
  })
  if (args.recovered) {
    recover(container, cx, events)
    requestResubscription(state, cx)
  } else if (needsLogin(args, cx.ports)) {
    cx.job(
      () => makeLogin(names.executorCall(addressOf(state)), cx.ports),
      (outcome) => {
        if (outcome.ok) state.login = outcome.value
        else cx.log('error', 'no credentials for an executor', { error: outcome.error.message })
        start(state, cx, events)
      },
    )
  } else start(state, cx, events)
  const timeoutMs = args.recovered ? args.reregistrationTimeoutMs : args.registrationTimeoutMs
  const cause: Cause = args.recovered
    ? {
        state: 'TASK_GONE',
        reason: 'REASON_EXECUTOR_REREGISTRATION_TIMEOUT',
        message: `the executor did not resubscribe within ${timeoutMs} ms`,
      }
    : {
        reason: 'REASON_EXECUTOR_REGISTRATION_TIMEOUT',
        message: `the executor did not subscribe within ${timeoutMs} ms`,
      }
  cx.after('registration', timeoutMs, () => destroy(state, cause, cx))
}

function start(state: CustomState, cx: Context, events: ContainerEvents): void {
  const program = programOf(state, cx)
  if (program.ok) launch(state.container, program.value, cx, events)
  else cx.after('refuse', 0, () => events.ended({ status: undefined, failure: program.error }))
}

/**
 * The executor cannot notice that its agent has restarted, because there is no connection that
 * could break.
 */
function requestResubscription(state: CustomState, cx: Context): void {
  if (state.subscribed || state.exit !== undefined) return
  askToSubscribe(state, cx)
  cx.after('call back', resubscribeMs, () => requestResubscription(state, cx))
}

function askToSubscribe(state: CustomState, cx: Context): void {
  publish(state, { type: 'HEARTBEAT', resubscribe: true }, cx)
}

function programOf(state: CustomState, cx: Context): Result<Program> {
  const command = state.args.executor.command ?? {}
  const argv = argvOf(command)
  if (!argv.ok) return argv
  const variables = commandVariables(command)
  if (!variables.ok) return variables
  const names = subjects(cx.cluster)
  const env = {
    ...executorVariables(state.args.context),
    ...sdkVariables(state.args.context),
    ...endpointVariables(state.args.agent, cx.host.env().MESETA_AGENT_ENDPOINT),
    ...httpLoginVariables(state.args.context, cx.ports),
    MESETA_NATS_URL: state.args.natsUrl,
    MESETA_CLUSTER: cx.cluster,
    MESETA_EXECUTOR_CALL: names.executorCall(addressOf(state)),
    MESETA_EXECUTOR_EVENT: names.executorEvent(addressOf(state)),
    ...(state.login && loginVariables(state.args)),
    ...variables.value,
  }
  const userRequest = userRequestOf(state.args.executor, state.args.context)
  const { outputBytesMax = 0 } = state.args
  const containerConfig = containerConfigOf(state)
  return ok({ argv: argv.value, env, userRequest, containerConfig, outputBytesMax })
}

function containerConfigOf({ args, tasks, login }: CustomState): ContainerConfig {
  const { command, container: asked, resources = [] } = args.executor
  const theirs = [...tasks.values()].flatMap((task) => task.resources ?? [])
  const volumes = [...(asked?.volumes ?? []), ...(login ? [login] : [])]
  const container = login ? { type: 'MESOS' as const, ...asked, volumes } : asked
  const ofTeam = teamConfigOf(userRequestOf(args.executor, args.context))
  return { command, container, resources: [...resources, ...theirs], isExecutor: true, ...ofTeam }
}

// ---- calls

function receive(state: CustomState, { data, reply }: Delivery, cx: Context): void {
  const decoded = decode(data, limits)
  if (decoded.ok) state.format = decoded.value.format
  const call = decoded.ok
    ? api.validateCall(decoded.value.value)
    : fail('INVALID_MESSAGE', { problem: decoded.error })
  const refusal = call.ok ? take(state, call.value, cx) : call.error
  if (refusal !== undefined) cx.log('debug', 'refused an executor call', { ...refusal })
  if (reply === undefined) return
  cx.publish(reply, encode(refusal === undefined ? {} : errorReply(refusal), state.format))
}

/** Returns why the call is refused; undefined if it is valid. */
function take(state: CustomState, call: api.Call, cx: Context): Failure | undefined {
  const ids = idsOf(state.args)
  if (call.type === 'HEARTBEAT') {
    if (call.idle) cx.send(state.args.owner, ExecutorIdle, ids)
    return undefined
  }
  if (
    call.executor_id.value !== ids.executor_id.value ||
    call.framework_id.value !== ids.framework_id.value
  ) {
    return failure('UNKNOWN_EXECUTOR', {
      executor_id: call.executor_id.value,
      framework_id: call.framework_id.value,
    })
  }
  if (call.type === 'SUBSCRIBE') {
    subscribe(state, call, cx)
    return undefined
  }
  if (!state.subscribed) {
    return failure('INVALID_MESSAGE', { problem: `${call.type} before SUBSCRIBE` })
  }
  if (call.type === 'UPDATE') {
    const { status } = call.update
    cx.send(state.args.owner, ReportStatus, { ...ids, status })
    if (isTerminal(status.state) && state.tasks.delete(status.task_id.value)) resizeSoon(state, cx)
  } else cx.send(state.args.owner, ReportData, { ...ids, data: call.message.data })
  return undefined
}

function subscribe(state: CustomState, call: api.CallOf<'SUBSCRIBE'>, cx: Context): void {
  state.listening = true
  if (state.forceMs < Number.POSITIVE_INFINITY || state.cause !== undefined) {
    publish(state, { type: 'SHUTDOWN' }, cx)
    return
  }
  state.subscribed = true
  const { unacknowledged_tasks = [], unacknowledged_updates = [], mark } = call.subscribe
  const launches_seen = launchesSeen(mark, cx)
  const body: Payload<typeof ExecutorSubscribed> = {
    ...idsOf(state.args),
    unacknowledged_tasks,
    unacknowledged_updates: unacknowledged_updates.map(({ status }) => status),
    ...(launches_seen !== undefined && { launches_seen }),
  }
  cx.raise({ type: 'SUBSCRIBED' })
  cx.send(state.args.owner, ExecutorSubscribed, body)
}

function registered(state: CustomState, cx: Context): void {
  cx.cancel('registration')
  const inbox = `_INBOX.${cx.newId()}`
  cx.subscribe(inbox, ({ noResponders }) => {
    if (!noResponders) return
    if (needsLogin(state.args, cx.ports)) {
      const subject = subjects(cx.cluster).executorCall(addressOf(state))
      cx.job(() => renewLogin(state.args, subject, cx.ports))
    }
    if (!state.listening) return
    state.listening = false
    cx.log('warn', 'the executor is not listening', { executor: state.args.context.executor_id })
  })
  const beat = () => {
    publish(state, { type: 'HEARTBEAT' }, cx, { reply: inbox })
    cx.after('heartbeat', state.args.heartbeatMs, beat)
  }
  cx.after('heartbeat', state.args.heartbeatMs, beat)
}

// ---- the end

function shutDown(state: CustomState, cx: Context): void {
  cx.cancel('registration')
  publish(state, { type: 'SHUTDOWN' }, cx)
}

/**
 * Runs `then` after everything that the program published before its end has been handled, because
 * the news of that end may overtake it. A message through the broker arrives after the program's.
 */
function afterPendingMessages(cx: Context, then: () => void): void {
  const inbox = `_INBOX.${cx.newId()}`
  cx.subscribe(inbox, then)
  cx.publish(inbox, new Uint8Array())
  cx.after('last words', flushTimeoutMs, then)
}

function destroy(state: CustomState, cause: Cause, cx: Context): void {
  state.cause = cause
  signal(state.container, 'SIGKILL', cx)
}

function finish(state: CustomState, cx: Context): void {
  const { args, exit } = state
  const cause = state.cause ?? causeOfEnd(state)
  cx.send(args.owner, ExecutorEnded, defined({ ...idsOf(args), status: exit?.status ?? -1, cause }))
}

function causeOfEnd({ args, exit, subscribed }: CustomState): Cause | undefined {
  const { reason, message = '' } = exit?.limitation ?? {}
  if (reason !== undefined) return { reason, message }
  if (subscribed || exit?.failure === undefined) return undefined
  return {
    reason: args.recovered ? 'REASON_EXECUTOR_TERMINATED' : 'REASON_CONTAINER_LAUNCH_FAILED',
    message: exit.failure,
  }
}
