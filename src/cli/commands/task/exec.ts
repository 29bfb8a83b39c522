/** `meseta task exec`: runs a command beside a task. */
import { randomUUID } from 'node:crypto'
import Type from 'typebox'
import { OpenSession } from '../../../../protocol/sessions.ts'
import { CommandError, usage } from '../../../base/command-error.ts'
import { joinSession, windowInfo } from '../../../cluster/exec.ts'
import { containerOf, findRunningTask } from '../../../cluster/tasks.ts'
import { clusterCommand } from '../../options/cluster-command.ts'

export const execCommand = clusterCommand({
  name: 'exec',
  operands: '<id> <command...>',
  summary: 'Run a command in the container of a task, as its user.',
  about:
    'Exits with the exit code of the command. The command ends when the task or this program ends. The host of the ' +
    'task needs Perl, which is part of every Debian installation.',
  examples: [
    ['meseta task exec -it web-3 -- bash', 'an interactive shell'],
    ['meseta task exec web-3 -- ps x', 'its processes'],
    ['meseta task exec --part proxy web-3 -- ps x', 'those of its sidecar proxy'],
    ['meseta task exec -i web-3 -- tar x < files.tar', 'copy files into the sandbox'],
  ],
  passThrough: 'name',
  own: {
    part: Type.String({
      description: 'a sidecar or init task of the instance, in place of its main task',
      default: '',
      placeholder: 'NAME',
    }),
    interactive: Type.Boolean({
      description: 'pass standard input to the command',
      default: false,
      short: 'i',
    }),
    tty: Type.Boolean({
      description: 'allocate a terminal for the command',
      default: false,
      short: 't',
    }),
  },
  async run({ client, options, operands, terminal }) {
    const { interactive: input, tty } = options
    const [id = '', ...rest] = operands
    // Everything after the id is passed on unchanged.
    const [value, ...args] = rest[0] === '--' ? rest.slice(1) : rest
    if (value === undefined) throw usage('the command is missing')
    if (input && tty && !process.stdin.isTTY)
      throw usage('-t: standard input is not a terminal', 'Omit -t to send data.')
    const task = await findRunningTask(client, id, options.part)
    const containerId = { value: randomUUID(), parent: containerOf(task) }
    const { TERM = 'xterm' } = terminal.env
    const variables = tty ? [{ name: 'TERM', value: TERM }] : []
    await client.agent(task.agent_id.value, OpenSession, {
      open_session: {
        container_id: containerId,
        command: { shell: false, value, arguments: [value, ...args], environment: { variables } },
        ...(tty && { tty_info: windowInfo() }),
      },
    })
    const agentId = task.agent_id.value
    const code = await joinSession({
      ...{ client, agentId, containerId, input, terminal: tty },
      onClosed: terminal.onClosed,
    })
    if (code >= 0) return code
    throw new CommandError(
      'SESSION_LOST',
      'The connection to the command was lost, so its exit code is unknown.',
      `Check its effects, and whether the task is still running: meseta task info ${task.task_id.value}`,
    )
  },
})
