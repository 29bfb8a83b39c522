/** Describes events of the cluster in words. */

import type { ClusterEvent } from '../../../protocol/master/events.ts'
import { isPid, parsePid } from '../../../src/runtime/pid.ts'
import { exitStatusOf } from '../../../src/sandbox/task.ts'
import { link } from '../../../src/ui/address.ts'
import type { EventRow } from '../../../src/ui/view-models/index.ts'
import type { Contents } from '../mirror/index.ts'
import type { History, ReceivedEvent } from './history.ts'
import { frameworkName, hostName } from './rows.ts'

type Words = Pick<EventRow, 'kind' | 'state' | 'name' | 'link' | 'text'>

export function eventRow(
  { id, at, event }: ReceivedEvent,
  contents: Contents,
  history: History,
): EventRow {
  return { id, at: Math.round(at), ...words(event, contents, history) }
}

function words(event: ClusterEvent, contents: Contents, history: History): Words {
  const host = (id: string) => hostName(id, { contents, history })
  const agent = (id: string, state: string, text: string): Words => ({
    kind: 'agent',
    state,
    name: host(id),
    link: link('agents', id),
    text,
  })
  const framework = (id: string, name: string | undefined, state: string, text: string): Words => ({
    kind: 'framework',
    state,
    name: name || frameworkName(id, contents),
    link: link('frameworks', id),
    text,
  })
  switch (event.type) {
    case 'TASK_ADDED': {
      const { task } = event.task_added
      return {
        kind: 'task',
        state: task.state,
        name: task.task_id.value,
        link: link('tasks', task.framework_id.value, task.task_id.value),
        text: `sent to ${host(task.agent_id.value)}`,
      }
    }
    case 'TASK_UPDATED': {
      // The task may be ahead of this status, which is followed by another event.
      const { framework_id, status } = event.task_updated
      const exit = exitStatusOf(status)
      const where = status.agent_id === undefined ? '' : ` on ${host(status.agent_id.value)}`
      const why = exit ? `: exit ${exit}` : ''
      return {
        kind: 'task',
        state: status.state,
        name: status.task_id.value,
        link: link('tasks', framework_id.value, status.task_id.value),
        text: `${taskWords[status.state] ?? 'changed'}${where}${why}`,
      }
    }
    case 'AGENT_ADDED':
      return agent(event.agent_added.agent.agent_info.id?.value ?? '', 'active', 'registered')
    case 'AGENT_REMOVED':
      return agent(event.agent_removed.agent_id.value, 'deactivated', 'left')
    case 'AGENT_GONE':
      return agent(event.agent_gone.agent_id.value, 'unreachable', 'was marked gone for good')
    case 'AGENT_DRAINING': {
      const { agent_id, drain_info } = event.agent_draining
      const isDrained = drain_info.state === 'DRAINED'
      return agent(agent_id.value, 'draining', isDrained ? 'is drained' : 'is draining')
    }
    case 'AGENT_UPDATED': {
      const { agent_info, deactivated } = event.agent_updated.agent
      const id = agent_info.id?.value ?? ''
      if (deactivated) return agent(id, 'deactivated', 'was deactivated')
      return agent(id, 'active', 'was reactivated')
    }
    case 'AGENT_UNREACHABLE':
      return agent(event.agent_unreachable.agent_id.value, 'unreachable', 'is unreachable')
    case 'AGENT_DISCONNECTED':
      return agent(event.agent_disconnected.agent_id.value, 'disconnected', 'lost its connection')
    case 'AGENT_REREGISTERED': {
      const { id } = event.agent_reregistered.agent_info
      return agent(id?.value ?? '', 'active', 'is back')
    }
    case 'FRAMEWORK_ADDED': {
      const { id, name } = event.framework_added.framework.framework_info
      return framework(id?.value ?? '', name, 'active', 'registered')
    }
    case 'FRAMEWORK_UPDATED': {
      const { id, name } = event.framework_updated.framework.framework_info
      return framework(id?.value ?? '', name, 'active', 'subscribed again or changed')
    }
    case 'FRAMEWORK_DISCONNECTED': {
      const id = event.framework_disconnected.framework_id.value
      return framework(id, undefined, 'disconnected', 'lost its connection')
    }
    case 'FRAMEWORK_REMOVED': {
      const { id, name } = event.framework_removed.framework_info
      return framework(id?.value ?? '', name, 'ended', 'ended')
    }
    case 'PREEMPTION_STARTED': {
      const { framework_id, agent_id, role } = event.preemption_started
      const text = `must give resources on ${host(agent_id.value)} back to role ${role}`
      return framework(framework_id.value, undefined, 'active', text)
    }
    case 'PREEMPTION_ENDED': {
      const { framework_id, agent_id, role, outcome } = event.preemption_ended
      const text = {
        KILLED: `loses tasks on ${host(agent_id.value)} to role ${role}`,
        RELEASED: `gave resources on ${host(agent_id.value)} back to role ${role}`,
        WITHDRAWN: `may keep its tasks on ${host(agent_id.value)}`,
      }[outcome]
      return framework(framework_id.value, undefined, 'active', text)
    }
    case 'LEADER_ELECTED': {
      const { id, pid = '' } = event.leader_elected.master_info
      return {
        kind: 'leader',
        state: 'active',
        name: isPid(pid) ? parsePid(pid).node : id,
        link: '/log',
        text: 'leads',
      }
    }
  }
}

const taskWords: Readonly<Partial<Record<string, string>>> = {
  TASK_STAGING: 'is staged',
  TASK_STARTING: 'starts',
  TASK_RUNNING: 'runs',
  TASK_KILLING: 'is being killed',
  TASK_FINISHED: 'finished',
  TASK_FAILED: 'failed',
  TASK_KILLED: 'was killed',
  TASK_ERROR: 'was refused',
  TASK_LOST: 'is lost',
  TASK_DROPPED: 'was dropped',
  TASK_UNREACHABLE: 'is unreachable',
  TASK_GONE: 'is gone',
  TASK_GONE_BY_OPERATOR: 'is gone with its agent',
}
