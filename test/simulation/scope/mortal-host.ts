/**
 * A host whose program may die at each interaction with the outside: after each disk change, each
 * process that it starts or signals, and each published message, and during each write of a store,
 * whose commits survive as LevelDB permits. Nothing between two interactions can be observed later,
 * so these are all relevant moments.
 */

import { stream, type VirtualClock } from '../../../src/adapters/index.ts'
import type { MemoryBroker } from '../../../src/adapters/memory/memory-broker.ts'
import { memoryDisk } from '../../../src/adapters/memory/memory-disk.ts'
import { memoryHost } from '../../../src/adapters/memory/memory-host.ts'
import { memoryLog } from '../../../src/adapters/memory/memory-log.ts'
import { memoryProcesses } from '../../../src/adapters/memory/memory-processes.ts'
import { memoryStorage } from '../../../src/adapters/memory/memory-store.ts'
import { makeDurableDirectory } from '../../../src/adapters/storage/durable-directory.ts'
import { type ChildSpec, type Node, startNode } from '../../../src/runtime/index.ts'
import type {
  Connection,
  Disk,
  FileHandle,
  Ports,
  Processes,
  Random,
  Transport,
} from '../../../src/runtime/ports.ts'
import { hostClock } from '../host-clock.ts'
import type { Choose } from './explore.ts'

/** kill -9 leaves the disk and the tasks. A power failure loses unsynced data and all processes. */
export type Death = 'kill' | 'power failure'

export interface MortalOptions {
  readonly name: string
  readonly clock: VirtualClock
  readonly broker: MemoryBroker
  readonly choose: Choose
  /** The possible kinds of death, and their number; default one. */
  readonly deaths: readonly Death[]
  readonly deathsMax?: number
  /** The program, created for each start. */
  readonly program: (ports: Ports) => readonly ChildSpec[] | Promise<readonly ChildSpec[]>
}

/** How long the program is down after a death, ms. */
const downMs = 1000

export class MortalHost {
  readonly disk
  readonly storage
  readonly processes
  readonly log = memoryLog()
  /** The program's node while it is up. */
  node: Node | undefined
  /** Number of deaths so far. */
  deaths = 0
  readonly #options: MortalOptions
  readonly #clock
  readonly #host
  readonly #random: Random
  #life = 0
  #isStopping = false

  constructor(options: MortalOptions) {
    const { name, clock } = options
    this.#options = options
    this.#clock = hostClock(clock, 0, 1)
    this.disk = memoryDisk({ clock })
    this.storage = memoryStorage({ clock, commitMs: () => this.#deal('a commit') })
    this.processes = memoryProcesses({ clock, disk: this.disk })
    this.#host = memoryHost({ hostname: name })
    this.#random = stream('scope', name)
  }

  /** Starts the program, which is restarted after a death. */
  start(): void {
    void this.#begin(++this.#life)
  }

  /** Stops the program once it is up. It no longer dies. */
  async stop(): Promise<void> {
    const { clock } = this.#options
    this.#isStopping = true
    await clock.advanceUntil(() => this.node !== undefined, 10 * downMs)
    let isStopped = false
    void this.node?.stop().then(() => {
      isStopped = true
    })
    await clock.advanceUntil(() => isStopped, 60_000)
  }

  async #begin(life: number): Promise<void> {
    const { name, program } = this.#options
    const ports = this.#ports(life)
    const children = await program(ports)
    if (life !== this.#life) return
    const node = await startNode({ name, ports, children })
    if (life === this.#life) this.node = node
    else node.crash()
  }

  /** An effect has become visible outside, so the program may die now. Takes no time. */
  #deal(what: string): 0 {
    const { choose, deaths, deathsMax = 1 } = this.#options
    if (this.deaths >= deathsMax || this.#isStopping) return 0
    const death = deaths[choose(1 + deaths.length, `death at ${what}`) - 1]
    if (death !== undefined) {
      this.deaths++
      this.#die(death)
    }
    return 0
  }

  #die(death: Death): void {
    const { choose, clock } = this.#options
    this.#life++
    this.node?.crash()
    this.node = undefined
    this.#clock.endProcess()
    this.storage.crash(decided((count) => choose(count, 'commits that survive')))
    if (death === 'kill') {
      this.disk.endProcess()
      this.processes.endProcess()
    } else {
      // All unsynced data has the same fate (see `fate` and `crashedSize` of memory-file.ts),
      // because nothing relies on it, and separate decisions for each page would be too many.
      const fate = choose(3, 'fate of what was not synced')
      this.disk.crash(decided((count) => Math.min(fate, count - 1)))
      this.processes.crash()
      this.#host.reboot()
    }
    clock.setTimeout(() => this.start(), downMs)
  }

  #ports(life: number): Ports {
    const { name, broker } = this.#options
    const isAlive = () => life === this.#life
    const dealing: Dealing = async (what, call) => {
      if (!isAlive()) return never()
      const result = await call()
      if (isAlive()) this.#deal(what)
      return isAlive() ? result : never()
    }
    return {
      clock: this.#clock,
      random: this.#random,
      transport: speaking(broker.transport(name), isAlive, (what) => this.#deal(what)),
      disk: writing(this.disk, dealing),
      storage: {
        open: async (path) => {
          if (!isAlive()) return never()
          // As with LevelDB (level-store.ts), its contents are on this disk.
          await makeDurableDirectory(this.disk, path)
          return this.storage.open(path)
        },
        replace: (path, begin) => (isAlive() ? this.storage.replace(path, begin) : never()),
      },
      processes: starting(this.processes, dealing, isAlive, (what) => this.#deal(what)),
      host: this.#host,
      log: this.log,
    }
  }
}

type Dealing = <T>(what: string, call: () => Promise<T>) => Promise<T>

const never = (): Promise<never> => new Promise(() => undefined)

/** Messages from a dead program are dropped. */
function speaking(
  transport: Transport,
  isAlive: () => boolean,
  deal: (what: string) => void,
): Transport {
  return {
    async connect(options) {
      const inner = await transport.connect(options)
      const connection: Connection = {
        get maxPayload() {
          return inner.maxPayload
        },
        get connected() {
          return inner.connected
        },
        publish(subject, data, reply) {
          if (!isAlive()) return
          inner.publish(subject, data, reply)
          deal(`a message to ${subject}`)
        },
        subscribe: (subject, handler, queue) => inner.subscribe(subject, handler, queue),
        flush: () => inner.flush(),
        onStatus: (listener) => inner.onStatus(listener),
        pendingBytes: () => inner.pendingBytes(),
        close: () => inner.close(),
      }
      return connection
    },
  }
}

function writing(disk: Disk, dealing: Dealing): Disk {
  const file = (path: string, inner: FileHandle): FileHandle => ({
    read: (position, length) => inner.read(position, length),
    size: () => inner.size(),
    close: () => inner.close(),
    write: (position, data) => dealing(`write ${path}`, () => inner.write(position, data)),
    append: (data) => dealing(`append ${path}`, () => inner.append(data)),
    truncate: (size) => dealing(`truncate ${path}`, () => inner.truncate(size)),
    sync: () => dealing(`sync ${path}`, () => inner.sync()),
  })
  return {
    readFile: (path) => disk.readFile(path),
    list: (path) => disk.list(path),
    readlink: (path) => disk.readlink(path),
    stat: (path) => disk.stat(path),
    space: (path) => disk.space(path),
    async open(path, mode) {
      if (mode === 'read') return disk.open(path, mode)
      return file(path, await dealing(`open ${path}`, () => disk.open(path, mode)))
    },
    writeFile: (path, data) => dealing(`write ${path}`, () => disk.writeFile(path, data)),
    rename: (from, to) => dealing(`rename ${from}`, () => disk.rename(from, to)),
    unlink: (path) => dealing(`unlink ${path}`, () => disk.unlink(path)),
    makeDirectory: (path) => dealing(`make ${path}`, () => disk.makeDirectory(path)),
    removeTree: (path) => dealing(`remove ${path}`, () => disk.removeTree(path)),
    symlink: (target, path) => dealing(`symlink ${path}`, () => disk.symlink(target, path)),
    syncDirectory: (path) => dealing(`sync ${path}`, () => disk.syncDirectory(path)),
  }
}

function starting(
  processes: Processes,
  dealing: Dealing,
  isAlive: () => boolean,
  deal: (what: string) => void,
): Processes {
  return {
    spawn: (options) => dealing(`start ${options.args.at(-1)}`, () => processes.spawn(options)),
    adopt: (pid, startTime) => processes.adopt(pid, startTime),
    groupAlive: (pgid) => processes.groupAlive(pgid),
    kill(pid, signal, group) {
      if (!isAlive()) return false
      const isHit = processes.kill(pid, signal, group)
      deal(signal)
      return isHit
    },
    endRemains(record) {
      if (isAlive()) processes.endRemains(record)
    },
  }
}

/** Draws integers only, since a crash needs nothing else. */
function decided(int: (count: number) => number): Random {
  const refuse = () => {
    throw new Error('a crash draws integers only')
  }
  return { int, next: refuse, bytes: refuse, uuid: refuse }
}
