/** All checks of `meseta doctor`: this host, the broker and the cluster. */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import {
  type AgedReport,
  GetAgents,
  GetFrameworks,
  GetMaster,
  GetVersion,
} from '../../../protocol/operator/index.ts'
import type { AgentState } from '../../../protocol/v1/index.ts'
import { systemClock } from '../../adapters/index.ts'
import { hostOf, parseAddress } from '../../adapters/nats/address.ts'
import { findNatsServer } from '../../adapters/nats/nats-server.ts'
import { readDocuments } from '../../backup/data/coverage.ts'
import { CommandError, commandError } from '../../base/command-error.ts'
import { idOf, missingFeatures } from '../../cluster/agents.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  connectCluster,
  credentialsFileOf,
  serversOf,
  withCluster,
} from '../../cluster/connection.ts'
import { asNode, briefNodesOf } from '../../cluster/nodes.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { findReplicas, lookAtReplicas } from '../../cluster/replica-health.ts'
import { readWork } from '../../cluster/work-health.ts'
import { judge, readFactsIfLed } from '../../health/index.ts'
import { clusterExpiries } from '../../health/node-expiries.ts'
import { claimsOf, hasOwnAccount } from '../../security/broker/tokens.ts'
import { readConfigFile, systemConfigDirectory } from '../../settings/config-file.ts'
import { isListening } from '../../submit/storage.ts'
import { findOrphanedVolumes } from '../../submit/unused-volumes.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { timestamp } from '../../terminal/times.ts'
import { serverWith } from '../authority/place.ts'
import { lookFromServer } from '../daemon/health.ts'
import { copyError, retiredWithoutLogin } from '../files/advice.ts'
import { Host } from '../files/host.ts'
import { isLost, lostError } from '../files/loss.ts'
import { checkNetwork } from '../firewall/check.ts'
import { authorityOf, checkAuthority, renewDays } from './authority.ts'
import { checkCoverage } from './backups.ts'
import { checkBrokers } from './brokers.ts'
import { tryHost } from './checks.ts'
import { checkDaemon } from './daemon.ts'
import { checkExpiries } from './expiries.ts'
import type { Finding } from './finding.ts'
import { checkFormerDefaults } from './former-defaults.ts'
import { healthFindings } from './health.ts'
import { checkAgentDisk, checkDisk, checkSecrecy, checkService, stateDirectories } from './host.ts'
import { checkMailboxes } from './mailboxes.ts'
import { checkNetworkPolicy } from './network-policy.ts'
import { checkNode } from './node.ts'
import { checkOffers } from './offers.ts'
import { checkOldNodes, confinedNodes } from './old-nodes.ts'
import { checkRules } from './rules.ts'
import { checkServers } from './servers.ts'
import { checkServices } from './services.ts'
import { checkVersions } from './versions.ts'

/** All checks, one after the other. A problem that this host and the cluster both know comes once. */
export async function* examine(
  options: ConnectionOptions,
  env: Terminal['env'],
): AsyncGenerator<Finding> {
  const shown = new Set<string>()
  for await (const finding of findAll(options, env)) {
    if (finding.code === undefined || !shown.has(finding.what)) yield finding
    shown.add(finding.what)
  }
}

async function* findAll(options: ConnectionOptions, env: Terminal['env']): AsyncGenerator<Finding> {
  yield* checkHost(options, env)
  const authority = authorityOf(credentialsFileOf(options.nats_credentials))
  const host = authority && serverWith(authority.directory)
  const own = host ?? hostWith(credentialsFileOf(options.nats_credentials), env)
  const copy = copyError(own)
  if (copy !== undefined) {
    yield { check: 'copy', level: 'bad', what: copy.message, next: copy.advice }
    return
  }
  if (isLost(own)) {
    const { message, advice } = lostError(own)
    yield { check: 'lost', level: 'bad', what: message, next: advice }
    return
  }
  const tried = await tryHost(own)
  yield* tried
  // These write in this process, which would hang with the disk.
  if (!tried.some(({ code }) => code === 'disk-failed')) yield* stateDirectories.flatMap(checkDisk)
  yield* checkAgentDisk(own)
  yield* await checkDaemon(own)
  const ofServers = authority && host ? await checkServers(host, authority) : []
  yield* ofServers
  // With other or older keys than the brokers', this would blame the brokers.
  if (authority !== undefined && !ofServers.some(({ check }) => /^(?:other|old)-keys$/.test(check)))
    yield* await checkBrokers(authority, new Date())
  let agents: readonly AgentState[] | undefined
  try {
    const client = await connectCluster(options)
    try {
      const path = credentialsFileOf(options.nats_credentials)
      const open = options.nats_cert ? undefined : checkLogin(options)
      const login = path === '' ? open : checkExpiry(readFileSync(path, 'utf8'), Date.now())
      yield* checkBroker(client, options.nats_url, login)
      // Only admins may ask replicas, and the broker logs each refusal as an error.
      const isAgent = path === own.agentCredentials
      const isRefused = isAgent || (path !== '' && hasOwnAccount(readFileSync(path, 'utf8')))
      const look = async () => {
        if (host) return lookFromServer(host, client)
        if (isRefused) return []
        return asNode(options, async (ask) => lookAtReplicas(ask, await findReplicas(client)))
      }
      const seen = await look().catch(() => [])
      yield* checkExpiries(await expiriesOf(client, seen.length > 0), Date.now())
      agents = yield* isAgent
        ? checkAsAgent(client)
        : checkCluster(options, client, seen, !isRefused)
    } finally {
      await client.close()
    }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    const { message, advice } = retiredWithoutLogin(own, error) ?? error
    yield { check: 'cluster', level: 'bad', what: message, next: advice }
  }
  yield* await checkNetwork(own, agents, (unreached) => silentAmong(options, unreached))
}

/** None if the cluster cannot be asked. */
async function silentAmong(options: ConnectionOptions, agents: readonly AgentState[]) {
  const answers = await withCluster({ ...options, request_timeout_ms: agentAnswerMs }, (client) =>
    Promise.all(agents.map((agent) => isListening(client, idOf(agent)))),
  ).catch(ignoreRefusal)
  return agents.filter((_, index) => answers?.[index] === false)
}

/** The host that keeps this login of an agent, or else the one that needs no `--dir`. */
function hostWith(credentials: string, env: Terminal['env']): Host {
  const host = new Host(dirname(credentials), env)
  return credentials === host.agentCredentials ? host : new Host('', env)
}

/** The expiries of the cluster, and of this command's files. Its login has a finding of its own. */
async function expiriesOf({ connection, subjects }: ClusterClient, mayAskNodes: boolean) {
  const own = (connection.expiries?.() ?? []).filter(({ kind }) => kind !== 'login')
  const others = mayAskNodes
    ? clusterExpiries(connection, subjects.cluster, systemClock, crypto.randomUUID())
    : connection.brokerExpiries?.()
  return [...own, ...((await others) ?? [])]
}

function* checkHost({ nats_credentials, nats_url }: ConnectionOptions, env: Terminal['env']) {
  yield checkNode(process.versions.node, new Date())
  yield checkNatsServer(findNatsServer())
  yield* checkService()
  const config = readConfigFile(undefined, env)
  const { user, token } = parseAddress(serversOf(nats_url)[0] ?? '')
  yield* checkSecrecy([
    ...(nats_credentials === '' ? [] : [nats_credentials]),
    ...(config !== undefined && (user ?? token) !== undefined ? [config.path] : []),
    join(systemConfigDirectory, 'secrets'),
  ])
  yield* checkAuthority(credentialsFileOf(nats_credentials), Date.now())
}

function checkNatsServer(path: string | undefined): Finding {
  if (path !== undefined)
    return { check: 'nats-server', level: 'ok', what: `nats-server at ${path}` }
  return {
    check: 'nats-server',
    level: 'warn',
    what: 'no nats-server on this machine',
    next: 'It is needed only to start a broker here (Debian: apt-get install nats-server, or set NATS_SERVER_BIN).',
  }
}

/** A broker that accepts a client without a login accepts everybody. */
export function checkLogin({ nats_url }: Pick<ConnectionOptions, 'nats_url'>): Finding | undefined {
  const servers = serversOf(nats_url)
  const hasLogin = servers.map(parseAddress).some(({ user, token }) => user ?? token)
  const isLocal = servers.map(hostOf).every((host) => /^(?:localhost|127\..*|::1)$/.test(host))
  if (hasLogin || isLocal) return undefined
  return {
    check: 'login',
    level: 'warn',
    what: 'the broker requires no login: anyone who can reach it can run commands on every agent',
    next: 'Set up logins and TLS: meseta security init',
  }
}

const agentAnswerMs = 3000
/** The default limit of brokers, bytes. */
const payloadMin = 2 ** 20

/** Says until when the credentials are valid, if they end. */
export function checkExpiry(credentials: string, nowMs: number): Finding | undefined {
  const { exp } = claimsOf(credentials) as { readonly exp?: number }
  if (exp === undefined) return undefined
  const days = Math.floor((exp * 1000 - nowMs) / 86_400_000)
  const what = `the credentials are valid until ${timestamp(exp * 1000)}`
  const next = 'Have an admin issue new ones in time: meseta security issue ROLE NAME'
  return days < renewDays
    ? { check: 'expiry', level: 'warn', what, next }
    : { check: 'expiry', level: 'ok', what }
}

async function* checkBroker(
  client: ClusterClient,
  url: string,
  login: Finding | undefined,
): AsyncGenerator<Finding> {
  const startMs = performance.now()
  await client.connection.flush()
  const shown = serversOf(url).map((text) => parseAddress(text).address)
  const tookMs = (performance.now() - startMs).toFixed(1)
  yield { check: 'broker', level: 'ok', what: `broker at ${shown.join(', ')} (${tookMs} ms)` }
  if (client.connection.maxPayload < payloadMin)
    yield {
      check: 'payload',
      level: 'warn',
      what: `the broker limits messages to ${client.connection.maxPayload} bytes`,
      next: 'Set max_payload to 1MB or more in its configuration; 8MB for thousands of agents.',
    }
  if (login !== undefined) yield login
}

/**
 * Returns the agents, if the login may list them.
 * @param seen what this command has seen for itself
 */
async function* checkCluster(
  options: ConnectionOptions,
  client: ClusterClient,
  seen: readonly AgedReport[],
  mayAskNodes: boolean,
): AsyncGenerator<Finding, readonly AgentState[] | undefined> {
  const answer = await client.master(GetMaster).catch((error) => {
    if (!(error instanceof CommandError)) throw error
    return error
  })
  if (answer instanceof CommandError) {
    if (answer.code === 'DENIED') return yield* checkAsAgent(client)
    if (seen.length > 0) yield* healthFindings(judge({ reports: seen }), { reports: seen })
    throw answer
  }
  const { id, hostname } = answer.get_master.master_info ?? { id: '?', hostname: '?' }
  yield {
    check: 'leader',
    level: 'ok',
    what: `the leader of ${client.subjects.cluster} is the master ${id} on ${hostname}`,
  }
  const { agents } = (await client.master(GetAgents)).get_agents
  const { version_info } = (await client.master(GetVersion)).get_version
  yield* checkVersions(
    version_info.version,
    agents.map(({ version }) => version),
  )
  const { frameworks } = (await client.master(GetFrameworks)).get_frameworks
  const [told, work] = await Promise.all([
    readFactsIfLed(client.master),
    readWork(client, frameworks),
  ])
  const services = work.scheduler === 'up' ? work.services : undefined
  const documents = services && (await readDocuments(client, services).catch(ignoreRefusal))
  const facts = {
    ...told,
    ...work,
    reports: [...seen, ...told.reports],
    ...(services && {
      orphaned_volumes: await findOrphanedVolumes(client, agents, services),
    }),
  }
  yield* healthFindings(judge(facts), facts)
  if (services) yield* checkServices(services)
  if (work.scheduler === 'up') yield* checkFormerDefaults(work.services, work.jobs)
  if (documents) yield* checkCoverage(documents)
  // The broker logs each refusal as an error.
  const nodes = mayAskNodes ? await briefNodesOf(client) : []
  const confined = services && documents ? await confinedNodes(options, services, documents) : []
  yield* checkOldNodes(version_info.version, nodes, confined)
  yield* await checkMailboxes(client, services ?? [], nodes)
  yield* checkFeatures(agents)
  yield* await checkRules(client)
  const infos = agents.map(({ agent_info }) => agent_info)
  yield* await checkNetworkPolicy(client, documents ?? new Map(), infos)
  yield* checkOffers(frameworks)
  return agents
}

/** The login of an agent may only look for the leader. With a wrong cluster name, that fails too. */
async function* checkAsAgent(client: ClusterClient): AsyncGenerator<Finding, undefined> {
  const { cluster, leader } = client.subjects
  await client.request(leader, {}).catch((error) => {
    throw error.code === 'NO_RESPONDERS' ? commandError('NO_LEADER', { cluster }) : error
  })
  yield { check: 'leader', level: 'ok', what: `the leader of ${cluster} answers` }
  yield {
    check: 'agents',
    level: 'info',
    what: 'this login may not list the agents',
    next: 'To check the whole cluster, run "meseta doctor" as an operator.',
  }
}

function* checkFeatures(agents: readonly AgentState[]): Generator<Finding> {
  for (const { reason, isOff, names, hosts } of missingFeatures(agents)) {
    const where = hosts.length === agents.length ? 'any agent' : hosts.join(', ')
    // Docker is switched off by default.
    const level = isOff ? 'info' : 'warn'
    const what = `${names}: not supported by ${where}`
    yield { check: 'features', level, what, next: `The agent says: ${reason}` }
  }
}
