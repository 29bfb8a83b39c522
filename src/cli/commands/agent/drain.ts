/** `meseta agent drain|deactivate|activate|gone`: takes agents out of service, and back. */
import { DeactivateAgent, DrainAgent, MarkAgentGone } from '../../../../protocol/operator/index.ts'
import { agentNamed, agentsOf, idOf } from '../../../cluster/agents.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { activateAgent, awaitDrained } from '../../../cluster/drains.ts'
import { volumesOf } from '../../../cluster/reserved.ts'
import { instanceOfVolume, storageOfVolume } from '../../../resources/service-storage.ts'
import * as option from '../../../settings/option.ts'
import { confirmed, yesSetting } from '../../../settings/shared-settings.ts'
import { parseDuration } from '../../../terminal/times.ts'
import { clusterCommand } from '../../options/cluster-command.ts'

const drain = clusterCommand({
  name: 'drain',
  operands: '<id>',
  summary: 'Kill the tasks of an agent and stop offering it.',
  about:
    'Tasks are killed according to their kill policies, within --grace if given. The agent stays out of service until it is activated again, even after a restart. On a terminal, it asks before it acts on a prefix of the id, unless you give --yes.',
  examples: [
    ['meseta agent drain host7', 'by host name'],
    [
      'meseta agent drain host7 --grace 30s --wait',
      'end its tasks within 30 s, and wait until it is drained',
    ],
    ['meseta agent drain host7 --gone --yes', 'then mark it as gone for good'],
  ],
  shared: yesSetting,
  own: {
    grace: option.text('maximum time until its tasks are killed, as in 30s or 5m', 'DURATION'),
    gone: option.flag('mark the agent as gone when it is drained'),
    wait: option.flag('wait until the agent is drained; fail if it becomes unreachable'),
  },
  async run({ client, options, operands, terminal }) {
    const { grace, gone, wait } = options
    if (gone) confirmed(options, 'an agent that is marked as gone can never return')
    const agent = await agentNamed(client, operands[0]!, {
      yes: options.yes,
      terminal,
      isFinal: gone,
    })
    const ms = grace === '' ? undefined : parseDuration(grace, '--grace')
    const seconds = Math.floor((ms ?? 0) / 1000)
    const period = { seconds, nanos: Math.round(((ms ?? 0) % 1000) * 1e6) }
    const storage = await storageAdvice(client, agent.id.value, gone)
    await client.master(DrainAgent, {
      drain_agent: {
        agent_id: agent.id,
        ...(ms !== undefined && { max_grace_period: period }),
        mark_gone: gone,
      },
    })
    if (wait) {
      terminal.note(`waiting for the tasks on ${agent.name} to move or end`)
      await awaitDrained(client, agent.id.value, agent.name, terminal)
    }
    terminal.out(`${agent.name} ${wait ? 'is drained' : 'is draining'}\n`)
    for (const line of storage) terminal.note(line)
  },
})

/** Instances with storage wait for their host, unless somebody moves them. */
async function storageAdvice(client: ClusterClient, id: string, gone: boolean): Promise<string[]> {
  const agents = (await agentsOf(client, id)).filter((agent) => idOf(agent) === id)
  const moves = volumesOf(agents).flatMap(({ id }) => {
    const storage = storageOfVolume(id)
    const instance = instanceOfVolume(id)
    return storage ? `storage move ${storage}` : instance ? `service move ${instance}` : []
  })
  if (moves.length === 0) return []
  const first = gone
    ? 'It has the data of services. Start its agent again to move them to other hosts:'
    : 'It has the data of services, whose instances wait for it. To retire the host, move them:'
  return [first, ...[...new Set(moves)].map((each) => `  meseta ${each}`)]
}

const deactivate = clusterCommand({
  name: 'deactivate',
  operands: '<id>',
  summary: 'Stop offering an agent. Its tasks continue.',
  examples: [['meseta agent deactivate host7', 'until it is activated again']],
  async run({ client, operands, terminal }) {
    const { id, name } = await agentNamed(client, operands[0]!)
    await client.master(DeactivateAgent, { deactivate_agent: { agent_id: id } })
    terminal.out(`${name} is deactivated\n`)
  },
})

const activate = clusterCommand({
  name: 'activate',
  operands: '<id>',
  summary: 'Return a deactivated or drained agent to service.',
  examples: [['meseta agent activate host7', 'it is offered to frameworks again']],
  async run({ client, operands, terminal }) {
    const { id, name } = await agentNamed(client, operands[0]!)
    await activateAgent(client, id.value, name)
    terminal.out(`${name} is active\n`)
  },
})

const gone = clusterCommand({
  name: 'gone',
  operands: '<id>',
  summary: 'Mark an agent as gone for good.',
  about:
    'Its frameworks are notified that the tasks are gone, and may start them elsewhere. If the agent is still alive, it kills its tasks and exits; started again, it registers with a new id. Give the host name or the full id of an unreachable agent. If two agents have that host name, give the id.',
  examples: [['meseta agent gone host7 --yes', 'its disk is broken']],
  shared: yesSetting,
  async run({ client, options, operands, terminal }) {
    confirmed(options, 'an agent that is marked as gone can never return')
    const { id, name } = await agentNamed(client, operands[0]!, { isFinal: true })
    await client.master(MarkAgentGone, { mark_agent_gone: { agent_id: id } })
    terminal.out(`${name} is gone\n`)
  },
})

export const drainCommands = [drain, deactivate, activate, gone] as const
