/** `meseta start`: runs a node in the foreground. */
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { Command, CommanderError } from 'commander'
import Type, { type Static, type TObject } from 'typebox'
import { systemPorts } from '../../../adapters/index.ts'
import { pinoLog } from '../../../adapters/system/pino-log.ts'
import { bundle } from '../../../bundled.ts'
import { isToken, type LogLevel, type NodeModule, type Transport } from '../../../runtime/index.ts'
import { canIssueRuns } from '../../../security/broker/runs.ts'
import { isIssued } from '../../../security/broker/tokens.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  checkCluster,
  connectCluster,
  credentialsFileOf,
  transportOf,
} from '../../cluster/connection.ts'
import { watchRivals } from '../../cluster/rivals.ts'
import { CommandError, codeOf, exitCodes, usage } from '../../errors.ts'
import {
  addHiddenOptions,
  addOptions,
  type CliCommand,
  command,
  describe,
  flagsOf,
} from '../../options/command.ts'
import { checkKeys } from '../../options/config-file.ts'
import { moduleOptions } from '../../options/path-settings.ts'
import { section } from '../../options/settings.ts'
import { configSetting, connectionSettings, logSettings } from '../../options/shared-settings.ts'
import { withExample } from '../../options/usage-errors.ts'
import type { Terminal } from '../../output/terminal.ts'
import { boundHeap } from './heap.ts'
import {
  childrenOf,
  defaultNodeName,
  type HostOptions,
  hostModule,
  requireDirectories,
  retryingTransport,
} from './host.ts'
import { builtInModules, findModule, loadModule } from './modules.ts'
import { serviceManager } from './systemd.ts'

/** How long `connect` waits for the broker: practically for ever. */
const retryTimeoutMs = 2 ** 40

const modulesWithoutLog = ['agent', 'gateway', 'proxy']

/** `meseta start MODULE [options of the module]` */
export const startCommand: CliCommand = command({
  name: 'start',
  operands: '<module> [options...]',
  passThrough: true,
  unknownOptionHint:
    'Put options of the module after its name, as in: meseta start agent --work-dir /srv/meseta',
  summary: 'Run a node in the foreground: a master, an agent or a custom module.',
  about:
    'Options of the module come after its name: "meseta start agent --help" lists them. Those of the node may stand on either side. SIGTERM and SIGINT stop it in order. It exits with 2 if an option is wrong, and with 78 if an operator has to mend its data: another start would not help.',
  examples: [
    ['meseta start master', 'a master that uses the broker on this machine'],
    [
      'meseta start --nats nats://broker:4222 agent --work-dir /srv/meseta',
      'an agent, with the address of the broker',
    ],
    ['meseta start ./counter.js', 'a custom module'],
    ['meseta start agent --help', 'the options of a module'],
  ],
  shared: { ...connectionSettings, ...logSettings },
  own: {
    name: Type.String({
      description: 'name of the node, unique in the cluster (default: module and host name)',
      default: '',
      placeholder: 'NAME',
    }),
    nats_discovery: Type.Boolean({
      description: 'also use the brokers that those in --nats announce',
      default: true,
    }),
  },
  async run(invocation) {
    const [moduleName, ...rest] = invocation.operands
    // A user's module and the node that hosts it need one instance of the library.
    if (bundle?.components.has(findModule(moduleName!)) === false) return bundle.runUnbundled()
    const module = await loadModule(moduleName!)
    const parser = moduleParser(module, moduleName!, invocation.terminal)
    const flags = flagsAfter(parser, rest)
    if (flags === undefined) return exitCodes.ok
    try {
      const own = section(module.name, module.options)
      const { options, sources } = invocation.withFlags(
        new Map([...flags].filter(([flag]) => !own.settings.some((each) => each.flag === flag))),
      )
      const sections = [...invocation.sections, own]
      if (sources.file !== undefined) checkKeys(sources.file, sections, builtInModules)
      return await serve(module, moduleOptions(module, { ...sources, flags }), options)
    } catch (error) {
      throw withExample(parser, [], error)
    }
  },
})

interface NodeSettings extends ConnectionOptions {
  readonly log_level: LogLevel
  readonly log_format: 'auto' | 'json' | 'pretty'
  readonly name: string
}

/** Parses the arguments after a module's name: its own options, and those of the node. */
function moduleParser(module: NodeModule, given: string, terminal: Terminal): Command {
  const parser = new Command(`meseta start ${given}`)
    .configureOutput({
      writeOut: (text) => terminal.out(text),
      writeErr: (text) => terminal.err(text),
      outputError: () => undefined,
    })
    .allowExcessArguments(false)
  describe(parser, { summary: module.summary, examples: [] })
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

async function serve(
  module: NodeModule,
  options: Static<TObject>,
  settings: NodeSettings,
): Promise<number> {
  const { cluster, log_level: level, log_format: format } = settings
  const isStored = settings.nats_credentials !== '' || !modulesWithoutLog.includes(module.name)
  const name = settings.name || defaultNodeName(module.name, hostname(), isStored)
  boundHeap()
  if (!isToken(name))
    throw usage(`--name: may contain only letters, digits, "-" and "_", not ${name}`)
  checkCluster(cluster)
  // Executors started by the module use the same broker as this node.
  process.env.MESETA_NATS_URL = settings.nats_url
  // `meseta daemon` sends the new list when the servers change.
  process.on('message', ({ nats_url }: { readonly nats_url?: string }) => {
    if (nats_url !== undefined) process.env.MESETA_NATS_URL = nats_url
  })
  const log = pinoLog({ level, ...(format === 'auto' ? {} : { pretty: format === 'pretty' }) })
  const systemd = serviceManager(process.env, (problem) => log.write('warn', problem))
  const [once, forEver] = [0, retryTimeoutMs].map((ms) => transportOf(settings, ms, name))
  const transport = retryingTransport(once!, forEver!, (problem) => {
    log.write('warn', problem)
    systemd.status(problem)
  })
  const ending = endOfProcess()
  const ports = systemPorts({ transport, log })
  const credentials = credentialsFileOf(settings.nats_credentials, name)
  if (credentials !== '') process.env.MESETA_NATS_CREDENTIALS = resolve(credentials)
  const login = credentials === '' ? '' : readFileSync(credentials, 'utf8')
  const issued = isIssued(login)
  if (issued && module.name === 'agent' && !canIssueRuns(login))
    log.write(
      'warn',
      'custom executors cannot log in: an older release issued the credentials of this agent. Type "meseta security rotate agent" where they were issued',
    )
  const hosting = { module, options, name, cluster, ports, issued }
  const start = async () => {
    // Checked first, so that an invalid option is reported at once, even without a broker.
    requireDirectories(module, options)
    const children = await childrenOf(hosting)
    await requirePlace(hosting, transport)
    return hostModule(hosting, children)
  }
  const hosted = await Promise.race([start(), ending])
  if (typeof hosted === 'string') return exitCodes.ok
  log.write('info', `${name} is up`, { module: module.name, cluster, pid: process.pid })
  process.send?.({ type: 'ready' })
  systemd.ready(`${name} is up in the cluster ${cluster}`)
  const watching = new AbortController()
  const replaced = watchRivals(hosting, once!, watching.signal).then((problem) =>
    problem === undefined ? undefined : { problem, isLasting: true },
  )
  const failure = await Promise.race([hosted.failed, replaced, ending.then(() => undefined)])
  watching.abort()
  if (failure === undefined) log.write('info', `${name} stops`, { why: await ending })
  const told = systemd.stopping()
  await hosted.node.stop()
  ports.processes.close()
  await told
  if (failure !== undefined) {
    const code = failure.isLasting ? 'NEEDS_OPERATOR' : 'NODE_FAILED'
    throw new CommandError(code, failure.problem, 'The log above says why.')
  }
  return exitCodes.ok
}

/**
 * Resolves with the reason to stop: a signal, or the end of the parent process if it is connected
 * by a channel, as `up` is. A second signal ends the process at once.
 */
function endOfProcess(): Promise<string> {
  return new Promise((resolve) => {
    let asked = false
    const stop = (why: string) => {
      if (asked && why !== 'parent') process.exit(exitCodes.interrupted)
      asked = true
      resolve(why)
    }
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, stop)
    process.on('disconnect', () => stop('parent'))
    // The parent may have died while this process was loading. Without a channel this is undefined.
    if (process.connected === false) stop('parent')
  })
}

/** How long to wait for another node with the same name to answer, ms. */
const duplicateTimeoutMs = 500
/** After this much more silence, that node counts as dead, ms. */
const silenceMs = 4000

/** @throws CommandError DUPLICATE_NODE, or START_FAILED with the module's objection */
async function requirePlace(hosting: HostOptions, transport: Transport): Promise<void> {
  const { module, options, cluster, name: node } = hosting
  const client = await connectCluster(
    { nats_url: '', nats_credentials: '', cluster, request_timeout_ms: duplicateTimeoutMs },
    transport,
  )
  try {
    await refuseDuplicate(client, hosting)
    const ask = (subject: string, request: object) =>
      client.request(subject, request).catch(() => undefined)
    const objection = await module.objection?.(options, { cluster, node, ask })
    if (objection !== undefined) throw new CommandError('START_FAILED', objection)
  } finally {
    await client.close()
  }
}

/**
 * Two nodes with one name would receive each other's messages. But a host that loses power leaves
 * its subscriptions on the broker for minutes, so only an answer proves that the name is taken. If
 * a silent node returns, it finds itself replaced, and ends.
 */
async function refuseDuplicate(client: ClusterClient, { cluster, name, ports }: HostOptions) {
  const subject = client.subjects.nodeActors(name)
  const ask = (timeoutMs: number) =>
    client.request(subject, { actors_max: 0 }, timeoutMs).then(
      () => 'ANSWERED',
      (error: unknown) => {
        if (['DENIED', 'CONNECTION_CLOSED'].includes(codeOf(error))) throw error
        return codeOf(error)
      },
    )
  let outcome = await ask(duplicateTimeoutMs)
  if (outcome === 'TIMEOUT') {
    ports.log.write('info', `an earlier node called ${name} does not answer: waiting for it`)
    outcome = await ask(silenceMs)
  }
  if (outcome !== 'ANSWERED') return
  throw new CommandError(
    'DUPLICATE_NODE',
    `the cluster ${cluster} already has a node called ${name}`,
    'Choose another name with --name, or stop the other node.',
  )
}
