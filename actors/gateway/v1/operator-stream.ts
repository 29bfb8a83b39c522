/**
 * One subscription of an operator: the state of the cluster, then its events, both from the mirror.
 * It is an actor that lives as long as the stream. The stream ends when the leader changes, events
 * are lost or the client reads too slowly, and the client then subscribes again.
 */
import type { ClusterEvent } from '../../../protocol/events.ts'
import { type Context, table } from '../../../src/runtime/index.ts'
import type { Services } from '../context.ts'
import { record } from '../http/recordio.ts'
import type { Outlet } from '../http/response-stream.ts'
import { stream } from '../http/responses.ts'
import type { Contents, Mirror } from '../mirror/index.ts'
import { agentDocument, type Document, inside } from './documents.ts'
import type { Wire } from './protobuf/index.ts'
import { streamWire } from './requests.ts'

const heartbeatSeconds = 15
/** As in Mesos. One more ends the oldest. */
const streamsMax = 1000

/** Mesos' events; the others are Meseta's own. */
const told: ReadonlySet<ClusterEvent['type']> = new Set([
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
  readonly outlet: Outlet
  readonly wire: Wire
}

/** Answers SUBSCRIBE. Rejects with CallRefused while no master answers. */
export async function subscribeOperator(
  headers: Headers,
  { mirror, cluster }: Services,
): Promise<Response> {
  const answer = streamWire(headers)
  if (answer instanceof Response) return answer
  const { wire, headers: type } = answer
  await mirror.read()
  const outlet = cluster.traffic.stream('operator', streamsMax)
  await cluster.turn<void>((cx, settle) => {
    const args = { mirror, outlet, wire }
    cx.spawn({ id: `operator-stream-${cx.newId()}`, behaviour, args, restart: 'temporary' })
    settle()
  })
  return stream(outlet.body, type)
}

const behaviour = table<StreamArgs, [], StreamArgs>({
  label: 'operator-stream',
  messages: [],
  init(args, cx) {
    const { mirror, outlet, wire } = args
    const write = (event: object) => outlet.write(record(wire, 'master.Event', event))
    const subscribed = {
      get_state: stateOf(mirror.contents),
      heartbeat_interval_seconds: heartbeatSeconds,
    }
    outlet.begin(record(wire, 'master.Event', { type: 'SUBSCRIBED', subscribed }))
    const hear = (event: ClusterEvent) => {
      if (event.type === 'LEADER_ELECTED') outlet.end()
      else if (told.has(event.type)) write(shown(event))
    }
    const stopListening = mirror.listen(hear, () => outlet.end())
    cx.job(
      (signal) => {
        signal.addEventListener('abort', () => {
          stopListening()
          outlet.end()
        })
        return outlet.left
      },
      () => cx.stop(),
    )
    beat(outlet, () => write({ type: 'HEARTBEAT' }), cx)
    return args
  },
  handlers: {},
})

function beat(outlet: Outlet, write: () => void, cx: Context): void {
  write()
  if (outlet.isOpen) cx.after('beat', heartbeatSeconds * 1000, () => beat(outlet, write, cx))
  else cx.stop()
}

/** Without Meseta's own fields. */
function shown({ epoch: _, sequence: __, timestamp: ___, ...event }: ClusterEvent): Document {
  return inside(event, 'agent_added', (body) =>
    inside(body, 'agent', (agent) => agentDocument(agent)),
  )
}

/** In the format of GET_STATE. */
export function stateOf(contents: Contents): Document {
  const tasks = { tasks: [], unreachable_tasks: [], completed_tasks: [] } as Record<
    string,
    object[]
  >
  const lists = {
    active: 'tasks',
    unreachable: 'unreachable_tasks',
    completed: 'completed_tasks',
  } as const
  for (const row of contents.tasks) tasks[lists[row.place]]?.push(row.document())
  return {
    get_tasks: tasks,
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
