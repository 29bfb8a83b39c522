/**
 * The stored form of a tree, which `migrate` sees. It is XState's persisted snapshot with more fields. Nodes of
 * release 0.5 read it, and write it back without those.
 */
import { type Actor, activeStates } from './internals.ts'
import { type Naming, outlineOf } from './outline.ts'
import type { Tree } from './tree.ts'

/** The fields of a machine's snapshot that hold values of its author. */
export const DATA_FIELDS = ['context', 'output', 'error'] as const

export interface StoredSnapshot {
  status: string
  value?: unknown
  context?: unknown
  output?: unknown
  error?: unknown
  historyValue?: Record<string, ReadonlyArray<{ readonly id: string }>>
  children?: Record<string, StoredChild>
  /** The numbers of the active states, in the order in which they were entered. */
  order?: number[]
  /** The results that could not be stored, with the reasons. */
  lost?: Record<string, string>
}

export interface StoredChild {
  src?: string
  /** Custom logic may persist any value here. */
  snapshot: StoredSnapshot
  /** Only if `snapshot` does not tell it. */
  status?: string
  systemId?: string
  syncSnapshot?: boolean
  /** References name the child by this. */
  session?: string
  /** Only if its parent lists it under another key, or not at all. */
  id?: string
  /** Absent if it was spawned. */
  invoked?: Naming
  /** It was stopped before its start, which leaves its status `active`. */
  unstarted?: boolean
}

export interface StoredTree extends StoredSnapshot {
  /** The checksum of the definition that it fits. */
  definition?: number
  /** The paths of the invokes of active states that have no child, because the machine has stopped it. */
  stopped?: string[]
  /** Children that no parent lists, but that still run or are referred to. Each has the session of its parent. */
  unlisted?: Array<StoredChild & { parent: string }>
}

export function childrenOf(actor: Actor): Array<[string, Actor]> {
  const { machine, children } = actor.getSnapshot()
  return machine === undefined ? [] : Object.entries(children)
}

/** The names of actors in timers: the keys that lead to them, or `#SESSION` if those are missing or ambiguous. */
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

/** The paths of the invokes of active states that have no child. */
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
