/**
 * Notices when another node has taken the name of this one. A node may start while its predecessor
 * is silent, because nobody can tell a dead host from a frozen or cut-off one. If the predecessor
 * returns, it must leave: other nodes already ignore its frames.
 */
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import type { NodeInfo } from '../../../protocol/node.ts'
import type { Owner } from '../actor/cell.ts'
import type { Subscription, TimerHandle } from '../ports.ts'

const CHECK_MS = 5000

/** Calls `replaced` once, when a younger node answers to the same name. */
export function watchTwins(node: Owner, replaced: () => void): Subscription {
  const { clock } = node.ports
  const connection = node.connections.lane()
  const inbox = `_INBOX.twins-${node.incarnation}`
  let timer: TimerHandle
  const close = () => {
    clock.clearTimeout(timer)
    answers.close()
  }
  const answers = connection.subscribe(`${inbox}.*`, ({ subject, data, noResponders }) => {
    const decoded = noResponders ? undefined : decode(data)
    if (!decoded?.ok) return
    const { incarnation, age_seconds } = decoded.value.value as NodeInfo
    // The subject holds this node's age when it asked, so a late answer cannot seem younger.
    const ownAgeMs = Number(subject.slice(inbox.length + 1))
    if (incarnation === node.incarnation || !(age_seconds * 1000 < ownAgeMs)) return
    close()
    replaced()
  })
  const ask = () => {
    timer = clock.setTimeout(ask, CHECK_MS)
    if (!connection.connected) return
    const reply = `${inbox}.${Math.floor(clock.monotonic() - node.startedMs)}`
    connection.publish(node.subjects.nodeActors(node.name), encode({ actors_max: 0 }), reply)
  }
  timer = clock.setTimeout(ask, CHECK_MS)
  return { close }
}
