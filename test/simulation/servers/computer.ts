/** A simulated machine: its disk, its processes, and a service manager that keeps its daemon running. */
import { startDaemon } from '../../../actors/daemon/index.ts'
import { memoryPorts } from '../../../src/adapters/index.ts'
import { MemoryFileSystem } from '../../../src/adapters/memory/memory-sync-files.ts'
import type { SyncFiles } from '../../../src/adapters/storage/sync-files.ts'
import { codeOf } from '../../../src/base/command-error.ts'
import type { DaemonPorts, RunningDaemon } from '../../../src/host/daemon/context.ts'
import type { Host } from '../../../src/host/files/host.ts'
import { claimHost } from '../../../src/host/files/identity.ts'
import { usualHangTimeoutMs } from '../../../src/host/processes/liveness.ts'
import type { Log } from '../../../src/runtime/ports.ts'
import { Session } from './session.ts'
import { BackupDirectory } from './twins/backups.ts'
import type { Listening } from './twins/https.ts'
import { modelDaemonPorts } from './twins/machine.ts'
import type { Program } from './twins/programs.ts'
import type { ModelLog, World } from './world.ts'

const restartMs = 1000
/** Names the log of which the server has a replica. */
const replicaFile = '/host/server/authority/replica'

export class Computer {
  readonly world: World
  readonly name: string
  readonly disk: MemoryFileSystem
  /** For the simulator itself. No fault strikes at these writes. */
  readonly files: SyncFiles
  /** Reads the host's files, also while the power is off. */
  readonly view: Host
  readonly backups = new BackupDirectory()
  readonly programs = new Set<Program>()
  /** The next program of each of these kinds hangs before it says anything. */
  readonly hangsAtStart = new Set<string>()
  address: string
  boot: number
  isOn = true
  isCut = false
  /** When its last cut ended. */
  healedMs = 0
  /** When its daemon last ended the tasks of its agent. */
  tasksEndedMs: number | undefined
  /** Whether the daemon starts at boot. */
  isEnabled = false
  daemon: { readonly session: Session; running?: RunningDaemon } | undefined
  listening: Listening | undefined
  beforeWrite: ((writer: Session, path: string) => void) | undefined
  /** Lets a test replace ports of the next daemon. */
  daemonPorts: Partial<DaemonPorts> = {}
  /** Hears of each actor that throws. */
  onCrash = (report: string) => this.world.fail('S5', report)
  readonly #sessions = new Set<Session>()

  constructor(world: World, disk = new MemoryFileSystem()) {
    const number = world.computers.push(this)
    this.world = world
    this.name = `h${number}`
    this.address = `10.0.0.${number}`
    this.boot = world.nextSerial()
    this.disk = disk
    this.files = disk.open()
    this.view = new Session(this).host
  }

  get log(): ModelLog | undefined {
    return this.files.exists(replicaFile)
      ? this.world.logs[Number(this.files.read(replicaFile))]
      : undefined
  }

  storeLog(log: ModelLog): void {
    this.files.rewrite(replicaFile, String(this.world.logs.indexOf(log)))
  }

  program(kind: string): Program | undefined {
    for (const program of this.programs) if (program.kind === kind) return program
    return undefined
  }

  /** Runs a command in a process of its own. Rejects if that is killed. */
  async run<T>(command: (host: Host) => Promise<T>): Promise<T> {
    if (!this.isOn) throw new Error('the power is off')
    const session = new Session(this)
    this.#sessions.add(session)
    try {
      const result = await Promise.race([command(session.host), session.ended])
      if (!session.isAlive) throw new Error('the command was killed')
      return result as T
    } catch (error) {
      session.checkError(error)
      throw error
    } finally {
      this.kill(session)
    }
  }

  startDaemon(): void {
    if (!this.isOn || this.daemon !== undefined) return
    const session = new Session(this)
    this.#sessions.add(session)
    this.daemon = { session }
    this.#runDaemon(this.daemon)
      .catch((error) => {
        if (!session.isAlive) return
        if (codeOf(error) !== 'NEEDS_OPERATOR')
          this.world.fail('S5', `${this.name}: ${error.stack}`)
        this.world.trace.note(this.name, 'daemon refuses', error.message)
      })
      .finally(() => {
        const left = [...this.programs].find(({ kind }) => kind !== 'proxy' && kind !== 'resolver')
        if (session.isAlive && left)
          this.world.fail('S1', `the ${left.kind} of ${this.name} outlives its daemon`)
        this.#end(session)
      })
  }

  kill(session: Session): void {
    if (session === this.daemon?.session)
      this.world.clock.setTimeout(() => this.startDaemon(), restartMs)
    this.#end(session)
  }

  powerOff(): void {
    this.world.trace.note(this.name, 'power', 'off')
    this.isOn = false
    for (const session of this.#sessions) this.#end(session)
    this.disk.losePower(this.world.random)
  }

  powerOn(): void {
    if (this.isOn) return
    this.world.trace.note(this.name, 'power', 'on')
    this.isOn = true
    this.boot = this.world.nextSerial()
    if (this.isEnabled) this.startDaemon()
  }

  #end(session: Session): void {
    session.end()
    this.#sessions.delete(session)
    if (session !== this.daemon?.session) return
    this.daemon = undefined
    this.listening = undefined
    this.programs.clear()
  }

  async #runDaemon(daemon: NonNullable<Computer['daemon']>): Promise<void> {
    const { session } = daemon
    const { host, clock } = session
    const log: Log = {
      write: (level, message, fields) => {
        if (!session.isAlive) return
        this.world.trace.note(this.name, level, message)
        if (fields?.stack !== undefined) this.onCrash(`${this.name}: ${message}: ${fields.stack}`)
      },
    }
    claimHost(host)
    daemon.running = await startDaemon({
      host,
      ports: { ...modelDaemonPorts(session), ...this.daemonPorts },
      nodePorts: (transport) => ({
        ...memoryPorts({ clock, seed: session.pid, broker: { transport: () => transport } }),
        log,
      }),
      hangTimeoutMs: usualHangTimeoutMs,
      onLaunched() {},
    })
    await daemon.running.ended
  }
}
