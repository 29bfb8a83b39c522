/** Errors in the command line, reported with the intended command and a line that would work. */
import type { Command, CommanderError, Option } from 'commander'
import { advice } from '../../../protocol/errors.ts'
import { CommandError, usage } from '../../base/command-error.ts'

/** A command line and its effect. */
export type Example = readonly [line: string, meaning: string]

/** Advice about any unknown option, or about certain ones by their flags. */
export type OptionHint = string | Readonly<Record<string, string>>

/** Number of commands that an error lists. */
const listedMax = 3

/** `meseta agent info` */
export function fullName(command: Command): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`
}

/** Converts an error of commander. Help and version, which are already printed, pass through. */
export function refusal(
  command: Command,
  examples: readonly Example[],
  error: CommanderError,
  unknownOptionHint?: OptionHint,
): Error {
  if (error.exitCode === 0 || error.code === 'commander.help') return error
  const problem = error.message.replace(/^error: /, '').replaceAll(/\s*\n\s*/g, ' ')
  const name = fullName(command)
  const sentence = problem.startsWith(name) ? problem : `${name}: ${problem}`
  const unknown = error.code === 'commander.unknownOption' ? flagIn(problem) : undefined
  const isGeneral = typeof unknownOptionHint === 'string'
  const general = isGeneral ? unknownOptionHint : undefined
  const own = unknown && !isGeneral && unknownOptionHint?.[unknown]
  // Commander's guess would contradict it.
  if (own) return usage(sentence.replace(/ \(Did you mean .*/, ''), own)
  const hint = unknown && (whereOptionBelongs(unknown, command) ?? general)
  return usage(sentence, hint ?? guidance(command, examples, problem))
}

/** Adds an example to a usage error without advice. Other errors stay as they are. */
export function withExample(
  command: Command,
  examples: readonly Example[],
  error: unknown,
): unknown {
  const bare =
    error instanceof CommandError && error.code === 'USAGE' && error.advice === advice('USAGE')
  if (!bare) return error
  const { message, details } = error
  return new CommandError('USAGE', message, guidance(command, examples, message), { details })
}

/** An example with the option in question, or else its description; then where to read more. */
function guidance(command: Command, examples: readonly Example[], problem: string): string {
  const flag = flagIn(problem)
  const option = command.options.find(({ long }) => long === flag)
  const lines = option === undefined ? examples : examples.filter(([line]) => line.includes(flag!))
  const [example] = lines
  const shown =
    example !== undefined
      ? [`Example: ${example[0]}`]
      : option !== undefined
        ? [`${option.flags}: ${option.description}`]
        : []
  return [...shown, `All options: ${fullName(command)} --help`].join('\n  ')
}

function flagIn(text: string): string | undefined {
  return /--?[A-Za-z][\w-]*/.exec(text)?.[0]
}

/** Names the subcommands that have the option, because it must follow their names. */
function whereOptionBelongs(flag: string, command: Command): string | undefined {
  const owners = below(command).flatMap((each) => {
    const option = each.options.find(({ long, short }) => long === flag || short === flag)
    return option === undefined ? [] : [`${fullName(each)} ${usageOf(flag, option)}`]
  })
  if (owners.length === 0) return undefined
  const listed = owners.slice(0, listedMax).join(', or: ')
  return `Put it after its command: ${listed}`
}

function usageOf(flag: string, { flags }: Option): string {
  const value = /<.+>/.exec(flags)?.[0]
  return value === undefined ? flag : `${flag} ${value}`
}

function below(command: Command): Command[] {
  return command.commands.flatMap((each) => [each, ...below(each)])
}
