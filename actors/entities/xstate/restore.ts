/** Builds the tree of a turn from its stored form. No action runs. */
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

/** For a child that has ended, and whose logic is gone. */
const ENDED = { getPersistedSnapshot: (snapshot) => snapshot } as AnyActorLogic

/** @throws Error if a state or the logic of a running child is gone */
export function restoreTree(definition: Definition, turn: Turn): Tree {
  const tree = new Tree(definition, turn)
  const stored = decodeData(turn.snapshot!, turn.cx, tree.root) as StoredTree
  tree.snapshot = machineSnapshot(machineOf(definition.machine)!, stored)
  tree.isRestoring = true
  restoreChildren(tree, tree.root, stored)
  for (const child of stored.unlisted ?? []) {
    // A new version may have ended its parent.
    const parent = tree.find(child.parent)
    if (parent !== undefined) restoreChild(tree, parent, child.id!, child)
  }
  tree.isRestoring = false
  if (tree.members.size > 0 && mayHaveReferences(turn.snapshot!)) restoreReferences(tree)
  if (turn.timers.length > 0) restoreTimers(tree)
  return tree
}

/** @param holder the actor that has stored the value */
export function withActors<T>(tree: Tree, holder: Actor, value: T): T {
  // A reference of release 0.5 has only an id, and means a child of its holder.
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

function restoreChild(tree: Tree, parent: Actor, id: string, stored: StoredChild): Child {
  const { src, snapshot, syncSnapshot } = stored
  // Release 0.5 stores no status beside the form that custom logic persists.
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
    systemId: isActive ? stored.systemId : undefined,
  }
  const actor = tree.revive(logic, options, {
    // `migrate` may have copied a child.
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

function snapshotOf(logic: AnyActorLogic, stored: StoredSnapshot, scope: AnyActorScope): object {
  const machine = machineOf(logic)
  if (machine) return Object.assign(machineSnapshot(machine, stored), { status: stored.status })
  return needsStandIn(logic) ? stored : (logic.restoreSnapshot?.(stored as never, scope) ?? stored)
}

function machineSnapshot(machine: AnyStateMachine, stored: StoredSnapshot): Snapshot {
  const { status, value, context, output, error, order } = stored
  const historyValue: Record<string, State[]> = {}
  for (const id in stored.historyValue) {
    const states = stored.historyValue[id]!.flatMap((state) => stateWithId(machine, state.id) ?? [])
    if (states.length > 0) historyValue[stateWithId(machine, id)?.id ?? id] = states
  }
  const blank = blankSnapshot(machine, value, order)
  // `migrate` may have moved it to a final state.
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

/** A result that could not be stored must not read as `undefined`. */
function withLost(snapshot: object, lost: StoredSnapshot['lost'], id: string): object {
  for (const field in lost) {
    const get = () => {
      throw new TypeError(`the ${field} of ${id} lasted only for its own turn: ${lost[field]}`)
    }
    Object.defineProperty(snapshot, field, { get, enumerable: false })
  }
  return Object.assign(snapshot, lost && { lost })
}

function restoreReferences(tree: Tree): void {
  for (const actor of [tree.root, ...[...tree.members.values()].map((member) => member.actor)]) {
    const snapshot = actor.getSnapshot()
    for (const key of snapshot.machine ? DATA_FIELDS : Object.keys(snapshot))
      if (!snapshot.lost?.[key] && typeof snapshot[key] === 'object')
        snapshot[key] = withActors(tree, actor, snapshot[key])
  }
}

function restoreTimers(tree: Tree): void {
  const byPath = new Map<string | undefined, Actor>()
  for (const [actor, path] of pathsOf(tree)) byPath.set(path, actor)
  const find = (path?: string) => (path?.[0] === '#' ? tree.find(path.slice(1)) : byPath.get(path))
  for (const timer of tree.turn.timers) {
    const [source, target] = [find(timer.source), find(timer.target)]
    if (source && target) tree.scheduler.all.add({ timer, source, target })
  }
}
