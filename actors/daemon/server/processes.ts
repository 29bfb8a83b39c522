/** The broker and the four nodes of a server. Once started, each restarts when it dies or hangs. */
import type { TaskLogin } from '../../../protocol/access/task-logins.ts'
import type { FileOwner } from '../../../src/adapters/storage/sync-files.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import type { ServerFile } from '../../../src/host/files/host.ts'
import { locally } from '../../../src/host/files/host.ts'
import { asUser } from '../../../src/host/files/programs.ts'
import type { BrokerOptions } from '../../../src/host/processes/broker.ts'
import { Broker } from '../../../src/host/processes/broker.ts'
import type { ChildOptions } from '../../../src/host/processes/child.ts'
import { SupervisedChild } from '../../../src/host/processes/child.ts'
import type { Log } from '../../../src/runtime/ports.ts'
import { accountOf } from '../../../src/security/broker/task-logins.ts'
import type { Part } from '../../../src/security/servers/server.ts'
import { clientPort, nodeName } from '../../../src/security/servers/server.ts'
import { partCommand } from './command-lines.ts'
import type { AuthorityCopy } from './copy.ts'

const stopMs = 20_000

export interface ProcessesOwner {
  readonly file: ServerFile
  readonly user: FileOwner | undefined
  readonly copy: AuthorityCopy
}

export class ServerProcesses {
  readonly broker: Broker
  readonly nodes: Readonly<Record<Part, SupervisedChild>>
  readonly #log: Log

  constructor({ host, log, liveness, ports }: Daemon, server: ProcessesOwner) {
    this.#log = log
    const supervision = {
      isPersistent: true,
      liveness,
      onChange: (line: string) => log.write('warn', line),
    }
    const mustWait = () => server.copy.outdatedBy !== undefined
    const { address } = locally(server.file)
    const broker: BrokerOptions = {
      ...supervision,
      name: 'nats-server',
      configPath: host.path('server', 'broker', 'nats.conf'),
      // The kernel ends the broker if the daemon dies.
      wrapper: ['setpriv', ...asUser(server.user), '--pdeathsig=KILL'],
      mustWait,
      probe: (signal) => host.ports.programs.probeBroker(address, clientPort(server.file), signal),
      onOutput: ports.writeBrokerOutput,
    }
    const node = (part: Part) => {
      const options: ChildOptions = {
        ...supervision,
        name: nodeName(part, server.file),
        command: () => partCommand(host, server.file, server.copy.shared, server.user, part),
        stopMs,
        ...(part === 'gateway' && { mustWait }),
      }
      return new SupervisedChild(options, host.ports)
    }
    this.broker = new Broker(broker, host.ports)
    this.nodes = {
      authority: node('authority'),
      master: node('master'),
      scheduler: node('scheduler'),
      gateway: node('gateway'),
    }
  }

  get all(): SupervisedChild[] {
    return [this.broker.child, ...Object.values(this.nodes)]
  }

  async reloadBroker(logins: readonly TaskLogin[]): Promise<void> {
    await this.broker.reload()
    // The list of logins arrives over the routes, so a returning broker hears of running actors too early.
    const isMissed = (login: TaskLogin) =>
      login.actors && this.broker.hasDroppedSubscriptions(accountOf(login))
    if (!logins.some(isMissed)) return
    this.#log.write('info', 'the broker restarts, to learn the subscriptions of running actors')
    this.broker.child.restart('SIGKILL')
  }

  /** The broker stops last, because the nodes need it to hand over. */
  async stop(): Promise<void> {
    await Promise.all(Object.values(this.nodes).map((node) => node.stop()))
    await this.broker.child.stop()
  }

  /** None of them starts again. */
  kill(): void {
    for (const child of this.all) child.kill()
  }
}
