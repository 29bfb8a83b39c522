/**
 * One simulated host with one program: its ports obey the seed, and a keeper restarts the program
 * when it has died, like an init system.
 */

import { stream } from '../../src/adapters/index.ts'
import type { MemoryBroker } from '../../src/adapters/memory/memory-broker.ts'
import { memoryDisk } from '../../src/adapters/memory/memory-disk.ts'
import { memoryHost } from '../../src/adapters/memory/memory-host.ts'
import { memoryProcesses } from '../../src/adapters/memory/memory-processes.ts'
import { type Backup, memoryStorage } from '../../src/adapters/memory/memory-store.ts'
import { drawStepMs, Timing } from '../../src/adapters/memory/timing.ts'
import type { SupervisorOptions } from '../../src/runtime/actor/supervisor.ts'
import { type ChildSpec, recordSuffixes } from '../../src/runtime/index.ts'
import { Node, type NodeOptions } from '../../src/runtime/node.ts'
import type { Clock, Log, Ports } from '../../src/runtime/ports.ts'
import { Connections } from '../../src/runtime/remote/connections.ts'
import { type HostClock, hostClock } from './host-clock.ts'
import { type HostPower, hostTransport } from './host-transport.ts'

export interface HostOptions {
  readonly name: string
  readonly seed: string
  readonly clock: Clock
  readonly broker: MemoryBroker
  readonly log: Log
  /** How long the keeper waits before it restarts a program that ended by itself, ms. */
  readonly restartMs: number
  readonly offsetMs?: number
  readonly speed?: number
  /** Duration of one write to a store, or one disk call, ms. Called each time. */
  readonly commitMs: () => number
  readonly diskMs: () => number
  /** The longest step of any call of a port, ms. Called each time. Absent: there are no steps. */
  readonly ioMs?: (() => number) | undefined
  /** What the host receives of a message. */
  readonly arrived: (subject: string, data: Uint8Array) => Uint8Array
  /** Called at the end of the turn that publishes a message. The broker gets it some turns later. */
  readonly sent?: (subject: string, data: Uint8Array) => void
  /** The program; called at each start. */
  readonly program: (ports: Ports) => readonly ChildSpec[] | Promise<readonly ChildSpec[]>
  /** Connections to the broker besides the one for messages between actors. */
  readonly connections?: Pick<NodeOptions, 'lanes' | 'near'>
  /** How its root treats the program. */
  readonly supervision?: Partial<SupervisorOptions> | undefined
  /** Called at each start, and when something happens to the program. */
  readonly onLife: (host: SimulatedHost) => void
  readonly onEvent: (host: SimulatedHost, what: string) => void
}

/** Size of a disk in bytes. */
const capacity = 2 ** 40

/** Maximum time until the broker notices that a host has lost power, ms. */
const noticeMsMax = 10_000

export class SimulatedHost {
  readonly name: string
  readonly clock: HostClock
  readonly ports: Ports
  readonly disk
  readonly storage
  readonly processes
  /** The program's node while it is up. */
  node: Node | undefined
  /** Number of the program's own failures: the root gave up, or the program could not start. */
  failures = 0
  readonly #options: HostOptions
  readonly #host
  readonly #power: HostPower
  /** Counts its disks, of which the earlier ones were lost. */
  disks = 1
  /** Counts its starts and ends. */
  #life = 0
  /** Its program is being started. */
  #isBooting = false
  #wanted = false
  /** Monotonic time before which no write returns. */
  #stalledUntil = 0
  /** Number of stale reads before this start. */
  #staleBefore = 0

  constructor(options: HostOptions) {
    const { name, seed, clock, broker, log } = options
    this.name = name
    this.#options = options
    this.clock = hostClock(clock, options.offsetMs ?? 0, options.speed ?? 1)
    const notice = stream(seed, 'notice', name)
    this.#power = { isOff: false, noticeMs: () => noticeMsMax * notice.next() }
    const held = () => Math.max(0, this.#stalledUntil - clock.monotonic())
    const { ioMs } = options
    const steps = stream(seed, 'steps', name)
    const stepMs = ioMs && (() => drawStepMs(steps, ioMs()))
    const timing = new Timing(clock, stepMs)
    const storeTiming = new Timing(clock, stepMs && (() => held() + stepMs()))
    this.disk = memoryDisk({ clock, timing })
    const commitMs = () => held() + options.commitMs()
    this.storage = memoryStorage({ clock, commitMs, timing: storeTiming })
    this.disk.setFaults({
      // Launchers write their records beside the agent, whatever happens to it.
      latencyMs: (_, path) => (isRecord(path) ? 0 : held() + options.diskMs()),
    })
    this.processes = memoryProcesses({ clock, disk: this.disk, timing })
    this.#host = memoryHost({ hostname: name }, timing)
    const decide = stream(seed, 'decider', name)
    this.ports = {
      clock: this.clock,
      random: stream(seed, 'node', name),
      transport: hostTransport(
        broker.transport(name, undefined, timing),
        clock,
        this.clock,
        this.#power,
        options.arrived,
        options.sent,
      ),
      disk: this.disk,
      storage: this.storage,
      processes: this.processes,
      host: this.#host,
      log,
      decider: (count) => decide.int(count),
    }
  }

  get isUp(): boolean {
    return this.node !== undefined
  }

  /** In this life its store has returned a previous value. */
  get hasReadStale(): boolean {
    return this.storage.staleReads > this.#staleBefore
  }

  /** Starts its program, unless it is running or starting. */
  start(): void {
    this.#wanted = true
    if (!this.isUp && !this.#isBooting) this.#begin()
  }

  /** kill -9: work in progress is lost, the disk and the tasks stay. */
  kill(): void {
    this.#wanted = false
    this.#die()
  }

  /** Kills its program, if it runs, and starts it again. */
  restart(): void {
    if (!this.isUp) return
    this.kill()
    this.start()
  }

  /** Power failure: unsynced data is lost or torn, and all processes end. */
  crash(): void {
    this.#power.isOff = true
    this.kill()
    this.#power.isOff = false
    const { name, seed } = this.#options
    const random = stream(seed, 'crash', name, this.#life)
    this.disk.crash(random)
    this.processes.crash()
    this.#host.reboot()
  }

  /** Power failure, after which the machine returns with an empty disk. */
  wipe(): void {
    this.crash()
    this.disk.wipe()
    this.storage.wipe()
    this.disks++
  }

  /** Power failure, after which the machine returns with an old copy of its disk. */
  restore(backup: Backup): void {
    this.crash()
    backup.restore()
    this.disks++
  }

  /** Makes all writes fail for lack of space, or succeed again. */
  setFull(isFull: boolean): void {
    this.disk.setCapacity(isFull ? 0 : capacity)
    this.storage.setFull(isFull)
  }

  /** Delays reads and writes, as when a controller resets its disks. */
  stall(forMs: number): void {
    this.#stalledUntil = Math.max(this.#stalledUntil, this.#options.clock.monotonic() + forMs)
  }

  /** Stops the program in order, even if it is still starting. */
  async stop(): Promise<void> {
    this.#wanted = false
    const { node } = this
    this.node = undefined
    if (node === undefined) this.#die()
    else await node.stop()
  }

  #begin(): void {
    const life = ++this.#life
    this.#isBooting = true
    this.#staleBefore = this.storage.staleReads
    void this.#boot(life).catch((error: Error) => {
      if (life === this.#life) this.#ended(`could not start: ${error.message}`)
    })
  }

  async #boot(life: number): Promise<void> {
    const { name, program, connections, supervision = {}, onLife } = this.#options
    const children = await program(this.ports)
    if (life !== this.#life) return
    const options: NodeOptions = {
      name,
      ports: this.ports,
      children,
      supervision,
      ...connections,
      onFailure: ({ kind, detail }) => {
        if (life === this.#life) this.#ended(`gave up: ${detail ?? kind}`)
      },
      onEnd: ({ kind }) => {
        if (life === this.#life && this.#wanted) this.#ended(`ended: ${kind}`)
      },
    }
    // As in `startNode`, whose result would come too late: the program runs, and may die, during the flush.
    const node = new Node(options, await Connections.open(this.ports.transport, name, options))
    node.boot()
    const flushed = node.connections.flush()
    if (this.#options.ioMs === undefined) await flushed
    if (life !== this.#life) node.crash()
    else {
      this.#isBooting = false
      this.node = node
      onLife(this)
    }
    await flushed
  }

  /** The program ended by itself, and the keeper restarts it. */
  #ended(why: string): void {
    this.failures++
    this.#options.onEvent(this, why)
    this.#die()
    const life = this.#life
    this.#options.clock.setTimeout(() => {
      if (this.#wanted && life === this.#life) this.#begin()
    }, this.#options.restartMs)
  }

  #die(): void {
    const { name, seed } = this.#options
    const life = ++this.#life
    this.#isBooting = false
    this.node?.crash()
    this.node = undefined
    this.clock.endProcess()
    this.disk.endProcess()
    this.storage.crash(stream(seed, 'torn', name, life))
    this.processes.endProcess()
  }
}

function isRecord(path: string): boolean {
  return Object.values(recordSuffixes).some((suffix) => path.endsWith(suffix))
}
