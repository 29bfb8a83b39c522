/**
 * Explains why one client was served before another. The order is decided where their paths in the
 * share tree part: for clients of `eng/web` and `eng/db` between those two roles, and for clients
 * of `eng/web` and `ops` between `eng` and `ops`.
 */
import { formatScalar } from '../../../src/resources/index.ts'
import type { Cluster } from '../cluster.ts'
import type { Client } from '../model.ts'
import { isIdle } from '../runs/precedence.ts'

/**
 * The current shares by which the policy orders the two clients, as the end of a sentence. In the
 * text, "it" is `first`, and "this one" is `other`.
 *
 * @example `by policy drf: role 'dev' has 10 % of the cluster now, role 'ops' has 40 % at weight 2`
 */
export function explainOrder(cluster: Cluster, first: Client, other: Client): string {
  const { settings, tree } = cluster
  if (settings.policy.order === 'drawn') return 'at random'
  const sides = partingOf(cluster, first, other).map(({ name, node }, index) => {
    const share = `${formatScalar(100 * tree.rankedShare(node))} %`
    const weight = tree.weight(node)
    const whole = index === 0 ? ' of the cluster now' : ''
    return `${name} has ${share}${whole}${weight === 1 ? '' : ` at weight ${formatScalar(weight)}`}`
  })
  const shares = `by policy ${settings.policy.name}: ${sides.join(', ')}`
  const isOutranked = !settings.exclusiveOffers && isIdle(other) && !isIdle(first)
  return isOutranked ? `${shares}; it waits, and this one has been declining offers` : shares
}

/** The siblings at which the paths of the two clients diverge. */
function partingOf({ roles }: Cluster, first: Client, other: Client) {
  if (first.role === other.role) {
    return [
      { name: 'it', node: first.leaf },
      { name: 'this one', node: other.leaf },
    ]
  }
  const paths = [first, other].map(({ role }) => role.split('/'))
  let depth = 0
  while (paths[0]![depth] === paths[1]![depth]) depth++
  return paths.map((path) => {
    const name = path.slice(0, depth + 1).join('/')
    const { node, members } = roles.find(name)!
    // If one role is a parent of the other, the sibling is the node of its own frameworks.
    return { name: `role '${name}'`, node: depth < path.length ? node : members! }
  })
}
