/** `meseta daemon`: the one service of a host. */
import { pinoLog } from '../../adapters/system/pino-log.ts'
import { runDaemon } from '../../host/daemon/daemon.ts'
import { Host, hostDirectorySetting } from '../../host/files/host.ts'
import { daemonSettings, hangTimeoutOf } from '../../host/files/settings.ts'
import { command } from '../options/command.ts'

export const daemonCommand = command({
  name: 'daemon',
  summary: 'Run this host in the foreground, as "meseta init" or "meseta join" has set it up.',
  about:
    'A server runs a broker, a master, a scheduler, a gateway and a replica of the authority; any host may run an agent and a proxy. ' +
    'Each is a process that is restarted if it dies or hangs. SIGTERM and SIGINT stop them in order, and leave tasks running. ' +
    'SIGHUP does too, but the proxy serves for another minute, so that the next daemon can adopt it. ' +
    'The unit meseta.service runs this command. It exits with 78 if the host has nothing to run, or if this machine has only a copy of its disk.',
  examples: [['meseta daemon', 'on a host without systemd']],
  own: { ...hostDirectorySetting, ...daemonSettings },
  run({ options, terminal: { env } }) {
    const host = new Host(options.dir, env)
    return runDaemon(host, pinoLog(), options.hang_timeout_ms ?? hangTimeoutOf(host, env))
  },
})
