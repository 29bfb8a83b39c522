/** The broker of a server, which loads new files without a restart. */
import { EventEmitter, once } from 'node:events'
import { join } from 'node:path'
import { findNatsServer } from '../../adapters/nats/nats-server.ts'
import { CommandError } from '../../base/command-error.ts'
import { SupervisedChild } from './child.ts'
import { asUser, type User } from './programs.ts'

const stopMs = 5000
const reloadTimeoutMs = 20_000

export class Broker {
  readonly child: SupervisedChild
  readonly #reloads = new EventEmitter()

  constructor(directory: string, user: User | undefined, onChange: (line: string) => void) {
    this.child = new SupervisedChild({
      name: 'nats-server',
      // The kernel ends it if this process dies.
      command: () => [
        ...['setpriv', ...asUser(user), '--pdeathsig=KILL'],
        ...[findNatsServer() ?? 'nats-server', '-c', join(directory, 'nats.conf')],
      ],
      readyOutput: /Server is ready/,
      isPersistent: true,
      stopMs,
      onChange,
      onOutput: (text) => {
        process.stderr.write(text)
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
