/** A supervised nats-server, which loads new files without a restart. */
import { EventEmitter, once } from 'node:events'
import { findNatsServer } from '../../adapters/nats/nats-server.ts'
import { CommandError } from '../../base/command-error.ts'
import { type ChildOptions, SupervisedChild } from './child.ts'

export interface BrokerOptions extends Omit<ChildOptions, 'command' | 'stopMs'> {
  readonly configPath: string
  /** Stands before its command. */
  readonly wrapper: readonly string[]
}

const stopMs = 5000
const reloadTimeoutMs = 20_000

export class Broker {
  readonly child: SupervisedChild
  readonly #reloads = new EventEmitter()

  constructor({ configPath, wrapper, onOutput, ...options }: BrokerOptions) {
    this.child = new SupervisedChild({
      saysReady: (output) => output.includes('Server is ready'),
      ...options,
      command: () => [...wrapper, findNatsServer() ?? 'nats-server', '-c', configPath],
      stopMs,
      onOutput: (text) => {
        onOutput?.(text)
        const [line] = /(?:Reloaded server|Failed to reload).*/.exec(text) ?? []
        if (line !== undefined) this.#reloads.emit('line', line)
      },
    })
  }

  /** @throws CommandError NEEDS_OPERATOR if it refuses the files */
  async reload(): Promise<void> {
    const { child } = this
    // One that is starting may have read the old files, and reads the new ones when it restarts.
    if (!child.isReady) return child.signal('SIGKILL')
    const answer = once(this.#reloads, 'line', { signal: AbortSignal.timeout(reloadTimeoutMs) })
    child.signal('SIGHUP')
    const [line] = await answer.catch(() => ['it did not confirm the reload'])
    if (!line.startsWith('Reloaded'))
      throw new CommandError('NEEDS_OPERATOR', `the broker has not loaded its new files: ${line}`)
  }
}
