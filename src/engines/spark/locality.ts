/** On which hosts new executors should start, so that they are near the data. Pure. */

export interface HostWithData {
  readonly address: string
  /** How many of Spark's tasks have their data there. */
  readonly tasks: number
  /** How many executors it has. */
  readonly executors: number
}

/** The master compares a limited number of needs with its agents. */
const HOSTS_MAX = 50

/**
 * Shares out new executors in proportion to the data. A host gets no more than its tasks can use, so the
 * sum may be less than `count`.
 * @param slots how many tasks an executor runs at a time
 */
export function shareOut(
  hosts: readonly HostWithData[],
  count: number,
  slots: number,
): Map<string, number> {
  const shares = new Map<string, number>()
  const planned = (host: HostWithData) => host.executors + (shares.get(host.address) ?? 0)
  const claim = (host: HostWithData) =>
    planned(host) * slots < host.tasks ? host.tasks / (planned(host) + 1) : 0
  const candidates = hosts.toSorted((a, b) => claim(b) - claim(a)).slice(0, HOSTS_MAX)
  for (let left = count; left > 0 && candidates.length > 0; left--) {
    const best = candidates.reduce((a, b) => (claim(b) > claim(a) ? b : a))
    if (claim(best) === 0) break
    shares.set(best.address, (shares.get(best.address) ?? 0) + 1)
  }
  return shares
}
