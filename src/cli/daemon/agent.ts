/** The agent of a host. It keeps the list of servers on disk current, for its next start. */
import type { Log } from '../../runtime/ports.ts'
import { agentName, brokerUrl } from '../../security/servers/server.ts'
import { SupervisedChild } from './child.ts'
import type { Host, HostFile } from './host.ts'
import { nodeCommand } from './programs.ts'
import { listOf } from './requests.ts'
import { pauseUnless, type Service, waitingFor } from './service.ts'

const stopMs = 60_000
const retryMs = 2000

export function runAgent(host: Host, file: HostFile, log: Log): Service {
  const name = agentName(file.name)
  const child = new SupervisedChild({
    name,
    command: () =>
      nodeCommand(host, {
        module: 'agent',
        name,
        natsUrl: (host.list?.servers ?? []).map(brokerUrl).join(','),
        credentials: host.agentCredentials,
        flags: ['--authenticate'],
        defaults: { work_dir: host.path('agent') },
      }),
    isPersistent: true,
    stopMs,
    onChange: (line) => log.write('warn', line),
  })
  void child.start()
  const stopping = new AbortController()
  const { signal } = stopping

  /** The running agent needs no help: its broker announces the others. */
  async function follow(): Promise<void> {
    // Agents begin with different servers.
    let turn = Math.floor(Math.random() * 100)
    for (let waitMs = 0; await pauseUnless(signal, waitMs); ) {
      waitMs = retryMs
      try {
        const known = host.list!
        const server = known.servers[turn++ % known.servers.length]!
        const list = await listOf(server, { ca: file.certificate }, { isRepeated: true })
        if (list === undefined || signal.aborted) continue
        waitMs = list.again_ms
        const ids = (each: typeof list) => each.servers.map(({ id }) => id).join()
        if (list.version <= known.version || ids(list) === ids(known)) continue
        host.saveList(list)
        log.write('info', `the servers are now ${ids(list)}`)
        // It may still wait for brokers that are gone.
        if (!child.isReady) child.signal('SIGTERM')
        host.writeConfig()
      } catch (error) {
        log.write('warn', `cannot save the list of servers: ${(error as Error).message}`)
      }
    }
  }
  void follow()

  return {
    get waiting() {
      return waitingFor([child])
    },
    stop() {
      stopping.abort()
      return child.stop()
    },
  }
}
