/** The processes of a simulated computer. They act on their real command lines and files. */
import { EventEmitter } from 'node:events'
import { trustOfServer } from '../../../../src/host/files/requests.ts'
import type { Trust } from '../../../../src/host/ports/https.ts'
import type { Output, Process, Programs } from '../../../../src/host/processes/ports.ts'
import { generationOf } from '../../../../src/security/servers/generations.ts'
import type { Computer } from '../computer.ts'
import type { Session } from '../session.ts'
import { admitsLogin } from './cryptography.ts'

/** What a broker has read at its start, or at its last reload. */
export interface BrokerFiles {
  readonly accounts: string
  readonly settings: string
  readonly trust: Trust
}

export class Program extends EventEmitter implements Process {
  readonly pid: number
  /** `broker`, `resolver`, or the module of a node. */
  readonly kind: string
  /** Of its server, or the name of its host. */
  readonly id: string
  readonly generation: number
  readonly computer: Computer
  isReady = false
  hungSinceMs: number | undefined
  loaded: BrokerFiles | undefined
  readonly #command: readonly string[]
  readonly #say: (line: string) => void

  constructor(
    computer: Computer,
    command: readonly string[],
    { onOutput = () => {} }: Output = {},
  ) {
    super()
    const { world, view } = computer
    this.computer = computer
    this.#command = command
    this.#say = onOutput
    this.pid = world.nextSerial()
    const [kind = '', ...id] = (this.#flag('name') ?? 'broker').split('-')
    this.kind = kind
    this.id = id.join('-')
    this.generation = view.server ? generationOf(view.shared) : 0
    computer.programs.add(this)
    world.trace.note(computer.name, 'starts', kind)
    if (kind === 'broker') this.#load()
    if (computer.hangsAtStart.delete(kind)) this.hungSinceMs = world.nowMs
    this.#later(50 + world.random.int(300), () => this.#becomeReady())
  }

  get works(): boolean {
    return this.isReady && this.hungSinceMs === undefined
  }

  admits(credentials: string): boolean {
    return this.works && admitsLogin(this.loaded?.accounts ?? '', credentials)
  }

  send({ type }: { type?: string }): void {
    if (type === 'probe' && this.hungSinceMs === undefined) this.emit('message', { type: 'alive' })
  }

  disconnect(): void {
    this.kill('SIGTERM')
  }

  kill(signal: NodeJS.Signals): void {
    const { world, programs, name } = this.computer
    if (signal === 'SIGTERM') this.#later(world.random.int(300), () => this.kill('SIGKILL'))
    if (signal === 'SIGHUP')
      this.#later(20, () => {
        this.#load()
        this.#say('Reloaded server configuration\n')
        world.onProcessChange()
      })
    if (signal !== 'SIGKILL' || !programs.delete(this)) return
    world.trace.note(name, 'ends', this.kind)
    world.clock.setTimeout(() => this.emit('exit', null, signal), 1)
  }

  #becomeReady(): void {
    if (this.kind !== 'broker' && this.kind !== 'resolver' && !this.#canLogIn()) {
      this.#later(1000, () => this.#becomeReady())
      return
    }
    this.isReady = true
    if (this.#command.includes('--no-join') && !this.#command.includes('--no-log-auto-initialize'))
      this.#startLog()
    if (this.kind === 'broker') this.#say('Server is ready\n')
    else this.emit('message', { type: 'ready' })
    if (this.kind === 'agent') this.#reportConnection()
    this.computer.world.onProcessChange()
  }

  #reportConnection(): void {
    this.emit('message', { type: 'connection', isConnected: this.#canLogIn() })
    this.#later(2000, () => this.#reportConnection())
  }

  #canLogIn(): boolean {
    const { world, files, disk } = this.computer
    const path = this.#flag('nats-credentials') ?? ''
    if (!files.exists(path) || (this.kind === 'authority' && disk.isFull)) return false
    const addresses = this.#flag('nats')?.match(/(?<=\/\/)[\d.]+/g) ?? []
    return addresses.some((address) =>
      world.route(this.computer, address)?.program('broker')?.admits(files.read(path)),
    )
  }

  #startLog(): void {
    const { computer, generation, id } = this
    if (this.kind !== 'authority' || computer.log !== undefined) return
    const log = { generation, members: new Set([id]), text: '', version: 0 }
    computer.world.logs.push(log)
    computer.storeLog(log)
  }

  #load(): void {
    const { files, view } = this.computer
    const read = (name: string) => files.read(view.path('server', 'broker', name))
    this.loaded = {
      accounts: read('accounts.conf'),
      settings: read('server.conf'),
      trust: trustOfServer(view),
    }
  }

  #later(ms: number, run: () => void): void {
    const { world, programs } = this.computer
    world.clock.setTimeout(() => programs.has(this) && this.hungSinceMs === undefined && run(), ms)
  }

  #flag(name: string): string | undefined {
    return this.#command.find((word) => word.startsWith(`--${name}=`))?.slice(name.length + 3)
  }
}

export function modelPrograms(session: Session): Programs {
  const { computer } = session
  return {
    spawn: (command, output) =>
      session.isAlive
        ? new Program(computer, command, output)
        : Object.assign(new EventEmitter(), { kill() {}, disconnect() {} }),
    kill(pid, signal) {
      if (pid === computer.daemon?.session.pid) computer.daemon.running?.stop(true)
      for (const program of computer.programs) if (program.pid === pid) program.kill(signal)
    },
    stateOf: () => 'stopped',
    cpuMsOf: () => 0,
    findBroker: () => 'nats-server',
    probeBroker: () =>
      computer.program('broker')?.works ? Promise.resolve() : Promise.reject('silent'),
  }
}
