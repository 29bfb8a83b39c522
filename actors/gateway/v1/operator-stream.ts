/**
 * One subscription of an operator: the state of the cluster, then its events, both from the mirror.
 * It is an actor that lives as long as the stream. The stream ends when the leader changes, events
 * are lost or the client reads too slowly, and the client then subscribes again.
 */

import type { ClusterEvent } from '../../../protocol/master/events.ts'
import { type Context, child, table } from '../../../src/runtime/index.ts'
import { noAcls } from '../../../src/security/acl/index.ts'
import { ownerOfLogin } from '../../../src/security/acl/owners.ts'
import type { GatewayContext } from '../context.ts'
import { entryOf } from '../entry-of.ts'
import { encodeRecord } from '../http/recordio.ts'
import type { ResponseStream } from '../http/response-stream.ts'
import { streamResponse } from '../http/responses.ts'
import type { Contents, Mirror, TaskList } from '../mirror/index.ts'
import { agentDocument, type Document, mapField } from './documents.ts'
import type { Wire } from './protobuf/index.ts'
import { streamWire } from './requests.ts'

const heartbeatSeconds = 15
/** As in Mesos. One more ends the oldest of the team that has the most. */
const streamsMax = 1000

/** Mesos' events; the others are Meseta's own. */
const mesosEvents: ReadonlySet<ClusterEvent['type']> = new Set([
  'TASK_ADDED',
  'TASK_UPDATED',
  'AGENT_ADDED',
  'AGENT_REMOVED',
  'FRAMEWORK_ADDED',
  'FRAMEWORK_UPDATED',
  'FRAMEWORK_REMOVED',
])

interface StreamArgs {
  readonly mirror: Mirror
  readonly output: ResponseStream
  readonly wire: Wire
  readonly begun: () => void
}

/** Answers SUBSCRIBE. Rejects with CallRefused while no master answers. */
export async function subscribeOperator(
  headers: Headers,
  { mirror, cluster, acls = noAcls, principal }: GatewayContext,
): Promise<Response> {
  const { wire, headers: type } = streamWire(headers)
  await mirror.read()
  const output = cluster.traffic.stream('operator', streamsMax, ownerOfLogin(acls, principal))
  await cluster.stream<void>(output, (id, begun) =>
    child({ id: `operator-stream-${id}`, behaviour, args: { mirror, output, wire, begun } }),
  )
  return streamResponse(output.body, type)
}

const behaviour = table<StreamArgs, [], StreamArgs>({
  label: 'operator-stream',
  messages: [],
  init(args, cx) {
    const { mirror, output, wire } = args
    const write = (event: object) => output.write(encodeRecord(wire, 'master.Event', event))
    output.begin(subscribedRecord(mirror, wire))
    const hear = (event: ClusterEvent) => {
      if (event.type === 'LEADER_ELECTED') output.end()
      else if (mesosEvents.has(event.type)) write(toMesosEvent(event))
    }
    const stopListening = mirror.listen(hear, () => output.end())
    cx.job(
      (signal) => {
        signal.addEventListener('abort', stopListening)
        return output.disconnected
      },
      () => cx.stop(),
    )
    sendHeartbeat(output, () => write({ type: 'HEARTBEAT' }), cx)
    args.begun()
    return args
  },
  handlers: {},
})

/** After a failover all clients subscribe at once, and share the encoding of the state. */
const lastRecords = new WeakMap<Contents, Map<Wire, { version: number; record: Uint8Array }>>()

function subscribedRecord({ contents, version }: Mirror, wire: Wire): Uint8Array {
  const records = entryOf(lastRecords, contents, () => new Map())
  const last = records.get(wire)
  if (last?.version === version) return last.record
  const subscribed = { get_state: stateOf(contents), heartbeat_interval_seconds: heartbeatSeconds }
  const record = encodeRecord(wire, 'master.Event', { type: 'SUBSCRIBED', subscribed })
  records.set(wire, { version, record })
  return record
}

function sendHeartbeat(output: ResponseStream, write: () => void, cx: Context): void {
  write()
  if (output.isOpen)
    cx.after('beat', heartbeatSeconds * 1000, () => sendHeartbeat(output, write, cx))
  else cx.stop()
}

/** Without Meseta's own fields. */
function toMesosEvent(event: ClusterEvent): Document {
  const { epoch: _, sequence: __, timestamp: ___, ...plain } = event
  return mapField(plain, 'agent_added', (body) => mapField(body, 'agent', agentDocument))
}

/** In the format of GET_STATE. */
function stateOf(contents: Contents): Document {
  const lists = Map.groupBy(contents.tasks, ({ list }) => list)
  const tasksIn = (list: TaskList) => (lists.get(list) ?? []).map((row) => row.document())
  return {
    get_tasks: {
      tasks: tasksIn('active'),
      unreachable_tasks: tasksIn('unreachable'),
      completed_tasks: tasksIn('completed'),
    },
    get_executors: { executors: contents.executors },
    get_frameworks: {
      frameworks: [...contents.frameworks.values()],
      completed_frameworks: [...contents.completedFrameworks.values()],
    },
    get_agents: {
      agents: [...contents.agents.values()].map((agent) => agentDocument({ ...agent })),
      recovered_agents: contents.recoveredAgents,
    },
  }
}
