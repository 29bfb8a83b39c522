/** `meseta node`: the processes of the cluster. */
import Type from 'typebox'
import type { ReadLog } from '../../../../protocol/node.ts'
import type { Payload, Reply } from '../../../../protocol/schemas/message.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import * as option from '../../../settings/option.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { parseDuration, timestamp } from '../../../terminal/times.ts'
import { command, noun } from '../../options/command.ts'
import { listNodes } from './list.ts'

type Line = Reply<typeof ReadLog>['lines'][number]

/** Maximum time that a node may wait for a new line, ms. */
const waitMs = 2000

const log = command({
  name: 'log',
  operands: '<name>',
  summary: 'Show the log of a node, or change its log level.',
  about: 'A node keeps its last 1000 lines. "meseta node ls" lists the nodes.',
  examples: [
    ['meseta node log -f master-1', 'the last lines, then new ones until Ctrl-C'],
    ['meseta node log agent-7 --level debug --for 10m', 'at level debug for ten minutes'],
  ],
  shared: connectionSettings,
  own: {
    follow: option.flag('follow the log until interrupted', { short: 'f' }),
    lines: option.integer('number of last lines', 100, { minimum: 0, maximum: 1000 }),
    level: Type.Optional(
      Type.Enum(['trace', 'debug', 'info', 'warn', 'error', 'fatal'], {
        description: 'new log level',
      }),
    ),
    for: option.text(
      'duration of the new level, as in 10m (default: until the node ends)',
      'DURATION',
    ),
  },
  run: ({ options, operands, terminal }) => {
    const { follow, level, lines } = options
    const lasts = options.for === '' ? undefined : parseDuration(options.for, '--for')
    if (lasts !== undefined && level === undefined) throw usage('--for: needs --level')
    return withCluster(options, async (client) => {
      const name = operands[0]!
      const ask = async (body: Payload<typeof ReadLog>) => {
        try {
          const subject = client.subjects.nodeLog(name)
          return (await client.request(subject, body)) as Reply<typeof ReadLog>
        } catch (error) {
          if (!(error instanceof CommandError) || error.code !== 'NO_RESPONDERS') throw error
          const message = `the node ${name} does not answer`
          throw new CommandError('NOT_FOUND', message, 'List the nodes with: meseta node ls')
        }
      }
      const changes = level !== undefined && {
        level,
        ...(lasts !== undefined && { level_for_ms: Math.ceil(lasts) }),
      }
      const first = await ask({ lines, ...changes })
      if (changes) terminal.note(`${name} now logs at level ${first.level}`)
      if (changes && !follow) return
      let found = first.lines
      let after = found.at(-1)?.number ?? (await ask({ lines: 1 })).lines[0]?.number ?? 0
      for (;;) {
        terminal.out(found.map((line) => textOf(line)).join(''))
        after = found.at(-1)?.number ?? after
        if (!follow) return
        found = (await ask({ after, lines: 1000, wait_ms: waitMs })).lines
      }
    })
  },
})

export const nodeCommand = noun(
  'node',
  'Inspect the nodes, which are the processes of the cluster.',
  [listNodes, log],
)

/** One line, with its fields as `name=value`. */
function textOf({ time, level, message, fields }: Line): string {
  const more = Object.entries(JSON.parse(fields) as object).map(
    ([name, value]) => ` ${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  // Further lines, as of a stack, must not look like entries.
  const text = `${message}${more.join('')}`.replaceAll('\n', '\n    ')
  return `${timestamp(time)} ${level.toUpperCase().padEnd(5)} ${text}\n`
}
