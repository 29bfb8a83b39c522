/** A supervised nats-server, which loads new files without a restart. */
import { CommandError } from '../../base/command-error.ts'
import { withTimeout } from '../../base/time.ts'
import type { Clock } from '../../runtime/ports.ts'
import { type ChildOptions, SupervisedChild } from './child.ts'
import type { ProcessPorts } from './ports.ts'
import { systemProcessPorts } from './ports.ts'

export interface BrokerOptions extends Omit<ChildOptions, 'command' | 'stopMs'> {
  readonly configPath: string
  /** Stands before its command. */
  readonly wrapper: readonly string[]
}

const stopMs = 5000
const reloadTimeoutMs = 20_000
/** Only in a line about a route, because lines about clients quote their text. */
const unknownAccount = /^[^"]*\[ERR\] \S+ - rid:\d+ - Unknown account "(\w+)" for remote subject/

export class Broker {
  readonly child: SupervisedChild
  readonly #clock: Clock
  /** The reloads that wait for the line with their outcome. */
  readonly #reloads = new Set<(line: string) => void>()
  /** The accounts whose remote subscriptions the running process has dropped. */
  readonly #unknownAccounts = new Set<string>()
  #unfinishedLine = ''

  constructor(
    { configPath, wrapper, onOutput, ...options }: BrokerOptions,
    ports: ProcessPorts = systemProcessPorts,
  ) {
    this.#clock = ports.clock
    const child: ChildOptions = {
      saysReady: (output) => output.includes('Server is ready'),
      ...options,
      command: () => {
        this.#unknownAccounts.clear()
        return [...wrapper, ports.programs.findBroker() ?? 'nats-server', '-c', configPath]
      },
      stopMs,
      onOutput: (text) => {
        onOutput?.(text)
        const lines = (this.#unfinishedLine + text).split('\n')
        this.#unfinishedLine = lines.pop() ?? ''
        for (const line of lines) this.#read(line)
      },
    }
    this.child = new SupervisedChild(child, ports)
  }

  #read(line: string): void {
    const [outcome] = /(?:Reloaded server|Failed to reload).*/.exec(line) ?? []
    if (outcome !== undefined) for (const answer of this.#reloads) answer(outcome)
    const [, account] = unknownAccount.exec(line) ?? []
    if (account !== undefined) this.#unknownAccounts.add(account)
  }

  /**
   * A broker drops the subscriptions that its peers report for an account that it does not know yet
   * (`processRemoteSub` in nats-server's route.go). They report them again only on a new route.
   */
  hasDroppedSubscriptions(account: string): boolean {
    return this.#unknownAccounts.has(account)
  }

  /** @throws CommandError NEEDS_OPERATOR if it refuses the files */
  async reload(): Promise<void> {
    const { child } = this
    // One that is starting may have read the old files, and reads the new ones when it restarts.
    if (!child.isReady) return child.restart('SIGKILL')
    const { promise, resolve } = Promise.withResolvers<string>()
    this.#reloads.add(resolve)
    child.signal('SIGHUP')
    const line =
      (await withTimeout(promise, this.#clock, reloadTimeoutMs)) ?? 'it did not confirm the reload'
    this.#reloads.delete(resolve)
    if (!line.startsWith('Reloaded'))
      throw new CommandError('NEEDS_OPERATOR', `the broker has not loaded its new files: ${line}`)
  }
}
