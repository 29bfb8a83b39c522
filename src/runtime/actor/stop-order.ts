/**
 * Children stop in the reverse order of their start, because later ones may rely on earlier ones. Thousands of
 * children would take too long one by one, so peers stop together. Different kinds never do.
 */

/** So many children of one kind are peers, and none relies on another. */
const PEERS_MIN = 16
/** Peers that change their kind more often than this were started on demand, not in stages. */
const STAGES_MAX = 16

/** Divides children, given in the order of starting, into groups that stop together. The last group stops first. */
export function stopOrder<T>(children: readonly T[], kindOf: (child: T) => string): T[][] {
  const kinds = groupsOf(children, kindOf)
  const peers = new Set(kinds.filter((kind) => kind.length >= PEERS_MIN).flat())
  return runsOf(children, (child) => peers.has(child) || child).flatMap((run) => {
    const stages = runsOf(run, kindOf)
    return stages.length <= STAGES_MAX ? stages : groupsOf(run, kindOf)
  })
}

/** Groups all items that have the same key, in the order in which the keys first appear. */
function groupsOf<T>(items: readonly T[], keyOf: (item: T) => unknown): T[][] {
  const groups = new Map<unknown, T[]>()
  for (const item of items) {
    const group = groups.get(keyOf(item))
    if (group === undefined) groups.set(keyOf(item), [item])
    else group.push(item)
  }
  return [...groups.values()]
}

/** Groups neighbours that have the same key. */
function runsOf<T>(items: readonly T[], keyOf: (item: T) => unknown): T[][] {
  const runs: T[][] = []
  for (const item of items) {
    const last = runs.at(-1)
    if (last !== undefined && keyOf(last[0] as T) === keyOf(item)) last.push(item)
    else runs.push([item])
  }
  return runs
}
