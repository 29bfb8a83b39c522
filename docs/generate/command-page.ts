/** Generates the command reference from the help texts: an overview, and a page for each group. */
import { Command, Option } from 'commander'
import { addOptions, describe } from '../../src/cli/options/command.ts'
import { highlightsOf } from '../../src/cli/options/module-help.ts'
import { sharedHeading } from '../../src/cli/options/short-help.ts'
import { allCommands, buildProgram, commandGroups } from '../../src/cli/program.ts'
import { builtInModules, loadModule } from '../../src/host/node/modules.ts'
import { section } from '../../src/settings/settings.ts'
import { systemTerminal } from '../../src/terminal/terminal.ts'
import type { Page } from './index.ts'

const width = 100

/** A command without subcommands. */
interface Entry {
  /** As typed: `meseta task ls`. */
  readonly name: string
  readonly summary: string
  readonly help: string
  readonly sharedFlags: readonly string[]
}

/** `command.md` and the pages in `commands/`. */
export async function commandPages(): Promise<Page[]> {
  const { entries, sharedHelp } = await readHelp()
  const filled = commandGroups.map(({ name, title, commands }) => ({
    path: `commands/${name}.md`,
    title,
    commands: Object.keys(commands),
    entries: entries.filter((entry) => firstWord(entry) in commands),
  }))
  const contents = filled.map(({ path, title, commands, entries }) => {
    const links = commands.map((word) => {
      const first = entries.find((entry) => firstWord(entry) === word)!
      return `[\`${word}\`](${path}#${anchorOf(first)})`
    })
    return `| [${title}](${path}) | ${links.join(', ')} |`
  })
  const overview = [
    intro,
    ['| group | commands |', '| --- | --- |', ...contents].join('\n'),
    settings,
    '## Shared options',
    'Several commands have these options, but not every command has all of them. The page of each command lists its own.',
    block(sharedHelp),
    questions,
    exitCodes,
  ]
  return [
    { path: 'command.md', content: paragraphs(overview) },
    ...filled.map(({ path, title, entries }) => ({ path, content: groupPage(title, entries) })),
  ]
}

function groupPage(title: string, entries: readonly Entry[]): string {
  const contents = entries.map(
    (entry) => `| [\`${entry.name}\`](#${anchorOf(entry)}) | ${entry.summary} |`,
  )
  const sections = entries.flatMap(({ name, help, sharedFlags }) => [
    `## ${name}`,
    block(help),
    ...(sharedFlags.length > 0
      ? [`[Shared options](../command.md#shared-options): ${sharedFlags.join(', ')}`]
      : []),
  ])
  return paragraphs([
    `# Commands: ${title.toLowerCase()}`,
    'Part of the [command reference](../command.md), which is generated from `meseta <command> --help`.',
    ['| command | purpose |', '| --- | --- |', ...contents].join('\n'),
    ...sections,
  ])
}

/** The word after `meseta`. */
function firstWord({ name }: Entry): string {
  return name.split(' ')[1]!
}

function anchorOf({ name }: Entry): string {
  return name.replaceAll(' ', '-')
}

async function readHelp(): Promise<{ entries: Entry[]; sharedHelp: string }> {
  let printed = ''
  const print = (text: string | Uint8Array) => {
    printed += text
  }
  const terminal = { ...systemTerminal(), out: print, err: print }
  const helpOf = (command: Command) => {
    printed = ''
    command.configureHelp({ ...command.configureHelp(), helpWidth: width })
    command.configureOutput({ writeOut: print, getOutHelpWidth: () => width })
    command.outputHelp()
    return printed.trim()
  }
  const shared = new Command()
  const entries: Entry[] = []
  const add = (name: string, command: Command, sharedFlags: string[] = []) => {
    const summary = command.summary() || command.description()
    entries.push({ name, summary, help: helpOf(command), sharedFlags })
  }
  const visit = (command: Command, path: string) => {
    for (const each of command.commands) {
      const name = `${path} ${each.name()}`
      if (each.commands.length > 0) visit(each, name)
      else if (each.name() !== 'help') add(name, each, moveShared(each, shared))
    }
  }
  visit(buildProgram({ terminal, exit() {} }, await allCommands()), 'meseta')
  for (const name of builtInModules) {
    const module = await loadModule(name)
    const command = new Command(`meseta start ${name}`)
    describe(command, { summary: module.summary, ...highlightsOf(name) })
    addOptions(command, section(module.name, module.options).settings, 'Options of the module:')
    add(command.name(), command)
  }
  return { entries, sharedHelp: helpOf(shared.helpOption(false)).replace(/^Usage.*\n+/, '') }
}

/** Moves options that many commands share from their help to `shared`. Returns their flags. */
function moveShared(command: Command, shared: Command): string[] {
  const flags: string[] = []
  for (const option of command.options) {
    if (option.hidden || option.helpGroupHeading !== sharedHeading) continue
    const listed = shared.options.find(({ long }) => long === option.long)
    // If the same flag has another meaning for this command, it stays in its own help.
    if (listed !== undefined && listed.description !== option.description) continue
    if (listed === undefined) shared.addOption(new Option(option.flags, option.description))
    option.hideHelp()
    flags.push(`\`${option.long}\``)
  }
  return flags
}

const intro = `# Command reference

These pages are generated from the command's own help: \`meseta <command> --help\` prints the same, and \`-h\` prints
only the common options and examples. This page also explains [settings](#settings), [shared options](#shared-options) and [exit codes](#exit-codes).

## Commands`

const settings = `## Settings

Every option is also an environment variable, named in the help, and a key of the configuration file. The first of
these that is set wins:

1. the option on the command line
2. the environment variable
3. the configuration file
4. the default

The command reads only one configuration file, the first of these. Files are not merged.

1. the file named by \`--config\` or \`MESETA_CONFIG\`, which must exist
2. \`./meseta.toml\`, if it belongs to you, or under sudo to the caller
3. \`~/.config/meseta/config.toml\`, or \`$XDG_CONFIG_HOME/meseta/config.toml\` if that variable is set
4. \`/etc/meseta/config.toml\`

An unknown key is an error. If one of the last three files is unreadable, the command warns and tries the next.

A key of the file is the variable's name without \`MESETA_\`, in lower case. Variables of a single command or module, such
as \`MESETA_AGENT_...\` and \`MESETA_RUN_...\`, are in a section with its name:

\`\`\`toml
nats_url = "nats://broker-1:4222"

[agent]
work_dir = "/var/lib/meseta/agent"
\`\`\`

Values have the same format in all three places, and in files that options name:

- Resources: \`cpus:2;mem:8GB;disk:100G;ports:[8080,31000-32000];licenses:3\`. Processors may be \`0.5\` or \`500m\`.
  Memory and disk are in MB (2^20 bytes), or have one of the binary units k, M, G, T and P:
  \`512\`, \`512m\`, \`1.5GB\`. A name that appears twice adds up.
- Durations: \`90s\`, \`1h30m\`, \`5 minutes\`, \`1:30:00\`, or \`2-12:00:00\` with days. \`m\` is a minute. Units may be in upper case.
  \`5M\` and \`90:00\` have two readings, and are refused. A plain number is in seconds, or in milliseconds if the option's name ends in \`-ms\`.
- Attributes: \`rack:r7;site:Bad Homburg\`. Only the first colon of each counts.
- Paths, including those in a file, are relative to the directory where the command is started; \`~/\` is the home directory.
- Sections and keys may use hyphens instead of underscores; \`[task.ls]\` is \`[task_ls]\`.
- JSON may have comments and trailing commas. Any file may be UTF-8, or UTF-16 with a byte-order mark.`

const questions = `Before an irreversible command acts on a prefix of an id, it asks, unless you give \`--yes\`. It asks only if you typed
it yourself: its input and output are a terminal, and it is the foreground job, alone or behind \`npx\` or \`sudo\`. In a
script, in a pipeline or under \`timeout\` it does not ask, even on a terminal.`

const exitCodes = `## Exit codes

| code | meaning |
| --- | --- |
| 0 | success |
| 1 | failure |
| 2 | wrong usage |
| 3 | not found |
| 4 | no leader |
| 5 | denied |
| 78 | a node found stored data that only an operator can repair |

\`meseta run\` exits with the exit code of its task. [Errors](errors.md) lists the codes in error messages.
With \`-o json\`, a command whose documents are refused also prints the error as JSON. Each of its \`details.refusals\` has a
\`code\`, and the \`name\` and \`field\` that it is about, if any. The \`findings\` of a change give the scheduler's warnings in the same form.`

function paragraphs(all: readonly string[]): string {
  return `${all.join('\n\n')}\n`
}

function block(text: string): string {
  return `\`\`\`\n${text}\n\`\`\``
}
