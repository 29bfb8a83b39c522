/** Runs the nodes of `meseta start` until a signal comes, or one of them fails. */

import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import type { Static, TObject } from 'typebox'
import { subjects } from '../../../protocol/subjects.ts'
import { systemPorts } from '../../adapters/index.ts'
import type { BrokerSearchOptions } from '../../adapters/nats/broker-search.ts'
import { readUserToken, tokenIn } from '../../adapters/nats/user-token.ts'
import { pinoLog } from '../../adapters/system/pino-log.ts'
import { CommandError, codeOf, exitCodes, usage } from '../../base/command-error.ts'
import { onSignals } from '../../base/signals.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  checkCluster,
  connectCluster,
  credentialsFileOf,
  transportOf,
} from '../../cluster/connection.ts'
import type { Check, DaemonContext } from '../../runtime/daemon-context.ts'
import {
  isToken,
  type LogLevel,
  type Node,
  type NodeModule,
  type Transport,
} from '../../runtime/index.ts'
import type { Log } from '../../runtime/ports.ts'
import { canIssueRuns } from '../../security/broker/runs.ts'
import { claimsOf, isIssued } from '../../security/broker/tokens.ts'
import { admitOnce } from '../machine/admission.ts'
import { refuseCopies, withFormerHostnames } from './copies.ts'
import { passGate } from './gate.ts'
import { watchForHangs } from './hang-timeout.ts'
import { boundHeap } from './heap.ts'
import {
  childrenOf,
  defaultNodeName,
  type HostOptions,
  hostModule,
  insistentTransport,
  requireDirectories,
  retryingTransport,
  retryTimeoutMs,
} from './host.ts'
import { HotRestart } from './hot-restart.ts'
import { builtInModules } from './modules.ts'
import { storesOpened } from './opening.ts'
import { Parent, takeTurns } from './parent.ts'
import { reportReadiness } from './ready-file.ts'
import { watchRivals } from './rivals.ts'
import { type ServiceManager, serviceManager } from './systemd.ts'

export interface NodeSettings extends ConnectionOptions {
  readonly log_level: LogLevel
  readonly log_format: 'auto' | 'json' | 'pretty'
  readonly name: string
  readonly ready_file?: string
  readonly hang_timeout_ms?: number
  readonly watch?: boolean
}

export interface NodeToServe {
  readonly module: NodeModule
  readonly options: Static<TObject>
  readonly settings: NodeSettings
  /** Adds the module's usage to an error about its options. */
  explain(error: unknown): unknown
}

interface NamedNode extends NodeToServe {
  readonly name: string
  readonly log: Log
}

/** What the nodes of a process share. */
interface Shared {
  /** Resolves with the reason to stop. */
  readonly ending: Promise<string>
  readonly systemd: ServiceManager
  readonly parent: Parent
  readonly hotRestart: HotRestart | undefined
  onUp(node: Node): void
}

/** The runtime cannot tell which actor caused these, so Node ends the process. */
const outsideOfActors = {
  unhandledRejection:
    'the node ends because nothing handles a rejected promise. Use cx.job to wait',
  uncaughtException: 'the node ends because a callback threw. Use cx.after or cx.job to wait',
}

const modulesWithoutLog = ['agent', 'gateway', 'proxy']

/** @throws CommandError of the first node that fails, once the others have stopped */
export async function serve(given: readonly NodeToServe[]): Promise<void> {
  boundHeap()
  const nodes = given.map((node) => named(node, given.length > 1))
  const names = nodes.map(({ name }) => name)
  const twice = names.find((name, at) => names.indexOf(name) !== at)
  if (twice !== undefined)
    throw usage(`two nodes are called ${twice}`, 'Put a --name after each module.')
  const first = nodes[0]!
  passOnConnection(first)
  process.on('uncaughtExceptionMonitor', (error, origin) =>
    first.log.write('fatal', outsideOfActors[origin], { error: String(error) }),
  )
  const watchNode = watchForHangs(first.settings.hang_timeout_ms ?? 0, first.log)
  const systemd = serviceManager(process.env, (problem) => first.log.write('warn', problem))
  let stopAll: (why: string) => void = () => {}
  const { ended, end } = endOfProcess()
  const ending = Promise.race([ended, new Promise<string>((stop) => (stopAll = stop))])
  let allUp = () => {}
  const parent = new Parent(new Promise((resolve) => (allUp = resolve)), () => end('parent'))
  const hotRestart = HotRestart.ifWanted(parent, first.log, () => end('replaced'))
  let starting = nodes.length
  const onUp = (node: Node) => {
    watchNode(node)
    if (--starting > 0) return
    allUp()
    const verb = names.length > 1 ? 'are' : 'is'
    systemd.ready(`${names.join(', ')} ${verb} up in the cluster ${first.settings.cluster}`)
  }
  const errors: unknown[] = []
  await Promise.all(
    nodes.map((node) =>
      runNode(node, { ending, systemd, parent, hotRestart, onUp }).catch((error: unknown) => {
        errors.push(node.explain(error))
        stopAll(`${node.name} has failed`)
      }),
    ),
  )
  if (errors.length > 0) throw errors[0]
  // A node that is still waiting for its broker must not get there later.
  if (starting === 0) await hotRestart?.finish()
}

/** @param sharesLog whether its lines must say who wrote them */
function named(node: NodeToServe, sharesLog: boolean): NamedNode {
  const { module, settings } = node
  const { log_level: level, log_format: format } = settings
  const isStored = settings.nats_credentials !== '' || !modulesWithoutLog.includes(module.name)
  const name = settings.name || defaultNodeName(module.name, hostname(), isStored)
  const log = pinoLog({
    level,
    outlastsDisk: true,
    ...(format !== 'auto' && { pretty: format === 'pretty' }),
    ...(sharesLog && { base: { node: name } }),
  })
  return { ...node, name, log }
}

/** Programs that a module starts use the same broker as its node. */
function passOnConnection({ settings, name }: NamedNode): void {
  process.env.MESETA_NATS_URL = settings.nats_url
  // `meseta daemon` sends the new list when the servers change.
  process.on('message', ({ nats_url }: { readonly nats_url?: string }) => {
    if (nats_url !== undefined) process.env.MESETA_NATS_URL = nats_url
  })
  const credentials = credentialsFileOf(settings.nats_credentials, name)
  if (credentials !== '') process.env.MESETA_NATS_CREDENTIALS = resolve(credentials)
}

/** A node that depends on a leader follows it. Masters keep their broker, because all others come to them. */
function searchOf(module: string, cluster: string): BrokerSearchOptions | 'never' {
  const { leader, workRoutes } = subjects(cluster)
  if (module === 'master') return 'never'
  if (module === 'proxy') return { subject: workRoutes }
  return module === 'agent' || module === 'gateway' ? { subject: leader } : {}
}

async function runNode(
  { module, options, settings, name, log }: NamedNode,
  { ending, systemd, parent, hotRestart, onUp }: Shared,
): Promise<void> {
  const { cluster } = settings
  if (!isToken(name))
    throw usage(`--name: may contain only letters, digits, "-" and "_", not ${name}`)
  checkCluster(cluster)
  const [once, forEver] = [0, retryTimeoutMs].map((ms) =>
    transportOf(settings, ms, name, searchOf(module.name, cluster)),
  )
  const report = (problem: string) => {
    log.write('warn', problem)
    systemd.status(problem)
  }
  const transport = hotRestart?.isSuccessor
    ? insistentTransport(once!, report)
    : retryingTransport(once!, forEver!, report)
  const ports = systemPorts({ transport, log })
  const credentials = credentialsFileOf(settings.nats_credentials, name)
  const login = credentials === '' ? '' : readFileSync(credentials, 'utf8')
  const issued = isIssued(login)
  if (issued && module.name === 'agent' && !canIssueRuns(login))
    log.write(
      'warn',
      'custom executors cannot log in: this is not the login of an agent, or an older release issued it. In the latter case, type "meseta security rotate agent" where it was issued',
    )
  const checks: Check[] = []
  const daemon: DaemonContext = {
    ownTags: readUserToken(tokenIn(login))?.tags.map(String) ?? [],
    addCheck: (check) => checks.push(check),
    ...(hotRestart && { startRestartable: (server) => hotRestart.start(server) }),
  }
  const loginKey = issued ? String(claimsOf(login).sub) : undefined
  const hosting = { module, options, name, cluster, ports, issued, loginKey, daemon }
  const start = async () => {
    // Checked first, so that an invalid option is reported at once, even without a broker.
    requireDirectories(module, options)
    refuseCopies(module, options, credentials)
    // The gate comes later, so a module may only read its stores here.
    const children = await childrenOf({ ...hosting, options: withFormerHostnames(module, options) })
    await requirePlace(hosting, transport, login)
    return hostModule(hosting, children)
  }
  const hosted = await Promise.race([start(), ending]).catch((error: unknown) => {
    throw issued ? withNameOfLogin(error, name, claimsOf(login).name) : error
  })
  if (typeof hosted === 'string') return
  const watching = new AbortController()
  // Only the line waits, because systemd and the daemon limit the time of a start, and a log may be large.
  void storesOpened(hosted.node, watching.signal).then((isOpen) => {
    if (isOpen)
      log.write('info', `${name} is up`, { module: module.name, cluster, pid: process.pid })
  })
  onUp(hosted.node)
  checks.push(() => takeTurns(hosted.node))
  for (const check of checks) parent.checks.add(check)
  if (settings.ready_file) reportReadiness(hosted.node, settings.ready_file, watching.signal)
  if (issued && module.name === 'agent') parent.reportConnection(hosted.node, watching.signal)
  const replaced = watchRivals(hosting, once!, watching.signal).then((problem) =>
    problem === undefined ? undefined : { problem, isLasting: true },
  )
  const failure = await Promise.race([hosted.failed, replaced, ending.then(() => undefined)])
  watching.abort()
  for (const check of checks) parent.checks.delete(check)
  if (failure === undefined) log.write('info', `${name} stops`, { why: await ending })
  const told = systemd.stopping()
  await hosted.node.stop()
  ports.processes.close()
  await told
  // The task of a job has succeeded when its actors have finished.
  const hasSucceeded =
    failure !== undefined &&
    'isFinished' in failure &&
    failure.isFinished &&
    'MESETA_JOB' in process.env
  if (failure !== undefined && !hasSucceeded) {
    const code = failure.isLasting ? 'NEEDS_OPERATOR' : 'NODE_FAILED'
    throw new CommandError(code, failure.problem, 'The log above says why.')
  }
}

/** A login lets a node receive messages only under the login's name. */
function withNameOfLogin(error: unknown, name: string, loginName: unknown): unknown {
  if (codeOf(error) !== 'DENIED' || loginName === name) return error
  return new CommandError(
    'DENIED',
    (error as Error).message,
    `This node is called ${name}, but its login is for ${loginName}. Add --name ${loginName}, or use another login.`,
  )
}

/** `ended` resolves with the first reason to stop. A signal after that ends the process at once. */
function endOfProcess(): { readonly ended: Promise<string>; end(why: string): void } {
  let isAsked = false
  let resolve: (why: string) => void
  const ended = new Promise<string>((given) => (resolve = given))
  const end = (why: string) => {
    isAsked = true
    resolve(why)
  }
  onSignals((signal) => (isAsked ? process.exit(exitCodes.interrupted) : end(signal)))
  return { ended, end }
}

/** How long to wait for another node with the same name to answer, ms. */
const duplicateTimeoutMs = 500
/** After this much more silence, that node counts as dead, ms. */
const silenceMs = 4000

/** How long the gate waits for a node to tell its release, ms. */
const gateTimeoutMs = 3000

/** @throws CommandError DUPLICATE_NODE, NEEDS_OPERATOR, or START_FAILED with the module's objection */
async function requirePlace(
  hosting: HostOptions,
  transport: Transport,
  login: string,
): Promise<void> {
  const { module, options, cluster, name: node } = hosting
  const client = await connectCluster(
    { nats_url: '', nats_credentials: '', cluster, request_timeout_ms: gateTimeoutMs },
    transport,
  )
  try {
    await refuseDuplicate(client, hosting)
    // The directory of a custom module is its own.
    const isBuiltIn = builtInModules.some((name) => name === module.name)
    const directory = (isBuiltIn && (options.work_dir as string | undefined)) || undefined
    await admitOnce(directory, () => passGate(client, module.name, login))
    const ask = (subject: string, request: object) =>
      client.request(subject, request, duplicateTimeoutMs).catch(() => undefined)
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
