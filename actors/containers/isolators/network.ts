/**
 * The container's own network: a namespace, kept by a mount while the container lives, and
 * configured by the plugins of its networks. The input of each plugin is written to disk first, so
 * that it can be undone.
 */
import { basename } from 'node:path'
import { err, ok } from '../../../protocol/result.ts'
import type { NetworkInfo } from '../../../protocol/v1/container.ts'
import { isIpAddress } from '../../../src/base/input/ip-address.ts'
import type { Family } from '../../../src/firewall/iptables.ts'
import type { Ports } from '../../../src/runtime/index.ts'
import {
  documentIn,
  failureIn,
  networkInfo,
  type PluginResult,
  resolverConfig,
} from '../host/cni-result.ts'
import { featureRefusal } from '../host/features.ts'
import { isMountPoint } from '../host/mounting.ts'
import {
  addressesIn,
  hasOwnNetwork,
  inputForDelete,
  mapsPorts,
  type Networks,
  networkNamed,
  type PluginConfig,
  pluginInput,
  withoutPrefix,
} from '../host/networks.ts'
import type { Isolator, IsolatorContext, LaunchInfo } from '../isolator.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import {
  destroyProgram,
  forgetProgram,
  hostCommand,
  outputOf,
  type ProgramContext,
  runAgain,
  runProgram,
} from '../programs.ts'
import { readText, writeText } from '../record.ts'

interface NetworkIsolatorConfig extends Pick<Networks, 'configs' | 'plugins'> {
  /** The container's settings for each network. None: only loopback. */
  readonly wanted: readonly NetworkInfo[]
  /** The container whose network it shares. */
  readonly joins?: ContainerPaths
}

const program = 'network'
const variables = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }
const loopbackOnly = 'none'
/** As in Docker, any user may listen on any port there. In a container, /proc/sys may be read-only. */
const startScript = `ip link set lo up || exit
{ echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start; } 2> /dev/null || true`

export const natAdvice =
  'iptables cannot read the table "ip nat". In nftables.conf, rename that table and keep only your own rules in it. Then reload that file with "flush ruleset" at its top'

export const network: Isolator<NetworkIsolatorConfig> = {
  name: program,
  plan({ container }, { missing, networks: { shared, ...networks } }) {
    // Mesos skips an entry without a name, whatever else it asks for.
    const infos = (container?.network_infos ?? []).filter(({ name }) => name !== undefined)
    const named = infos.filter(({ name }) => name !== 'host')
    const wanted = named.filter(({ name }) => name !== loopbackOnly)
    const unusable = infos.filter((info) => !wanted.includes(info)).map(networkFeatureUsed)
    const [asked] = unusable.filter((each) => each !== undefined)
    if (asked !== undefined)
      return err(`${asked} need a network of the task: name one, as in bridge`)
    const invalid = wanted.flatMap(addressesIn).find((each) => !isIpAddress(withoutPrefix(each)))
    if (invalid !== undefined) return err(`'${invalid}' is not an IP address`)
    if (named.length === 0) return ok(shared && { ...networks, wanted, joins: shared })
    if (wanted.length > 0 && wanted.length < named.length)
      return err(`the network '${loopbackOnly}' goes with no other`)
    const reason =
      featureRefusal('network', missing) ?? (wanted.length > 0 && featureRefusal('bridge', missing))
    return reason ? err(reason) : ok({ ...networks, wanted })
  },
  async prepare(config, context) {
    const { run, ports } = context
    const { disk } = ports
    await disk.makeDirectory(folderOf(run))
    if (config.joins !== undefined) return join(config.joins, run, ports)
    const namespacePath = namespaceOf(run)
    await writeText(disk, namespacePath, '')
    const args = [`--net=${namespacePath}`, '/bin/sh', '-c', startScript]
    await runProgram(program, hostCommand('unshare', ...args), context)
    const infos: NetworkInfo[] = []
    const results: PluginResult[] = []
    for (const [index, wanted] of config.wanted.entries()) {
      const result = await attach(index, wanted, config, context)
      infos.push(checkedInfo(wanted, result))
      results.push(result)
    }
    await writeNameServers(results, run, ports)
    await writeText(disk, infosPath(run), JSON.stringify(infos))
    return launchInfoOf(run, infos, ports)
  },
  async destroy(config, run, ports) {
    await destroyProgram(program, run, ports)
    const context = { run, ports }
    const isMounted = await isMountPoint(namespaceOf(run), ports)
    const files = await ports.disk.list(folderOf(run)).catch(() => [])
    for (const file of files.filter((name) => input.test(name)).reverse()) {
      // A reboot ends the namespace. Without one, plugins still give back the container's addresses.
      await call('DEL', file, config, context, isMounted ? namespaceOf(run) : '')
      await ports.disk.unlink(`${folderOf(run)}/${file}`)
    }
    if (isMounted) await runAgain(program, hostCommand('umount', namespaceOf(run)), context)
  },
}

/** Whether the plugin makes the host the container's gateway, for which it turns on forwarding. */
export function routesThroughHost({ type, isGateway, isDefaultGateway }: PluginConfig): boolean {
  return type === 'ptp' || (type === 'bridge' && Boolean(isGateway || isDefaultGateway))
}

/** The families of the addresses that a plugin will give. Its settings name none with DHCP. */
function familiesOf({ ipam = {} }: PluginConfig): Family[] {
  const settings = JSON.stringify(ipam)
  const hasIpv6 = /"[\da-f]*:[\da-f:]*\/\d+"/i.test(settings)
  if (!hasIpv6) return ['ip']
  return /"[\d.]+\/\d+"/.test(settings) ? ['ip', 'ip6'] : ['ip6']
}

/** Whether it was created completely. */
export async function hasNetwork(run: ContainerPaths, ports: Ports): Promise<boolean> {
  return (await readText(infosPath(run), ports)).endsWith(']')
}

/** The networks of a container from before the agent restarted. */
export async function networksOf(
  run: ContainerPaths,
  ports: Ports,
): Promise<NetworkInfo[] | undefined> {
  const text = await readText(infosPath(run), ports)
  return text.endsWith(']') && text !== '[]' ? JSON.parse(text) : undefined
}

/** What a plugin was given when a container joined a network. */
export interface PluginCall {
  readonly file: string
  readonly input: PluginConfig
  /** Of the whole network. */
  readonly result: PluginResult
}

export async function pluginCallsOf(run: ContainerPaths, ports: Ports): Promise<PluginCall[]> {
  const calls: PluginCall[] = []
  const files = await ports.disk.list(folderOf(run)).catch(() => [])
  for (const file of files.filter((name) => input.test(name))) {
    const given = documentIn<PluginConfig>(await readText(`${folderOf(run)}/${file}`, ports))
    const result = documentIn(await readText(resultPath(run, Number.parseInt(file, 10)), ports))
    if (given && result) calls.push({ file, input: given, result })
  }
  return calls
}

/** The address at which a container in a network of its own reaches its host. */
export async function gatewayOf({
  run,
  ports,
  support,
  containerConfig,
}: IsolatorContext): Promise<string | undefined> {
  const owner = hasOwnNetwork(containerConfig.container) ? run : support.networks.shared
  const result = owner && documentIn(await readText(resultPath(owner, 0), ports))
  return result?.ips?.find(({ gateway }) => gateway)?.gateway
}

/** Runs a shell script in a network. It ends with the container's network at the latest. */
export async function runInNetwork(
  namespace: string,
  script: string,
  context: ProgramContext,
): Promise<void> {
  const args = [`--net=${namespace}`, '/bin/sh', '-c', script]
  const env = { PATH: `${variables.PATH}:/usr/local/sbin` }
  await runAgain(program, { command: 'nsenter', args, env, cwd: '/' }, context)
}

/** Calls the plugins again that only make rules of the firewall. They add what is missing. */
export async function restoreRules(
  run: ContainerPaths,
  plugins: Networks['plugins'],
  ports: Ports,
): Promise<void> {
  const context = { run, ports }
  for (const { file, input } of await pluginCallsOf(run, ports))
    if (['portmap', 'firewall'].includes(input.type)) await call('ADD', file, { plugins }, context)
}

/** Names sort in the order of the calls. */
const input = /^\d{3}-\d{3}\.json$/

/** A task's settings for a network. */
function networkFeatureUsed(info: NetworkInfo): string | undefined {
  if ((info.port_mappings ?? []).length > 0) return 'port mappings'
  if (addressesIn(info).length > 0) return 'IP addresses'
  return (info.groups ?? []).length > 0 ? 'groups' : undefined
}

/** The network of another container, which outlives this one. */
async function join(owner: ContainerPaths, run: ContainerPaths, ports: Ports): Promise<LaunchInfo> {
  const text = await readText(infosPath(owner), ports)
  if (!text.endsWith(']')) throw new Error('the network that it is to share is not there')
  await writeText(ports.disk, infosPath(run), text)
  return launchInfoOf(owner, JSON.parse(text), ports)
}

async function launchInfoOf(
  owner: ContainerPaths,
  infos: NetworkInfo[],
  { disk }: Ports,
): Promise<LaunchInfo> {
  const names = namesPath(owner)
  const hasNames = (await disk.stat(names)) !== undefined
  return {
    namespaces: { net: namespaceOf(owner) },
    ...(infos.length > 0 && { networks: infos }),
    ...(hasNames && { mounts: [{ source: names, target: '/etc/resolv.conf', readOnly: true }] }),
  }
}

/** Returns the result of the network's last plugin. */
async function attach(
  index: number,
  wanted: NetworkInfo,
  config: NetworkIsolatorConfig,
  context: IsolatorContext,
): Promise<PluginResult> {
  const { run, ports, support } = context
  const { name = '', port_mappings = [] } = wanted
  const networkConfig = await networkNamed(name, config, ports.disk)
  if (port_mappings.length > 0 && !mapsPorts(networkConfig))
    throw new Error(
      `the network '${name}' leads no ports to tasks: none of its plugins has the capability portMappings, as portmap does`,
    )
  const families = networkConfig.plugins.filter(routesThroughHost).flatMap(familiesOf)
  await support.firewall?.allowForwarding(families).catch(({ message }: Error) => {
    throw new Error(`cannot join a network without making this host a router: ${message}`)
  })
  let result: PluginResult | undefined
  for (const [position, plugin] of networkConfig.plugins.entries()) {
    const file = `${padded(index)}-${padded(position)}.json`
    const text = JSON.stringify(pluginInput(networkConfig, plugin, wanted, result))
    await writeText(ports.disk, `${folderOf(run)}/${file}`, text)
    const output = await call('ADD', file, config, context)
    if (output.trim() === '') continue
    result = documentIn(output)
    if (result === undefined)
      throw new Error(`cannot join a network: the plugin ${plugin.type} printed no result in JSON`)
  }
  if (result !== undefined)
    await writeText(ports.disk, resultPath(run, index), JSON.stringify(result))
  return result ?? {}
}

/** The container's addresses in a network, which must include those that it asked for. */
function checkedInfo(wanted: NetworkInfo, result: PluginResult): NetworkInfo {
  const info = networkInfo(wanted, result)
  const given = addressesIn(info)
  const ignored = addressesIn(wanted).find((each) => !given.includes(withoutPrefix(each)))
  if (ignored === undefined) return info
  throw new Error(
    `the network '${wanted.name}' gave the address ${given.join(', ') || 'none'}, not ${ignored}: its plugins let tasks choose none`,
  )
}

/** Resolves with the plugin's standard output. Its standard error is only a log. */
async function call(
  command: 'ADD' | 'DEL',
  file: string,
  { plugins }: Pick<NetworkIsolatorConfig, 'plugins'>,
  context: ProgramContext,
  namespace = namespaceOf(context.run),
): Promise<string> {
  const { run, ports } = context
  const index = Number.parseInt(file, 10)
  const log = `${folderOf(run)}/log`
  let path = `${folderOf(run)}/${file}`
  const given = documentIn<{ type: string; cniVersion: string }>(await readText(path, ports))
  // The input is incomplete, so the plugin was not called.
  if (given === undefined) return ''
  const result = command === 'DEL' && documentIn(await readText(resultPath(run, index), ports))
  if (result) {
    path = `${path}.delete`
    await writeText(ports.disk, path, JSON.stringify(inputForDelete(given, result)))
  }
  await forgetProgram(program, run, ports)
  const script = 'PATH="$CNI_PATH:$PATH"; exec "$1" 2> "$3" < "$2"'
  const plugin = hostCommand('/bin/sh', '-c', script, 'sh', given.type, path, log)
  const env = {
    ...variables,
    CNI_COMMAND: command,
    CNI_CONTAINERID: basename(run.sandbox),
    CNI_NETNS: namespace,
    CNI_IFNAME: `eth${index}`,
    CNI_PATH: plugins.join(':'),
  }
  const { status, output } = await outputOf(program, { ...plugin, env }, context)
  if (status === 0) return output
  const reason = failureIn(output, await readText(log, ports))
  // It needs iptables' filter. The agent opens a table that only nft can read (firewall/openings.ts).
  if (
    given.type === 'firewall' &&
    !('ingressPolicy' in given) &&
    reason.includes('is incompatible')
  )
    return ''
  const cause = /`nat' is incompatible/.test(reason) ? natAdvice : reason
  throw new Error(`cannot ${command === 'ADD' ? 'join' : 'leave'} a network: ${cause}`)
}

/** Writes a resolv.conf, unless the host's file will do. */
async function writeNameServers(
  results: readonly PluginResult[],
  run: ContainerPaths,
  ports: Ports,
): Promise<void> {
  const own = await readText('/etc/resolv.conf', ports)
  // A name server on the host's loopback is unreachable from there, so the one behind it is used.
  const isLocal = /^nameserver\s+127\./m.test(own) && !/^nameserver\s+(?!127\.)/m.test(own)
  const usual = (isLocal && (await readText('/run/systemd/resolve/resolv.conf', ports))) || own
  const text = resolverConfig(results, usual) ?? usual
  if (text !== own) await writeText(ports.disk, namesPath(run), text, 0o644)
}

function padded(number: number): string {
  return String(number).padStart(3, '0')
}

function resultPath(run: ContainerPaths, index: number): string {
  return `${folderOf(run)}/${padded(index)}.result`
}

function folderOf(run: ContainerPaths): string {
  return `${setupPath(run)}/networks`
}

/** The network of a container with this configuration; undefined: the host's. */
export function namespaceFor(
  config: NetworkIsolatorConfig | undefined,
  run: ContainerPaths,
): string | undefined {
  return config && namespaceOf(config.joins ?? run)
}

function namespaceOf(run: ContainerPaths): string {
  return `${folderOf(run)}/namespace`
}

function infosPath(run: ContainerPaths): string {
  return `${folderOf(run)}/infos`
}

/** It exists only if the container's name servers differ from the host's. */
export function namesPath(run: ContainerPaths): string {
  return `${folderOf(run)}/resolv.conf`
}
