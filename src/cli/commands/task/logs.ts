/** `meseta task logs`: prints the output of tasks, and follows it. */

import { usage } from '../../../base/command-error.ts'
import { isTimeOfDay } from '../../../base/input/duration.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { findTasks } from '../../../cluster/tasks.ts'
import * as option from '../../../settings/option.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { roleSetting } from '../../../submit/client.ts'
import { printMasterTask } from '../../../submit/task-output.ts'
import { parseDuration } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'
import { logSettings } from '../../options/logs.ts'

export const logsCommand = command({
  name: 'logs',
  operands: '<id...>',
  summary: 'Print the output of one or more tasks.',
  about: 'With several tasks, each line is prefixed with the id of its task.',
  examples: [
    ['meseta task logs web-3', 'standard output so far'],
    ['meseta task logs -f web-3', 'follow it until the task ends'],
    ['meseta task logs --stderr web-3', 'standard error'],
    ['meseta task logs -f web-3 web-4', 'follow two tasks'],
    ['meseta task logs --tail 100 -f web-3', 'the last 100 lines, then new ones'],
    ['meseta task logs --since 10m web-3', 'output of the last ten minutes'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  own: {
    follow: option.flag('follow the output until the task ends', { short: 'f' }),
    stderr: logSettings.stderr,
    tail: logSettings.tail,
    timestamps: logSettings.timestamps,
    since: option.text(
      'only output of this last period, as in 10m; it may start some seconds earlier',
      'DURATION',
    ),
  },
  run: ({ options, operands, terminal }) => {
    const { since, tail, follow } = options
    if (isTimeOfDay(since))
      throw usage(`--since takes a period, as in 10m or 1h30m, not a time of day such as ${since}`)
    const sinceMs = since === '' ? 0 : Date.now() - parseDuration(since, '--since')
    // Who asks only for the end of the output misses nothing that was rotated away.
    const warns = follow || (tail < 0 && since === '')
    const printer = { out: terminal.out, note: warns ? terminal.note : () => {} }
    return withCluster(options, async (client) => {
      const tasks = await findTasks(client, operands)
      const width = Math.max(...tasks.map(({ task_id }) => task_id.value.length))
      const printed = tasks.map((task) => {
        const head = terminal.color.dim(`${task.task_id.value.padEnd(width)} | `)
        const prefix = tasks.length > 1 ? head : undefined
        return printMasterTask(client, task, { ...options, sinceMs, prefix }, printer)
      })
      await Promise.all(printed)
    })
  },
})
