/**
 * The stored form of a tree (tree.ts), whose child actors at any depth are its *members*. save.ts
 * writes this form after a turn, and restore.ts reads it. An author's `migrate`, which converts the
 * state of an older version, sees it too.
 *
 * The form is XState's persisted snapshot with more fields. Format 5 lacks them, so every added
 * field is optional. `order`, and a child's `status` and `id`, are also left out wherever restore.ts
 * can do without them.
 *
 * A parent *lists* a child under a *key* in `snapshot.children`.
 */
import { type Actor, activeStates } from './internals.ts'
import { type Naming, outlineOf } from './outline.ts'
import type { Tree } from './tree.ts'

/** The fields of a machine's snapshot that hold values from the author's code. */
export const DATA_FIELDS = ['context', 'output', 'error'] as const

export interface StoredSnapshot {
  status: string
  value?: unknown
  context?: unknown
  output?: unknown
  error?: unknown
  /** By the id of a history state: the states that the history state remembers. */
  historyValue?: Record<string, ReadonlyArray<{ readonly id: string }>>
  children?: Record<string, StoredChild>
  /**
   * The active states in the order in which they were entered, each as its position in the
   * machine's definition (XState's `order`). XState tries the `always` transitions of parallel
   * regions in the order of entry, which `value` does not tell. So this list is stored only for a
   * machine that has both parallel states and `always`.
   */
  order?: number[]
  /**
   * The fields of a child's result that could not be encoded or were too large, each with the
   * reason, as in `{ output: '...' }`. They are left out so that a result that nobody keeps does
   * not fail the turn. A later read of such a field throws the reason.
   */
  lost?: Record<string, string>
}

export interface StoredChild {
  /** The name of the child's logic in its parent's machine. */
  src?: string
  /** Custom logic may persist any value here, such as a number. */
  snapshot: StoredSnapshot
  /**
   * The child's status, only if `snapshot.status` does not tell it, as when custom logic persists a
   * number.
   */
  status?: string
  /** The name under which any actor of the tree finds the child, with `system.get`. */
  systemId?: string
  /** The parent gets each snapshot of the child, for `onSnapshot`. */
  syncSnapshot?: boolean
  /** Stored references name the child by its session. */
  session?: string
  /**
   * The child's id, only if its key does not tell it: the parent lists the child under another key,
   * or not at all.
   */
  id?: string
  /**
   * `'id'` if the author gave the child's `invoke` an id. `'place'` if XState made the id from an
   * index and a state: `0.order.paying` for the first `invoke` of `order.paying`. Such an id may
   * mean another `invoke` in changed code. Absent for a spawned child.
   */
  invoked?: Naming
  /**
   * The child was stopped before its start, so XState has left its status `active`. That happens if
   * the machine enters and leaves the invoking state in one step.
   */
  unstarted?: boolean
}

export interface StoredTree extends StoredSnapshot {
  /**
   * The checksum of the definition that has stored this tree (outline.ts). Code with another
   * checksum knows that the definition has changed, and first fits the stored timers and children
   * to its own.
   */
  definition?: number
  /**
   * The paths of the invokes of active states whose child the machine has stopped, as with
   * `stopChild('poll')`. Without this list, new code would take such an `invoke` for a new one.
   */
  stopped?: string[]
  /**
   * Children that no parent lists, but that still run or that a stored value refers to. `parent` is
   * the session of the child's parent.
   */
  unlisted?: Array<StoredChild & { parent: string }>
}

/** The children that an actor lists, with their keys. Only a machine has children. */
export function childrenOf(actor: Actor): Array<[string, Actor]> {
  const { machine, children } = actor.getSnapshot()
  return machine === undefined ? [] : Object.entries(children)
}

/**
 * The *paths* by which stored timers name their actors. The root has `''`, its child `a` has `/a`,
 * and the child `b` of `a` has `/a/b`.
 *
 * An actor has the path `#SESSION` if no keys lead to it, or if another actor has taken its path.
 * For example, a child of the root with the key `a/b` takes `/a/b` first.
 */
export function pathsOf(tree: Tree): Map<Actor, string> {
  const paths = new Map([[tree.root, '']])
  if (tree.members.size === 0) return paths
  const taken = new Set<string>()
  for (const [parent, path] of paths)
    for (const [key, child] of childrenOf(parent)) {
      const own = `${path}/${key}`
      if (!taken.has(own)) paths.set(child, own)
      taken.add(own)
    }
  for (const [session, { actor }] of tree.members)
    if (!paths.has(actor)) paths.set(actor, `#${session}`)
  return paths
}

/**
 * The paths of the invokes of active states that have no child, in all running machines of the
 * tree. An `invoke` also counts as missing if the child under its id runs other logic (`src`),
 * because that child was not started by this `invoke`.
 */
export function missingInvokes(tree: Tree, paths = pathsOf(tree)): string[] {
  const missing: string[] = []
  for (const actor of tree.running()) {
    const snapshot = actor.getSnapshot()
    if (!snapshot.machine || !outlineOf(snapshot.machine).hasInvokes) continue
    for (const { invoke } of activeStates(snapshot))
      for (const { id, src } of invoke)
        if (snapshot.children[id]?.src !== src) missing.push(`${paths.get(actor)}/${id}`)
  }
  return missing
}
