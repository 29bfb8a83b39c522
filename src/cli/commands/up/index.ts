/** `meseta up`: runs a whole cluster on this machine until Ctrl-C. */

import { chmodSync, mkdtempSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import Type from 'typebox'
import { preemptionFlags, preemptionOverrides } from '../../../../protocol/preemption.ts'
import { defaultCluster } from '../../../../protocol/subjects.ts'
import { systemPorts } from '../../../adapters/index.ts'
import { downloadBroker } from '../../../adapters/nats/broker-cache.mjs'
import { findNatsServer } from '../../../adapters/nats/nats-server.ts'
import { removeTreeSync } from '../../../adapters/storage/remove-tree.ts'
import { pinoLog } from '../../../adapters/system/pino-log.ts'
import { CommandError, exitCodes, usage } from '../../../base/command-error.ts'
import { onSignals } from '../../../base/signals.ts'
import { bundle } from '../../../bundled.ts'
import { checkCluster, transportOf } from '../../../cluster/connection.ts'
import { temporaryPrefix } from '../../../cluster/temporary.ts'
import { makeWritable } from '../../../host/node/host.ts'
import { type ClusterOptions, LocalCluster } from '../../../host/up/cluster.ts'
import { hostsLine } from '../../../host/up/host-names.ts'
import { InProcessCluster } from '../../../host/up/in-process.ts'
import { portTaken, refuseOccupied } from '../../../host/up/occupied.ts'
import { pathWithOwnNode } from '../../../host/up/own-node.ts'
import { type SecuredBrokers, startSecured } from '../../../host/up/secure.ts'
import { agentNames, masterNames, resourcesOf } from '../../../host/up/shares.ts'
import { resourceWarnings } from '../../../resources/index.ts'
import * as option from '../../../settings/option.ts'
import { resolveSettings, type Sources, section, type Values } from '../../../settings/settings.ts'
import {
  connectionSettings,
  defaultNatsUrl,
  logSettings,
} from '../../../settings/shared-settings.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { command } from '../../options/command.ts'
import { warnOfIgnored } from '../../options/ignored-flags.ts'
import { runDemo } from './demo.ts'

const defaultHttpPort = 5050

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
  work_dir: option.text(
    'directory for all data (default: a temporary directory, removed at the end)',
    'DIR',
  ),
  processes: Type.Enum(['auto', 'shared', 'separate'], {
    description:
      'whether master, scheduler and gateway share a process, which saves memory; auto: they do with one master and no --work-dir',
    default: 'auto',
  }),
  install_broker: option.flag(
    'if there is no nats-server, download and verify one, into ~/.cache/meseta',
  ),
  demo: option.flag('run a dozen commands as tasks and show their progress'),
  once: option.flag('stop when the cluster is up or the demo has ended'),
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
    'Starts nats-server on loopback (unless --nats is given), masters, agents and the scheduler of services and jobs. A proxy starts on loopback as soon as a service has a route, unless one is running. A process that dies is restarted. To kill or stop each node by itself, use --processes separate. Ctrl-C stops everything, including tasks. DIR/up.json contains the process ids, DIR/logs/ the logs. Without nats-server, all nodes run in one process.',
  examples: [
    ['meseta up', 'a broker, a master and three agents'],
    ['meseta up --demo', 'the same, with example tasks'],
    [
      'meseta up --demo --once',
      'run the demo, print the results and stop; exits with 0 if all tasks succeeded',
    ],
    ['meseta up --masters 3 --brokers 3', 'tolerates the loss of a master and a broker'],
    ['meseta up --secure', 'with TLS and logins'],
    ['meseta up --agents 1 --resources "cpus:2;mem:1024"', 'one agent with these resources'],
  ],
  shared,
  own,
  run({ options, sources, terminal }) {
    if (options.nats_url === '')
      warnOfIgnored(
        { sources, terminal },
        ['--nats-ca', '--nats-cert', '--nats-key'],
        'without --nats',
      )
    const isGiven =
      sources.flags.has('--nats-credentials') || sources.env.MESETA_NATS_CREDENTIALS !== undefined
    if (isGiven || options.nats_url !== '' || options.nats_credentials === '')
      return up(options, terminal, sources)
    // The login in the configuration file is for another broker. The nodes would read it too.
    process.env.MESETA_NATS_CREDENTIALS = ''
    return up({ ...options, nats_credentials: '' }, terminal, sources)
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
  const directory = workDirectory(options.work_dir)
  refuseOccupied(directory.path)
  giveTasksOwnNode(directory.path, sources, terminal)
  await notePort(options, terminal)
  await noteHttpPort(options, terminal)
  const secured = options.secure ? await secure(options, directory.path, terminal) : undefined
  const cluster = makeCluster(optionsWith(options, secured), directory.path, terminal)
  const stopSignal = interruption(terminal, () => {
    cluster.kill()
    secured?.brokers.kill()
    remove(directory)
  })
  if (!options.once) terminal.useAsLog?.()
  try {
    const started = cluster.start()
    // Its failure matters only while it is waited for.
    started.catch(() => undefined)
    const agents = await Promise.race([started, stopSignal])
    if (typeof agents === 'string') return exitCodes.ok
    announce(cluster, options, directory, secured?.configuration, terminal)
    let code: number = exitCodes.ok
    if (options.demo) {
      const demo = runDemo({
        ports: portsFor(cluster, optionsWith(options, secured)),
        cluster: options.cluster,
        agents,
        terminal,
      })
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
    await secured?.brokers.stop()
    remove(directory)
    terminal.out('stopped\n')
  }
}

/** Starts the brokers of `--secure`. */
async function secure(
  options: UpOptions,
  directory: string,
  terminal: Terminal,
): Promise<SecuredBrokers> {
  const { nats_url, nats_credentials, cluster, brokers: count, port, masters, agents } = options
  if (nats_url !== '' || nats_credentials !== '')
    throw usage('--secure: starts its own brokers and cannot be combined with --nats')
  // Masters inherit it.
  process.env.MESETA_MASTER_AUTHENTICATE = 'true'
  return startSecured({
    cluster,
    directory,
    count,
    port,
    masters: masterNames(masters),
    agents: agentNames(agents),
    onChange: (line) => terminal.out(`${line}\n`),
  })
}

/** The cluster finds its brokers there. */
function optionsWith(options: UpOptions, secured: SecuredBrokers | undefined): UpOptions {
  if (secured === undefined) return options
  return { ...options, nats_url: secured.url, nats_credentials: secured.credentials }
}

/** Removes a temporary directory; one that the user named stays. */
function remove({ path, temporary }: WorkDirectory): void {
  if (temporary) removeTreeSync(path)
}

/**
 * The broker then uses another port, and `meseta status` without `--nats` would show another
 * cluster.
 */
async function notePort({ nats_url, port }: UpOptions, terminal: Terminal): Promise<void> {
  if (nats_url !== '' || port === 0 || findNatsServer() === undefined) return
  const taken = await portTaken(port)
  if (taken === undefined) return
  terminal.note(
    `warning: ${taken}; this cluster's broker uses another port.\n` +
      `  To use a broker that runs there: meseta up --nats nats://127.0.0.1:${port}`,
  )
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
  const setting = Type.Object({ executor_environment_variables: option.text('', 'JSON') })
  if (resolveSettings(section('agent', setting), sources).executor_environment_variables !== '')
    return
  const PATH = pathWithOwnNode(sources.env.PATH ?? '', directory, (line) => terminal.note(line))
  if (PATH !== undefined)
    process.env.MESETA_AGENT_EXECUTOR_ENVIRONMENT_VARIABLES = JSON.stringify({ PATH })
}

function hasBroker({ nats_url }: UpOptions): boolean {
  return nats_url !== '' || findNatsServer() !== undefined
}

function makeCluster(options: UpOptions, path: string, terminal: Terminal): Cluster {
  const { color } = terminal
  const settings: ClusterOptions = {
    cluster: options.cluster,
    natsUrl: options.nats_url,
    natsCredentials: options.nats_credentials,
    tls: tlsOf(options),
    brokers: options.brokers,
    port: options.port,
    httpPort: options.http_port,
    masters: options.masters,
    agents: options.agents,
    resources: options.resources,
    masterFlags: [
      ...preemptionFlags(options),
      ...(options.exclusive_offers ? [['--exclusive-offers', 'true'] as const] : []),
    ],
    // With `--once` there is no time to use it.
    scheduler: !options.once,
    sharesProcess: sharesProcess(options),
    workDirectory: path,
    logLevel: options.log_level,
    onChange: (line) => terminal.out(`${line}\n`),
    ...(options.verbose && {
      onOutput: (node: string, text: string) =>
        terminal.err(text.replaceAll(/^(?=.)/gm, `${color.dim(node)} `)),
    }),
  }
  if (hasBroker(options)) return new LocalCluster(settings)
  terminal.note(
    'There is no nats-server on this machine, so all nodes run in this process on an in-memory\n' +
      'network: other commands and frameworks cannot reach them. For a real cluster add --install-broker,\n' +
      'which needs no root. Or install nats-server, set NATS_SERVER_BIN, or name a broker with --nats.',
  )
  return new InProcessCluster(settings)
}

interface WorkDirectory {
  readonly path: string
  readonly temporary: boolean
}

/** Without symbolic links: tasks are recognised by it. */
function workDirectory(given: string): WorkDirectory {
  if (given === '') {
    const path = realpathSync(mkdtempSync(join(tmpdir(), temporaryPrefix)))
    // Tasks of other users must be able to enter their sandboxes.
    chmodSync(path, 0o711)
    return { path, temporary: true }
  }
  try {
    const path = resolve(given)
    makeWritable(path)
    return { path: realpathSync(path), temporary: false }
  } catch (error) {
    throw usage(`--work-dir: ${(error as Error).message}`, 'Use a writable directory.')
  }
}

/** They are for the broker in `--nats`, not for one that this command starts. */
function tlsOf({ nats_url, secure, nats_ca = '', nats_cert = '', nats_key = '' }: UpOptions) {
  return nats_url === '' || secure ? {} : { nats_ca, nats_cert, nats_key }
}

function portsFor(cluster: Cluster, options: UpOptions): ReturnType<typeof systemPorts> {
  if (cluster instanceof InProcessCluster) return cluster.ports('demo')
  const transport = transportOf({
    nats_url: cluster.natsUrl,
    nats_credentials: options.nats_credentials,
    ...tlsOf(options),
  })
  return systemPorts({ transport, log: pinoLog({ level: 'error' }) })
}

function announce(
  cluster: Cluster,
  { cluster: name, agents }: UpOptions,
  { path, temporary }: WorkDirectory,
  configuration: string | undefined,
  { out, color, env }: Terminal,
): void {
  const lines = ['', color.bold(`The cluster ${name} is up.`)]
  if (cluster.webAddress !== undefined)
    lines.push(`  web pages  ${color.bold(cluster.webAddress)}  (open it in a browser)`)
  if (cluster.webAddress !== undefined && configuration !== undefined)
    lines.push('             by default they and the HTTP APIs ask for no login')
  if (cluster instanceof LocalCluster)
    lines.push(`  NATS       ${cluster.natsUrl.replaceAll(',', ', ')}`)
  lines.push(`  work dir   ${path}${temporary ? ' (removed at the end)' : ''}`)
  lines.push(`  logs       ${join(path, 'logs')}`)
  if (cluster instanceof LocalCluster && !cluster.resolvesAgents)
    lines.push(
      `  For tasks to resolve their hosts, add to /etc/hosts: ${hostsLine(agentNames(agents))}`,
    )
  lines.push('')
  if (cluster instanceof LocalCluster) {
    const nats = cluster.natsUrl === defaultNatsUrl ? '' : ` --nats ${cluster.natsUrl}`
    const place = `${nats}${name === defaultCluster ? '' : ` --cluster ${name}`}`
    const flags = configuration === undefined ? place : ''
    // After `npm start` or `npx meseta up`, the command is not on the shell's path.
    const meseta = env.npm_command === undefined ? 'meseta' : 'npx meseta'
    lines.push(
      'Try, in another terminal:',
      ...(configuration === undefined ? [] : [`  export MESETA_CONFIG=${configuration}`]),
      `  ${meseta} status${flags}`,
      `  ${meseta} run${flags} -- sh -c 'echo hello from $MESOS_TASK_ID'`,
      `  ${meseta} service run${flags} --port http web 'python3 -m http.server $PORT'`,
      '',
    )
  }
  out(`${lines.join('\n')}\n`)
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
