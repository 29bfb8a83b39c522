/**
 * The heartbeats between a master and thousands of hosts, without the rest of their nodes, which one
 * machine could not carry. Each links to the master like an agent.
 */
import { subjects } from '../../protocol/subjects.ts'
import { LINK } from '../../src/runtime/actor/envelope.ts'
import { type Pid, parsePid, pid } from '../../src/runtime/index.ts'
import { CROWDED } from '../../src/runtime/remote/peers.ts'
import { encodeEnvelope, encodeFrame, KIND_ENVELOPES } from '../../src/runtime/remote/wire.ts'
import type { BenchCluster } from './bench-cluster.ts'

/** The default of nodes. */
export const heartbeatMs = 2000
const tickMs = 20
const nodeId = '_node'

export interface Heartbeats {
  /** Number of those from the master. */
  readonly received: number
  /** The master notices that the hosts are gone at its next heartbeat. */
  stop(): void
}

export function startHeartbeats(
  { nats, cluster }: BenchCluster,
  master: Pid,
  hosts: number,
): Heartbeats {
  const names = subjects(cluster)
  const { id, node, incarnation: toIncarnation } = parsePid(master)
  const link = encodeEnvelope(LINK, pid('agent', '_'), master, 0, null, toIncarnation)
  const heartbeat = encodeEnvelope('@heartbeat', pid(nodeId, '_'), pid(nodeId, '_'), 0, null, '')
  let received = 0
  let intervalMs = heartbeatMs
  const subscription = nats.subscribe(`${cluster}.pid.*.${nodeId}`, {
    callback(_error, { subject, data }) {
      if (!subject.includes('.host-')) return
      received++
      // Like nodes, they leave out every second heartbeat while the master does.
      intervalMs = Buffer.from(data).includes(CROWDED) ? 2 * heartbeatMs : heartbeatMs
    },
  })
  let lastMs = performance.now()
  let due = 0
  let sent = 0
  const timer = setInterval(() => {
    const nowMs = performance.now()
    due += (hosts * (nowMs - lastMs)) / intervalMs
    lastMs = nowMs
    for (; sent < due; sent++) {
      const host = `host-${sent % hosts}`
      const sequence = Math.floor(sent / hosts) + 1
      const header = {
        node: host,
        incarnation: 'first',
        toIncarnation,
        stream: 0,
        sequence,
        seen: 0,
        kind: KIND_ENVELOPES,
      }
      const [to, envelope] = sequence === 1 ? [id, link] : [nodeId, heartbeat]
      const reply = names.pid(host, `_absent-${node}`)
      nats.publish(names.pid(node, to), encodeFrame(header, [envelope]), { reply })
    }
  }, tickMs)
  return {
    get received() {
      return received
    },
    stop() {
      clearInterval(timer)
      subscription.unsubscribe()
    },
  }
}
