/**
 * Commands are declared as data: name, summary, examples, settings, and the function to run. Flags, help, the
 * keys of the configuration file and `docs/commands` are derived from that.
 */

import { type Command, Option } from 'commander'
import Type, { type TProperties } from 'typebox'
import { CommandError, exitCodes, usage } from '../../base/command-error.ts'
import { builtInModules } from '../../host/node/modules.ts'
import { checkKeys, readConfigFile, type SectionKeys } from '../../settings/config-file.ts'
import { localConnection } from '../../settings/local-cluster.ts'
import type { Section, Setting } from '../../settings/setting-types.ts'
import { resolveSettings, type Sources, section, type Values } from '../../settings/settings.ts'
import { configSetting } from '../../settings/shared-settings.ts'
import { renderJson } from '../../terminal/listing.ts'
import { oncePerLine, type Terminal } from '../../terminal/terminal.ts'
import { warnOfGarbled, warnOfIneffective, warnOfRepeated } from './ignored-flags.ts'
import { recorded } from './recorded.ts'
import { addShortHelp, type Highlights, SettingOption, sharedHeading } from './short-help.ts'
import { fullName, type OptionHint, refusal, withExample } from './usage-errors.ts'

/** The input of a command. */
export interface Invocation<Options> {
  readonly options: Options
  /** Arguments other than options. */
  readonly operands: readonly string[]
  readonly terminal: Terminal
  /** The program that the command belongs to. */
  readonly program: Command
  /** Options that are known only at run time, such as a module's options. */
  readonly sources: Sources
  /** All sections of all commands, used to check the keys of the file. */
  readonly sections: readonly SectionKeys[]
  /** A copy with additional flags, found among the operands. */
  withFlags(flags: ReadonlyMap<string, unknown>): Invocation<Options>
}

export interface CommandOptions<Shared extends TProperties, Own extends TProperties>
  extends Highlights {
  readonly name: string
  /** One line for the list of commands. */
  readonly summary: string
  /** Additional paragraphs of its help. */
  readonly about?: string
  /** In commander's notation: `<id>`, `[command...]`. */
  readonly operands?: string
  /** Settings from shared-settings.ts: keys at the top level of the file. */
  readonly shared?: Shared
  /** Settings of this command only: keys of a table such as `status` or `agent_ls`. */
  readonly own?: Own
  readonly section?: string
  /**
   * Options after the first operand belong to the operand. After a `name` they still belong to this
   * command, as in `run NAME --count 2 -- PROGRAM --its-option`.
   */
  readonly passThrough?: boolean | 'name'
  /** Advice about unknown options, in addition to `--help`. */
  readonly unknownOptionHint?: OptionHint
  /** Arguments that people know from another program, each with the one that it stands for. */
  readonly synonyms?: ReadonlyMap<string, string>
}

/** The exit code; nothing means 0. */
// biome-ignore lint/suspicious/noConfusingVoidType: most commands return nothing
export type Outcome = Promise<number | void>

export type NoSettings = Record<never, never>

/** The environment of one run of the program. */
export interface Host {
  readonly terminal: Terminal
  /** The sections of the commands that are loaded. */
  sections(): readonly Section[]
  /** All sections of all commands, used to check the keys of the file. */
  readonly allSections: readonly SectionKeys[]
  /** Receives the exit code. */
  exit(code: number): void
}

/** A declared command, or a noun with subcommands. */
export interface CliCommand {
  readonly name: string
  readonly sections: readonly Section[]
  attach(parent: Command, host: Host): void
  /** This command as a subcommand of a noun, which then begins the name of its table: `agent_ls`. */
  under?(noun: string): CliCommand
}

const configSection = section(undefined, Type.Object(configSetting))

/** Declares a command. */
export function command<
  Shared extends TProperties = NoSettings,
  Own extends TProperties = NoSettings,
>(
  spec: CommandOptions<Shared, Own> & {
    run(invocation: Invocation<Values<Shared> & Values<Own>>): Outcome
  },
): CliCommand {
  const shared = section(undefined, Type.Object(spec.shared ?? {}))
  const own = section(spec.section ?? spec.name, Type.Object(spec.own ?? {}))
  return {
    name: spec.name,
    sections: [own, shared],
    under: (noun) => command({ section: `${noun}_${spec.name}`, ...spec }),
    attach(parent, host) {
      const built = parent.command(`${spec.name}${spec.operands ? ` ${spec.operands}` : ''}`)
      describe(built, spec)
      addOptions(built, own.settings, 'Options:')
      addOptions(built, [...shared.settings, ...configSection.settings], sharedHeading)
      built.passThroughOptions(Boolean(spec.passThrough))
      if (spec.passThrough === 'name') takeOptionsAfterName(built)
      if (spec.synonyms !== undefined) takeSynonyms(built, spec.synonyms)
      type Options = Values<Shared> & Values<Own>
      const note = oncePerLine(host.terminal)
      const warn = (problem: string) => note(`warning: ${problem}`)
      const invocation = (flags: ReadonlyMap<string, unknown>): Invocation<Options> => {
        const sources = sourcesOf(flags, host, warn)
        const options = {
          ...resolveSettings(shared, sources),
          ...(spec.shared && 'nats_url' in spec.shared && localConnection(sources)),
          ...resolveSettings(own, sources),
        }
        return {
          options: options as Options,
          operands: built.args,
          terminal: host.terminal,
          sources,
          sections: host.allSections,
          program: rootOf(built),
          withFlags: (more) => invocation(new Map([...flags, ...more])),
        }
      }
      built.action(async () => {
        let given: Invocation<Options> | undefined
        try {
          given = invocation(flagsFor(built))
          warnOfRepeated(built, host.terminal)
          warnOfGarbled(built, host.terminal)
          warnOfIneffective(given, [...own.settings, ...shared.settings], given.options)
          host.exit(
            (await recorded(fullName(built), given, (own) => spec.run(own))) ?? exitCodes.ok,
          )
        } catch (error) {
          if (given !== undefined) printRefusals(error, given)
          throw withExample(built, spec.examples, error)
        }
      })
    },
  }
}

/** A script that asks for JSON gets the refusals of documents as the scheduler's reply has them. */
function printRefusals(error: unknown, { options, terminal }: Invocation<object>): void {
  if (!(error instanceof CommandError) || error.details.refusals === undefined) return
  const { code, message, details } = error
  if ('output' in options && options.output === 'json')
    terminal.out(renderJson({ error: { code, message, details } }))
}

/** No program has a name that begins with a dash. */
function takeOptionsAfterName(built: Command): void {
  const parse = built.parseOptions.bind(built)
  built.parseOptions = (given) => {
    const [name = '', next = '', ...rest] = given
    if (name.startsWith('-') || !/^--?\w/.test(next)) return parse(given)
    const { operands, unknown } = parse([next, ...rest])
    return { operands: [name, ...operands], unknown }
  }
}

function takeSynonyms(built: Command, synonyms: ReadonlyMap<string, string>): void {
  const parse = built.parseOptions.bind(built)
  built.parseOptions = (given) => parse(given.map((each) => synonyms.get(each) ?? each))
}

/** Declares a noun: `agent` with the subcommands `ls` and `info`. */
export function noun(name: string, summary: string, verbs: readonly CliCommand[]): CliCommand {
  const commands = verbs.map((verb) => verb.under?.(name) ?? verb)
  return {
    name,
    sections: commands.flatMap(({ sections }) => sections),
    attach(parent, host) {
      const built = parent.command(name).description(summary)
      addShortHelp(built)
      takeSharedOptions(built, host)
      for (const each of commands) each.attach(built, host)
    },
  }
}

export type Described = Pick<
  CommandOptions<NoSettings, NoSettings>,
  'summary' | 'about' | 'examples' | 'common' | 'unknownOptionHint'
>

/** Adds help to a commander command, and errors that show its usage. */
export function describe(built: Command, described: Described): void {
  const { summary, about, examples, unknownOptionHint } = described
  built.exitOverride((error) => {
    throw refusal(built, examples, error, unknownOptionHint)
  })
  addShortHelp(built, described)
  built.summary(summary)
  built.description(about === undefined ? summary : `${summary}\n\n${about}`)
  if (examples.length === 0) return
  const width = Math.max(...examples.map(([line]) => line.length))
  const lines = examples.map(([line, meaning]) => `  ${line.padEnd(width)}  ${meaning}`)
  built.addHelpText('after', `\nExamples:\n${lines.join('\n')}`)
}

/**
 * Allows shared options before the name of the command: `meseta --nats URL status`. Help does not
 * show them there.
 */
export function takeSharedOptions(built: Command, host: Pick<Host, 'sections'>): void {
  built.exitOverride((error) => {
    throw refusal(built, [], error)
  })
  const shared = host.sections().filter(({ name }) => name === undefined)
  addHiddenOptions(
    built,
    [...shared, configSection].flatMap(({ settings }) => settings),
  )
}

/** Adds flags that the command lacks, hidden from its help. */
export function addHiddenOptions(built: Command, settings: readonly Setting[]): void {
  for (const setting of settings) {
    if (built.options.some(({ long }) => long === setting.flag)) continue
    const taken = built.options.some(({ short }) => short === setting.short)
    for (const option of optionsOf(taken ? { ...setting, short: undefined } : setting)) {
      built.addOption(option.hideHelp())
    }
  }
}

/** Adds flags. Commander does not get their defaults, so that it can tell which flags were given. */
export function addOptions(built: Command, settings: readonly Setting[], heading: string): void {
  built.optionsGroup(heading)
  for (const option of settings.flatMap(optionsOf)) built.addOption(option)
}

/** The flag of a setting; for a switch also the flag that turns it off. */
function optionsOf(setting: Setting): Option[] {
  const { flag, short, placeholder, kind } = setting
  const names = short === undefined ? flag : `${short}, ${flag}`
  const value = kind === 'boolean' ? '' : ` <${placeholder}>`
  const option = new SettingOption(`${names}${value}`, helpLine(setting), setting)
  if (kind === 'list') {
    option.argParser((item: string, before: string[] | undefined) => [...(before ?? []), item])
  } else if (kind !== 'boolean') {
    option.argParser((text: string) => {
      option.values.add(text)
      return text
    })
  }
  if (kind !== 'boolean') return [option]
  const negative = new Option(flag.replace('--', '--no-'), `not ${flag}`)
  return [option, setting.default === true ? negative : negative.hideHelp()]
}

function helpLine({ description, default: value, variable, kind }: Setting): string {
  const none = value === undefined || value === '' || (Array.isArray(value) && value.length === 0)
  const shown = none || kind === 'boolean' ? '' : `default: ${String(value)}; `
  const more = kind === 'list' ? 'may be repeated; ' : ''
  return `${description} (${more}${shown}${variable})`
}

/** The flags given to a parsed command, by their long names. */
export function flagsOf(built: Command): Map<string, unknown> {
  const flags = new Map<string, unknown>()
  for (const option of built.options) {
    const name = option.attributeName()
    if (built.getOptionValueSource(name) !== 'cli') continue
    flags.set((option.long ?? '').replace(/^--no-/, '--'), built.getOptionValue(name))
  }
  return flags
}

/**
 * The flags for a command, including those before its name. The one nearest to the command wins.
 * @throws CommandError USAGE for an unknown flag
 */
function flagsFor(built: Command): Map<string, unknown> {
  const flags = flagsOf(built)
  for (let above = built.parent; above !== null; above = above.parent) {
    for (const [flag, value] of flagsOf(above)) {
      if (!built.options.some(({ long }) => long === flag)) {
        throw usage(`${fullName(built)} has no option ${flag}`)
      }
      if (!flags.has(flag)) flags.set(flag, value)
    }
  }
  return flags
}

function rootOf(command: Command): Command {
  return command.parent === null ? command : rootOf(command.parent)
}

function sourcesOf(
  flags: ReadonlyMap<string, unknown>,
  host: Host,
  warn: (problem: string) => void,
): Sources {
  const { env } = host.terminal
  const file = readConfigFile(flags.get('--config') as string | undefined, env, warn)
  if (file !== undefined) checkKeys(file, host.allSections, builtInModules)
  return { flags, env, file }
}
