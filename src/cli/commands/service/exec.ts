/** `meseta service exec`: runs a command beside an instance. */
import Type from 'typebox'
import { CommandError, usage } from '../../../base/command-error.ts'
import { execInTask } from '../../../cluster/exec.ts'
import { findRunningTask } from '../../../cluster/tasks.ts'
import { listInstances, roleSetting } from '../../../submit/client.ts'
import { resolveWorkload } from '../../../submit/names.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { aboutExec, execOf, execSettings } from '../../options/exec.ts'

/** The best first. One that is starting may run an init task or a sidecar. */
const states = ['available', 'running', 'starting']

export const serviceExec = clusterCommand({
  name: 'exec',
  operands: '<name> <command...>',
  summary: 'Run a command in the container of an instance.',
  about: aboutExec,
  examples: [
    ['meseta service exec -it web -- bash', 'a shell in the first available instance'],
    ['meseta service exec web --user root -- id', 'as another user than the instance'],
    ['meseta service exec shop/web --index 2 -- ps x', 'the processes of instance 2'],
    ['meseta service exec shop/web 2 -- ps x', 'the same'],
  ],
  passThrough: 'name',
  shared: roleSetting,
  own: {
    index: Type.Optional(
      Type.Integer({
        description: 'number of the instance; default: the first available one',
        minimum: 0,
      }),
    ),
    ...execSettings,
  },
  async run({ client, options, operands: [given = '', ...words], terminal }) {
    const { part } = options
    const { index, command } = withIndex(words, options.index)
    const exec = execOf(command, options)
    const name = await resolveWorkload(client, 'service', given)
    const instances = await listInstances(client, name)
    const wanted = instances.filter((each) => each.index === (index ?? each.index))
    const [instance] = states.flatMap((state) => wanted.filter((each) => each.state === state))
    if (instance === undefined) {
      const which = index === undefined ? 'no instance' : `no instance ${index}`
      const next = `To see its instances: meseta service info ${name}`
      throw new CommandError('NOT_RUNNING', `${name} has ${which} that is running`, next)
    }
    return execInTask(client, await findRunningTask(client, instance.task_id, part), exec, terminal)
  },
})

/** As in `service logs`, a number after the name is an instance. */
export function withIndex(
  words: readonly string[],
  index: number | undefined,
): { readonly index: number | undefined; readonly command: readonly string[] } {
  const [first = '', ...command] = words
  if (!/^\d+$/.test(first)) return { index, command: words }
  if (index !== undefined && index !== Number(first))
    throw usage(`--index ${index} and ${first} name two instances`)
  if (command[0] !== '--' && command[0]?.startsWith('-'))
    throw usage(
      `${command[0]} must come before the number of the instance`,
      `Or write --index ${first}.`,
    )
  return { index: Number(first), command }
}
