/**
 * Ends the turn of a machine. This file writes three things into the turn: the encoded tree
 * (stored.ts), the timers, and the ids of the running invocations.
 */

import { STATE_BYTES_MAX } from '../define/turn.ts'
import { decodeData, encodeData, UnstorableError } from '../store/data.ts'
import { sum } from '../store/receipts.ts'
import type { Timer } from '../store/record.ts'
import { untracedLength } from '../store/traces.ts'
import { type Actor, activeStates, type Snapshot, syncsSnapshots } from './internals.ts'
import { machineOf, namingOf, outlineOf } from './outline.ts'
import {
  isActor,
  isStoredReference,
  mayHaveReferences,
  replaced,
  type StoredReference,
} from './references.ts'
import { needsStandIn } from './stand-in.ts'
import {
  childrenOf,
  DATA_FIELDS,
  missingInvokes,
  pathsOf,
  type StoredChild,
  type StoredSnapshot,
  type StoredTree,
} from './stored.ts'
import type { Scheduled } from './timers.ts'
import type { Member, Tree } from './tree.ts'

/** The estimated size of the reason that is stored in place of a result which is left out. */
const REASON_BYTES = 100
/** The fields that are never left out, because a child cannot be restored without them. */
const STRUCTURE = ['status', 'value', 'historyValue', 'children', 'order', 'run', 'lost']

/**
 * Delivers the events of `cx.raise`, and stores the tree in its turn. For a sample of the turns, it
 * also warns of values that will come back changed (losses.ts).
 * @throws what the machine has thrown, or UnstorableError
 */
export function saveTree(tree: Tree): void {
  tree.settle()
  new Saver(tree).save()
  tree.turn.stateAfter = tree.snapshot.value
  const { losses } = tree.definition
  if (!losses.isSearchDue()) return
  for (const actor of new Set([tree.root, ...tree.running()])) {
    const { context, input, output } = { ...actor.getSnapshot() }
    losses.search(tree.turn.cx, { context, input, output })
  }
}

class Saver {
  readonly #tree: Tree
  /**
   * The children that must be stored even if no parent lists them: running children, sources of
   * timers, children that a stored value refers to, and the parents of all these.
   */
  readonly #needed = new Set<Member>()
  /** The children that are already stored below their parents. */
  readonly #listed = new Set<Member>()
  /** The snapshots whose fields `#encode` may leave out: of ended children, and of stand-ins. */
  readonly #results: StoredSnapshot[] = []

  constructor(tree: Tree) {
    this.#tree = tree
  }

  save(): void {
    const tree = this.#tree
    const { turn, definition } = tree
    const stored: StoredTree = this.#machine(tree.root, tree.snapshot)
    stored.definition = definition.checksum
    const { hasInvokes, hasNamedDelays } = outlineOf(tree.snapshot.machine)
    // Most machines have no children and no timers, and are encoded without the work for those.
    const parts =
      tree.members.size + tree.scheduler.all.size + turn.timers.length + turn.running.length
    if (parts > 0 || hasInvokes || hasNamedDelays) this.#saveWithParts(stored)
    else turn.snapshot = encodeData(stored)
  }

  #saveWithParts(stored: StoredTree): void {
    const tree = this.#tree
    const { turn } = tree
    const paths = pathsOf(tree)
    // An `invoke` lacks its child after `stopChild`. New code must not take that `invoke` for a new
    // one, and start it again (fit-invokes.ts).
    const stopped = missingInvokes(tree, paths)
    if (stopped.length > 0) stored.stopped = stopped
    for (const actor of tree.running()) {
      const { machine } = actor.getSnapshot()
      if (machine && outlineOf(machine).hasNamedDelays) tree.scheduler.addSpent(actor)
      this.#need(actor.sessionId)
    }
    // A timer without a `source` holds a message, such as a reminder, and stays as it is. A timer
    // of the machine is dropped once its target has ended.
    const timers = turn.timers.filter(({ source }) => source === undefined)
    for (const each of tree.scheduler.all)
      if (tree.isRunning(each.target)) timers.push(this.#timer(each, paths))
    turn.timers = timers
    turn.snapshot = this.#encode(stored)
    turn.running = tree.members.size > 0 ? [...tree.standIns().keys()] : []
    // Encoding finds the references to children, so the unlisted children are only known now.
    if (this.#needed.size > 0 && this.#addUnlisted(stored)) turn.snapshot = this.#encode(stored)
  }

  /** The stored form of a machine's snapshot, with the children that the snapshot lists. */
  #machine(actor: Actor, snapshot: Snapshot): StoredSnapshot {
    const { status, value, machine } = snapshot
    const stored: StoredSnapshot = { status, value, historyValue: {}, children: {} }
    const { lost } = snapshot as StoredSnapshot
    if (lost) stored.lost = lost
    for (const field of DATA_FIELDS)
      if (!lost?.[field] && snapshot[field] !== undefined) stored[field] = snapshot[field]
    for (const id in snapshot.historyValue)
      stored.historyValue![id] = snapshot.historyValue[id]!.map((state) => ({ id: state.id }))
    if (outlineOf(machine).isOrdered)
      stored.order = activeStates(snapshot).map(({ order }) => order)
    const children = childrenOf(actor)
    if (children.length === 0) return stored
    const entries = children.map(([key, child]) => {
      if (child === undefined)
        throw new TypeError(`the child ${key} has no logic: add its src to setup({ actors })`)
      const member = this.#tree.members.get(child.sessionId)!
      this.#listed.add(member)
      return [key, this.#child(member, key)] as const
    })
    stored.children = Object.fromEntries(entries)
    // New code needs to know which children were invoked, and how they were named (fit-invokes.ts).
    for (const state of activeStates(snapshot))
      for (const [index, { id, src }] of state.invoke.entries())
        if (stored.children[id]?.src === src) stored.children[id].invoked = namingOf(state, index)
    return stored
  }

  /** @param key the name under which the parent lists the child, if the parent does */
  #child(member: Member, key?: string): StoredChild {
    const { actor, logic, isRunning } = member
    const { systemId } = actor.options
    const snapshot = this.#snapshot(member)
    const stored: StoredChild = { snapshot, src: this.#srcOf(member), session: actor.sessionId }
    if (actor.id !== key) stored.id = actor.id
    if (systemId && this.#tree.get(systemId) === actor) stored.systemId = systemId
    if (syncsSnapshots(actor)) stored.syncSnapshot = true
    const { status } = actor.getSnapshot()
    if (!isRunning && status === 'active') stored.unstarted = true
    // Custom logic may persist a value without a status, such as a number. The status is then
    // stored beside that value, and no part of the value is ever left out.
    if (snapshot?.status !== status) stored.status = status
    else if (!isRunning || needsStandIn(logic)) this.#results.push(snapshot)
    return stored
  }

  #snapshot({ actor, logic }: Member): StoredSnapshot {
    const snapshot = actor.getSnapshot()
    if (snapshot.machine) return this.#machine(actor, snapshot)
    // A machine whose creation has failed has only a status and an error.
    if (machineOf(logic) || snapshot.lost) return { ...snapshot }
    const persisted = actor.getPersistedSnapshot() as StoredSnapshot
    return persisted?.status === snapshot.status ? { ...persisted } : persisted
  }

  /**
   * The name by which a later turn finds the logic of a child. `spawn(worker)` is fine if `worker`
   * is also in `setup({ actors })`. A child that has ended needs no logic, and so needs no name.
   */
  #srcOf({ actor, parent, logic, isRunning }: Member): string {
    if (typeof actor.src === 'string') return actor.src
    const { actors = {} } = parent.getSnapshot().machine?.implementations ?? {}
    const name = Object.keys(actors).find((each) => actors[each] === logic)
    if (name !== undefined || !isRunning) return name ?? ''
    throw new UnstorableError(
      'an inline actor cannot be stored: name it in setup({ actors }), and spawn that name',
    )
  }

  /**
   * Stores the needed children that no parent lists, parents first. Returns whether there are any.
   *
   * Example: the context still holds the reference to a child that `stopChild` has removed from
   * `children`. The next turn must be able to read the snapshot of that child.
   */
  #addUnlisted(stored: StoredTree): boolean {
    const found = new Map<Member, StoredChild>()
    for (const member of this.#needed) {
      if (this.#listed.has(member)) continue
      found.set(member, this.#child(member))
      // Encoding the child adds the children that it refers to to `#needed`, and so to this loop.
      this.#encode({ children: { [member.actor.id]: found.get(member) } })
    }
    if (found.size === 0) return false
    stored.unlisted = [...this.#tree.members.values()].flatMap((member) =>
      found.has(member) ? { ...found.get(member)!, parent: member.parent.sessionId } : [],
    )
    return true
  }

  /**
   * Marks a child as needed. Its parent is marked first, because the parent has the child's logic,
   * and may list the child.
   */
  #need(session: string | undefined): void {
    const member = this.#tree.members.get(session!)
    if (member === undefined || this.#needed.has(member)) return
    this.#need(member.parent.sessionId)
    this.#needed.add(member)
  }

  /**
   * Gives the encoder the stored form of a reference to an actor, and marks that actor as needed.
   * An actor from outside this entity gets no stored form, so the encoder refuses it.
   */
  readonly #refer = (instance: object): StoredReference | undefined => {
    if (!isActor(instance) || this.#tree.find(instance.sessionId) === undefined) return undefined
    this.#need(instance.sessionId)
    return { xstate$$type: 1, id: instance.id, session: instance.sessionId }
  }

  /** The stored form of a timer, which names its source and its target by their current paths. */
  #timer(scheduled: Scheduled, paths: ReadonlyMap<Actor, string>): Timer {
    const { timer, event } = scheduled
    const source = paths.get(scheduled.source)!
    const target = paths.get(scheduled.target)!
    this.#need(scheduled.source.sessionId)
    // An earlier turn has set this timer, so its event is already encoded. The children that the
    // event refers to must stay stored until the timer fires.
    if (event === undefined) {
      if (mayHaveReferences(timer.event))
        replaced(decodeData(timer.event), isStoredReference, ({ session }) => this.#need(session))
      return timer.source === source && timer.target === target
        ? timer
        : { ...timer, source, target }
    }
    const state = activeStates(scheduled.source.getSnapshot()).find(({ after }) =>
      after.some(({ eventType }) => eventType === timer.id),
    )
    // This turn has created the timer object, so changing the object cannot harm the stored record.
    // The path lets new code find the state of an `after` (fit-timers.ts).
    if (state) timer.state = state.path
    return Object.assign(timer, { event: encodeData(event, this.#refer), source, target })
  }

  /**
   * Encodes the tree. The result of a child never fails the turn unless the machine itself keeps
   * that result, for example in its context. Fields of `#results` are left out in two steps:
   * - each field that cannot be encoded, such as an `output` that is a fetch `Response`;
   * - then the largest fields, until the tree and the timers fit into `STATE_BYTES_MAX`.
   *
   * Example: two ended children have outputs of 900 KiB and 300 KiB, and the limit is 1 MiB. The
   * output of 900 KiB is left out. `onDone` has already seen that output, and only a later read
   * throws.
   */
  #encode(stored: object): Uint8Array {
    if (this.#results.length === 0) return encodeData(stored, this.#refer)
    const room =
      STATE_BYTES_MAX -
      sum(this.#tree.turn.timers, ({ id, event }) => id.length + untracedLength(event))
    let bytes = this.#tryToEncode(stored)
    if (typeof bytes !== 'string' && bytes.length <= room) return bytes
    const sizes = this.#results.flatMap((snapshot) =>
      Object.entries(snapshot).flatMap(([field, value]) => {
        // A running invocation needs its input to start again after a crash.
        const isInput = field === 'input' && snapshot.status === 'active'
        if (isInput || STRUCTURE.includes(field)) return []
        const encoded = this.#tryToEncode(value)
        if (typeof encoded !== 'string') return { snapshot, field, size: encoded.length }
        lose(snapshot, field, encoded)
        return []
      }),
    )
    bytes = encodeData(stored, this.#refer)
    let excess = bytes.length - room
    if (excess <= 0) return bytes
    for (const { snapshot, field, size } of sizes.sort((a, b) => b.size - a.size)) {
      if (excess <= 0 || size <= REASON_BYTES) break
      lose(snapshot, field, `the state had no room for its ${size} bytes`)
      excess -= size - REASON_BYTES
    }
    return encodeData(stored, this.#refer)
  }

  /** Returns the bytes, or the reason why there are none. */
  #tryToEncode(value: unknown): Uint8Array | string {
    try {
      return encodeData(value, this.#refer)
    } catch (error) {
      if (error instanceof UnstorableError) return error.message
      throw error
    }
  }
}

/**
 * Leaves a field out, and stores the reason, which a later read of the field throws (restore.ts).
 */
function lose(snapshot: StoredSnapshot, field: string, reason: string): void {
  Object.assign(snapshot, { [field]: undefined, lost: { ...snapshot.lost, [field]: reason } })
}
