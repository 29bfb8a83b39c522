/** The program: its commands and its help. */
import { type Argument, Command } from 'commander'
import { version } from '../version.ts'
import type { Catalog } from './catalog.ts'
import { type CliCommand, type Host, takeSharedOptions } from './options/command.ts'

/** In the order of the help. Loading all of them takes longer than most of them run. */
const commands: Readonly<Record<string, () => Promise<CliCommand>>> = {
  up: async () => (await import('./commands/up/index.ts')).upCommand,
  init: async () => (await import('./commands/init.ts')).initCommand,
  join: async () => (await import('./commands/join.ts')).joinCommand,
  'join-token': async () => (await import('./commands/join-token.ts')).joinTokenCommand,
  server: async () => (await import('./commands/server.ts')).serverCommand,
  daemon: async () => (await import('./commands/daemon.ts')).daemonCommand,
  start: async () => (await import('./commands/start/index.ts')).startCommand,
  run: async () => (await import('./commands/run/index.ts')).runCommand,
  service: async () => (await import('./commands/service/index.ts')).serviceCommand,
  job: async () => (await import('./commands/job/index.ts')).jobCommand,
  queue: async () => (await import('./commands/queue.ts')).queueCommand,
  mpi: async () => (await import('./commands/mpi/index.ts')).mpiCommand,
  spark: async () => (await import('./commands/spark/index.ts')).sparkCommand,
  apply: async () => (await import('./commands/apply.ts')).applyCommand,
  plan: async () => (await import('./commands/apply.ts')).planCommand,
  secret: async () => (await import('./commands/secret.ts')).secretCommand,
  remove: async () => (await import('./commands/remove.ts')).removeCommand,
  status: async () => (await import('./commands/status.ts')).statusCommand,
  top: async () => (await import('./commands/top.ts')).topCommand,
  events: async () => (await import('./commands/events.ts')).eventsCommand,
  agent: async () => (await import('./commands/agent/index.ts')).agentCommand,
  framework: async () => (await import('./commands/framework.ts')).frameworkCommand,
  task: async () => (await import('./commands/task/index.ts')).taskCommand,
  container: async () => (await import('./commands/container.ts')).containerCommand,
  offer: async () => (await import('./commands/offer/index.ts')).offerCommand,
  team: async () => (await import('./commands/team/index.ts')).teamCommand,
  acl: async () => (await import('./commands/acl.ts')).aclCommand,
  role: async () => (await import('./commands/role.ts')).roleCommand,
  reservation: async () => (await import('./commands/reservation.ts')).reservationCommand,
  volume: async () => (await import('./commands/volume.ts')).volumeCommand,
  quota: async () => (await import('./commands/quota.ts')).quotaCommand,
  weight: async () => (await import('./commands/weight.ts')).weightCommand,
  maintenance: async () => (await import('./commands/maintenance.ts')).maintenanceCommand,
  node: async () => (await import('./commands/node.ts')).nodeCommand,
  actor: async () => (await import('./commands/actor.ts')).actorCommand,
  leader: async () => (await import('./commands/leader.ts')).leaderCommand,
  log: async () => (await import('./commands/log.ts')).logCommand,
  backup: async () => (await import('./commands/backup.ts')).backupCommand,
  registry: async () => (await import('./commands/registry.ts')).registryCommand,
  store: async () => (await import('./commands/store.ts')).storeCommand,
  security: async () => (await import('./commands/security/index.ts')).securityCommand,
  wait: async () => (await import('./commands/wait.ts')).waitCommand,
  doctor: async () => (await import('./commands/doctor.ts')).doctorCommand,
  debug: async () => (await import('./commands/debug.ts')).debugCommand,
  bench: async () => (await import('./commands/bench/index.ts')).benchCommand,
  completion: async () => (await import('./commands/completion.ts')).completionCommand,
  version: async () => (await import('./commands/version.ts')).versionCommand,
}

export function allCommands(): Promise<readonly CliCommand[]> {
  return Promise.all(Object.values(commands).map((load) => load()))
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
  return Object.hasOwn(commands, name) && name !== 'completion'
    ? [await commands[name]!()]
    : allCommands()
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
      '\nEvery option can also be set by an environment variable or in the configuration file.\nExit codes: 0 ok, 1 failure, 2 usage, 3 not found, 4 no leader, 5 denied; `run` exits with the exit code of its task.',
    )
  const sections = commands.flatMap((each) => each.sections)
  const allSections = catalog?.sections ?? sections
  const whole: Host = { ...host, sections: () => sections, allSections }
  takeSharedOptions(program, whole)
  for (const each of commands) each.attach(program, whole)
  return program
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
