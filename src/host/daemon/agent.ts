/** The agent of a host, and the list of servers for its next start, its executors and commands. */
import type { ServerList } from '../../../protocol/servers.ts'
import type { Log } from '../../runtime/ports.ts'
import { type Address, agentName, brokerUrl } from '../../security/servers/server.ts'
import { SupervisedChild } from '../processes/child.ts'
import type { Host, HostFile } from './host.ts'
import { nodeCommand } from './programs.ts'
import { listOf } from './requests.ts'
import { pauseUnless, type Service, waitingFor } from './service.ts'

const stopMs = 60_000
const retryMs = 2000
/** An agent that is not ready after this time probably waits for a broker. */
const startMs = 15_000

export function runAgent(host: Host, file: HostFile, log: Log): Service {
  const name = agentName(file.name)
  const brokers = () => (host.list?.servers ?? []).map(brokerUrl)
  let start = { brokers: brokers(), atMs: 0 }
  const child = new SupervisedChild({
    name,
    command() {
      start = { brokers: brokers(), atMs: performance.now() }
      return nodeCommand(host, {
        module: 'agent',
        name,
        natsUrl: start.brokers.join(','),
        credentials: host.agentCredentials,
        flags: ['--authenticate'],
        defaults: { work_dir: host.path('agent') },
      })
    },
    isPersistent: true,
    stopMs,
    onChange: (line) => log.write('warn', line),
  })
  void child.start()
  const stopping = new AbortController()
  const { signal } = stopping

  function adopt(list: ServerList, known: ServerList): void {
    const ids = (each: ServerList) => each.servers.map(({ id }) => id).join()
    if (list.version <= known.version || ids(list) === ids(known)) return
    host.saveList(list)
    log.write('info', `the servers are now ${ids(list)}`)
    child.send({ nats_url: brokers().join(',') })
    host.writeConfig()
  }

  /** Once the agent is connected, its broker announces the others. Until then it knows only the first. */
  function restartIfLost(answering: Address): void {
    if (child.isReady || child.pid === undefined || performance.now() - start.atMs < startMs) return
    if (start.brokers.includes(brokerUrl(answering))) return
    log.write('info', `${name} has not started yet; it starts again with the new servers`)
    child.signal('SIGTERM')
  }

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
        adopt(list, known)
        restartIfLost(server)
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
