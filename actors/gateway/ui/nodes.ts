/** Names of the cluster's nodes, as they announce themselves. */
import { encode } from '../../../protocol/encoding/codec.ts'
import { nodeServiceName } from '../../../protocol/node.ts'
import { documentIn } from '../cluster/answers.ts'
import type { Cluster } from '../cluster/client.ts'
import { byText } from './pagination.ts'

/** How long to wait for answers, and how long to cache them. */
const answerMs = 400
const keptMs = 15_000
export const nodesMax = 500

interface Ping {
  readonly metadata?: { readonly cluster?: unknown; readonly node?: unknown } | null
}

const answers = new WeakMap<Cluster, { readonly at: number; readonly names: Promise<string[]> }>()

export function nodeNames(cluster: Cluster, name: string): Promise<string[]> {
  const at = cluster.clock.monotonic()
  const known = answers.get(cluster)
  if (known !== undefined && at - known.at < keptMs) return known.names
  const names = discover(cluster, name).then((found) => {
    // Nodes under load may all answer too late, so the next page asks again.
    if (found.length === 0) answers.delete(cluster)
    return found
  })
  answers.set(cluster, { at, names })
  return names
}

function discover(cluster: Cluster, clusterName: string): Promise<string[]> {
  return cluster.run((cx, settle) => {
    const inbox = `_INBOX.actor.${cx.newId()}`
    const names = new Set<string>()
    cx.subscribe(inbox, ({ data, noResponders }) => {
      if (noResponders || names.size >= nodesMax) return
      // Any program may answer, and this runs in the turn of the gateway.
      const { cluster, node } = documentIn<Ping | null>(data)?.metadata ?? {}
      if (cluster === clusterName && typeof node === 'string') names.add(node)
    })
    cx.publish(`$SRV.PING.${nodeServiceName}`, encode({}, 'json'), { reply: inbox })
    cx.after(inbox, answerMs, () => {
      cx.unsubscribe(inbox)
      // Masters first, because they are the most interesting.
      const rank = (node: string) => (node.startsWith('master') ? 0 : 1)
      settle([...names].sort((left, right) => rank(left) - rank(right) || byText(left, right)))
    })
  })
}
