/**
 * Begins the turn of a machine. This file builds the tree (tree.ts) from the form that save.ts has
 * stored (stored.ts). No action runs, because the actions have run in earlier turns. No promise
 * starts either: in a turn, a stand-in takes the place of each invocation.
 *
 * A child's *logic* is its code, which is not stored: the parent's machine has the logic under the
 * name `src`.
 *
 * An *unlisted* child is missing from its parent's `children`, but still runs or is referred to. An
 * *unstarted* child was stopped before its start. `migrate` is the author's function that converts
 * the state of an older version.
 */
import type { AnyActorLogic, AnyActorScope, AnyStateMachine } from 'xstate'
import type { Turn } from '../define/turn.ts'
import { decodeData } from '../store/data.ts'
import { type Actor, type Child, type Snapshot, type State, stopChild } from './internals.ts'
import { blankSnapshot, machineOf, outlineOf, stateWithId } from './outline.ts'
import {
  isStoredReference,
  mayHaveReferences,
  replaced,
  type StoredReference,
} from './references.ts'
import { needsStandIn } from './stand-in.ts'
import {
  DATA_FIELDS,
  pathsOf,
  type StoredChild,
  type StoredSnapshot,
  type StoredTree,
} from './stored.ts'
import { type Definition, Tree } from './tree.ts'

/**
 * The logic of a child that has ended or is unstarted, and whose own logic is no longer in the
 * machine. New code may thus drop an actor from `setup` while entities still hold that actor's
 * result.
 */
const ENDED = { getPersistedSnapshot: (snapshot) => snapshot } as AnyActorLogic

/**
 * Restores the root, then the children, then the references and the timers, which both need the
 * children.
 * @throws Error if an active state or the logic of a running child is gone
 */
export function restoreTree(definition: Definition, turn: Turn): Tree {
  const tree = new Tree(definition, turn)
  const stored = decodeData(turn.snapshot!, turn.cx, tree.root) as StoredTree
  tree.snapshot = machineSnapshot(machineOf(definition.machine)!, stored)
  // A child that starts sends its snapshot to its parent. While this is set, such events are
  // dropped.
  tree.isRestoring = true
  restoreChildren(tree, tree.root, stored)
  for (const child of stored.unlisted ?? []) {
    // The parent is missing if a changed definition no longer invokes it, and fit-invokes.ts has
    // taken it out of the stored tree. Its unlisted children end with it, as any child does.
    const parent = tree.find(child.parent)
    if (parent !== undefined) restoreChild(tree, parent, child.id!, child)
  }
  tree.isRestoring = false
  if (tree.members.size > 0 && mayHaveReferences(turn.snapshot!)) restoreReferences(tree)
  if (turn.timers.length > 0) restoreTimers(tree)
  return tree
}

/**
 * Replaces the stored references in a value with the actors of this turn. For example,
 * `{ worker: { xstate$$type: 1, id, session } }` becomes `{ worker }`, whose `send` works.
 * @param holder the actor that has stored the value
 */
export function withActors<T>(tree: Tree, holder: Actor, value: T): T {
  // A reference of format 5 has no session. Its id is then the key of a child of the holder.
  const find = ({ session, id }: StoredReference) =>
    tree.find(session!) ?? holder.getSnapshot().children?.[id]
  return replaced(value, isStoredReference, find)
}

function restoreChildren(tree: Tree, parent: Actor, stored: StoredSnapshot): void {
  const snapshot = parent.getSnapshot()
  const entries = Object.entries(stored?.children ?? {})
  if (entries.length === 0 || snapshot.machine === undefined) return
  snapshot.children = Object.fromEntries(
    entries.map(([key, child]) => [key, restoreChild(tree, parent, child.id ?? key, child)]),
  )
}

/**
 * Restores a child with its own children. A child that was running is started, and any other child
 * is stopped. A snapshot that cannot be restored fails the turn only if its child was running: an
 * old result must not make the entity unreadable.
 */
function restoreChild(tree: Tree, parent: Actor, id: string, stored: StoredChild): Child {
  const { src, snapshot, syncSnapshot } = stored
  // Custom logic may persist any value, such as a number, and then the status is stored beside that
  // value. Format 5 has no such status, so a child without any status counts as active.
  const status = stored.status ?? snapshot?.status
  const isActive = !['done', 'error', 'stopped'].includes(status)
  const isCustomForm = stored.status !== undefined || status === undefined
  const isRunning = isActive && !stored.unstarted
  const machine =
    parent === tree.root
      ? tree.snapshot.machine
      : machineOf(tree.members.get(parent.sessionId)!.logic)
  const logic = (machine && outlineOf(machine).actors.get(src!)) ?? ENDED
  if (logic === ENDED && isRunning) throw new Error(`the machine no longer has the actor ${src}`)
  const options = {
    id,
    src,
    parent,
    syncSnapshot,
    // An actor that has ended gives up its `systemId`, so that another actor can have that name.
    systemId: isActive ? stored.systemId : undefined,
  }
  const actor = tree.revive(logic, options, {
    // `migrate` may have copied a child together with its session. The copy gets a new session.
    session: tree.members.has(stored.session!) ? undefined : stored.session,
    snapshot(scope) {
      try {
        if (isCustomForm) return logic === ENDED ? { status } : snapshotOf(logic, snapshot, scope)
        return withLost(snapshotOf(logic, snapshot, scope), snapshot.lost, id)
      } catch (error) {
        if (isRunning) throw error
        return isCustomForm ? { status } : snapshot
      }
    },
  })
  if (isRunning && actor.getSnapshot().status === 'error') throw actor.getSnapshot().error
  restoreChildren(tree, actor, snapshot)
  if (isRunning) actor.start()
  else stopChild(actor)
  return actor
}

/**
 * A machine is rebuilt from its definition. The stand-in of a promise, callback or observable uses
 * the stored snapshot as it is. Other logic restores its snapshot itself, if it has a way to.
 */
function snapshotOf(logic: AnyActorLogic, stored: StoredSnapshot, scope: AnyActorScope): object {
  const machine = machineOf(logic)
  if (machine) return Object.assign(machineSnapshot(machine, stored), { status: stored.status })
  return needsStandIn(logic) ? stored : (logic.restoreSnapshot?.(stored as never, scope) ?? stored)
}

/**
 * The snapshot of a machine, still without children. `order` is the order in which its active
 * states were entered. A history state forgets the states that the definition no longer has.
 */
function machineSnapshot(machine: AnyStateMachine, stored: StoredSnapshot): Snapshot {
  const { status, value, context, output, error, order } = stored
  const historyValue: Record<string, State[]> = {}
  for (const id in stored.historyValue) {
    const states = stored.historyValue[id]!.flatMap((state) => stateWithId(machine, state.id) ?? [])
    if (states.length > 0) historyValue[stateWithId(machine, id)?.id ?? id] = states
  }
  const blank = blankSnapshot(machine, value, order)
  // `migrate` may have moved the machine to a final state, and left its status `active`.
  const now = blank.status === 'done' ? 'done' : (status ?? 'active')
  return {
    ...blank,
    status: now,
    context: context ?? {},
    output,
    error,
    historyValue,
    children: {},
  } as Snapshot
}

/**
 * Makes each field that save.ts had to leave out throw when it is read. If an `output` of 2 MiB
 * read as `undefined` in the next turn, the machine would go on with a wrong value. The fields are
 * not enumerable, so copying or saving the snapshot does not throw.
 */
function withLost(snapshot: object, lost: StoredSnapshot['lost'], id: string): object {
  for (const field in lost) {
    const get = () => {
      throw new TypeError(`the ${field} of ${id} lasted only for its own turn: ${lost[field]}`)
    }
    Object.defineProperty(snapshot, field, { get, enumerable: false })
  }
  return Object.assign(snapshot, lost && { lost })
}

/**
 * Replaces the stored references in every snapshot. Lost fields are skipped, because they throw.
 */
function restoreReferences(tree: Tree): void {
  for (const actor of [tree.root, ...[...tree.members.values()].map((member) => member.actor)]) {
    const snapshot = actor.getSnapshot()
    for (const key of snapshot.machine ? DATA_FIELDS : Object.keys(snapshot))
      if (!snapshot.lost?.[key] && typeof snapshot[key] === 'object')
        snapshot[key] = withActors(tree, actor, snapshot[key])
  }
}

/**
 * Gives the stored timers to the tree's scheduler. A timer names its source and its target by a
 * path: `''` for the root, `/worker` for a child, or `#SESSION`. A timer whose source or target is
 * gone is left out, because its event cannot be delivered. So is a reminder, which has neither.
 */
function restoreTimers(tree: Tree): void {
  const byPath = new Map<string | undefined, Actor>()
  for (const [actor, path] of pathsOf(tree)) byPath.set(path, actor)
  const find = (path?: string) => (path?.[0] === '#' ? tree.find(path.slice(1)) : byPath.get(path))
  for (const timer of tree.turn.timers) {
    const source = find(timer.source)
    const target = find(timer.target)
    if (source && target) tree.scheduler.all.add({ timer, source, target })
  }
}
