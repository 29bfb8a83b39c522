/**
 * The help of `-h`, which fits one screen. It is derived from the same declarations as the full help of `--help`,
 * so a command needs no second text.
 */
import { type Command, CommanderError, type Help, Option } from 'commander'
import type { Setting } from '../../settings/setting-types.ts'
import { type Example, fullName } from './usage-errors.ts'

const optionsMax = 9
const examplesMax = 4
const widthMax = 100
/** Commander's own minimum would leave the descriptions of long flags unwrapped. */
const descriptionWidthMin = 20

export const sharedHeading = 'Shared options:'

/** The flag of a setting. */
export class SettingOption extends Option {
  readonly setting: Setting
  /** All that were typed, if it takes only one. */
  readonly values = new Set<string>()

  constructor(flags: string, description: string, setting: Setting) {
    super(flags, description)
    this.setting = setting
  }
}

export interface Highlights {
  /** The most useful come first, because `-h` shows only those. */
  readonly examples: readonly Example[]
  /** The flags that `-h` shows. Default: the required ones, then those in the examples, then the first ones. */
  readonly common?: readonly string[]
}

type Row = readonly [term: string, description: string]

/** Answers `-h` with the short help. Commander itself cannot tell `-h` from `--help`. */
export function addShortHelp(built: Command, highlights: Highlights = { examples: [] }): void {
  const parse = built.parseOptions.bind(built)
  built.parseOptions = (given) => {
    const parsed = parse(given)
    const isForSubcommand = built.commands.length > 0 && parsed.operands.length > 0
    if (isForSubcommand || !parsed.unknown.includes('-h') || parsed.unknown.includes('--help'))
      return parsed
    built.configureOutput().writeOut?.(shortHelp(built, highlights))
    throw new CommanderError(0, 'commander.helpDisplayed', '(outputHelp)')
  }
}

function shortHelp(built: Command, highlights: Highlights): string {
  const width = Math.min(built.configureOutput().getOutHelpWidth?.() ?? 80, widthMax)
  const help = built.createHelp()
  help.helpWidth = width
  help.minWidthToWrap = descriptionWidthMin
  const name = fullName(built)
  const body =
    built.commands.length > 0
      ? [...commandLists(built, help), `Options and examples: ${name} COMMAND -h`]
      : [
          table('Common options:', commonOptions(built, highlights).map(optionRow), help),
          exampleList(highlights.examples.slice(0, examplesMax), width),
          `All options and details: ${name} --help`,
        ]
  const summary = help.boxWrap(built.summary() || built.description(), width)
  const parts = [`Usage: ${help.commandUsage(built)}`, summary, ...body]
  return `${parts.filter((part) => part !== '').join('\n\n')}\n`
}

/** The commands of the first group with their summaries, and only the names of the other groups' commands. */
function commandLists(built: Command, help: Help): string[] {
  const commands = help.visibleCommands(built).filter((each) => each.name() !== 'help')
  const inGroup = (heading: string) => commands.filter((each) => each.helpGroup() === heading)
  const namesIn = (heading: string) => inGroup(heading).map((each) => each.name())
  const [first = '', ...others] = new Set(commands.map((each) => each.helpGroup()))
  const described = inGroup(first).map(
    (each): Row => [each.name(), help.subcommandDescription(each)],
  )
  const named = others.map((heading): Row => [heading, namesIn(heading).join(', ')])
  return [table(first || 'Commands:', described, help), table('More commands:', named, help)]
}

function commonOptions(built: Command, { examples, common }: Highlights): SettingOption[] {
  const all = built.options
    .filter((each) => each instanceof SettingOption)
    .filter(({ hidden }) => !hidden)
  const named = (flag: string) => all.filter(({ long, short }) => flag === long || flag === short)
  if (common !== undefined) return common.flatMap(named)
  const ranked = new Set([
    ...all.filter(({ setting }) => setting.required),
    ...examples.flatMap(([line]) => flagsIn(line)).flatMap(named),
    ...all.filter(({ helpGroupHeading }) => helpGroupHeading !== sharedHeading),
    // Of the shared options, those with a letter are for daily use.
    ...all.filter(({ short }) => short !== undefined),
  ])
  const chosen = [...ranked].slice(0, optionsMax)
  return all.filter((each) => chosen.includes(each))
}

/** The flags before `--`. `-it` counts as `-i` and `-t`, and `--no-agent` as `--agent`. */
function flagsIn(line: string): string[] {
  const [own = ''] = line.split(' -- ')
  return [...own.matchAll(/ (--?)(?:no-)?([\w-]+)/g)].flatMap(([, dashes, name = '']) =>
    dashes === '--' ? [`--${name}`] : [...name].map((letter) => `-${letter}`),
  )
}

function optionRow({ flags, setting }: SettingOption): Row {
  const { description, default: value, kind } = setting
  if (value === true) return [flags.replace('--', '--[no-]'), `${description} (default: on)`]
  const shown = kind === 'boolean' ? '' : String(value ?? '')
  return [flags, shown === '' ? description : `${description} (default: ${shown})`]
}

function table(heading: string, rows: readonly Row[], help: Help): string {
  if (rows.length === 0) return ''
  const termWidth = Math.max(...rows.map(([term]) => term.length))
  const lines = rows.map(([term, text]) => help.formatItem(term, termWidth, text, help))
  return [heading, ...lines].join('\n')
}

/** Meanings are comments, and commands are never wrapped, so that each line can be pasted into a shell. */
function exampleList(examples: readonly Example[], width: number): string {
  if (examples.length === 0) return ''
  const longest = Math.max(...examples.map(([line]) => line.length))
  const beside = examples.map(([line, meaning]) => `  ${line.padEnd(longest)}  # ${meaning}`)
  const above = examples.map(([line, meaning]) => `  # ${meaning}\n  ${line}`)
  return ['Examples:', ...(beside.every(({ length }) => length <= width) ? beside : above)].join(
    '\n',
  )
}
