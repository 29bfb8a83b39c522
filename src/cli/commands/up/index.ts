/** `meseta up`: runs a whole cluster on this machine until Ctrl-C. */

import Type from 'typebox'
import { preemptionFlags, preemptionOverrides } from '../../../../protocol/master/preemption.ts'
import { systemPorts } from '../../../adapters/index.ts'
import { downloadBroker } from '../../../adapters/nats/broker-cache.mjs'
import { withToken } from '../../../adapters/nats/local-clusters.ts'
import { findNatsServer } from '../../../adapters/nats/nats-server.ts'
import { pinoLog } from '../../../adapters/system/pino-log.ts'
import { CommandError, exitCodes, usage } from '../../../base/command-error.ts'
import { onSignals } from '../../../base/signals.ts'
import { bundle } from '../../../bundled.ts'
import { checkCluster, transportOf } from '../../../cluster/connection.ts'
import { callerName } from '../../../cluster/unix-user.ts'
import { type ClusterOptions, LocalCluster } from '../../../host/up/cluster.ts'
import { InProcessCluster } from '../../../host/up/in-process.ts'
import { portTaken } from '../../../host/up/occupied.ts'
import { type OwnBrokers, startOwnBrokers } from '../../../host/up/own-brokers.ts'
import { pathWithOwnNode } from '../../../host/up/own-node.ts'
import { admitOverHttp, keepOutputPrivate, newSecret } from '../../../host/up/secret.ts'
import { resourcesOf } from '../../../host/up/shares.ts'
import {
  chooseSizes,
  type Sizes,
  startAnew,
  storedSizes,
  storeSizes,
} from '../../../host/up/sizes.ts'
import {
  leaveWorkDirectory,
  takeWorkDirectory,
  type WorkDirectory,
} from '../../../host/up/work-directory.ts'
import { resourceWarnings } from '../../../resources/index.ts'
import { tokenFileOf } from '../../../security/http/token-file.ts'
import { localConnection } from '../../../settings/local-cluster.ts'
import * as option from '../../../settings/option.ts'
import { resolveSettings, type Sources, section, type Values } from '../../../settings/settings.ts'
import { connectionSettings, logSettings, yesSetting } from '../../../settings/shared-settings.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { command } from '../../options/command.ts'
import { warnOfIgnored } from '../../options/ignored-flags.ts'
import { announce } from './announcement.ts'
import { runDemo } from './demo.ts'

const defaultHttpPort = 5050
const sizeKeys = ['masters', 'agents', 'resources'] as const

const own = {
  nats_url: option.text('use this broker instead of starting one', 'URL', {
    flag: 'nats',
    overrides: ['brokers', 'port', 'install_broker'],
  }),
  brokers: option.integer('number of brokers; with three, one may fail without interruption', 1, {
    minimum: 1,
    maximum: 7,
  }),
  port: option.integer(
    'port of the first broker; if it is in use, another one is chosen; 0: any',
    4222,
    { minimum: 0, maximum: 65_535, placeholder: 'PORT' },
  ),
  http_port: option.integer(
    'port of the web UI and the HTTP APIs; if it is in use, another one is chosen; 0: any',
    defaultHttpPort,
    { minimum: 0, maximum: 65_535, placeholder: 'PORT' },
  ),
  masters: option.integer(
    'number of masters, each with a replica of the registry; use an odd number',
    1,
    { minimum: 1, maximum: 7 },
  ),
  agents: option.integer('number of agents', 3, { minimum: 1, maximum: 100 }),
  resources: option.text(
    'resources of each agent, as in cpus:2;mem:1024 (default: a share of the machine)',
    'TEXT',
  ),
  ...preemptionOverrides,
  exclusive_offers: option.flag(
    'allocate as Mesos does: an offer blocks its resources until it is answered',
  ),
  secure: option.flag(
    'use TLS, and credentials with minimal permissions for each node. Each start replaces all credentials',
  ),
  open: option.flag('ask for no login: every user of this machine can then run commands as you'),
  work_dir: option.text(
    'directory for all data (default: ~/.local/state/meseta/up/CLUSTER; for root, /var/lib/meseta-up/CLUSTER)',
    'DIR',
    { overrides: ['temporary'] },
  ),
  temporary: option.flag('use a temporary work directory, and delete it at the end'),
  reset: option.flag('first delete all data in the work directory, including storage and secrets'),
  ...yesSetting,
  processes: Type.Enum(['auto', 'shared', 'separate'], {
    description:
      'whether master, scheduler and gateway share a process, which saves memory; auto: they do with one master and no --work-dir',
    default: 'auto',
  }),
  install_broker: option.flag(
    'if there is no nats-server, download and verify one, into ~/.cache/meseta',
  ),
  demo: option.flag('run a dozen commands as tasks and show their progress'),
  once: option.flag(
    'stop when the cluster is up or the demo has ended; without --work-dir, keep nothing',
  ),
  verbose: option.flag('show the logs of all nodes'),
}
const shared = {
  nats_credentials: connectionSettings.nats_credentials,
  nats_ca: connectionSettings.nats_ca,
  nats_cert: connectionSettings.nats_cert,
  nats_key: connectionSettings.nats_key,
  cluster: connectionSettings.cluster,
  log_level: logSettings.log_level,
}

type UpOptions = Values<typeof own & typeof shared>
type Cluster = LocalCluster | InProcessCluster

export const upCommand = command({
  name: 'up',
  summary: 'Start a whole cluster on this machine, until Ctrl-C.',
  about:
    'Starts nats-server on loopback (unless --nats is given), masters, agents and the scheduler of services and jobs. A proxy starts on loopback as soon as a service has a route, unless one is running. A process that dies is restarted. To kill or stop each node by itself, use --processes separate. Only you get in, and your commands and programs find the cluster by themselves. Ctrl-C stops everything, including tasks. The next start continues with the same data, masters, agents and resources. DIR/up.json contains the process ids, DIR/logs/ the logs. Without nats-server, all nodes run in one process.',
  examples: [
    ['meseta up', 'a broker, a master and three agents'],
    ['meseta up --demo', 'the same, with example tasks'],
    [
      'meseta up --demo --once',
      'run the demo, print the results and stop; exits with 0 if all tasks succeeded',
    ],
    ['meseta up --reset --yes', 'forget all services and their data'],
    [
      'meseta up --temporary --masters 3 --brokers 3',
      'tolerates the loss of a master and a broker',
    ],
    ['meseta up --secure', 'with TLS, and a login for each node'],
    [
      'meseta up --cluster small --agents 1 --resources "cpus:2;mem:1024"',
      'a second cluster, with one agent',
    ],
  ],
  shared,
  own,
  run({ options, sources: given, terminal }) {
    // This process changes its own variables for the nodes.
    const sources = { ...given, env: { ...given.env } }
    if (options.nats_url !== '') return up(options, terminal, sources)
    const logins = ['--nats-credentials', '--nats-ca', '--nats-cert', '--nats-key']
    warnOfIgnored({ sources, terminal }, logins, 'without --nats')
    // A configured login is for another broker. The nodes would read it too.
    for (const name of ['CREDENTIALS', 'CA', 'CERT', 'KEY']) process.env[`MESETA_NATS_${name}`] = ''
    const withoutLogin = { nats_credentials: '', nats_ca: '', nats_cert: '', nats_key: '' }
    return up({ ...options, ...withoutLogin }, terminal, sources)
  },
})

async function up(options: UpOptions, terminal: Terminal, sources: Sources): Promise<number> {
  if (options.install_broker && !hasBroker(options))
    await downloadBroker((line) => terminal.note(line)).catch(({ message }: Error) => {
      throw new CommandError(
        'START_FAILED',
        message,
        'Install it yourself, or set NATS_SERVER_BIN to its path.',
      )
    })
  // The bundle has no components, and they need the same instance of the runtime as this command.
  if (bundle !== undefined && !hasBroker(options)) return bundle.runUnbundled()
  checkCluster(options.cluster)
  for (const warning of resourceWarnings(resourcesOf(options.resources)))
    terminal.note(`warning: --resources: ${warning}`)
  if (options.secure && (options.nats_url !== '' || options.open))
    throw usage(`--secure: cannot be combined with ${options.open ? '--open' : '--nats'}`)
  const directory = takeWorkDirectory(options, sources.env)
  try {
    const given = sizeKeys.filter((key) => isSet('up', key, sources))
    const sizes = chooseSizes(
      directory.path,
      Object.fromEntries(given.map((key) => [key, options[key]])),
      options,
    )
    return await runIn(directory, sizes, { ...options, ...sizes }, terminal, sources)
  } finally {
    leaveWorkDirectory(directory)
  }
}

async function runIn(
  directory: WorkDirectory,
  sizes: Sizes,
  options: UpOptions,
  terminal: Terminal,
  sources: Sources,
): Promise<number> {
  giveTasksOwnNode(directory.path, sources, terminal)
  await notePort(options, terminal)
  await noteHttpPort(options, terminal)
  const secret = options.open ? undefined : newSecret()
  if (secret === undefined)
    terminal.note(
      `warning: with --open, every user of this machine can run commands as ${callerName()}, and read the cluster's data`,
    )
  else keepOutputPrivate()
  const own = await startBrokers(options, directory.path, secret, terminal)
  giveTasksLogin(own, sources)
  const tokens = own?.access.http_credentials ?? tokenFileOf({ directory: directory.path })
  const httpToken = isSet('gateway', 'http_credentials', sources) ? undefined : secret
  const open = options.open ? [['--open', 'true'] as const] : []
  const gatewayFlags = httpToken === undefined ? open : guardGateway(tokens, httpToken)
  const settings = {
    ...settingsOf(options, own, terminal),
    ...sizes,
    workDirectory: directory.path,
    gatewayFlags,
  }
  const cluster = makeCluster(settings, terminal)
  const stopSignal = interruption(terminal, () => {
    cluster.kill()
    own?.kill()
    leaveWorkDirectory(directory)
  })
  if (!options.once) terminal.useAsLog?.()
  try {
    const isResumed = storedSizes(directory.path).agents !== undefined
    const started = cluster.start().catch((error: unknown) => {
      throw isResumed ? withReset(error) : error
    })
    // Its failure matters only while it is waited for.
    started.catch(() => undefined)
    const agents = await Promise.race([started, stopSignal])
    if (typeof agents === 'string') return exitCodes.ok
    storeSizes(directory.path, sizes)
    const found = localConnection({ ...sources, flags: new Map() })
    const isDefault = own !== undefined && found?.nats_url === own.access.nats_url
    const facts = { name: options.cluster, agents: options.agents, stays: !options.once }
    announce({ ...facts, cluster, directory, access: own?.access, httpToken, isDefault }, terminal)
    let code: number = exitCodes.ok
    if (options.demo) {
      const ports = portsFor(cluster, settings)
      const demo = runDemo({ ports, cluster: options.cluster, agents, terminal })
      demo.catch(() => undefined)
      const outcome = await Promise.race([demo, stopSignal])
      if (typeof outcome === 'string') return exitCodes.ok
      code = outcome
    }
    if (options.once) return code
    terminal.out('The cluster is running. Press Ctrl-C to stop it.\n')
    await stopSignal
    return exitCodes.ok
  } finally {
    terminal.out('stopping ...\n')
    await cluster.stop()
    await own?.stop()
    terminal.out('stopped\n')
  }
}

/** Whether the user has given a setting of a command or a module. */
function isSet(name: string, key: string, sources: Sources): boolean {
  const setting = section(name, Type.Object({ [key]: Type.Optional(Type.Unknown()) }))
  return (resolveSettings(setting, sources)[key] ?? '') !== ''
}

/** A node may refuse what an earlier start has stored, as an agent does whose resources have shrunk. */
function withReset(error: unknown): unknown {
  if (!(error instanceof CommandError) || error.code !== 'START_FAILED') return error
  const advice = `${error.advice}\n  This cluster has run before. ${startAnew}`
  return new CommandError(error.code, error.message, advice, { cause: error.cause })
}

/** Undefined with `--nats`, or without nats-server. */
async function startBrokers(
  options: UpOptions,
  directory: string,
  secret: string | undefined,
  terminal: Terminal,
): Promise<OwnBrokers | undefined> {
  if (options.nats_url !== '' || !(hasBroker(options) || options.secure)) return undefined
  // Masters inherit it.
  if (options.secure) process.env.MESETA_MASTER_AUTHENTICATE = 'true'
  return startOwnBrokers({
    ...options,
    count: options.brokers,
    directory,
    secret,
    env: terminal.env,
    onChange: (line) => terminal.out(`${line}\n`),
    warn: (problem) => terminal.note(`warning: ${problem}`),
  })
}

/** Agents inherit this address, and give it only to custom executors and to tasks with a login. */
function giveTasksLogin(own: OwnBrokers | undefined, sources: Sources): void {
  if (own?.access.token === undefined) return
  if (!isSet('agent', 'nats_url', sources))
    process.env.MESETA_AGENT_NATS_URL = withToken(own.access.nats_url, own.access.token)
}

/** Returns the gateway's flags. */
function guardGateway(tokens: string, secret: string): ClusterOptions['gatewayFlags'] {
  admitOverHttp(tokens, secret)
  process.env.MESETA_AGENT_EXECUTOR_TOKEN = secret
  return [
    ['--http-credentials', tokens],
    ['--executor-logins', 'always'],
  ]
}

/** The broker then uses another port, which programs with a fixed address miss. */
async function notePort({ nats_url, port }: UpOptions, terminal: Terminal): Promise<void> {
  if (nats_url !== '' || port === 0 || findNatsServer() === undefined) return
  const taken = await portTaken(port)
  if (taken === undefined) return
  terminal.note(`${taken}; this cluster's broker uses another port.`)
}

/** Only for a port that was asked for: programs may expect the APIs there. */
async function noteHttpPort({ http_port: port }: UpOptions, terminal: Terminal): Promise<void> {
  const taken = port === 0 || port === defaultHttpPort ? undefined : await portTaken(port)
  if (taken !== undefined) terminal.note(`warning: ${taken}; the web pages use another port.`)
}

/** Programs that give a directory read its `up.json`, and may signal one node at a time. */
function sharesProcess({ processes, masters, work_dir }: UpOptions): boolean {
  return processes === 'auto' ? masters === 1 && work_dir === '' : processes === 'shared'
}

/** The agents inherit the setting, unless the user has chosen the variables of tasks. */
function giveTasksOwnNode(directory: string, sources: Sources, terminal: Terminal): void {
  if (isSet('agent', 'executor_environment_variables', sources)) return
  const PATH = pathWithOwnNode(sources.env.PATH ?? '', directory, (line) => terminal.note(line))
  if (PATH !== undefined)
    process.env.MESETA_AGENT_EXECUTOR_ENVIRONMENT_VARIABLES = JSON.stringify({ PATH })
}

function hasBroker({ nats_url }: UpOptions): boolean {
  return nats_url !== '' || findNatsServer() !== undefined
}

function settingsOf(
  options: UpOptions,
  own: OwnBrokers | undefined,
  terminal: Terminal,
): Omit<ClusterOptions, keyof Sizes | 'workDirectory' | 'gatewayFlags'> {
  const { nats_ca = '', nats_cert = '', nats_key = '' } = options
  const { color } = terminal
  return {
    cluster: options.cluster,
    natsUrl: own?.access.nats_url ?? options.nats_url,
    natsCredentials: own?.credentials ?? options.nats_credentials,
    tls: { nats_ca, nats_cert, nats_key },
    brokers: own?.brokers,
    httpPort: options.http_port,
    masterFlags: [
      ...preemptionFlags(options),
      ...(options.exclusive_offers ? [['--exclusive-offers', 'true'] as const] : []),
    ],
    // With `--once` there is no time to use it.
    scheduler: !options.once,
    sharesProcess: sharesProcess(options),
    logLevel: options.log_level,
    onChange: (line) => terminal.out(`${line}\n`),
    ...(options.verbose && {
      onOutput: (node: string, text: string) =>
        terminal.err(text.replaceAll(/^(?=.)/gm, `${color.dim(node)} `)),
    }),
  }
}

function makeCluster(settings: ClusterOptions, terminal: Terminal): Cluster {
  if (settings.natsUrl !== '') return new LocalCluster(settings)
  terminal.note(
    'There is no nats-server on this machine, so all nodes run in this process on an in-memory\n' +
      'network: other commands and frameworks cannot reach them. For a real cluster add --install-broker,\n' +
      'which needs no root. Or install nats-server, set NATS_SERVER_BIN, or name a broker with --nats.',
  )
  return new InProcessCluster(settings)
}

function portsFor(cluster: Cluster, settings: ClusterOptions): ReturnType<typeof systemPorts> {
  if (cluster instanceof InProcessCluster) return cluster.ports('demo')
  const { natsUrl: nats_url, natsCredentials: nats_credentials, tls } = settings
  const transport = transportOf({ nats_url, nats_credentials, ...tls })
  return systemPorts({ transport, log: pinoLog({ level: 'error' }) })
}

/**
 * Resolves with the first signal to stop, or when the reader of the output is gone. A second signal
 * ends everything at once.
 */
function interruption(terminal: Terminal, endNow: () => void): Promise<string> {
  return new Promise((resolvePromise) => {
    terminal.onClosed(() => resolvePromise('closed'))
    let asked = false
    onSignals((signal) => {
      if (asked) {
        endNow()
        process.exit(exitCodes.interrupted)
      }
      asked = true
      resolvePromise(signal)
    })
  })
}
