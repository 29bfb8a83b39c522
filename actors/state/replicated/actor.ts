/**
 * A state that the nodes of a service keep among themselves. Guide: docs/develop/actor-services.md.
 *
 * Every node has this actor, `state`, with a replica of the log and a server for it as its children. It keeps its
 * own membership as the settings want it (next-step.ts), and passes requests on (forwarding.ts).
 */
import { setup } from 'xstate'
import { ChangeMembers, Initialize, Positions } from '../../../protocol/log/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { ListVariables, LocateState, stateMessages } from '../../../protocol/state/index.ts'
import { GetProblems } from '../../../protocol/work/problems.ts'
import {
  type ChildSpec,
  type Context,
  child,
  type Outcome,
  type Pid,
  pid,
  statechart,
} from '../../../src/runtime/index.ts'
import { log } from '../../log/index.ts'
import type { Hints } from '../state.ts'
import { NO_HINTS, PURGE_MS, requirePurgeMs, stateWith } from '../variables.ts'
import { forward, isServing, type Route, SERVER_ID, switchTo } from './forwarding.ts'
import {
  chooseServer,
  latestEnsemble,
  nextStep,
  positionToServe,
  type Report,
  type Reports,
  type Step,
  votersOf,
} from './next-step.ts'
import { ProblemReport, ReportProblems } from './problems.ts'
import { askForServers, CONFIRM_MS, confirmServer, routeTo } from './relay.ts'
import { type ReplicatedStateOptions, type Settings, settingsOf } from './settings.ts'

/** The child spec of a node's part of a replicated state. Its actors ask `pid('state', cx.node)`. */
export function replicatedState(options: ReplicatedStateOptions = {}): ChildSpec {
  return replicatedStateWith(options, NO_HINTS)
}

/** The same, for a component that knows how it uses its variables. */
export function replicatedStateWith(options: ReplicatedStateOptions, hints: Hints): ChildSpec {
  requirePurgeMs(options.purgeMs)
  // It ends by itself only if its disk is damaged beyond repair. Its node must end too.
  const ending = { restart: 'transient', significant: true } as const
  return child({
    id: 'state',
    behaviour,
    args: { ...options, hints },
    ...ending,
    shutdownMs: 30_000,
    traced: false,
  })
}

const LOG_ID = 'state-log'
const SURVEY_MS = 1000
/** While this node is not ready, has no server, or may soon have another. */
const HURRIED_MS = 250
const REPORT_MS = 2000
const CHANGE_MS = 20_000
const WAKE_MS = 3_600_000

type Args = Parameters<typeof settingsOf>[0]

type Damage = Pick<Reply<typeof LocateState>, 'unreadable' | 'fault'>

interface Keeper {
  readonly settings: Settings
  readonly problems: ProblemReport
  /** The supervisor of the replica; undefined while its store is emptied. */
  log: Pid | undefined
  /** The members, as last heard. */
  members: readonly string[]
  server: Pid | undefined
  /** The node that would serve if this one did not relay. */
  choice: string | undefined
  readonly attempts: Route['attempts']
  answered: Route['answered']
  /** Of the last survey. */
  reports: Reports
  /** The surveys since the last one that is at least `SURVEY_MS` old, with their monotonic times. */
  readonly recent: Array<{ readonly reports: Reports; readonly atMs: number }>
  /** Those that this node has won, as of the last survey. */
  elections: number
  /** What the servers could not read in the last survey. */
  damage: Damage
  /** Its disk is known to hold no other state. */
  belongs: boolean
  why: string
  /** A step is under way. */
  isBusy: boolean
}

const messages = [...stateMessages, LocateState, ReportProblems, GetProblems] as const
const meta = { accepts: messages.map(({ name }) => name) }

const machine = setup({
  types: {} as {
    context: { readonly cx: Context; readonly state: Keeper }
    events: { readonly type: 'WAIT' | 'VOTE' | 'FORWARD' }
    input: { cx: Context; args: Args }
  },
  actions: { begin: ({ context }) => begin(context.state, context.cx) },
}).createMachine({
  id: 'replicated-state',
  context: ({ input: { cx, args } }) => ({ cx, state: newKeeper(settingsOf(args, cx), cx) }),
  entry: 'begin',
  initial: 'waiting',
  on: { WAIT: '.waiting', VOTE: '.voting', FORWARD: '.forwarding' },
  states: { waiting: { tags: 'unready', meta }, voting: { meta }, forwarding: { meta } },
})

const behaviour = statechart<Keeper, typeof messages, Args>({
  label: 'replicated state',
  messages,
  machine,
  handlers: {
    ...Object.fromEntries(
      stateMessages.map((message) => [
        message.name,
        (keeper: Keeper, body: object, cx: Context) => forward(keeper, message, body, cx),
      ]),
    ),
    LOCATE_STATE(keeper, { confirms_server }, cx) {
      const { settings, elections, damage } = keeper
      const replicas = [...new Set([...settings.replicas, ...keeper.members])]
      const answer = { log: LOG_ID, name: settings.name, replicas, elections, ...damage }
      if (confirms_server) confirmServer(keeper, answer, cx)
      else cx.reply(answer)
    },
    REPORT_PROBLEMS: (keeper, { problems }) => keeper.problems.update(problems),
    GET_STATE_PROBLEMS: ({ settings, problems }, _, cx) =>
      cx.reply({ name: settings.name, problems: problems.current }),
  },
  exited(keeper, { pid: ended, reason }, cx) {
    if (keeper.log === undefined && ended.startsWith(`${LOG_ID}-`)) emptyStore(keeper, cx)
    else cx.stop(cx.self, reason)
  },
})

function newKeeper(settings: Settings, cx: Context): Keeper {
  return {
    settings,
    problems: new ProblemReport(settings, cx),
    log: undefined,
    members: [],
    server: undefined,
    choice: undefined,
    attempts: new Set(),
    answered: undefined,
    reports: new Map(),
    recent: [],
    elections: 0,
    damage: {},
    belongs: false,
    why: '',
    isBusy: false,
  }
}

function begin(keeper: Keeper, cx: Context): void {
  startLog(keeper, cx)
  const { node, variablesMax, purgeMs, hints, path, storageBytes } = keeper.settings
  const server = { node, log: LOG_ID, id: SERVER_ID, follows: true, variablesMax, purgeMs }
  cx.spawn(stateWith(server, { ...hints, disk: { path, bytes: storageBytes } }))
  survey(keeper, cx)
  keeper.problems.watch()
  keepServerOpen(keeper, cx)
}

function startLog(keeper: Keeper, cx: Context): void {
  const { node, path, replicas } = keeper.settings
  const first = { replicas: [node], join: node !== replicas[0], autoInitialize: false }
  keeper.log = cx.spawn(log({ id: LOG_ID, node, path, ...first }))
}

function survey(keeper: Keeper, cx: Context): void {
  const { node, replicas, nodes } = keeper.settings
  const asked = new Set([
    node,
    ...(keeper.members.length > 0 ? [...replicas, ...keeper.members] : nodes),
  ])
  const reports = new Map<string, Report>()
  const behind = new Set<string>()
  const positions = new Map<string, number>()
  const confirmed = new Map<string, string>()
  const damage: Damage = {}
  let outstanding = 2 * asked.size
  const heard = () => {
    if (--outstanding > 0) return
    keeper.damage = damage
    keeper.problems.update({
      'state-unreadable': damage.unreadable?.count ?? (damage.fault ? 1 : 0),
    })
    const needed = positionToServe(reports, earlierReports(keeper, cx))
    for (const [each, position] of positions) if (position < needed) behind.add(each)
    conclude(keeper, reports, behind, confirmed, cx)
  }
  // This runs while the survey still waits, so it does not delay the replacement of a dead server.
  const preferred = keeper.members.filter((each) => each <= (keeper.choice ?? ''))
  let awaited = 2 * preferred.length
  const seekRelay = () => {
    if (awaited <= 0) return
    awaited = 0
    const others = keeper.members.filter((each) => each !== node)
    outstanding += others.length
    askForServers(others, cx, (other, server) => {
      if (server !== undefined) confirmed.set(other, server)
      heard()
    })
  }
  const heardFrom = (each: string, hasAnswered: boolean) => {
    if (preferred.includes(each) && hasAnswered) awaited--
    else if (preferred.includes(each)) seekRelay()
    heard()
  }
  cx.after('relay', REPORT_MS - CONFIRM_MS, seekRelay, { upkeep: true })
  const isBusy = (each: string, outcome: Outcome<unknown>) =>
    !outcome.ok &&
    ['TIMEOUT', 'MAILBOX_FULL'].includes(outcome.error.code) &&
    isServing(keeper, each, cx)
  const options = { timeoutMs: REPORT_MS }
  for (const each of asked) {
    cx.ask(pid(LOG_ID, each), Positions, {}, options, (outcome) => {
      const former = isBusy(each, outcome) ? keeper.reports.get(each) : undefined
      const report = outcome.ok ? outcome.value : former
      if (report !== undefined) reports.set(each, report)
      heardFrom(each, outcome.ok)
    })
    cx.ask(pid(SERVER_ID, each), LocateState, {}, options, (outcome) => {
      if (outcome.ok && outcome.value.position !== undefined)
        positions.set(each, outcome.value.position)
      if (outcome.ok && outcome.value.unreadable) damage.unreadable = outcome.value.unreadable
      if (outcome.ok && outcome.value.fault) damage.fault = outcome.value.fault
      if (outcome.ok && each === node) keeper.elections = outcome.value.elections ?? 0
      if (outcome.ok ? outcome.value.is_behind : !isBusy(each, outcome)) behind.add(each)
      else if (outcome.ok && each === node && replicas.includes(node))
        keeper.problems.updateUsage('state-nearly-full', outcome.value.usage ?? 0)
      heardFrom(each, outcome.ok)
    })
  }
}

/** Hurried surveys come faster than servers follow the log, so by the last one, all of them would seem to be behind. */
function earlierReports({ recent }: Keeper, cx: Context): Reports {
  while (recent[1] !== undefined && cx.monotonic() - recent[1].atMs >= SURVEY_MS) recent.shift()
  return recent[0]?.reports ?? new Map()
}

/** Only the writer purges the log, and a server becomes that with a request. In a quiet state, this is the only one. */
function keepServerOpen(keeper: Keeper, cx: Context): void {
  const wake = () => {
    const { server } = keeper
    if (server === pid(SERVER_ID, cx.node))
      cx.ask(server, ListVariables, { limit: 1 }, {}, () => {})
    keepServerOpen(keeper, cx)
  }
  const { purgeMs = PURGE_MS } = keeper.settings
  cx.after('wake', Math.min(WAKE_MS, purgeMs / 4), wake, { upkeep: true })
}

function conclude(
  keeper: Keeper,
  reports: Reports,
  behind: ReadonlySet<string>,
  confirmed: ReadonlyMap<string, string>,
  cx: Context,
): void {
  cx.cancel('relay')
  keeper.reports = reports
  keeper.recent.push({ reports, atMs: cx.monotonic() })
  const ensemble = latestEnsemble(reports)
  const voters = votersOf(reports)
  // Without members, the next survey asks all nodes. A new state may start only after such a one.
  const wasComplete = keeper.members.length === 0
  keeper.members = ensemble?.replicas ?? []
  const step = nextStep(keeper.settings, reports)
  // Until its replica has first answered, a node cannot tell whether its data belongs to this state.
  if (reports.has(cx.node)) keeper.belongs = step.type !== 'REFUSE'
  const hasQuorum = keeper.belongs && voters.length >= (ensemble?.quorum ?? 1)
  const choice = chooseServer(reports, behind)
  keeper.choice = choice
  switchTo(keeper, hasQuorum && choice ? routeTo(choice, voters, confirmed) : undefined)
  const isReady = step.type === 'VOTE' || step.type === 'FORWARD'
  cx.raise({ type: isReady ? step.type : 'WAIT' })
  if (!keeper.isBusy && (ensemble !== undefined || wasComplete)) take(keeper, step, cx)
  // Once one node has switched to another server, the requests of the others suffer until they have too.
  const isSettled = choice !== undefined && choice === voters[0] && !reports.get(choice)?.stalled_ms
  const pauseMs = isReady && keeper.server !== undefined && isSettled ? SURVEY_MS : HURRIED_MS
  cx.after('survey', pauseMs, () => survey(keeper, cx), { upkeep: true })
}

function take(keeper: Keeper, step: Step, cx: Context): void {
  const level = step.type === 'REFUSE' ? 'error' : 'info'
  const done = (why: string | undefined) => {
    keeper.isBusy = false
    if (why !== undefined && why !== keeper.why) cx.log(level, `the state waits: ${why}`)
    keeper.why = why ?? 'too few of its replicas answer'
  }
  keeper.isBusy = true
  if (step.type === 'INITIALIZE') {
    cx.ask(pid(LOG_ID, cx.node), Initialize, {}, { timeoutMs: CHANGE_MS }, (outcome) => {
      if (outcome.ok) cx.log('info', 'started a new, empty state', { path: keeper.settings.path })
      done(outcome.ok ? undefined : outcome.error.message)
    })
  } else if (step.type === 'CHANGE') {
    const request = { change: step.change, node: cx.node }
    cx.ask(pid(LOG_ID, step.guide), ChangeMembers, request, { timeoutMs: CHANGE_MS }, (outcome) =>
      done(outcome.ok ? outcome.value.waiting : outcome.error.message),
    )
  } else if (step.type === 'EMPTY') {
    cx.stop(keeper.log as Pid)
    keeper.log = undefined
  } else done('why' in step ? step.why : undefined)
}

function emptyStore(keeper: Keeper, cx: Context): void {
  const { storage } = cx.ports
  const { path } = keeper.settings
  const replace = async () => {
    // It fails until the replica has closed the store.
    await (await storage.open(path)).close()
    return storage.replace(path, async () => {})
  }
  cx.job(replace, (outcome) => {
    if (!outcome.ok) {
      cx.log('warn', 'could not empty the removed replica', { path, error: outcome.error.message })
      cx.after('empty', SURVEY_MS, () => emptyStore(keeper, cx))
      return
    }
    cx.log('info', 'this replica was removed, and joins again', { former: outcome.value })
    keeper.isBusy = false
    startLog(keeper, cx)
  })
}
