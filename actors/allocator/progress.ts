/**
 * A run walks the share tree for each agent, and most clients get nothing in that run, whatever the
 * agent. So the walks record which children of a node they skip, and pass each of them only once.
 */

/** What the walks of one kind have learnt about the sorted children of a node. */
export interface Progress {
  /** They have seen this many of the first children. */
  seen: number
  /** Those of them that they do not skip, in order. */
  readonly remaining: number[]
}

/** Must be called when a child has moved from one place to a later one. */
export function moveBack(
  progress: Progress,
  child: number,
  from: number,
  to: number,
  isBehind: (other: number) => boolean,
): void {
  const { remaining, seen } = progress
  if (from >= seen) return
  const at = remaining.indexOf(child)
  if (at >= 0) remaining.splice(at, 1)
  if (to >= seen) progress.seen--
  else if (at >= 0) {
    const next = remaining.findIndex(isBehind)
    remaining.splice(next < 0 ? remaining.length : next, 0, child)
  }
}
