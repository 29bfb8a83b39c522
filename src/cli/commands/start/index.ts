/** `meseta start`: runs a node in the foreground. */

import { Command, CommanderError } from 'commander'
import Type from 'typebox'
import { splitAddresses } from '../../../adapters/nats/address.ts'
import { localClusterAt } from '../../../adapters/nats/local-clusters.ts'
import { exitCodes, usage } from '../../../base/command-error.ts'
import { bundle } from '../../../bundled.ts'
import { builtInModules, findModule, loadModule } from '../../../host/node/modules.ts'
import { type NodeSettings, type NodeToServe, serve } from '../../../host/node/serve.ts'
import { isWatched, serveAndWatch } from '../../../host/node/watch.ts'
import type { NodeModule } from '../../../runtime/index.ts'
import { checkKeys } from '../../../settings/config-file.ts'
import * as option from '../../../settings/option.ts'
import { moduleOptions } from '../../../settings/path-settings.ts'
import { section } from '../../../settings/settings.ts'
import {
  configSetting,
  connectionSettings,
  logSettings,
} from '../../../settings/shared-settings.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import {
  addHiddenOptions,
  addOptions,
  type CliCommand,
  command,
  describe,
  flagsOf,
  type Invocation,
} from '../../options/command.ts'
import {
  warnOfCommas,
  warnOfIgnored,
  warnOfIneffective,
  warnOfRepeated,
} from '../../options/ignored-flags.ts'
import { highlightsOf } from '../../options/module-help.ts'
import { withExample } from '../../options/usage-errors.ts'

/** Separates the nodes of one process. */
const separator = '--and'
/** Agents and custom modules pass the environment of their process on, with its login. */
const shareable: readonly string[] = builtInModules.filter((name) => name !== 'agent')

/** They choose the cluster, which is the same for all nodes of a process. */
const ofCluster = ['--config', '--nats', '--cluster']

/** `meseta start MODULE [options of the module]` */
export const startCommand: CliCommand = command({
  name: 'start',
  operands: '<module> [options...]',
  passThrough: true,
  unknownOptionHint:
    'Put options of the module after its name, as in: meseta start agent --work-dir /srv/meseta',
  summary: 'Run a node in the foreground: a master, an agent or a custom module.',
  about:
    'Options of the module come after its name: "meseta start agent --help" lists them. Options of the node may come before or after it. With --and, several built-in modules other than agent share the process and the options before the first module; if one ends, all do. SIGTERM and SIGINT stop it in order. It exits with 2 if an option is wrong, and with 78 if an operator has to mend its data: another start would not help.',
  examples: [
    ['meseta start master', 'a master that uses the broker on this machine'],
    [
      'meseta start --nats nats://broker:4222 agent --work-dir /srv/meseta',
      'an agent, with the address of the broker',
    ],
    ['meseta start master --and scheduler --and gateway', 'three nodes in one process'],
    ['meseta start ./counter.js', 'a custom module'],
    ['meseta start --watch ./src/shop.ts', 'a TypeScript project, reloaded at each change'],
    ['meseta start agent --help', 'the options of a module'],
  ],
  shared: { ...connectionSettings, ...logSettings },
  own: {
    name: option.text(
      'name of the node, unique in the cluster (default: module and host name)',
      'NAME',
    ),
    ready_file: option.text('file that exists while the node is ready, for health checks', 'FILE'),
    hang_timeout_ms: option.integer(
      'kill the process if it hangs for this long, in milliseconds; 0: never',
      0,
      { minimum: 0, placeholder: 'MS' },
    ),
    watch: option.flag('restart a custom module when its code changes; stored state is kept'),
    nats_discovery: option.flag('also use the brokers that those in --nats announce', {
      default: true,
    }),
    nats_fallback: option.flag(
      'with --no-nats-discovery, use an announced broker while those in --nats are cut off from others',
    ),
  },
  async run(invocation) {
    const lines = linesOf(invocation.operands)
    const mayWatch =
      !isWatched() && !invocation.operands.some((word) => /^(?:-h|--help)$/.test(word))
    if (mayWatch && invocation.options.watch) return watch(invocation)
    // A user's module and the node that hosts it need one instance of the library.
    if (bundle && !lines.every(([name]) => bundle?.components.has(findModule(name!))))
      return bundle.runUnbundled()
    const nodes: NodeToServe[] = []
    for (const line of lines) {
      const node = await nodeOf(line, invocation, lines.length > 1)
      if (node === undefined) return exitCodes.ok
      // After the module's name, only the module can tell that the option is not its own.
      if (mayWatch && node.settings.watch) return watch(invocation)
      nodes.push(node)
    }
    await serve(nodes)
    return exitCodes.ok
  },
})

async function watch({
  operands: [module = ''],
  terminal,
}: Invocation<NodeSettings>): Promise<number> {
  if (builtInModules.some((name) => name === module))
    throw usage(`--watch: needs a custom module, and ${module} is built in`)
  await serveAndWatch(findModule(module), (line) => terminal.note(line))
  return exitCodes.ok
}

/** The module and the options of each node. */
function linesOf(operands: readonly string[]): ReadonlyArray<readonly string[]> {
  // A custom module may have an option of that name.
  const at = builtInModules.some((name) => name === operands[0]) ? operands.indexOf(separator) : -1
  if (at === -1) return [operands]
  if (![operands[0], operands[at + 1]].every((name = '') => shareable.includes(name)))
    throw usage(`${separator}: only these modules can share a process: ${shareable.join(', ')}`)
  return [operands.slice(0, at), ...linesOf(operands.slice(at + 1))]
}

/** Undefined if only help was requested. */
async function nodeOf(
  [given, ...args]: readonly string[],
  invocation: Invocation<NodeSettings>,
  isOneOfSeveral: boolean,
): Promise<NodeToServe | undefined> {
  const module = await loadModule(given!)
  const parser = moduleParser(module, given!, invocation.terminal)
  const flags = flagsAfter(parser, args)
  if (flags === undefined) return undefined
  const explain = (error: unknown) => withExample(parser, [], error)
  try {
    const misplaced = isOneOfSeveral ? ofCluster.find((flag) => flags.has(flag)) : undefined
    if (misplaced !== undefined)
      throw usage(
        `${misplaced} would apply only to ${given}`,
        `With ${separator}, put it before the first module.`,
      )
    const own = section(module.name, module.options)
    const { options: settings, sources } = invocation.withFlags(
      new Map([...flags].filter(([flag]) => !own.settings.some((each) => each.flag === flag))),
    )
    const sections = [...invocation.sections, own]
    if (sources.file !== undefined) checkKeys(sources.file, sections, builtInModules)
    const options = moduleOptions(module, { ...sources, flags })
    const { terminal } = invocation
    warnOfRepeated(parser, terminal)
    warnOfIneffective({ sources: { flags }, terminal }, own.settings, options)
    if (!builtInModules.some((name) => name === given))
      warnOfCommas({ sources: { flags }, terminal }, own.settings)
    if (settings.nats_discovery)
      warnOfIgnored({ sources, terminal }, ['--nats-fallback'], 'without --no-nats-discovery')
    const logins = module.name === 'gateway' && loginsOfUp(options, settings.nats_url, sources.env)
    return { module, options: { ...options, ...logins }, settings, explain }
  } catch (error) {
    throw explain(error)
  }
}

/** A further gateway of `meseta up` must not let in the users that its own keeps out. */
function loginsOfUp(
  { http_credentials, open }: Readonly<Record<string, unknown>>,
  natsUrl: string,
  env: Terminal['env'],
): { readonly http_credentials: string } | undefined {
  if (http_credentials !== '' || open === true) return undefined
  const [file] = splitAddresses(natsUrl).flatMap(
    (each) => localClusterAt(each, env)?.http_credentials ?? [],
  )
  return file === undefined ? undefined : { http_credentials: file }
}

/** Parses the arguments after a module's name: its own options, and the node's options. */
function moduleParser(module: NodeModule, given: string, terminal: Terminal): Command {
  const parser = new Command(`meseta start ${given}`)
    .configureOutput({
      writeOut: (text) => terminal.out(text),
      writeErr: (text) => terminal.err(text),
      outputError: () => undefined,
      getOutHelpWidth: () => terminal.columns(),
    })
    .allowExcessArguments(false)
  describe(parser, { summary: module.summary, ...highlightsOf(given) })
  addOptions(parser, section(module.name, module.options).settings, 'Options of the module:')
  const config = section(undefined, Type.Object(configSetting))
  addHiddenOptions(
    parser,
    [...startCommand.sections, config].flatMap(({ settings }) => settings),
  )
  return parser
}

/** The given flags, or nothing if only help was requested. */
function flagsAfter(parser: Command, args: readonly string[]): Map<string, unknown> | undefined {
  try {
    parser.parse([...args], { from: 'user' })
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return undefined
    throw error
  }
  return flagsOf(parser)
}
