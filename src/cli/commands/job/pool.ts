import { exitCodes, usage } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { roleSetting } from '../../../submit/client.ts'
import { command } from '../../options/command.ts'

export const poolCommand = command({
  name: 'pool',
  summary: "Serve Python's meseta.Pool, which starts this command itself.",
  about: 'It talks to the pool through standard input and output, in a format that may change.',
  examples: [['meseta job pool', 'as meseta.Pool() starts it']],
  shared: { ...connectionSettings, ...roleSetting },
  async run({ options, terminal }) {
    if (process.stdin.isTTY)
      throw usage('this command is for programs', 'In Python, write: pool = meseta.Pool()')
    const { problemOf, requestsFrom, writeEvent } = await import('../../../submit/pool/messages.ts')
    const { servePool } = await import('../../../submit/pool/serve.ts')
    // The runs of a program that was killed must still be released.
    terminal.onClosed(() => {})
    process.stdout.setMaxListeners(0)
    const emit = writeEvent.bind(undefined, process.stdout)
    const isTask = terminal.env.MESETA_LOGIN !== undefined
    try {
      return await withCluster(options, (client) =>
        servePool(client, requestsFrom(process.stdin), emit, !isTask),
      )
    } catch (error) {
      await emit({ type: 'broken', ...problemOf(error) })
      return exitCodes.failure
    }
  },
})
