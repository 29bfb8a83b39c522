/**
 * Discards the oldest given-up messages that are not kept, when the replicated state is nearly full.
 *
 * The *room* of the replicated state is its limits on variables and on bytes. By default, a message
 * to a live entity is *kept*: it counts like live data, so a full state refuses new work. Late
 * mail, to finished or removed entities, must not crowd out live ones. With a limit of 100,000
 * variables, the oldest of it is discarded beyond 90,000.
 *
 * Any node may discard. Its commit writes the tally (store/given-up.ts) and expects the messages to
 * be still there, so if two nodes choose the same messages, one commit fails and no message is
 * counted twice.
 */
import {
  CommitVariables,
  FetchVariables,
  ListVariables,
  type Room,
} from '../../../../protocol/state/index.ts'
import { counted } from '../../../../src/base/counted.ts'
import type { Context, Pid } from '../../../../src/runtime/index.ts'
import type { Placement } from '../../client/placement.ts'
import type { Hosted } from '../../define/turn.ts'
import { Change } from '../../store/change.ts'
import {
  beyondReserve,
  DISCARDED_PREFIX,
  GIVEN_UP_PREFIX,
  givenUpFolder,
  isKept,
  isLive,
  parseGivenUp,
  tallyName,
  totalsOf,
} from '../../store/given-up.ts'
import { accessTo, labelsIn, namesIn, type StateAccess } from '../../store/listing.ts'
import { decodeRecord, ENTITY_PREFIX, emptyRecord, nameOf } from '../../store/record.ts'
import { type MessageOutcome, messagesAt, release } from '../../store/stored-messages.ts'

/** From this share of the room on, `meseta status` reports a problem if messages are kept. */
const PROBLEM_SHARE = 0.5
/** From this share on, it gives notice if messages may be discarded. */
const NOTICE_SHARE = 0.7
/** Beyond this share of the room, given-up messages are discarded. */
const DISCARD_SHARE = 0.9
/** The most messages that one step discards, and the most tallies that one commit merges. */
const STEP_LENGTH = 2_000
/** A check waits this long, so that 1,000 messages given up within 200 ms lead to one check. */
const DELAY_MS = 200
/** The bytes that a variable needs besides its name and value. */
const VARIABLE_BYTES = 64

interface OverflowHost {
  readonly cx: Context
  readonly state: Pid
  readonly placement: Placement
  readonly types: ReadonlyMap<string, Hosted>
}

export class Overflow {
  /** The number of given-up messages of all types, as of the last check. */
  givenUp = 0
  /** How much of its room the replicated state uses, in percent, where that calls for action. Otherwise 0. */
  percent = { kept: 0, yielding: 0 }
  /** By label (a type's name): how many messages have ever been discarded for lack of room. */
  discarded: ReadonlyMap<string, number> = new Map()
  readonly #host: OverflowHost
  readonly #state: StateAccess
  readonly #reservedMax: number
  /** How many of the given-up messages are kept. */
  #kept = 0
  /** The number of other messages when a search last found none to discard. */
  #fruitless: number | undefined
  /**
   * Only one check runs at a time. A check is `planned` during its delay, and then `checking`. A
   * request during the check makes it `outdated`, and another check follows.
   */
  #phase: 'idle' | 'planned' | 'checking' | 'outdated' = 'idle'

  /**
   * @param reservedMax the number of its newest given-up messages that each type keeps even in a
   *   full replicated state, as far as they fit into 16 MiB. With 1,000 reserved of 1,200 small
   *   messages, only the oldest 200 may be discarded
   */
  constructor(host: OverflowHost, reservedMax: number) {
    this.#host = host
    this.#state = accessTo(host.state, host.cx)
    this.#reservedMax = reservedMax
  }

  /** Plans a check, which counts the given-up messages and discards those that have no room. */
  request(): void {
    if (this.#phase === 'checking') this.#phase = 'outdated'
    if (this.#phase !== 'idle') return
    this.#phase = 'planned'
    this.#host.cx.after('overflow', DELAY_MS, () => this.#begin(), { upkeep: true })
  }

  /** Runs one check. A failure is ignored, because the host requests a check on every tick. */
  #begin(): void {
    this.#phase = 'checking'
    this.#host.cx.job(
      () => this.#check(),
      () => {
        const isOutdated = this.#phase === 'outdated'
        this.#phase = 'idle'
        if (isOutdated) this.request()
      },
    )
  }

  /** Discards in steps until there is room or nothing more may go. Logs one line for each type. */
  async #check(): Promise<void> {
    const totals = new Map<string, number>()
    try {
      while (isOver(await this.#measure()) && (await this.#discardOldest(totals)))
        await this.#addUpTallies()
    } finally {
      for (const [label, count] of totals) {
        const what = `${counted(count, 'given-up message')} to ${label}`
        this.#host.cx.log('warn', `the state needs room: discarded the oldest ${what}`)
      }
    }
    await this.#addUpTallies()
  }

  /**
   * Updates `givenUp` and `percent`, and returns the room. Returns undefined if no message is
   * given up.
   */
  async #measure(): Promise<Room | undefined> {
    const query = { prefix: GIVEN_UP_PREFIX, counts: true, measures: true }
    const { count = 0, room } = await this.#state.ask(ListVariables, query)
    const share = room ? shareOf(room) : 0
    const percent = Math.min(100, Math.floor(100 * share))
    this.givenUp = count
    this.#kept = room?.kept ?? 0
    this.percent = {
      kept: this.#kept > 0 && share >= PROBLEM_SHARE ? percent : 0,
      yielding: count > this.#kept && share >= NOTICE_SHARE ? percent : 0,
    }
    return count > 0 ? room : undefined
  }

  /**
   * Takes one step, and adds the discarded messages to `totals`, by label. Returns whether another
   * step may be needed. A conflict ends the check, since somebody else is changing the messages.
   */
  async #discardOldest(totals: Map<string, number>): Promise<boolean> {
    const { cx } = this.#host
    const candidates = await this.#candidates()
    // The room is measured after the listing. If another node makes room from now on, that node
    // takes the same oldest messages, and the commits conflict. In the other order, two nodes could
    // both see 100 messages too many, and discard 100 different messages each.
    const room = candidates.length > 0 ? await this.#measure() : undefined
    const names = room === undefined ? [] : surplusOf(candidates, room)
    if ((await this.#toLiveEntities(names)).length > 0)
      return this.#keep(await this.#toLiveEntities(candidates))
    for await (const messages of messagesAt(this.#state, names)) {
      const change = new Change(cx.now())
      const outcome = { is: 'discarded', cause: 'room', unique: cx.newId() } as const
      for (const message of messages) release(message, outcome, change)
      const { conflicts } = await this.#state.ask(CommitVariables, change.request)
      if (conflicts.length > 0) return false
      for (const { to } of messages) totals.set(to.entity, (totals.get(to.entity) ?? 0) + 1)
    }
    return names.length > 0
  }

  /**
   * Returns the names of up to 2,000 messages that may be discarded, oldest first. Left out are the
   * kept messages, each type's reserve, and the types that only other nodes host, and so can judge.
   */
  async #candidates(): Promise<string[]> {
    const { placement, types } = this.#host
    const unkept = this.givenUp - this.#kept
    // Listing all messages on every tick would keep a full state busy.
    if (unkept === 0 || unkept === this.#fruitless) return []
    const found: Array<{ readonly name: string; readonly stamp: number }> = []
    for (const label of (await labelsIn(this.#state, GIVEN_UP_PREFIX)).keys()) {
      if (!types.has(label) && placement.hostsOf(label).length > 0) continue
      const keepsNone = this.#keepsNone(label)
      const yields = (name: string) =>
        keepsNone || !(isKept(name, types) || parseGivenUp(name).mark === 'kept')
      const countMax = STEP_LENGTH + this.#reservedMax
      const names = await namesIn(this.#state, givenUpFolder(label), yields, countMax)
      for (const name of beyondReserve(names, this.#reservedMax))
        found.push({ name, stamp: parseGivenUp(name).stamp })
    }
    this.#fruitless = found.length === 0 ? unkept : undefined
    found.sort((a, b) => a.stamp - b.stamp)
    return found.slice(0, STEP_LENGTH).map(({ name }) => name)
  }

  /** During an update, the nodes that keep more decide. */
  #keepsNone(label: string): boolean {
    const { placement, types } = this.#host
    const isKeptElsewhere = placement.hostsOf(label).some(({ keeping }) => keeping.has(label))
    return types.get(label)?.keepGivenUp === 'none' && !isKeptElsewhere
  }

  /**
   * Returns the messages that must be kept although they have no mark: their receiver has been
   * created since, or their type kept nothing when they were given up.
   */
  async #toLiveEntities(names: readonly string[]): Promise<string[]> {
    const unmarked = names.filter((name) => parseGivenUp(name).mark === undefined)
    const receivers = Map.groupBy(unmarked, (name) => ENTITY_PREFIX + nameOf(parseGivenUp(name).to))
    const records = [...receivers.keys()]
    const found: string[] = []
    for (let done = 0; done < records.length;) {
      const request = { names: records.slice(done), allows_unreadable: true }
      for (const variable of (await this.#state.ask(FetchVariables, request)).variables) {
        const messages = receivers.get(records[done++]!)!
        const label = parseGivenUp(messages[0]!).to.entity
        if (!this.#keepsNone(label) && mayBeLive(variable, this.#host.types.get(label)))
          found.push(...messages)
      }
    }
    return found
  }

  /** Marks messages as kept. One whose value is lost is discarded instead. False after a conflict. */
  async #keep(names: readonly string[]): Promise<boolean> {
    const { cx } = this.#host
    for await (const messages of messagesAt(this.#state, names)) {
      const change = new Change(cx.now())
      for (const { reason, ...message } of messages) {
        const { stamp, unique } = parseGivenUp(message.variable.name)
        const outcome: MessageOutcome =
          reason === undefined
            ? { is: 'discarded', cause: 'room', unique: cx.newId() }
            : { is: 'given up', reason, stamp, unique, mark: 'kept' }
        release(message, outcome, change)
      }
      const { conflicts } = await this.#state.ask(CommitVariables, change.request)
      if (conflicts.length > 0) return false
    }
    return true
  }

  /**
   * Updates `discarded`, and merges the tallies of each type and cause, so that the tallies do not
   * fill the room themselves. For example, tallies of 2,000 and 350 become one tally of 2,350.
   */
  async #addUpTallies(): Promise<void> {
    const totals = totalsOf(await namesIn(this.#state, DISCARDED_PREFIX))
    this.discarded = new Map(
      totals.filter(({ cause }) => cause === 'room').map(({ label, count }) => [label, count]),
    )
    for (const total of totals.filter(({ names }) => names.length > 1)) {
      const names = total.names.slice(0, STEP_LENGTH)
      const { variables } = await this.#state.ask(FetchVariables, { names })
      // An empty version means that the tally is gone: another node has merged it already.
      if (variables.some(({ version }) => version === '')) continue
      const change = new Change(this.#host.cx.now())
      for (const [index, name] of names.entries()) {
        change.expected.push({ name, version: variables[index]!.version })
        change.expunge(name)
      }
      change.store(tallyName(totalsOf(names)[0]!, this.#host.cx.newId()), new Uint8Array())
      await this.#state.ask(CommitVariables, change.request)
    }
  }
}

/** A record that cannot be read may be that of a live entity. */
function mayBeLive(
  { version, value }: { readonly version: string; readonly value?: Uint8Array | undefined },
  type: Hosted | undefined,
): boolean {
  try {
    if (value === undefined) return version !== '' || isLive(emptyRecord(0), type)
    return isLive(decodeRecord(value), type)
  } catch {
    return true
  }
}

/** The used share of the tighter limit: 50% of the variables and 80% of the bytes give 0.8. */
function shareOf({ variables, variables_max, bytes, bytes_max }: Room): number {
  return Math.max(variables / Math.max(1, variables_max), bytes / Math.max(1, bytes_max))
}

function isOver(room: Room | undefined): boolean {
  return room !== undefined && shareOf(room) > DISCARD_SHARE
}

/**
 * Returns the first of these messages, as many as must go to bring the replicated state down to 90%
 * of its room. With 90,010 of 100,000 variables in use and bytes to spare, these are 11.
 */
function surplusOf(names: readonly string[], room: Room): string[] {
  // The tally of the discarded messages needs a variable too.
  let variables = room.variables + 1
  let bytes = room.bytes
  return names.filter((name) => {
    if (!isOver({ ...room, variables, bytes })) return false
    variables--
    bytes -= VARIABLE_BYTES + name.length + parseGivenUp(name).bytes
    return true
  })
}
