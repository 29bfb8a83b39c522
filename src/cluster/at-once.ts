/** Number of agents that a command asks at the same time. */
export const agentsAtOnce = 32
/** The same for calls to the scheduler: fewer than the removals whose answers it remembers for a team. */
export const schedulerCallsAtOnce = 50

/** Acts on all items, but on at most `limit` at the same time. They begin in their order. */
export async function forEachAtOnce<T>(
  items: readonly T[],
  limit: number,
  act: (item: T) => Promise<unknown>,
): Promise<void> {
  const left = items.values()
  const work = async () => {
    for (const item of left) await act(item)
  }
  await Promise.all(Array.from({ length: limit }, work))
}

/** The same, but resolves with the results in the order of the items. */
export async function mapAtOnce<T, R>(
  items: readonly T[],
  limit: number,
  act: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = []
  await forEachAtOnce([...items.entries()], limit, async ([index, item]) => {
    results[index] = await act(item)
  })
  return results
}
