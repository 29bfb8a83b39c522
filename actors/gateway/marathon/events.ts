/**
 * `/v2/events`: events about tasks of apps, as server-sent events. A stream begins with the current
 * tasks, and learns of others from the cluster's events. It ends when events may be missing: some
 * got lost, another master leads, or the client reads too slowly. The client then connects again.
 */
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import { isTerminal } from '../../../protocol/v1/status.ts'
import { idPrefixOf, shortName } from '../../../protocol/work/names.ts'
import { streamResponse } from '../http/responses.ts'
import { idOf, type Service } from './app-definition.ts'
import { allServices, currentTime, type Dependencies, serviceNamed } from './dependencies.ts'
import { deploymentEvents, watchDeployments } from './deployment-events.ts'
import { versionOfTask } from './deployment-state.ts'
import { isForPython } from './python-client.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError } from './responses.ts'
import { ipAddressOf } from './status.ts'

/** Proxies and clients close connections that are silent for longer. */
const heartbeatMs = 15_000
/** Maximum number of records waiting for the client. */
const waitingMax = 10_000

const types: readonly string[] = [
  'event_stream_attached',
  'status_update_event',
  'health_status_changed_event',
  'instance_changed_event',
  'instance_health_changed_event',
  ...deploymentEvents,
]

/** Marathon's other events, which never occur here. Scripts may still request them. */
const silent = [
  'add_health_check_event',
  'event_stream_detached',
  'failed_health_check_event',
  'framework_message_event',
  'group_change_failed',
  'remove_health_check_event',
  'scheduler_disconnected_event',
  'scheduler_registered_event',
  'scheduler_reregistered_event',
  'subscribe_event',
  'unhealthy_instance_kill_event',
  'unhealthy_task_kill_event',
  'unknown_instance_terminated_event',
  'unsubscribe_event',
]

/** An event, or that others may be missing before the next one. */
type ReceivedEvent = ClusterEvent | 'missed'

/** Fields that every event has about its task. */
interface TaskFields {
  readonly appId: string
  readonly host: string
  readonly ports: readonly number[]
  readonly slaveId: string
  readonly taskId: string
  readonly version: string
}

export async function streamEvents({ query, deps }: RequestContext): Promise<Response> {
  const wanted = query.list('event_type')
  const strange = wanted.find((each) => !types.includes(each) && !silent.includes(each))
  if (strange !== undefined) {
    throw new MarathonError(422, `event_type: ${strange} is not supported; use ${types.join(', ')}`)
  }
  const tasks = new Map<string, TaskFields>()
  const early: ReceivedEvent[] = []
  let listener = (received: ReceivedEvent) => void early.push(received)
  const stopListening = deps.listen(
    (event) => listener(event.type === 'LEADER_ELECTED' ? 'missed' : event),
    () => listener('missed'),
  )
  const groups = deps.groupDeployments.all
  let services: Service[]
  try {
    services = await allServices(deps)
    for (const service of services) recordTasks(service, tasks)
  } catch (error) {
    stopListening()
    throw error
  }
  let stop = stopListening
  let turn: Promise<void> = Promise.resolve()
  const body = new ReadableStream<Uint8Array>(
    {
      start(controller) {
        const end = (error: unknown) => {
          stop()
          controller.error(error)
        }
        const write = (text: string) => {
          if ((controller.desiredSize ?? 0) > 0) controller.enqueue(new TextEncoder().encode(text))
          else end(new Error('the client does not read'))
        }
        const tell = (eventType: string, event: object) => {
          if (wanted.length > 0 && !wanted.includes(eventType)) return
          const data = JSON.stringify({ ...event, eventType, timestamp: currentTime(deps) })
          write(`event: ${eventType}\ndata: ${data}\n\n`)
        }
        let isOpen = true
        // Handled one after the other to keep their order, since looking up a task needs a call.
        listener = (received) => {
          turn = turn.then(() => (isOpen ? take(received) : undefined)).catch(end)
        }
        const take = async (received: ReceivedEvent) => {
          if (received !== 'missed') return onClusterEvent(received, tasks, tell, deps)
          stop()
          controller.close()
        }
        const tellsDeployments =
          wanted.length === 0 || deploymentEvents.some((each) => wanted.includes(each))
        const stopWatching = tellsDeployments
          ? watchDeployments({ services, groups }, deps, tell, isForPython(query))
          : () => {}
        let beat: unknown
        const beatOn = () => {
          beat = deps.clock.setTimeout(() => {
            beatOn()
            write(':\n\n')
          }, heartbeatMs)
        }
        stop = () => {
          isOpen = false
          stopListening()
          stopWatching()
          deps.clock.clearTimeout(beat)
        }
        beatOn()
        tell('event_stream_attached', { remoteAddress: '' })
        for (const event of early) listener(event)
      },
      cancel: () => stop(),
    },
    { highWaterMark: waitingMax },
  )
  return streamResponse(body, { 'content-type': 'text/event-stream' })
}

function recordTasks(service: Service, tasks: Map<string, TaskFields>): void {
  for (const task of service.instances) {
    const { task_id, hostname, agent_id, ports } = task
    tasks.set(task_id, {
      appId: idOf(service),
      host: hostname,
      ports: Object.values(ports),
      slaveId: agent_id,
      taskId: task_id,
      version: versionOfTask(service, task),
    })
  }
}

async function onClusterEvent(
  event: ClusterEvent,
  tasks: Map<string, TaskFields>,
  tell: (type: string, event: object) => void,
  deps: Dependencies,
): Promise<void> {
  if (event.type === 'TASK_ADDED') {
    const { name, task_id } = event.task_added.task
    // Tasks of other frameworks have different ids.
    if (tasks.has(task_id.value) || !task_id.value.startsWith(`${idPrefixOf(name)}-`)) return
    const service = await serviceNamed(shortName(name), deps)
    if (service !== undefined) recordTasks(service, tasks)
  } else if (event.type === 'TASK_UPDATED') {
    const { status } = event.task_updated
    const task = tasks.get(status.task_id.value)
    if (task === undefined) return
    const { appId, taskId, version, host, slaveId } = task
    // An instance of an app is one task.
    const instance = { instanceId: taskId, runSpecId: appId, runSpecVersion: version }
    const { state: taskStatus, message = '', container_status } = status
    if (status.reason === 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED') {
      const alive = status.healthy === true
      tell('health_status_changed_event', { appId, taskId, instanceId: taskId, version, alive })
      tell('instance_health_changed_event', { ...instance, healthy: alive })
      if (!isTerminal(taskStatus)) return
    }
    const addresses = (container_status?.network_infos ?? []).flatMap(({ ip_addresses = [] }) =>
      ip_addresses.flatMap(({ ip_address }) => ip_address ?? []),
    )
    const ipAddresses = addresses.map(ipAddressOf)
    tell('status_update_event', { ...task, taskStatus, message, ipAddresses })
    const condition = conditionOf(taskStatus)
    tell('instance_changed_event', { ...instance, condition, agentId: slaveId, host })
    if (isTerminal(taskStatus)) tasks.delete(taskId)
  }
}

/** `TASK_RUNNING` is `Running`. */
function conditionOf(state: string): string {
  if (state === 'TASK_LOST' || state === 'TASK_GONE_BY_OPERATOR') return 'Gone'
  const word = state.slice('TASK_'.length)
  return word.slice(0, 1) + word.slice(1).toLowerCase()
}
