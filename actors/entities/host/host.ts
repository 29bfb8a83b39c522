/**
 * The host: the actor that runs the entities of one node. This file has the host's data, its
 * messages and its periodic work. If the host ends, nothing is lost, because an entity tells
 * nothing before it is stored in the replicated state, which all nodes share.
 *
 * - The hosts of all nodes form a group, and the placement assigns each entity to one member. With
 *   3 hosts, each share is about a third of the entities.
 * - A request creates the entity's activation (activation.ts), and the host drops the activation
 *   when it is idle or belongs to another node.
 * - Sweeps (sweeps.ts) find the entities that have work but no caller.
 */
import {
  AskEntity,
  DescribeHost,
  type EntityAddress,
  EntityChanged,
  HOSTS_GROUP,
  ListStuck,
  MailStored,
  PingCaller,
  RefreshStuck,
} from '../../../protocol/entities/index.ts'
import { LocateState } from '../../../protocol/state/index.ts'
import { MeasureEntities } from '../../../protocol/work/entity-metrics.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import {
  type Context,
  GroupChanged,
  joinGroup,
  type Pid,
  pid,
  table,
} from '../../../src/runtime/index.ts'
import { Caller } from '../client/caller.ts'
import { Placement } from '../client/placement.ts'
import type { Hosted } from '../define/turn.ts'
import { JobOwner } from '../jobs/owner.ts'
import { idProblem, nameOf } from '../store/record.ts'
import { Storage } from '../store/storage.ts'
import { markNextWork } from './idle-time.ts'
import { IndexCheck } from './inspection/index-check.ts'
import { pageHandlers, pageMessages } from './inspection/pages.ts'
import { isQuery, Query } from './inspection/queries.ts'
import { Troubles } from './inspection/troubles.ts'
import { Slots } from './invocations/slots.ts'
import { mailSweep } from './mail/mail-sweep.ts'
import type { Mailbox } from './mail/mailbox.ts'
import { Overflow } from './mail/overflow.ts'
import { RecordSweep } from './record-sweep.ts'
import { type Sweep, type SweepHost, TicketSweep, timerSweep } from './sweeps.ts'
import { FailureLog } from './telemetry/failure-log.ts'
import { HostMetrics } from './telemetry/metrics.ts'
import { Telemetry } from './telemetry/telemetry.ts'
import { Activation } from './turns/activation.ts'
import { AnswerBudget, turnedAway } from './turns/back-pressure.ts'
import { Crashes } from './turns/crashes.ts'
import type { Request } from './turns/requests.ts'
import { TurnQueue } from './turns/turn-queue.ts'
import { Admission } from './updates/admission.ts'
import { reportVersions } from './updates/report-versions.ts'
import { codeOf, Rollout } from './updates/rollout.ts'
import { Trial } from './updates/trial.ts'

/** How often the host runs `tick`: its sweeps, and its search for idle entities. */
const TICK_MS = 2_000
/**
 * After a change of the group, the host waits this long before it takes over timers, mail and
 * invocations, because further changes may follow. If 3 nodes start within 200 ms, the first node
 * thus does not load all entities only to hand two thirds of them on.
 */
const LISTEN_MS = 500
/**
 * The wait after a member has become unreachable. A node that has only lost its broker is back in
 * the group by then, and may still run its invocations, which should not start a second time here.
 */
const UNREACHABLE_MS = 3_500
/** How long a host stays out of the group in `rejoin`. */
const REJOIN_MS = 250
/**
 * How exactly the host knows when an entity was last used. An entity with 1,000 requests a second
 * moves to the end of `activations` twice a second, and not 1,000 times.
 */
const USED_MS = 500
/** How often the host checks again which entities are stuck, in case it has missed a change. */
const REFRESH_MS = 60_000
/** The number of entries in one answer to `LIST_STUCK_ENTITIES`. */
const STUCK_PAGE_LENGTH = 1_000
/** While the unanswered requests have more bytes than this, the host turns new requests away. */
const REQUESTS_BYTES_MAX = 48 * mebibyte

export interface HostArgs {
  /** The types of entity that this node hosts, by label, such as `order`. */
  readonly types: ReadonlyMap<string, Hosted>
  /** An idle entity leaves memory this long after its last use. */
  readonly idleMs: number
  /** Above this size of all activations, idle entities leave memory before `idleMs` is over. */
  readonly activeBytes: number
  readonly purgeMs: number
  /** The number of given-up messages that each type keeps when the replicated state is full. */
  readonly reservedMax: number
  /** The nodes that hold the replicated state, if the nodes are started by hand. */
  readonly replicas: readonly string[]
  /**
   * The directory of the replicated state. The crash note (crashes.ts) lies beside the directory.
   */
  readonly path: string
  /** Warnings about the options of `entities()`, which the host logs when it starts. */
  readonly warnings: readonly string[]
}

/** The host's data. activation-host.ts explains the members that activations use. */
class EntityHost implements SweepHost {
  readonly cx: Context
  readonly args: HostArgs
  readonly types: HostArgs['types']
  readonly state: Pid
  readonly storage: Storage
  readonly turns: TurnQueue = new TurnQueue(this)
  readonly answers: AnswerBudget
  readonly placement: Placement
  readonly caller: Caller
  readonly startedMs: number
  readonly slots: Slots
  readonly jobs: JobOwner
  readonly crashes: Crashes
  readonly troubles: Troubles
  readonly overflow: Overflow
  readonly rollout: Rollout
  readonly trial: Trial
  readonly admission: Admission
  readonly failures: FailureLog
  readonly telemetry: Telemetry
  readonly metrics: HostMetrics = new HostMetrics(this)
  readonly mailboxes = new Map<string, Mailbox>()
  readonly bytes = { active: 0, requests: 0, mail: 0 }
  /**
   * By the name of the entity, least recently used first, so that idle entities are found early.
   */
  readonly activations = new Map<string, Activation>()
  readonly timers: Sweep = timerSweep(this)
  readonly tickets: TicketSweep = new TicketSweep(this)
  readonly mail: Sweep = mailSweep(this)
  readonly records: RecordSweep = new RecordSweep(this)
  readonly index: IndexCheck = new IndexCheck(this)
  /**
   * The host's share may have changed since the sweep `records` last began, so it must run again.
   */
  hasNewShare = true
  /** The hosts that must be told of new mail at the end of this turn, once for all of that mail. */
  readonly receivers = new Set<Pid>()
  /** The child actor that keeps this host in the group. Undefined before the host joins. */
  membership: Pid | undefined
  /**
   * When the wait after the last change of the group ends, on the monotonic clock. Infinity until
   * the host has first heard of the group.
   */
  listensUntilMs = Number.POSITIVE_INFINITY
  isStopping = false
  /** The number of polls of watchers that wait at this host's entities. */
  polls = 0
  /** The size of the activations after the last search for idle activations. */
  searchedBytes = 0
  /** Where in the log the last restore of a backup has ended. Undefined until the first sweep. */
  #restored: number | undefined

  constructor(args: HostArgs, cx: Context) {
    this.cx = cx
    this.args = args
    this.types = args.types
    this.state = pid('state', cx.node)
    this.storage = new Storage(cx, this.state)
    this.startedMs = cx.now()
    this.slots = new Slots(this, args.types.values())
    this.jobs = new JobOwner(this)
    this.answers = new AnswerBudget(cx)
    // The callback runs when the placement changes: the host lets go of all that is no longer its
    // own.
    this.placement = new Placement(cx, () => {
      this.caller.hostsChanged()
      this.release()
      this.troubles.release()
      this.metrics.release()
      this.index.forget()
      this.hasNewShare = true
    })
    this.caller = new Caller(cx, this.placement)
    // An activation learns whether its entity is set aside when it opens the record, so a change
    // drops the activation.
    this.crashes = new Crashes(this, `${args.path}-${cx.node}.running`, (name) =>
      this.activations.get(name)?.drop('it was set aside or resumed'),
    )
    this.troubles = new Troubles(this)
    this.overflow = new Overflow(this, args.reservedMax)
    this.rollout = new Rollout(this, args.replicas)
    this.trial = new Trial(this, () => rejoin(this, cx))
    this.admission = new Admission(this)
    this.failures = new FailureLog(cx)
    this.telemetry = new Telemetry(cx, args.types)
  }

  /** An entity has given up a message, so the list of given-up messages may need trimming. */
  readonly gaveUp = (): void => this.overflow.request()

  /** Sends a request for an entity's code. A crash in the sending is not blamed on that entity. */
  readonly ask: SweepHost['ask'] = (to, message, body, options) =>
    this.crashes.outside(() =>
      this.caller.ask(to, message, body, options, this.types.get(to.entity)),
    )

  /**
   * Whether the entity belongs to this node now. A host that stops owns nothing. Of a withheld
   * type, a node on trial owns only the entities that the other nodes cannot serve.
   */
  owns(address: EntityAddress): boolean {
    if (this.isStopping) return false
    if (this.trial.withholds(address.entity)) return this.trial.hosts(address)
    return this.placement.hostOf(address)?.pid === this.cx.self
  }

  /**
   * Whether this host reports the entity if it is stuck. Usually the owner reports. A type that no
   * node hosts any more has no owners, but its entities must still be reported, and only once. So
   * the placement then chooses among the hosts of this node's types.
   */
  reportsOn(address: EntityAddress): boolean {
    const { placement, types } = this
    if (types.has(address.entity) || placement.hostsOf(address.entity).length > 0)
      return this.owns(address)
    const all = [...types.keys()].flatMap((label) => placement.hostsOf(label))
    return placement.hostOf(address, all)?.pid === this.cx.self
  }

  /** Checks again which entities are stuck or set aside, and plans the next check in 60 s. */
  refresh(then?: () => void): void {
    this.cx.after('refresh', REFRESH_MS, () => this.refresh(), { upkeep: true })
    if (this.mayTakeOver) this.troubles.findUnhosted()
    this.records.recheck()
    this.crashes.sync(then)
  }

  find(address: EntityAddress): Activation | undefined {
    return this.activations.get(nameOf(address))
  }

  /** Returns the entity's activation, which is created if need be, and marks it as used. */
  activate(address: EntityAddress): Activation {
    const activation = this.find(address) ?? new Activation(address, this)
    const nowMs = this.cx.monotonic()
    // Moving the activation to the end of the map in each turn would slow a busy entity down.
    if (nowMs - activation.usedMs < USED_MS) return activation
    activation.usedMs = nowMs
    this.activations.delete(activation.name)
    this.activations.set(activation.name, activation)
    return activation
  }

  /** Loads an entity whose invocation has waited with `ticket` under a limit, and may now start. */
  call(address: EntityAddress, ticket: string): void {
    this.activate(address).call(ticket)
  }

  dropped(name: string): void {
    this.activations.delete(name)
  }

  /**
   * Notes which hosts must hear of new mail for `to`, so that the mail need not wait for a tick.
   */
  mailStored(to: EntityAddress): void {
    this.trial.mailed(to)
    if (this.trial.hosts(to)) this.receivers.add(this.cx.self)
    const receiver = this.placement.hostOf(to)
    if (receiver !== undefined) this.receivers.add(receiver.pid)
  }

  /**
   * A restore of a backup replaces records without the host's knowledge, so the host reads them
   * again. Example: the first sweep reports position 100, which is only noted. A later report of
   * 100 changes nothing, and a report of 250 means a new restore.
   */
  sawRestore(position: number): void {
    const known = this.#restored ?? position
    this.#restored = Math.max(known, position)
    if (position <= known) return
    this.index.forget()
    this.hasNewShare = true
    this.refresh()
  }

  sawOldAnswers(): void {
    this.records.planForOldAnswers()
  }

  /** Looks for mail now, because new mail is stored, or because there is room to read more. */
  mailTaken(): void {
    if (this.mayTakeOver) this.mail.request()
  }

  /** Whether the group has been stable for long enough that the host may run its sweeps. */
  get mayTakeOver(): boolean {
    return !this.isStopping && this.cx.monotonic() >= this.listensUntilMs
  }

  /**
   * Drops the activations of entities that belong to other nodes. An activation with work under way
   * stays for now, and drops itself after its last commit.
   */
  release(): void {
    for (const activation of this.activations.values()) {
      // On a node that is behind, queued work would wait long, and its turns would then conflict
      // with the turns on the new owner. So there, only uncommitted turns keep an activation.
      const stays = this.turns.isBehind ? activation.hasChanges : activation.isBusy
      if (!stays && !this.owns(activation.address)) activation.drop('it moves to another node')
    }
  }

  /**
   * Drops the idle activations that were last used at or before `beforeMs`, and further idle ones,
   * least recently used first, while all activations need more than `bytesMax`. Example: with an
   * `idleMs` of 120 s, an entity that was used 130 s ago leaves. An entity that was used 10 s ago
   * leaves only if memory is short. An entity that is not idle stays in both cases.
   */
  passivate(beforeMs: number, bytesMax: number): void {
    for (const activation of this.activations.values()) {
      if (activation.usedMs > beforeMs && this.bytes.active <= bytesMax) break
      if (activation.isIdle) activation.drop('it was idle')
    }
    this.searchedBytes = this.bytes.active
  }
}

const messages = [
  PingCaller,
  AskEntity,
  DescribeHost,
  EntityChanged,
  MailStored,
  ListStuck,
  RefreshStuck,
  MeasureEntities,
  GroupChanged,
  ...pageMessages,
] as const

export const hostBehaviour = table<EntityHost, typeof messages, HostArgs>({
  label: 'entities',
  messages,
  init(args, cx) {
    const host = new EntityHost(args, cx)
    for (const { label, unknownOptions = [] } of args.types.values())
      for (const name of unknownOptions)
        cx.log('warn', `the entity ${label} ignores the unknown option ${name}: check its spelling`)
    for (const { label, historyProblem } of args.types.values())
      if (historyProblem) cx.log('warn', `the entity ${label} keeps no history: ${historyProblem}`)
    for (const warning of args.warnings) cx.log('warn', warning)
    const dropAll = () => {
      for (const activation of host.activations.values()) activation.abortInvocations()
      host.crashes.close()
    }
    // This job never ends by itself. Its signal fires however the host ends, so that no invocation
    // outlives the host.
    cx.job((ended) => new Promise(() => ended.addEventListener('abort', dropAll)))
    reportVersions(cx, args.types.values())
    host.metrics.report()
    join(host, cx)
    return host
  },
  handlers: {
    ...pageHandlers,
    ASK_ENTITY(host, attempt, cx) {
      const { to } = attempt
      const trace = host.telemetry.spans?.request(attempt, cx.hold())
      const reason = idProblem(to.id) ?? objectionOf(host, to)
      if (reason !== undefined) return cx.refuse(turnedAway(nameOf(to), reason))
      // A query is about many entities of a type, so it needs no activation.
      if (isQuery(attempt)) return new Query(host, host.types.get(to.entity)!).serve(attempt)
      const request: Request = {
        kind: 'request',
        attempt,
        held: cx.hold(),
        from: cx.from,
        trace,
        untilMs: cx.monotonic() + attempt.timeout_ms,
      }
      // This leads to the entity's activation, unless the node is on trial and forwards the
      // request.
      host.trial.route(request)
    },
    DESCRIBE_ENTITY_HOST({ placement, types, trial, activations }, _body, cx) {
      const all = [...types.values()]
      const withheld = all.flatMap(({ label, version }) =>
        trial.withholds(label) ? { label, version } : [],
      )
      const versions = all.map((type) => ({
        label: type.label,
        version: type.version,
        code: codeOf(type),
        keeps_given_up: type.keepGivenUp !== 'none',
      }))
      const service = placement.service ?? ''
      const is_by_hand = cx.host.env().MESETA_SERVICE === undefined
      const description = { service, types: versions, is_by_hand, active: activations.size }
      cx.reply(trial.isOver ? description : { ...description, withheld })
    },
    LIST_STUCK_ENTITIES({ troubles, hasNewShare, records }, { offset, to }, cx) {
      const all = [...troubles.list()].filter((each) => !to || nameOf(each.to) === nameOf(to))
      const end = offset + STUCK_PAGE_LENGTH
      // While the records of a new share are not all read, the list may lack entities.
      const is_checking = hasNewShare || records.isRunning
      const page = { stuck: all.slice(offset, end), more: all.length > end, is_checking }
      cx.reply(troubles.isFull ? { ...page, is_cut: true } : page)
    },
    REFRESH_STUCK_ENTITIES(host, _body, cx) {
      const held = cx.hold()
      host.mailTaken()
      host.refresh(() => cx.answer(held, {}))
    },
    MEASURE_ENTITIES(host, _body, cx) {
      const held = cx.hold()
      host.metrics.measure((metrics) => cx.answer(held, metrics))
    },
    ENTITY_CHANGED(host, address) {
      // Another node has written the entity. This node's copy must notice, for its watchers.
      if (host.owns(address)) host.activate(address).wake()
    },
    PING_ENTITY_CALLER: (_host, _body, cx) => cx.reply({}),
    ENTITY_MAIL_STORED: (host) => host.mailTaken(),
    GROUP_CHANGED(host, change, cx) {
      const untilMs = cx.monotonic() + (change.unreachable ? UNREACHABLE_MS : LISTEN_MS)
      const isFirst = host.listensUntilMs === Number.POSITIVE_INFINITY
      // A later change never shortens the wait: 1 s into a wait of 3.5 s, a join leaves 2.5 s.
      host.listensUntilMs = isFirst ? untilMs : Math.max(host.listensUntilMs, untilMs)
      host.placement.follow(change)
      // A node that has restarted may have added the entity that ended it to the list of crashes.
      host.refresh()
      cx.after('tick', host.listensUntilMs - cx.monotonic() + 1, () => tick(host, cx))
    },
  },
  // Runs at the end of each turn of the host, so that the work of many messages shares one commit.
  settled(host, cx) {
    host.turns.run()
    host.storage.flush()
    host.answers.flush()
    for (const receiver of host.receivers) cx.send(receiver, MailStored, {})
    host.receivers.clear()
    // Frees memory a tenth at a time, because each search passes all entities that cannot be
    // dropped. With a limit of 48 MiB, a search begins above 48 MiB and aims at 43.2 MiB. If the
    // search gets only down to 60 MiB, the next search here begins above 66 MiB.
    if (host.bytes.active > Math.max(host.args.activeBytes, 1.1 * host.searchedBytes))
      host.passivate(Number.NEGATIVE_INFINITY, 0.9 * host.args.activeBytes)
    if (host.isStopping && host.activations.size === 0) cx.stop()
  },
  // The host leaves the group at once, but ends only when its last activation is dropped.
  stopping(host, cx) {
    host.isStopping = true
    if (host.membership !== undefined) cx.stop(host.membership)
    host.release()
  },
  terminate: (host) => host.failures.flush(),
})

/** Why the host turns a request away, if it does. The caller then tries again. */
function objectionOf(host: EntityHost, { entity }: EntityAddress): string | undefined {
  if (!host.types.has(entity)) return 'this node does not host its type'
  if (host.isStopping) return 'its node stops'
  if (host.admission.isPending) return 'its node still checks the stored entities'
  if (!host.answers.hasRoomFor(host.cx.from)) return 'too many answers are under way'
  return host.bytes.requests > REQUESTS_BYTES_MAX ? 'its node is too busy' : undefined
}

/**
 * Joins the group, and so gets a share. The host first reads which entities are set aside, or else
 * it could run the very entity that has just ended this node. After a failure, the host tries again
 * in 500 ms. New code must then show that it can read the stored entities (admission.ts).
 */
function join(host: EntityHost, cx: Context): void {
  const again = () => cx.after('join', LISTEN_MS, () => join(host, cx))
  cx.ask(host.state, LocateState, {}, {}, (located) => {
    if (!located.ok) return again()
    host.placement.service = located.value.name
    host.crashes.sync((isDone) => {
      if (!isDone) return again()
      host.admission.check(() => {
        if (!host.isStopping) host.membership = joinGroup(cx, HOSTS_GROUP)
      })
    })
  })
}

/**
 * Leaves the group, and joins again after 250 ms. Callers ask a host for its types only when the
 * host joins, so this is how they learn that a node on trial withholds other types than before. The
 * wait lets the callers first hear that the host has left.
 */
function rejoin(host: EntityHost, cx: Context): void {
  if (host.membership === undefined) return
  cx.stop(host.membership)
  host.membership = undefined
  host.release()
  cx.after('join', REJOIN_MS, () => join(host, cx))
}

/**
 * The periodic work. Time-outs and idle entities are handled in every tick. The sweeps load
 * entities, so they run only once the group is stable, and the host's share is known.
 */
function tick(host: EntityHost, cx: Context): void {
  cx.after('tick', TICK_MS, () => tick(host, cx), { upkeep: true })
  markNextWork(host)
  const nowMs = cx.monotonic()
  for (const activation of host.activations.values()) activation.expire(nowMs)
  host.passivate(nowMs - host.args.idleMs, host.args.activeBytes)
  if (!host.mayTakeOver) return
  host.timers.request()
  host.slots.tick()
  host.tickets.tick()
  host.jobs.tick()
  host.mail.request()
  host.overflow.request()
  if (host.rollout.check()) host.hasNewShare = true
  if (host.hasNewShare) {
    host.records.request()
    host.jobs.findRuns()
    host.troubles.findUnhosted()
  }
  host.hasNewShare = false
  host.troubles.report(!host.records.isRunning)
}
