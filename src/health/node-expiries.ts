/** When the logins and certificates of a cluster's nodes and brokers end. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { expiryPrefix, nodeServiceName } from '../../protocol/node.ts'
import { sleep } from '../base/time.ts'
import type { Clock, Connection, Expiry } from '../runtime/ports.ts'

/** Nobody knows how many nodes will answer, so answers are collected for this long. */
const collectMs = 500

/**
 * Asks all nodes and brokers. Each entry has the name of its node, or the address of its broker.
 * @param id makes the subject of the answers unique
 */
export async function clusterExpiries(
  connection: Connection,
  cluster: string,
  clock: Clock,
  id: string,
): Promise<Expiry[]> {
  const found: Expiry[] = []
  const inbox = `_INBOX.expiries.${id}`
  const answers = connection.subscribe(inbox, ({ data, noResponders }) => {
    const decoded = noResponders ? undefined : decode(data)
    const { metadata = {} } = ((decoded?.ok && decoded.value.value) || {}) as {
      readonly metadata?: Readonly<Record<string, string>>
    }
    if (metadata.cluster !== cluster) return
    for (const [key, time] of Object.entries(metadata)) {
      const kind = key.slice(expiryPrefix.length) as Expiry['kind']
      if (key.startsWith(expiryPrefix))
        found.push({ kind, name: metadata.node ?? '', endMs: Date.parse(time) })
    }
  })
  try {
    connection.publish(`$SRV.PING.${nodeServiceName}`, encode({}, 'json'), inbox)
    const collected = sleep(clock, collectMs)
    const [brokers = []] = await Promise.all([connection.brokerExpiries?.(), collected])
    return [...found, ...brokers].sort((left, right) => left.endMs - right.endMs)
  } finally {
    answers.close()
  }
}
