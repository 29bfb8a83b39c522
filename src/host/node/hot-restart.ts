/**
 * Keeps a server's ports open while its daemon restarts, in the manner of nginx's upgrade of its binary.
 *
 * The process outlives its daemon, and listens on a socket. The next daemon connects, and says what it would have
 * started. If that is the same, it just supervises this process. Otherwise:
 *
 * 1. This process starts that command, with its listening sockets and its state. If that fails, it goes on serving.
 * 2. The successor says `take-over`. This process stops accepting, and says `closed`. New clients wait in the kernel.
 * 3. The successor accepts them, and the daemon adopts it.
 * 4. This process leaves the broker, where both have the same name, and then disconnects from the successor.
 * 5. It ends when its last connection or its successor does.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'
import { join } from 'node:path'
import type { Handover, Restartable } from '../../runtime/daemon-context.ts'
import type { Log } from '../../runtime/ports.ts'
import {
  type FromNode,
  type HotRestartSettings,
  hotRestartVariable,
  type Launch,
  SocketChannel,
  type ToNode,
  tell,
} from '../processes/channel.ts'
import type { Parent } from './parent.ts'

/** Without a daemon for this long, the process ends. */
const lingerMs = 60_000
const successorMs = 120_000
/** After the standard streams and the channel. */
const firstFd = 4

export class HotRestart {
  readonly #settings: HotRestartSettings
  readonly #parent: Parent
  readonly #log: Log
  readonly #end: () => void
  /** Asked for at once, because Node drops a message that only other listeners hear. */
  readonly #handover: Promise<unknown[]> | undefined
  #listener: Server | undefined
  #replacing: Promise<FromNode> | undefined
  #replaced: { readonly by: ChildProcess; readonly drained: Promise<unknown> } | undefined

  /** Undefined unless the daemon has asked for it. @param end stops the nodes of this process */
  static ifWanted(parent: Parent, log: Log, end: () => void): HotRestart | undefined {
    const settings = process.env[hotRestartVariable]
    return settings ? new HotRestart(JSON.parse(settings), parent, log, end) : undefined
  }

  private constructor(settings: HotRestartSettings, parent: Parent, log: Log, end: () => void) {
    this.#settings = settings
    this.#parent = parent
    this.#log = log
    this.#end = end
    this.#handover = settings.isSuccessor ? once(process, 'message') : undefined
  }

  /** Whether this process has the ports and the state of an earlier one, which it would lose by ending. */
  get isSuccessor(): boolean {
    return this.#handover !== undefined
  }

  /** Resolves when the server runs, and no earlier process is connected to the broker. */
  async start<State>(server: Restartable<State>): Promise<void> {
    if (this.#handover === undefined) {
      await server.start()
      return this.#listen(server)
    }
    const [handover] = await this.#handover
    const gone = once(process, 'disconnect')
    await this.#listen(server)
    process.send?.({ type: 'take-over' }, () => {})
    await Promise.race([once(process, 'message'), gone])
    await server.start(handover as Handover<State>)
    // A predecessor that hangs must not keep this one from the broker.
    await Promise.race([gone, once(AbortSignal.timeout(lingerMs / 2), 'abort')])
  }

  /** Call this when the nodes have stopped. Resolves when the process may end. */
  async finish(): Promise<void> {
    if (this.#replaced?.by.connected) this.#replaced.by.disconnect()
    await this.#replaced?.drained
  }

  async #listen<State>(server: Restartable<State>): Promise<void> {
    this.#listener = createServer((socket) => {
      const daemon = new SocketChannel(socket)
      this.#parent.attach(daemon)
      daemon.on('message', async (message: ToNode) => {
        if (message.type !== 'adopt') return
        const { launch } = message
        if (launch.digest === this.#settings.digest) return this.#parent.reportReadiness(daemon)
        this.#replacing ??= this.#replace(server, launch)
        const outcome = await this.#replacing
        if (outcome.type !== 'replaced') this.#replacing = undefined
        tell(daemon, outcome)
      })
    })
    this.#listener.on('error', ({ message }) =>
      this.#log.write('warn', `a restart of the daemon will interrupt the traffic: ${message}`),
    )
    this.#listener.listen(join(this.#settings.directory, String(process.pid)))
    await once(this.#listener, 'listening').then(
      () => (this.#parent.lingerMs = lingerMs),
      () => {},
    )
  }

  async #replace<State>(server: Restartable<State>, launch: Launch): Promise<FromNode> {
    const { state, fds } = server.handOver()
    const [program = '', ...args] = launch.command
    const settings = { ...this.#settings, digest: launch.digest, isSuccessor: true }
    const successor = spawn(program, args, {
      env: {
        ...launch.env,
        // It writes to the output of this process.
        JOURNAL_STREAM: process.env.JOURNAL_STREAM,
        [hotRestartVariable]: JSON.stringify(settings),
      },
      stdio: ['ignore', 'inherit', 'inherit', 'ipc', ...fds],
      detached: true,
    })
    const ended = once(successor, 'exit').then(
      ([code, signal]): string => signal ?? `exit ${code}`,
      ({ message }: Error) => message,
    )
    const kill = () => successor.kill('SIGKILL')
    const timer = setTimeout(kill, successorMs)
    process.once('exit', kill)
    successor.send?.({ state, fds: fds.map((_, index) => firstFd + index) }, () => {})
    const asked = new Promise<void>((resolve) => successor.once('message', () => resolve()))
    const how = await Promise.race([asked, ended])
    clearTimeout(timer)
    process.off('exit', kill)
    if (how !== undefined) return { type: 'not-replaced', how }
    this.#replaced = { by: successor, drained: Promise.race([server.drain(), ended]) }
    successor.send({ type: 'closed' }, () => {})
    this.#listener?.close()
    this.#log.write('info', `process ${successor.pid} takes over; open connections stay here`)
    this.#end()
    return { type: 'replaced' }
  }
}
