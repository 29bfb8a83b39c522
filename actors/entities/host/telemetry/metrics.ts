/**
 * Measures the entities of one node for the metrics (protocol/work/entity-metrics.ts): the turns of
 * each type, and the messages that wait.
 *
 * The numbers of all hosts are added up, so each message must be counted by exactly one host:
 * - A deferred or failed message waits in its receiver's record. The host of that entity counts the
 *   message.
 * - Other messages wait in *mailboxes*, which are variables of the replicated state. One host
 *   counts all mailboxes of a type: the host that would have the entity with the id `*`.
 *
 * For example, 10 messages to `order` wait in mailboxes, 2 in records on node A and 3 in records on
 * node B. If A has `order/*`, A reports 12 and B reports 3, which gives 15.
 */
import { resolve } from 'node:path'
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import { ListVariables, LocateState } from '../../../../protocol/state/index.ts'
import {
  ENTITY_METRICS_FILE,
  METERED_TYPES_MAX,
  type NodeEntityMetrics,
  type TypeMetrics,
} from '../../../../protocol/work/entity-metrics.ts'
import type { Context, Pid } from '../../../../src/runtime/index.ts'
import {
  addressOf,
  type EntityRecord,
  MAIL_PREFIX,
  messageIdOf,
  sentMsOfMail,
} from '../../store/record.ts'
import { isMessage, isReminder } from '../../store/stored-messages.ts'
import type { Mailbox } from '../mail/mailbox.ts'
import type { TurnCounts } from './turn-counts.ts'

/** The pause between two measurements for the scheduler's file. */
const WRITE_MS = 5_000
/** Without a quorum the replicated state does not answer. After 1 s, its last numbers are used. */
const patience = { timeoutMs: 1_000 }
/** Bounds the memory: the messages in the record of the 100,001st entity are not counted. */
const HOLDERS_MAX = 100_000

interface MetricsHost {
  readonly cx: Context
  readonly state: Pid
  readonly startedMs: number
  readonly telemetry: { readonly counts: TurnCounts }
  readonly mailboxes: ReadonlyMap<string, Mailbox>
  /** Whether this node, of all nodes, is responsible for reporting on the entity. */
  reportsOn(address: EntityAddress): boolean
}

/** The messages that wait in the record of one entity. */
interface WaitingMessages {
  readonly count: number
  /** Since when the oldest of these messages waits, by the wall clock. */
  readonly sinceMs: number
  /** The first deferred message, and since when this node has seen that message in first place. */
  readonly first?: { readonly id: string; readonly sinceMs: number } | undefined
}

export class HostMetrics {
  readonly #host: MetricsHost
  /**
   * By the name of their entity: the messages that have failed or are deferred. An entry stays when
   * its entity leaves memory, because the messages still wait.
   */
  readonly #inRecords = new Map<string, WaitingMessages>()
  /** By label: the number of messages in mailboxes, for the types that this node counts. */
  readonly #inMailboxes = new Map<string, number>()
  /** The number of elections, as the replicated state last reported it. */
  #elections = 0
  /** The present text of the scheduler's file. The same text is not written twice. */
  #written = ''

  constructor(host: MetricsHost) {
    this.#host = host
  }

  /**
   * Counts the waiting messages in an entity's record, and replaces the entity's former count. A
   * failed message waits among the timers for its next attempt. The entity's own timers and
   * reminders are not messages from others, and do not count.
   */
  note(name: string, { timers, deferred }: EntityRecord): void {
    const failed = timers.filter(
      (each) => each.failures && isMessage(each) && !isReminder(each.event),
    )
    const count = failed.length + deferred.length
    if (count === 0) return void this.#inRecords.delete(name)
    const { cx } = this.#host
    const known = this.#inRecords.get(name)
    if (known === undefined && this.#inRecords.size >= HOLDERS_MAX) return
    // A record does not say when a message was deferred. So the wait of the first deferred message
    // counts from when this node first saw it in first place. If message 1 leaves at 12:05 and
    // message 2 moves up, message 2 waits since 12:05, even if it was deferred at 12:01.
    const id = deferred[0] && messageIdOf(deferred[0])
    const first =
      id === known?.first?.id ? known?.first : id ? { id, sinceMs: cx.now() } : undefined
    const times = failed.map(({ set_ms }) => set_ms).concat(first?.sinceMs ?? [])
    this.#inRecords.set(name, { count, sinceMs: Math.min(...times), first })
  }

  /** Forgets the entities that have moved to other nodes. */
  release(): void {
    for (const name of this.#inRecords.keys())
      if (!this.#host.reportsOn(addressOf(name))) this.#inRecords.delete(name)
  }

  /**
   * Asks the replicated state for the mailbox counts and the elections, and calls `then` once all
   * requests have ended. With 2 types to count, these are 3 requests.
   */
  measure(then: (metrics: NodeEntityMetrics) => void): void {
    const { cx, state, telemetry } = this.#host
    const own = [...telemetry.counts.byLabel.keys()].filter((entity) =>
      this.#host.reportsOn({ entity, id: '*' }),
    )
    for (const label of this.#inMailboxes.keys())
      if (!own.includes(label)) this.#inMailboxes.delete(label)
    let left = own.length + 1
    const heard = () => --left === 0 && then(this.#metrics())
    for (const label of own) {
      const range = { prefix: `${MAIL_PREFIX}${label}/`, counts: true }
      cx.ask(state, ListVariables, range, patience, (outcome) => {
        if (outcome.ok) this.#inMailboxes.set(label, outcome.value.count ?? 0)
        heard()
      })
    }
    cx.ask(state, LocateState, {}, patience, (outcome) => {
      if (outcome.ok) this.#elections = outcome.value.elections ?? 0
      heard()
    })
  }

  /**
   * Keeps the metrics file in the task's sandbox up to date, every 5 s, for the scheduler to read.
   * Does nothing if the node does not run as a service.
   */
  report(): void {
    const { cx } = this.#host
    const { MESOS_SANDBOX: sandbox, MESETA_SERVICE: service } = cx.host.env()
    if (!sandbox || service === undefined) return
    const path = resolve(sandbox, ENTITY_METRICS_FILE)
    // The file is written under another name and then renamed, so the scheduler never reads half a
    // file. A failed write is ignored, because the next round makes up for it.
    const write = async (text: string) => {
      if (text === this.#written) return
      await cx.ports.disk.writeFile(`${path}.next`, Buffer.from(text))
      await cx.ports.disk.rename(`${path}.next`, path)
      this.#written = text
    }
    const round = () =>
      this.measure((metrics) => cx.job(() => write(JSON.stringify(metrics)), pause))
    const pause = () => cx.after('metrics', WRITE_MS, round, { upkeep: true })
    pause()
  }

  /** Puts together the metrics of the first 100 types (`METERED_TYPES_MAX`). */
  #metrics(): NodeEntityMetrics {
    const { telemetry, mailboxes, startedMs } = this.#host
    const types = new Map<string, TypeMetrics>()
    for (const [type, counts] of [...telemetry.counts.byLabel].slice(0, METERED_TYPES_MAX)) {
      const turns_ms = Math.round(counts.turns_ms * 1000) / 1000
      types.set(type, { type, ...counts, turns_ms, waiting: this.#inMailboxes.get(type) ?? 0 })
    }
    const add = (label: string, { count, sinceMs }: WaitingMessages) => {
      const own = types.get(label)
      if (own === undefined) return
      own.waiting += count
      own.waiting_since_ms = Math.min(Math.floor(sinceMs), own.waiting_since_ms ?? sinceMs)
    }
    // A mailbox adds only the age of its oldest message. `#inMailboxes` has counted its messages.
    for (const { address, oldest } of mailboxes.values())
      add(address.entity, { count: 0, sinceMs: sentMsOfMail(oldest) })
    for (const [name, waiting] of this.#inRecords) add(addressOf(name).entity, waiting)
    return { types: [...types.values()], elections: this.#elections, started_ms: startedMs }
  }
}
