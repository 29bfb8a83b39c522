/**
 * Ends the commands that a login runs in tasks when that login ends. A web terminal polls, so it has
 * no connection to cut, and its agent would notice only after 20 s.
 */

import { LRUCache } from 'lru-cache'
import { containerName } from '../../../protocol/agent/container-names.ts'
import { WriteSession } from '../../../protocol/agent/sessions.ts'
import type { AgentCall } from '../../../protocol/operator/index.ts'
import type { GatewayContext } from '../context.ts'
import { entryOf } from '../entry-of.ts'

/** By then its agent has ended a session that nobody reads. */
const unreadMsMax = 60_000

/** When each session was last read. Monotonic. */
const readsByGateway = new WeakMap<object, LRUCache<string, number>>()
const sessionsMax = 10_000

/** Call this with each call that an agent has accepted. */
export function watchSession(
  agent: string,
  call: AgentCall,
  { access, principal, cluster }: Pick<GatewayContext, 'access' | 'principal' | 'cluster'>,
): void {
  if (call.type !== 'OPEN_SESSION' && call.type !== 'READ_SESSION') return
  if (access === undefined || principal === undefined) return
  const { container_id } = call.type === 'OPEN_SESSION' ? call.open_session : call.read_session
  const { clock } = cluster
  const reads = entryOf(readsByGateway, access, () => new LRUCache({ max: sessionsMax }))
  const key = `${agent} ${containerName(container_id)}`
  reads.set(key, clock.monotonic())
  if (call.type !== 'OPEN_SESSION') return
  access.watchAlso(principal, (gateway) => ({
    get isOpen() {
      return clock.monotonic() - (reads.get(key) ?? Number.NEGATIVE_INFINITY) < unreadMsMax
    },
    cut() {
      const end = { type: WriteSession.name, write_session: { container_id, end: true } }
      // It may have ended by itself.
      gateway.cluster.call(gateway.subjects.agentCall(agent), end).catch(() => undefined)
    },
  }))
}
