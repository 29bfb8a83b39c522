/**
 * The brokers of `meseta up`: one nats-server on loopback, or several joined by routes. One that
 * dies is restarted on its ports, while clients switch to another.
 */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  configuration,
  endingWithUs,
  findNatsServer,
  noNatsServer,
  portsIn,
  type ServerPorts,
} from '../../adapters/nats/nats-server.ts'
import { systemClock } from '../../adapters/system/system-clock.ts'
import { CommandError } from '../../base/command-error.ts'
import { defined } from '../../base/defined.ts'
import { withTimeout } from '../../base/time.ts'
import { Broker } from '../processes/broker.ts'
import type { SupervisedChild } from '../processes/child.ts'

export interface BrokersOptions {
  readonly count: number
  /** Port of the first broker, or another if that is in use. 0: any. */
  readonly port: number
  /** The work directory of the cluster. */
  readonly directory: string
  /** Admits other brokers, and also clients unless there is a `config`. Undefined: all are admitted. */
  readonly secret: string | undefined
  /** Lines for their configuration, with the logins of clients. */
  readonly config?: string
  /** Called at each unexpected end. */
  readonly onChange: (line: string) => void
}

const startMs = 30_000
/** Answers to operators are not split, so the limit must fit the tasks of a busy day. */
const maxPayload = 8 * 1024 * 1024

export class Brokers {
  readonly #options: BrokersOptions
  readonly #children: SupervisedChild[] = []
  /** By name, of those that have started. */
  readonly #ports = new Map<string, ServerPorts>()

  private constructor(options: BrokersOptions) {
    this.#options = options
    process.once('exit', () => this.kill())
  }

  /** @throws CommandError START_FAILED; then none is left running */
  static async start(options: BrokersOptions): Promise<Brokers> {
    const { count, port } = options
    if (findNatsServer() === undefined) throw new CommandError('START_FAILED', noNatsServer)
    const brokers = new Brokers(options)
    try {
      for (let index = 0; index < count; index++) {
        const name = count === 1 ? 'nats-server' : `nats-server-${index + 1}`
        if (index > 0 || port === 0) await brokers.#start(name)
        else await brokers.#start(name, port).catch(() => brokers.#start(name))
      }
    } catch (error) {
      await brokers.stop()
      throw new CommandError('START_FAILED', (error as Error).message)
    }
    return brokers
  }

  async #start(name: string, port?: number): Promise<void> {
    const { count, directory, onChange } = this.#options
    this.#configure(name, port)
    const { child } = new Broker({
      name,
      configPath: join(directory, `${name}.conf`),
      logPath: join(directory, 'logs', `${name}.log`),
      wrapper: endingWithUs(),
      onChange,
      saysReady: (output) => {
        const ports = portsIn(output, count > 1)
        if (ports !== undefined) this.#ports.set(name, ports)
        return ports !== undefined
      },
    })
    this.#children.push(child)
    const hasStarted = child.start().then(() => true)
    if (!(await withTimeout(hasStarted, systemClock, startMs))) {
      await child.stop()
      throw new Error(`${name} did not start:\n${child.tail()}`)
    }
    // For restarts, each must know its own ports and the ports of all others.
    for (const [each, { client, route }] of this.#ports) this.#configure(each, client, route)
  }

  /** A broker chooses the ports that are not given. */
  #configure(name: string, port?: number, routePort?: number): void {
    const { count, directory, secret, config = tokenConfig(secret) } = this.#options
    const others = [...this.#ports].filter(([other]) => other !== name)
    const to = others.map(([, { route }]) => `nats-route://127.0.0.1:${route}`)
    const routes = count > 1 && {
      routes: { to, ...defined({ port: routePort, password: secret }) },
    }
    const text = configuration({ maxPayload, config, ...(port && { port }), ...routes })
    const path = join(directory, `${name}.conf`)
    // An existing file would keep its mode.
    rmSync(path, { force: true })
    writeFileSync(path, text, { flag: 'wx', mode: 0o600 })
  }

  /** Addresses of all brokers, separated by commas. */
  get url(): string {
    return [...this.#ports.values()].map(({ client }) => `nats://127.0.0.1:${client}`).join(',')
  }

  /** Process ids by name, without the brokers that are down. */
  get pids(): ReadonlyArray<readonly [name: string, pid: number]> {
    return this.#children.flatMap(({ name, pid, isReady }) =>
      isReady && pid !== undefined ? [[name, pid] as const] : [],
    )
  }

  /** Stops all brokers; none is left when this resolves. */
  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop()))
  }

  /** Kills all brokers at once. */
  kill(): void {
    for (const child of this.#children) child.kill()
  }
}

/** The default of 2 s for a login is too short on a busy machine. */
function tokenConfig(secret: string | undefined): string {
  return secret === undefined ? '' : `authorization { token: "${secret}", timeout: 10 }`
}
