/** The program: its commands and its help. */
import { type Argument, Command } from 'commander'
import { version } from '../version.ts'
import type { Catalog } from './catalog.ts'
import { type CliCommand, type Host, takeSharedOptions } from './options/command.ts'
import { addShortHelp } from './options/short-help.ts'

/** Commands that people use for one purpose. The manual has a page for each group, `NAME.md`. */
export interface CommandGroup {
  readonly name: string
  readonly title: string
  /** Loading all commands takes longer than most of them run. */
  readonly commands: Readonly<Record<string, () => Promise<CliCommand>>>
}

/** In the order of the help. */
export const commandGroups: readonly CommandGroup[] = [
  {
    name: 'common',
    title: 'Common commands',
    commands: {
      up: async () => (await import('./commands/up/index.ts')).upCommand,
      run: async () => (await import('./commands/run/index.ts')).runCommand,
      apply: async () => (await import('./commands/apply.ts')).applyCommand,
      status: async () => (await import('./commands/status/index.ts')).statusCommand,
      doctor: async () => (await import('./commands/doctor.ts')).doctorCommand,
    },
  },
  {
    name: 'services',
    title: 'Services and jobs',
    commands: {
      service: async () => (await import('./commands/service/index.ts')).serviceCommand,
      job: async () => (await import('./commands/job/index.ts')).jobCommand,
      plan: async () => (await import('./commands/apply.ts')).planCommand,
      remove: async () => (await import('./commands/remove.ts')).removeCommand,
      queue: async () => (await import('./commands/queue.ts')).queueCommand,
      secret: async () => (await import('./commands/secret.ts')).secretCommand,
      storage: async () => (await import('./commands/storage/index.ts')).storageCommand,
    },
  },
  {
    name: 'tasks',
    title: 'Tasks and containers',
    commands: {
      task: async () => (await import('./commands/task/index.ts')).taskCommand,
      top: async () => (await import('./commands/top.ts')).topCommand,
      container: async () => (await import('./commands/container.ts')).containerCommand,
    },
  },
  {
    name: 'engines',
    title: 'Spark and MPI',
    commands: {
      spark: async () => (await import('./commands/spark/index.ts')).sparkCommand,
      mpi: async () => (await import('./commands/mpi/index.ts')).mpiCommand,
    },
  },
  {
    name: 'hosts',
    title: 'Servers and hosts',
    commands: {
      init: async () => (await import('./commands/init.ts')).initCommand,
      join: async () => (await import('./commands/join/index.ts')).joinCommand,
      'join-token': async () => (await import('./commands/join-token.ts')).joinTokenCommand,
      host: async () => (await import('./commands/host.ts')).hostCommand,
      server: async () => (await import('./commands/server.ts')).serverCommand,
      agent: async () => (await import('./commands/agent/index.ts')).agentCommand,
      maintenance: async () => (await import('./commands/maintenance.ts')).maintenanceCommand,
      daemon: async () => (await import('./commands/daemon.ts')).daemonCommand,
    },
  },
  {
    name: 'teams',
    title: 'Teams and access',
    commands: {
      team: async () => (await import('./commands/team/index.ts')).teamCommand,
      acl: async () => (await import('./commands/acl.ts')).aclCommand,
      audit: async () => (await import('./commands/audit.ts')).auditCommand,
      security: async () => (await import('./commands/security/index.ts')).securityCommand,
    },
  },
  {
    name: 'resources',
    title: 'Sharing resources',
    commands: {
      role: async () => (await import('./commands/role.ts')).roleCommand,
      usage: async () => (await import('./commands/usage.ts')).usageCommand,
      quota: async () => (await import('./commands/quota.ts')).quotaCommand,
      weight: async () => (await import('./commands/weight.ts')).weightCommand,
      reservation: async () => (await import('./commands/reservation.ts')).reservationCommand,
      volume: async () => (await import('./commands/volume.ts')).volumeCommand,
    },
  },
  {
    name: 'frameworks',
    title: 'Actors and frameworks',
    commands: {
      start: async () => (await import('./commands/start/index.ts')).startCommand,
      node: async () => (await import('./commands/node/index.ts')).nodeCommand,
      actor: async () => (await import('./commands/actor.ts')).actorCommand,
      entity: async () => (await import('./commands/entity/index.ts')).entityCommand,
      framework: async () => (await import('./commands/framework.ts')).frameworkCommand,
      offer: async () => (await import('./commands/offer/index.ts')).offerCommand,
      bench: async () => (await import('./commands/bench/index.ts')).benchCommand,
    },
  },
  {
    name: 'data',
    title: 'Backups and replicated data',
    commands: {
      backup: async () => (await import('./commands/backup/index.ts')).backupCommand,
      registry: async () => (await import('./commands/registry.ts')).registryCommand,
      log: async () => (await import('./commands/log/index.ts')).logCommand,
      store: async () => (await import('./commands/store.ts')).storeCommand,
    },
  },
  {
    name: 'diagnostics',
    title: 'Diagnostics and scripts',
    commands: {
      events: async () => (await import('./commands/events.ts')).eventsCommand,
      leader: async () => (await import('./commands/leader.ts')).leaderCommand,
      wait: async () => (await import('./commands/wait.ts')).waitCommand,
      debug: async () => (await import('./commands/debug.ts')).debugCommand,
      completion: async () => (await import('./commands/completion.ts')).completionCommand,
      version: async () => (await import('./commands/version.ts')).versionCommand,
    },
  },
]

const commands = new Map(commandGroups.flatMap((group) => Object.entries(group.commands)))

export function allCommands(): Promise<readonly CliCommand[]> {
  return Promise.all([...commands.values()].map((load) => load()))
}

/**
 * The command that a line begins with. All are loaded for completion and errors. Without a catalog, they are also
 * needed for help, and to check a configuration file.
 */
export async function commandsFor(
  argv: readonly string[],
  catalog: Catalog | undefined,
): Promise<readonly CliCommand[]> {
  const [name = ''] = argv
  if (catalog === undefined) return allCommands()
  if (argv.length === 1 && ['--help', '-h', 'help', '--version', '-V'].includes(name))
    return catalog.commands.map(listedOnly)
  const load = name === 'completion' ? undefined : commands.get(name)
  return load === undefined ? allCommands() : [await load()]
}

function listedOnly({ term, summary }: Catalog['commands'][number]): CliCommand {
  return { name: term, sections: [], attach: (parent) => parent.command(term).summary(summary) }
}

export async function catalogOf(terminal: Host['terminal']): Promise<Catalog> {
  const all = await allCommands()
  const program = buildProgram({ terminal, exit() {} }, all)
  const help = program.createHelp()
  const shown = new Set(help.visibleCommands(program))
  // Many commands declare the same shared settings.
  const settings = new Map<string | undefined, Map<string, string>>()
  for (const section of all.flatMap(({ sections }) => sections)) {
    const flags = section.settings.map(({ key, flag }) => [key, flag] as const)
    settings.set(section.name, new Map([...(settings.get(section.name) ?? []), ...flags]))
  }
  return {
    commands: program.commands
      .filter((each) => shown.has(each))
      .map((each) => ({ term: termOf(each), summary: help.subcommandDescription(each) })),
    sections: [...settings].map(([name, flags]) => ({
      name,
      settings: [...flags].map(([key, flag]) => ({ key, flag })),
    })),
  }
}

/** Longer lines are hard to read. */
const helpWidthMax = 100

/** Builds the program anew, because commander keeps the state of a run in it. */
export function buildProgram(
  host: Pick<Host, 'terminal' | 'exit'>,
  commands: readonly CliCommand[],
  catalog?: Catalog,
): Command {
  const program = new Command('meseta')
    .description(
      'A cluster manager modelled on Apache Mesos: agents offer resources, frameworks run tasks on them.',
    )
    .version(version, '-V, --version')
    .enablePositionalOptions()
    .showSuggestionAfterError(true)
    .configureHelp({ sortSubcommands: false, subcommandTerm: termOf })
    .configureOutput({
      writeOut: (text) => host.terminal.out(text),
      writeErr: (text) => host.terminal.err(text),
      // The caller prints it, like every other error.
      outputError: () => undefined,
      getOutHelpWidth: () => Math.min(host.terminal.columns(), helpWidthMax),
      getOutHasColors: () => false,
    })
    .addHelpText(
      'after',
      '\nAfter a command, -h shows its common options and examples, and --help shows all.\nEvery option can also be set by an environment variable or in the configuration file.\nExit codes: 0 ok, 1 failure, 2 usage, 3 not found, 4 no leader, 5 denied; `run` exits with the exit code of its task.',
    )
  const sections = commands.flatMap((each) => each.sections)
  const allSections = catalog?.sections ?? sections
  const whole: Host = { ...host, sections: () => sections, allSections }
  addShortHelp(program)
  takeSharedOptions(program, whole)
  for (const each of commands) each.attach(program, whole)
  for (const each of program.commands) each.helpGroup(headingOf(each.name()))
  // Commander's own command joins the last group.
  return program.commandsGroup(headingOf('version')).helpCommand(true)
}

function headingOf(name: string): string {
  return `${commandGroups.find((group) => name in group.commands)?.title ?? 'Commands'}:`
}

/** `run [options] [command...]`; options that the help does not show do not count. */
function termOf(command: Command): string {
  const visible = command.options.some(({ hidden }) => !hidden)
  const operands = command.registeredArguments.map(operandTerm)
  return [command.name(), ...(visible ? ['[options]'] : []), ...operands].join(' ')
}

function operandTerm(operand: Argument): string {
  const text = `${operand.name()}${operand.variadic ? '...' : ''}`
  return operand.required ? `<${text}>` : `[${text}]`
}
