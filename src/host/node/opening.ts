/** Tells when a node has opened its stores. Until then it may still refuse its directory. */
import type { AnyMachineSnapshot } from 'xstate'
import { poll, realTime } from '../../base/time.ts'
import type { Node } from '../../runtime/index.ts'

/** Shorter than an election, so that the node is up before its actors use a store. */
const LOOK_MS = 2

/**
 * Waits until each statechart with the tag `opening-store` has left that state. One that has ended
 * there does not count as open. Resolves with false if the signal comes first.
 */
export function storesOpened(node: Node, signal: AbortSignal): Promise<boolean> {
  const ids = [...node.cells()].filter(isOpening).map(({ id }) => id)
  const isOpen = (id: string) => {
    const cell = node.registry.get(id)
    return cell !== undefined && !isOpening(cell)
  }
  return poll(realTime, { everyMs: LOOK_MS, signal }, () => ids.every(isOpen)).catch(() => false)
}

function isOpening({ snapshot }: { readonly snapshot: unknown }): boolean {
  return (snapshot as Partial<AnyMachineSnapshot> | undefined)?.hasTag?.('opening-store') === true
}
