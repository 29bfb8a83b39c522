/** The options and operands that `meseta task exec` and `meseta service exec` share. */
import Type from 'typebox'
import { usage } from '../../base/command-error.ts'
import type { Exec } from '../../cluster/exec.ts'
import type { Values } from '../../settings/settings.ts'

export const aboutExec =
  'Exits with the exit code of the command. The command ends when the task or this program ends. The host of the ' +
  'task needs Perl, which is part of every Debian installation.'

export const execSettings = {
  part: Type.String({
    description: 'a sidecar or init task of the instance, in place of its main task',
    default: '',
    placeholder: 'NAME',
  }),
  user: Type.String({
    description: "run it as USER or USER:GROUP, in place of the task's user",
    default: '',
    placeholder: 'USER',
    short: 'u',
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
}

/** @param words the operands after the name, which are passed on unchanged */
export function execOf(
  words: readonly string[],
  { interactive: input, tty, user }: Values<typeof execSettings>,
): Exec {
  const [program, ...args] = words[0] === '--' ? words.slice(1) : words
  if (program === undefined) throw usage('the command is missing')
  if (input && tty && !process.stdin.isTTY)
    throw usage('-t: standard input is not a terminal', 'Omit -t to send data.')
  // Rules and hosts know root by its name.
  return { program, args, input, tty, user: user === '0' ? 'root' : user }
}
