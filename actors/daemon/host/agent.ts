/** The agent of a host. Its tasks outlive it. */
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { damageOf } from '../../../src/host/files/damage.ts'
import type { HostFile } from '../../../src/host/files/host.ts'
import { lostLoginIn } from '../../../src/host/files/loss.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { agentName } from '../../../src/security/servers/server.ts'
import { keepRunning } from '../periodic.ts'
import { NodeProcess } from './node-process.ts'
import { watchResolver } from './resolver.ts'
import { followServers } from './server-list.ts'

/** @param onLost gets the key of the agent's login, when a server says that its host was declared lost */
export function hostAgent(
  daemon: Daemon,
  file: HostFile,
  onLost: (login: string) => void,
): ChildSpec {
  const { host } = daemon
  const damage = damageOf(host)
  if (damage !== undefined) daemon.log.write('error', `${damage.message}. ${damage.advice}`)
  const agent = new NodeProcess(daemon, {
    node: {
      module: 'agent',
      name: agentName(file.name),
      credentials: host.agentCredentials,
      flags: ['--authenticate'],
      defaults: {
        work_dir: host.path('agent'),
        ...(file.task_output_max && { task_output_max: String(file.task_output_max) }),
      },
    },
  })
  daemon.waiting.set('agent', () => agent.waiting)
  return keepRunning('agent', [
    agent.spec,
    followServers(daemon, 'agent', file, agent, (list) => {
      const login = lostLoginIn(list, host)
      if (login !== undefined) onLost(login)
    }),
    watchResolver(daemon),
  ])
}
