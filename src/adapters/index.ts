/** All ports together: the real ones of a node, and their in-memory twins. */

import type { Clock, Log, Ports, Transport } from '../runtime/ports.ts'
import { type MemoryDisk, memoryDisk } from './memory/memory-disk.ts'
import { type MemoryHost, type MemoryHostOptions, memoryHost } from './memory/memory-host.ts'
import { type MemoryHttp, memoryHttp } from './memory/memory-http.ts'
import { type MemoryLog, memoryLog } from './memory/memory-log.ts'
import { type MemoryProcesses, memoryProcesses } from './memory/memory-processes.ts'
import { type MemoryStorage, memoryStorage } from './memory/memory-store.ts'
import { type Seed, stream } from './memory/seeded-random.ts'
import { drawStepMs, Timing } from './memory/timing.ts'
import { type SystemProcesses, systemProcesses } from './processes/system-processes.ts'
import { systemDisk } from './storage/disk.ts'
import { levelStorage } from './storage/level-store.ts'
import { openCrashNote } from './system/crash-note.ts'
import { openTelemetry } from './system/open-telemetry.ts'
import { type PinoLogOptions, pinoLog } from './system/pino-log.ts'
import { systemClock } from './system/system-clock.ts'
import { startHelper } from './system/system-fork.ts'
import { systemHost } from './system/system-host.ts'
import { systemHttp } from './system/system-http.ts'
import { systemRandom } from './system/system-random.ts'

export interface SystemPortsOptions {
  readonly transport: Transport
  /**
   * The caller's own log, or options for a new one. Default: JSON lines from `info` up, on stderr.
   */
  readonly log?: Log | PinoLogOptions
}

/** Includes `processes.close()`, which lets the program end while adopted processes live on. */
export interface SystemPorts extends Ports {
  readonly processes: SystemProcesses
}

/** The ports of a real node. */
export function systemPorts(options: SystemPortsOptions): SystemPorts {
  const { transport, log = {} } = options
  return {
    clock: systemClock,
    random: systemRandom(),
    transport,
    disk: systemDisk,
    storage: levelStorage,
    processes: systemProcesses({ clock: systemClock }),
    host: systemHost,
    http: systemHttp,
    startHelper,
    openCrashNote,
    openTracer: (nodeLog) => openTelemetry({ log: nodeLog, flushes: true }),
    log: 'write' in log ? log : pinoLog(log),
  }
}

export interface MemoryPortsOptions {
  /** Usually one `virtualClock` for all nodes of a test. */
  readonly clock: Clock
  readonly seed: Seed
  /** The in-memory network, usually one for all nodes of a test: `memoryBroker({clock})`. */
  readonly broker: { transport(owner: string, login?: string, timing?: Timing): Transport }
  /** Hostname, owner of its connections, and name of its random streams. Default: `host`. */
  readonly name?: string
  readonly host?: Omit<MemoryHostOptions, 'hostname'>
  /** The longest time that one step of a call takes. Default 0: calls return at once. */
  readonly ioMs?: number
}

/** The in-memory ports of one simulated host, with controls for tests. */
export interface MemoryPorts extends Ports {
  readonly disk: MemoryDisk
  readonly storage: MemoryStorage
  readonly processes: MemoryProcesses
  readonly host: MemoryHost
  readonly http: MemoryHttp
  readonly log: MemoryLog
  readonly timing: Timing
  /**
   * The node's process dies: pending calls never return, but disk, stores and processes live on.
   */
  endProcess(): void
  /**
   * The host dies: the seed decides which unsynced data survives, processes end, the boot id
   * changes.
   */
  crashHost(): void
}

/**
 * Disk, stores, processes and facts of one simulated host. A restarted node gets the same object.
 */
export function memoryPorts(options: MemoryPortsOptions): MemoryPorts {
  const { clock, seed, broker, name = 'host', ioMs = 0 } = options
  if (!(Number.isFinite(ioMs) && ioMs >= 0))
    throw new RangeError(`ioMs must be a number of milliseconds, at least 0, not ${ioMs}`)
  const steps = stream(seed, 'steps', name)
  const timing = new Timing(clock, ioMs > 0 ? () => drawStepMs(steps, ioMs) : undefined)
  const crashRandom = stream(seed, 'crash', name)
  const disk = memoryDisk({ clock, timing })
  const storage = memoryStorage({ clock, timing })
  const processes = memoryProcesses({ clock, disk, timing })
  const host = memoryHost({ ...options.host, hostname: name }, timing)
  return {
    clock,
    random: stream(seed, 'node', name),
    transport: broker.transport(name, undefined, timing),
    disk,
    storage,
    processes,
    host,
    http: memoryHttp(timing),
    log: memoryLog(),
    timing,
    openTracer: (log) => openTelemetry({ log, flushes: false }),
    endProcess() {
      disk.endProcess()
      storage.crash(crashRandom)
      processes.endProcess()
    },
    crashHost() {
      disk.crash(crashRandom)
      storage.crash(crashRandom)
      processes.crash()
      host.reboot()
    },
  }
}

export type { Behaviour } from './memory/memory-processes.ts'
export { type Seed, stream } from './memory/seeded-random.ts'
export { type VirtualClock, virtualClock } from './memory/virtual-clock.ts'
export { systemClock } from './system/system-clock.ts'
export { systemHost } from './system/system-host.ts'
export type { PinoLogOptions }
