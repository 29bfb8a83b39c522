/**
 * Finds the leader, registers with it, and notices when it is gone. Every command of a master
 * carries its epoch, and is dropped unless it comes from the detected leader.
 */

import {
  ExitedExecutor,
  masterToAgent,
  Ping,
  RegisterAgent,
  ReregisterAgent,
  RunTasks,
  ShutdownAgent,
  type TaskReference,
} from '../../../protocol/agent/index.ts'
import { PauseUpdates, ResumeUpdates } from '../../../protocol/agent/updates.ts'
import { Detect } from '../../../protocol/master/detector.ts'
import type { Leader } from '../../../protocol/master/leader.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import type { AskError, Context, ExitNotice, Outcome, Pid } from '../../../src/runtime/index.ts'
import { releaseProblem } from '../../../src/version.ts'
import { detector } from '../../detector/index.ts'
import { adoptPolicy } from '../access/policy.ts'
import { putAgent } from '../disk/checkpoints.ts'
import { commit } from '../disk/store.ts'
import { firstRegistration, reregistration } from '../documents.ts'
import type { AgentHandlers } from '../machine.ts'
import { recoverLaunched } from '../operator/launched/lifecycle.ts'
import { listen } from '../operator/operator.ts'
import { watchOutputs } from '../operator/watch-outputs.ts'
import { answerForOperation, reportResources, resendOperations } from '../resources/operations.ts'
import type { AgentState } from '../state.ts'
import { unknownTask } from '../tasks/outcomes.ts'
import { inOrder, isIdReleasing } from '../tasks/reused-ids.ts'
import { storeStatus } from '../tasks/statuses.ts'
import { reportRevocable, watchUsage } from '../usage/oversubscription.ts'
import { followAddress, readdressTasks } from './address.ts'
import { advanceDiskAge, endIfOld } from './disk-age.ts'
import { answerPing } from './pong.ts'

/** Longest pause between two attempts. */
const retryMaxMs = 60_000

/** Entry of RECOVERED. */
export function detect(state: AgentState, cx: Context): void {
  state.detector = cx.spawn(detector({ owner: cx.self }))
  watchUsage(state, cx)
  watchOutputs(state, cx)
  recoverLaunched(state, cx)
}

/** Entry of DISCONNECTED. */
export function disconnected(state: AgentState, cx: Context): void {
  cx.cancel('ping')
  if (state.updates !== undefined) cx.send(state.updates, PauseUpdates, {})
  startRegistration(state, cx)
}

/** Entry of RUNNING. */
export function running(state: AgentState, cx: Context): void {
  cx.cancel('register')
  listen(state, cx)
  advanceDiskAge(state, cx)
  if (state.updates !== undefined) cx.send(state.updates, ResumeUpdates, {})
  readdressTasks(state, cx)
  resendOperations(state, undefined, cx)
  // An operation was refused while the report was on its way.
  if (state.ledger.version !== state.ledger.reportedVersion) reportResources(state, cx)
  reportRevocable(state, cx)
  for (const exit of state.exits) cx.send(state.leader?.pid as Pid, ExitedExecutor, exit)
  state.exits = []
  expectPing(state, cx)
}

const commands = new Set<string>(
  masterToAgent.filter((message) => message !== Ping).map(({ name }) => name),
)

/**
 * Whether to obey a message. Commands of a master that does not lead are dropped. So are those that
 * arrive before the agent knows its id: the answer with that id was lost, and the agent will get
 * another one.
 */
export function admits(
  state: AgentState,
  { name, body }: { readonly name: string; readonly body: unknown },
  cx: Context,
): boolean {
  if (!commands.has(name)) return true
  if (!leads(state, (body as { readonly epoch: number }).epoch, cx)) return false
  if (name === RunTasks.name && state.access.authenticate && !state.hasPolicy) {
    // They could be a team's. The next registration tells the master that they are lost.
    cx.log('warn', 'dropped tasks: the agent has no rules yet', { from: cx.from })
    return false
  }
  if (name === RunTasks.name && state.hasUnreportedLaunches) {
    cx.log('warn', 'dropped tasks: the agent must report earlier launches first', { from: cx.from })
    return false
  }
  // Even a master that has refused the agent's registration can tell it to leave.
  if (state.info.id !== undefined || name === ShutdownAgent.name) return true
  cx.log('warn', 'dropped a command: the agent has no id yet', { from: cx.from })
  return false
}

/** Whether its sender leads. An unknown higher epoch makes the agent ask again. */
function leads(state: AgentState, epoch: number, cx: Context): boolean {
  if (epoch === state.leader?.epoch && epoch >= state.epoch) return true
  cx.log('warn', 'dropped a command: its sender is not the leader', {
    epoch,
    known: state.epoch,
    from: cx.from,
  })
  if (epoch > state.epoch) redetectLeader(state, cx)
  return false
}

export const registration: AgentHandlers = {
  LEADER_FOUND(state, leader, cx) {
    if (leader.epoch < state.epoch) return
    // An old master that has come back may win an election.
    const { hostname, version } = leader.master_info
    const tooOld = version && releaseProblem(`the leading master on ${hostname}`, version)
    if (tooOld) {
      cx.log('error', tooOld)
      return forgetLeader(state, cx)
    }
    state.leader = leader
    state.epoch = leader.epoch
    if (state.phase === 'RUNNING') cx.raise({ type: 'DISCONNECT' })
    else startRegistration(state, cx)
  },
  NO_LEADER(state, _, cx) {
    forgetLeader(state, cx)
  },
  PING(state, { epoch, connected }, cx) {
    // In every state, and even for a master that the detector has not found yet.
    answerPing(state, cx)
    if (state.phase !== 'RUNNING' || epoch !== state.leader?.epoch) return
    if (!connected) return cx.raise({ type: 'DISCONNECT' })
    expectPing(state, cx)
    // A connection over loopback, or over another card, outlives an address.
    followAddress(state, cx, (isNew) => {
      if (isNew && state.phase === 'RUNNING') cx.raise({ type: 'DISCONNECT' })
    })
  },
}

/**
 * The link to the master broke. The agent asks for the leader again, which answers if it still
 * leads.
 */
export function masterLost(state: AgentState, { pid, reason }: ExitNotice, cx: Context): boolean {
  if (pid !== state.leader?.pid) return false
  // The master's node tells a restarted agent of the break with its predecessor, and drops the
  // first request. The agent has waited for its turn already.
  const isTold = reason.kind === 'noconnection' && reason.detail === 'told'
  state.waitedFor = isTold && state.phase === 'DISCONNECTED' ? pid : undefined
  const level = state.waitedFor === undefined ? 'warn' : 'debug'
  cx.log(level, 'lost the connection to the master', { reason })
  redetectLeader(state, cx)
  return true
}

function redetectLeader(state: AgentState, cx: Context): void {
  if (state.detector !== undefined) cx.send(state.detector, Detect, {})
  forgetLeader(state, cx)
}

function forgetLeader(state: AgentState, cx: Context): void {
  state.leader = undefined
  state.attempt++
  cx.cancel('register')
  if (state.phase === 'RUNNING') cx.raise({ type: 'DISCONNECT' })
}

function expectPing(state: AgentState, cx: Context): void {
  cx.after('ping', state.pingTimeoutMs, () => {
    cx.log('warn', `no ping for ${state.pingTimeoutMs} ms`)
    redetectLeader(state, cx)
  })
}

/** After a random time, so that after a failover not all agents register at once. */
function startRegistration(state: AgentState, cx: Context): void {
  const { leader, options } = state
  const attempt = ++state.attempt
  if (leader === undefined) return
  const backoffMs = Math.max(options.registration_backoff_ms, leader.registration_spread_ms ?? 0)
  const waitMs = state.waitedFor === leader.pid ? 0 : cx.random.next() * backoffMs
  state.waitedFor = undefined
  const begin = () => {
    if (state.attempt !== attempt) return
    cx.link(leader.pid as Pid)
    // While a new report is on its way, the master's decisions based on an earlier one would be
    // lost. A repeated request is not a new report, because the master may already have used the
    // first.
    state.ledger.version = cx.newId()
    state.exits = []
    register(state, leader, 2 * backoffMs, cx)
  }
  cx.after('register', waitMs, () => followAddress(state, cx, begin))
}

function register(state: AgentState, leader: Leader, retryMs: number, cx: Context): void {
  const { attempt, launchCount } = state
  const pauseMs = Math.min(retryMs, retryMaxMs)
  // With a minimum pause, because a slow master must not be flooded with requests.
  cx.after('register', Math.max(100, cx.random.next() * pauseMs), () =>
    register(state, leader, 2 * pauseMs, cx),
  )
  const master = leader.pid as Pid
  const options = { timeoutMs: retryMaxMs }
  const { version } = state.ledger
  const answered = (outcome: Outcome<Admission>) => {
    if (outcome.ok) learnPolicy(state, outcome.value, cx)
    const isOutdated = state.launchCount !== launchCount && state.leader?.epoch === leader.epoch
    if (outcome.ok && outcome.value.is_added && isOutdated) return reportLaunches(state, cx)
    if (state.attempt !== attempt || state.leader !== leader) return
    if (!outcome.ok) return refused(state, outcome.error, cx)
    state.ledger.reportedVersion = version
    registered(state, outcome.value, cx)
  }
  if (state.info.id === undefined)
    cx.ask(master, RegisterAgent, firstRegistration(state), options, answered)
  else cx.ask(master, ReregisterAgent, reregistration(state), options, answered)
}

/**
 * The master has marked this agent as unreachable while launches were on their way, and has added it
 * again from a report that lacks them. The next registration tells it of those, and of the launches
 * that the agent drops until then.
 */
function reportLaunches(state: AgentState, cx: Context): void {
  state.hasUnreportedLaunches = true
  if (state.phase === 'RUNNING') cx.raise({ type: 'DISCONNECT' })
  else if (state.phase === 'DISCONNECTED') startRegistration(state, cx)
}

/** Also from the answer to an earlier attempt, because that master's commands may follow it. */
function learnPolicy(state: AgentState, { epoch, policy }: Admission, cx: Context): void {
  if (epoch >= state.epoch) adoptPolicy(state, policy, cx)
}

/** The next attempt follows anyway. A master that does not want this agent sends SHUTDOWN_AGENT. */
function refused(state: AgentState, error: AskError, cx: Context): void {
  if (error.code === 'OLD_COPY') {
    endIfOld(state, error, cx)
    return
  }
  const level = error.code === 'TIMEOUT' ? 'debug' : 'warn'
  cx.log(level, `the master did not register this agent: ${error.message}`, { code: error.code })
}

/** For a returning agent, it also names what the master expected but the agent did not list. */
type Admission = Reply<typeof RegisterAgent> & Partial<Reply<typeof ReregisterAgent>>

function registered(state: AgentState, admission: Admission, cx: Context): void {
  const { agent_id, total_ping_timeout_ms, reconcile = [], reconcile_operations = [] } = admission
  // Further answers to these attempts are ignored.
  state.attempt++
  cx.cancel('register')
  const { attempt } = state
  state.pingTimeoutMs = total_ping_timeout_ms
  state.hasUnreportedLaunches = false
  const known = state.info.id
  if (known !== undefined && known.value !== agent_id.value) {
    throw new Error(`the master calls this agent ${agent_id.value}, it is ${known.value}`)
  }
  state.info = { ...state.info, id: { value: agent_id.value } }
  // The master repeats the order if the agent must still drain.
  state.drain = undefined
  const enter = () => {
    if (state.attempt !== attempt) return
    cx.raise({ type: 'REGISTERED' })
    for (const reference of reconcile) {
      const { framework_id, task_id } = reference
      const mustWait = () => isIdReleasing(state, framework_id.value, task_id.value)
      inOrder(state, framework_id.value, () => answerFor(state, reference, cx), mustWait)
    }
    for (const reference of reconcile_operations) answerForOperation(state, reference, cx)
  }
  if (known === undefined) commit(state, [putAgent(state.info)], cx, enter)
  else enter()
}

/** The master expected a task that this agent did not list. */
function answerFor(state: AgentState, reference: TaskReference, cx: Context): void {
  const { framework_id, task_id } = reference
  const framework = state.frameworks.get(framework_id.value)
  if (framework?.tasks.has(task_id.value)) return
  storeStatus(state, framework_id.value, unknownTask(state, reference, 'REASON_RECONCILIATION'), cx)
}
