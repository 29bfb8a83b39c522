/** One process that runs the product's code: a daemon or a command. Once it is killed, its ports are dead. */
import { InvariantError } from '../../../src/base/invariant.ts'
import { sleep } from '../../../src/base/time.ts'
import { Host } from '../../../src/host/files/host.ts'
import type { HostPorts } from '../../../src/host/ports/index.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import type { SharedAuthority } from '../../../src/security/servers/shared-authority.ts'
import type { Computer } from './computer.ts'
import { modelCluster } from './twins/cluster.ts'
import { modelCryptography } from './twins/cryptography.ts'
import { modelHttps } from './twins/https.ts'
import { modelMachine } from './twins/machine.ts'
import { modelPrograms } from './twins/programs.ts'
import type { World } from './world.ts'

export class Session {
  readonly computer: Computer
  readonly world: World
  readonly pid: number
  readonly clock: Clock
  readonly host: Host
  isAlive = true
  /** The first version that a daemon has received and could not write. */
  unsaved: { readonly shared: SharedAuthority; readonly sinceMs: number } | undefined
  readonly #ending = Promise.withResolvers<undefined>()

  constructor(computer: Computer) {
    const { world } = computer
    this.computer = computer
    this.world = world
    this.pid = world.nextSerial()
    this.clock = {
      now: world.clock.now,
      monotonic: world.clock.monotonic,
      setTimeout: (run, ms) => world.clock.setTimeout(() => this.isAlive && run(), ms),
      clearTimeout: world.clock.clearTimeout,
      defer: (run) => world.clock.defer(() => this.isAlive && run()),
    }
    const files = computer.disk.open((path) => {
      if (this.isAlive) computer.beforeWrite?.(this, path)
      if (!this.isAlive) throw new Error('the process has ended')
    })
    const ports: HostPorts = {
      ...modelCryptography(files, () => world.nextSerial()),
      files,
      clock: this.clock,
      random: world.random,
      machine: modelMachine(this),
      https: modelHttps(this),
      programs: modelPrograms(this),
      cluster: modelCluster(this),
    }
    this.host = new Host('/host', { HOME: '/root' }, ports)
  }

  get ended(): Promise<undefined> {
    return this.#ending.promise
  }

  end(): void {
    this.isAlive = false
    this.#ending.resolve(undefined)
  }

  /** Never resolves in a process that has ended. Default: the time of a packet, which is sometimes long. */
  delay(ms = 1 + this.world.random.int(this.world.oneIn(20) ? 200 : 10)): Promise<void> {
    return sleep(this.clock, ms)
  }

  /** Fails the run for an error that only a bug can cause. */
  checkError(error: unknown): void {
    const isBug = [TypeError, RangeError, ReferenceError, InvariantError].some(
      (kind) => error instanceof kind,
    )
    if (isBug && this.isAlive) this.world.fail('S5', String((error as Error).stack))
  }
}
