/** Checks the ports that an administrator must open: in this host's firewall, and on the way to other agents. */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { hostname, networkInterfaces } from 'node:os'
import type { AgentState, Resource } from '../../../protocol/v1/index.ts'
import { detectAddress } from '../../adapters/system/own-addresses.ts'
import { type Family, iptablesProgram } from '../../firewall/iptables.ts'
import { refusesByDefault } from '../../firewall/ruleset.ts'
import { defaultPorts } from '../../resources/defaults.ts'
import { inRanges, parseResources, portRanges } from '../../resources/index.ts'
import { isLoopback } from '../../security/servers/server.ts'
import { knock } from '../checks/probes.ts'
import type { Finding } from '../doctor/finding.ts'
import { type Host, isRoot } from '../files/host.ts'
import { configured } from '../files/programs.ts'
import { checkRouting } from './routing.ts'
import {
  blockedBy,
  commandFor,
  type Entry,
  entriesIn,
  nameOf,
  type PortRange,
  rangeText,
  ufwCommand,
} from './rules.ts'
import type { Way } from './walk.ts'

/** Long enough for a lost packet to be sent again, twice. */
const CONNECT_MS = 4000
const HOSTS_TRIED_MAX = 50

type SilentAmong = (agents: readonly AgentState[]) => Promise<readonly AgentState[]>

type Command = (ports: readonly PortRange[]) => string

interface Need {
  /** Completes "so ...". */
  readonly consequence: string
  readonly ports: readonly PortRange[]
}

/**
 * @param host the one whose login the command has
 * @param agents undefined if the command cannot list them: the cause may be this very firewall
 * @param silentAmong finds the agents that do not answer through the broker either
 */
export async function checkNetwork(
  host: Host,
  agents: readonly AgentState[] | undefined,
  silentAmong: SilentAmong,
): Promise<Finding[]> {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  const isOwn = (address = '') => addresses.some((each) => each.address === address)
  const isHere = ({ agent_info: info }: AgentState) =>
    isOwn(info.ip) || info.hostname === hostname()
  const here = agents?.filter(isHere)
  const others = agents?.filter((each) => !isHere(each)) ?? []
  const server = isLoopback(host.server?.address ?? '127.0.0.1') ? undefined : host.server
  const peers = host.servers.map(({ address }) => address).filter((each) => !isLoopback(each))
  const isAlone = agents !== undefined && others.length + peers.length === 0 && !server
  const ofTasks = here?.map((each) => each.total_resources) ?? configuredResources(host)
  const needs: Need[] = [
    {
      consequence: 'other hosts cannot join or reach this server',
      ports: server ? [{ protocol: 'tcp', first: server.port, last: server.port + 2 }] : [],
    },
    {
      consequence: 'other hosts cannot reach the tasks on this one',
      ports: isAlone ? [] : ofTasks.flatMap(portsOf),
    },
    { consequence: 'clients cannot reach the proxy', ports: proxyPorts() },
  ]
  const address = server?.address ?? here?.[0]?.agent_info.ip ?? detectAddress()
  const [device = ''] =
    Object.entries(networkInterfaces()).find(([, all]) =>
      all?.some((each) => each.address === address),
    ) ?? []
  const way = { device, peers }
  const nftables = outputOf('nft', 'list', 'ruleset')
  const entriesOf = (family: Family) =>
    entriesIn(outputOf(`${iptablesProgram[family]}-save`, '-t', 'filter'), nftables, family)
  const ofIpv4 = entriesOf('ip')
  const entries = address?.includes(':') ? entriesOf('ip6') : ofIpv4
  const inputs = entries.filter(({ chain }) => chain.hook === 'input')
  const findings = needs.flatMap((need) => inputs.flatMap((each) => checkEntry(each, need, way)))
  const firewalls = inputs.filter(({ table, chain }) => refusesByDefault(chain, table))
  // Only root can read the rules.
  const isChecked = isRoot() && needs.some(({ ports }) => ports.length > 0)
  const name = firewalls.length === 0 ? '' : ` (${[...new Set(firewalls.map(nameOf))].join(', ')})`
  const what = `the firewall${name} admits the ports of this host`
  if (isChecked && findings.length === 0) findings.push({ check: 'firewall', level: 'ok', what })
  if (isRoot()) findings.push(...checkRouting(ofIpv4))
  // A machine outside the cluster need not reach its tasks.
  const isMember = server !== undefined || (here ?? []).length > 0
  // The hosts of a cluster tend to be alike.
  const [own] = firewalls
  const command: Command = (ports) => (own ? commandFor(own, ports, way) : ufwCommand(ports))
  return [...findings, ...(isMember ? await checkAgents(others, silentAmong, command) : [])]
}

/** The ports of this host's agent, by its settings. None if it runs no agent. */
function configuredResources(host: Host): Array<readonly Resource[]> {
  if (!host.file?.agent && !processIds().some((pid) => runs('agent', pid))) return []
  const text = String(configured(host, 'agent', 'resources') ?? '')
  const given = parseResources(
    /^(?:file:\/\/)?\//.test(text) ? readOrEmpty(text.replace('file://', '')) : text,
  )
  const ports = (given.ok ? given.value : []).filter(({ name }) => name === 'ports')
  return [ports.length > 0 ? ports : [defaultPorts]]
}

function checkEntry(entry: Entry, { consequence, ports }: Need, way: Way): Finding[] {
  return blockedBy(entry, ports, way).map(({ by, ports: closed, command }) => {
    const listed = closed.map((each) => `${rangeText(each)}/${each.protocol}`).join(', ')
    const what = `the firewall (${by}) blocks ${listed}, so ${consequence}`
    return { check: 'firewall', level: 'warn', what, next: command }
  })
}

async function checkAgents(
  agents: readonly AgentState[],
  silentAmong: SilentAmong,
  commandToOpen: Command,
): Promise<Finding[]> {
  const tried = agents
    .filter((agent) => agent.active && !isLoopback(agent.agent_info.ip ?? '127.0.0.1'))
    .filter((agent) => freePortOf(agent) !== undefined)
    .slice(0, HOSTS_TRIED_MAX)
  if (tried.length === 0) return []
  const answers = await Promise.all(
    tried.map((agent) =>
      knock(agent.agent_info.ip!, freePortOf(agent)!, CONNECT_MS).then(
        () => true,
        () => false,
      ),
    ),
  )
  const unreached = tried.filter((_, index) => !answers[index])
  if (unreached.length === 0)
    return [
      { check: 'agent-ports', level: 'ok', what: 'this host reaches the ports of other agents' },
    ]
  // The master takes a host that has just lost power for active.
  const silent = await silentAmong(unreached)
  const ofSilent: Finding[] = silent.slice(0, 1).map(() => ({
    check: 'agent-ports',
    level: 'bad',
    what: `neither the agent nor the ports of ${hostsOf(silent)} answer`,
    next: 'The host may be off, or cut off. Start it, and check its network.',
  }))
  const blocked = unreached.filter((agent) => !silent.includes(agent))
  if (blocked[0] === undefined) return ofSilent
  const hosts = hostsOf(blocked)
  const command = commandToOpen(portsOf(blocked[0].total_resources))
  const what = `a firewall blocks the ports of tasks on ${hosts}, so names and routes time out`
  const next = `Run "meseta doctor" there for the command, such as: ${command}`
  return [...ofSilent, { check: 'agent-ports', level: 'bad', what, next }]
}

function hostsOf(agents: readonly AgentState[]): string {
  return [...new Set(agents.map(({ agent_info }) => agent_info.hostname))].sort().join(', ')
}

function portsOf(resources: readonly Resource[] | undefined): PortRange[] {
  return portRanges(resources).flatMap(({ begin: first, end: last }) =>
    (['tcp', 'udp'] as const).map((protocol) => ({ protocol, first, last })),
  )
}

/** The port of a task may be private, or be forwarded past the firewall. */
function freePortOf({ total_resources, allocated_resources }: AgentState): number | undefined {
  const taken = portRanges(allocated_resources)
  for (const { begin, end } of portRanges(total_resources).toReversed())
    for (let port = end; port >= begin; port--) if (!inRanges(taken, port)) return port
  return undefined
}

/** Where the proxies on this host listen for other machines. */
function proxyPorts(): PortRange[] {
  const sockets = outputOf('ss', '-Hlntup').matchAll(
    /^(tcp|udp)(?: +\S+){3} +(\S+):(\d+) .*pid=(\d+)/gm,
  )
  return [...sockets].flatMap(([, protocol, address = '', port, pid]) => {
    if (!runs('proxy', pid) || /^(?:127\.|\[::1\])/.test(address)) return []
    return { protocol: protocol as 'tcp' | 'udp', first: Number(port), last: Number(port) }
  })
}

function processIds(): string[] {
  return existsSync('/proc') ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : []
}

/** Whether the process is a node of this module. Options may come before its name. */
function runs(module: string, pid: string | undefined): boolean {
  const [, rest = ''] =
    /(?:meseta|main\.js)\0start\0(.*)/s.exec(readOrEmpty(`/proc/${pid}/cmdline`)) ?? []
  return rest.split('\0').includes(module)
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

/** Empty if the program is missing, or needs root. */
function outputOf(program: string, ...args: string[]): string {
  const env = { LC_ALL: 'C', PATH: '/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin' }
  const options = { env, encoding: 'utf8', timeout: 20_000, maxBuffer: 2 ** 28 } as const
  return spawnSync(program, args, options).stdout ?? ''
}
