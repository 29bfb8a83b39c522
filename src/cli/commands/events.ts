/** `meseta events`: events of the cluster, live. */

import Type from 'typebox'
import { decode } from '../../../protocol/encoding/codec.ts'
import {
  type ClusterEvent,
  type ClusterEventOf,
  validateClusterEvent,
} from '../../../protocol/master/events.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import { type ScalingEvent, validateScalingEvent } from '../../../protocol/work/scaling.ts'
import * as option from '../../settings/option.ts'
import { outputSettings } from '../../settings/shared-settings.ts'
import { oneLine } from '../../terminal/plain-text.ts'
import { paintState } from '../../terminal/states.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { timestamp } from '../../terminal/times.ts'
import { clusterCommand } from '../options/cluster-command.ts'
import { eventLines } from '../options/event-lines.ts'

type Event = ClusterEvent | (ScalingEvent & { readonly timestamp?: undefined })

export const eventsCommand = clusterCommand({
  name: 'events',
  summary: 'Show events of the cluster as they happen, until Ctrl-C.',
  about: 'Events are not stored, so earlier ones are not shown.',
  examples: [
    ['meseta events', 'a line each'],
    ['meseta events --kind task -o json', 'events about tasks, one JSON document per line'],
  ],
  shared: outputSettings,
  own: {
    kind: Type.Enum(['all', 'task', 'agent', 'framework', 'leader', 'service'], {
      description: 'only events of this kind',
      default: 'all',
    }),
    count: option.integer('exit after this many events; 0: never', 0, {
      minimum: 0,
      placeholder: 'N',
    }),
  },
  async run({ client: { connection, subjects }, options, terminal }) {
    const { kind } = options
    const { show, ended } = eventLines(options, terminal, line)
    if (kind !== 'service')
      connection.subscribe(subjects.events(kind === 'all' ? undefined : kind), ({ data }) => {
        const decoded = decode(data)
        const event = decoded.ok ? validateClusterEvent(decoded.value.value) : decoded
        if (event.ok) show(event.value)
        else terminal.note(`skipped a malformed event: ${problemOf(event.error)}`)
      })
    if (kind === 'service' || kind === 'all')
      connection.subscribe(subjects.workEvent, ({ data }) => {
        const decoded = decode(data)
        // The others are for proxies.
        const event = decoded.ok ? validateScalingEvent(decoded.value.value) : decoded
        if (event.ok) show(event.value)
      })
    connection.onStatus(({ type }) => {
      if (type === 'reconnected')
        terminal.note('the connection to the broker was interrupted: events may be missing')
    })
    await connection.flush()
    await ended
  },
})

function problemOf(error: string | { readonly message: string }): string {
  return typeof error === 'string' ? error : error.message
}

function line(event: Event, terminal: Terminal): string {
  const { color } = terminal
  const at = event.timestamp === undefined ? Date.now() : event.timestamp * 1000
  return `${color.dim(timestamp(at))}  ${event.type.padEnd(22)}  ${oneLine(about(event, terminal))}`
}

function about(event: Event, terminal: Terminal): string {
  switch (event.type) {
    case 'TASK_ADDED': {
      const { task } = event.task_added
      return `${task.task_id.value}  ${task.state}  on ${task.agent_id.value}`
    }
    case 'TASK_UPDATED': {
      const { status, state } = event.task_updated
      const { task_id, reason, message } = status
      return [task_id.value, paintState(state, terminal), reason, message]
        .filter(Boolean)
        .join('  ')
    }
    case 'AGENT_ADDED':
      return agentText(event.agent_added.agent.agent_info)
    case 'AGENT_REMOVED':
      return event.agent_removed.agent_id.value
    case 'AGENT_GONE':
      return event.agent_gone.agent_id.value
    case 'AGENT_DRAINING': {
      const { agent_id, drain_info } = event.agent_draining
      return `${agent_id.value}  ${drain_info.state}`
    }
    case 'AGENT_UPDATED': {
      const { agent_info, deactivated } = event.agent_updated.agent
      return `${agent_info.id?.value ?? ''}  ${deactivated ? 'deactivated' : 'reactivated'}`
    }
    case 'AGENT_UNREACHABLE':
      return event.agent_unreachable.agent_id.value
    case 'AGENT_DISCONNECTED':
      return event.agent_disconnected.agent_id.value
    case 'AGENT_REREGISTERED':
      return agentText(event.agent_reregistered.agent_info)
    case 'FRAMEWORK_ADDED':
      return frameworkText(event.framework_added.framework.framework_info)
    case 'FRAMEWORK_UPDATED':
      return frameworkText(event.framework_updated.framework.framework_info)
    case 'FRAMEWORK_DISCONNECTED':
      return event.framework_disconnected.framework_id.value
    case 'FRAMEWORK_REMOVED':
      return frameworkText(event.framework_removed.framework_info)
    case 'SERVICE_SCALED': {
      const { service, from, to } = event.service_scaled
      return `${service}  from ${from} to ${to} instances`
    }
    case 'SCALING_FAILED':
      return `${event.scaling_failed.service}  ${event.scaling_failed.reason}`
    case 'SCALING_RESUMED':
      return event.scaling_resumed.service
    case 'PREEMPTION_STARTED':
      return preemptionText(event.preemption_started)
    case 'PREEMPTION_ENDED':
      return `${preemptionText(event.preemption_ended)}  ${event.preemption_ended.outcome}`
    case 'LEADER_ELECTED': {
      const { id, hostname } = event.leader_elected.master_info
      return `${id}  ${hostname ?? ''}`
    }
  }
}

function preemptionText({
  framework_id,
  role,
  task_ids,
}: Omit<ClusterEventOf<'PREEMPTION_ENDED'>['preemption_ended'], 'outcome'>): string {
  return `${framework_id.value}  ${task_ids.map(({ value }) => value).join(', ')}  for role ${role}`
}

function frameworkText({ id, name }: { id?: { value: string }; name: string }): string {
  return `${id?.value ?? ''}  ${name}`
}

function agentText({ id, hostname }: AgentInfo): string {
  return `${id?.value ?? ''}  ${hostname}`
}
